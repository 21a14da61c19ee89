"""Counterexamples that limit what pages 09 to 19 of the second part can say."""

import json
from itertools import accumulate
from unittest.mock import ANY

import pytest

from kcm_lite import Cluster
from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.batch import JobStatus, UncountedTerminatedPods
from kcm_lite.api.core import ConfigMap, Pod
from kcm_lite.controllers.deployment.limits import by_creation
from kcm_lite.controllers.deployment.status import find_condition
from kcm_lite.controllers.job.indexes import completion_index
from kcm_lite.controllers.job.tracking import with_counted
from kcm_lite.notebook import workload
from kcm_lite.sim.input.check import BadInput
from kcm_lite.trace import ApiWrite, ExpectationChange, SyncEnd, SyncStart
from tests.support.tools import ROOT

BROKEN = {"overrides": [{"match": {"image": "app:broken"}, "neverReady": True}]}
INDEX_0_FAILS = {
    "exit": {"after": 5},
    "overrides": [{"match": {"jobIndex": 0}, "exit": {"after": 5, "code": 1}}],
}
SLOW = {"exit": {"after": 500}}
INDEXED = {"completionMode": "Indexed", "completions": 2}
RECREATE = {"type": "Recreate"}
TIMED_OUT = "ProgressDeadlineExceeded"


def start(kind, profile=None, **spec):
    cluster = Cluster(profile=profile, controllers=["replicaset", "deployment", "job"])
    cluster.apply(workload(kind, "web", **spec))
    cluster.run_for(10)
    return cluster


def roll_out(cluster, image, seconds=30):
    cluster.set_image("deploy/web", {"app": image})
    cluster.run_for(seconds)


def sizes(cluster):
    return [rs.spec.replicas for rs in by_creation(cluster.objects(ReplicaSet))]


def first_pod(cluster):
    return f"pod/{cluster.objects(Pod)[0].metadata.name}"


def pod_creations(cluster):
    return list(cluster.trace.of(ApiWrite, resource="pods", verb="create", subresource=""))


def progress(deployment):
    return find_condition(deployment.status, "Progressing").reason


def set_quota(cluster, name, pods):
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": name}}
    cluster.apply(quota | {"spec": {"hard": {"pods": str(pods)}}})


def test_page_09_the_first_error_stays_and_a_pod_event_bypasses_the_backoff():
    cluster = start("ReplicaSet", replicas=1)
    set_quota(cluster, "first", 1)
    cluster.scale("rs/web", 2)
    cluster.run_for(1)
    set_quota(cluster, "second", 1)
    set_quota(cluster, "first", 2)
    cluster.run_for(200)
    assert "quota: first" in cluster.object("rs/web").status.conditions[0].message
    set_quota(cluster, "second", 2)
    cluster.run_for(1)
    assert len(cluster.objects(Pod)) == 1
    cluster.patch(first_pod(cluster), {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(1)
    assert len(cluster.objects(Pod)) == 2


def test_page_11_one_failed_index_fails_the_job():
    cluster = start("Job", INDEX_0_FAILS, **INDEXED, backoffLimitPerIndex=0, maxFailedIndexes=1)
    cluster.wait("job/web", "Failed")
    job = cluster.object("job/web")
    assert job.status.conditions[-1].reason == "FailedIndexes"
    assert job.status.completed_indexes == "1"
    assert job.spec.backoff_limit == 2**31 - 1


@pytest.mark.parametrize("policy", ["Always", None])
def test_page_11_a_job_rejects_the_default_restart_policy(policy):
    job = workload("Job", "web")
    job["spec"]["template"]["spec"]["restartPolicy"] = policy
    with pytest.raises(BadInput, match="restartPolicy"):
        Cluster(controllers=[]).apply(job)


def test_page_11_restarts_only_reach_the_limit_and_the_pod_is_deleted():
    job = workload("Job", "web", command="exit 1", backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = Cluster(controllers=["job"])
    cluster.apply(job)
    cluster.run_for(120)
    (deletion,) = cluster.trace.of(ApiWrite, agent="job-controller", verb="delete")
    assert deletion.old.status.container_statuses[0].restart_count == 2
    assert not cluster.objects(Pod)


def test_page_11_a_listed_pod_is_not_counted_while_it_has_its_finalizer():
    listed = UncountedTerminatedPods(succeeded=("released", "tracked"))
    status = with_counted(JobStatus(uncounted_terminated_pods=listed), waiting={"tracked"})
    assert status.succeeded == 1
    assert status.uncounted_terminated_pods.succeeded == ("tracked",)


def test_page_12_the_limits_of_a_running_job_are_mutable():
    cluster = start("Job", SLOW)
    limits = {"backoffLimit": 1, "activeDeadlineSeconds": 99, "ttlSecondsAfterFinished": 5}
    cluster.patch("job/web", {"spec": limits})
    assert cluster.object("job/web").spec.backoff_limit == 1


def test_page_12_a_waiting_index_keeps_its_slot():
    cluster = start("Job", INDEX_0_FAILS, **INDEXED, backoffLimitPerIndex=4)
    cluster.run_for(300)
    assert [completion_index(write.new) for write in pod_creations(cluster)] == [0] * 5 + [1]


def test_page_12_a_deleted_pod_causes_a_backoff_and_need_not_overlap():
    cluster = start("Job", SLOW | {"terminationGrace": 2})
    cluster.delete(first_pod(cluster))
    cluster.run_for(5)
    assert not cluster.objects(Pod)
    cluster.run_for(10)
    assert len(cluster.objects(Pod)) == 1


def test_page_12_a_success_policy_deletes_the_active_pods():
    profile = SLOW | {"overrides": [{"match": {"jobIndex": 0}, "exit": {"after": 1}}]}
    policy = {"rules": [{"succeededCount": 1}]}
    cluster = start("Job", profile, **INDEXED, parallelism=2, successPolicy=policy)
    assert cluster.created("pods") == 2
    assert [completion_index(pod) for pod in cluster.objects(Pod)] == [0]


def test_page_13_the_first_pass_keeps_eight_unavailable_replicas():
    cluster = start("Deployment", {"neverReady": True}, replicas=10)
    roll_out(cluster, "app:2")
    assert sizes(cluster) == [8, 5]


def test_page_13_a_lower_surge_is_enough_if_pods_stop_faster_than_they_start():
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    profile = {"readyAfter": 4, "terminationGrace": 3}
    cluster = start("Deployment", profile, replicas=4, strategy=strategy)
    cluster.set_image("deploy/web", {"app": "app:2"})
    counts = []
    for _ in range(25):
        cluster.run_for(1)
        counts.append(len(cluster.objects(Pod)))
    assert max(counts) == 5


def test_page_13_one_sync_creates_a_replica_set_and_scales_another_down():
    cluster = start("Deployment", replicas=4)
    roll_out(cluster, "app:2", seconds=1)
    syncs = cluster.trace.of(SyncStart, controller="deployment-controller")
    first, second, *_ = [sync.t for sync in syncs if sync.t > 10]
    writes = cluster.trace.of(ApiWrite, agent="deployment-controller", resource="replicasets")
    changes = [
        (write.verb, write.new.spec.replicas) for write in writes if first < write.t < second
    ]
    assert changes == [("create", 1), ("update", 3)]


def test_page_13_a_missed_deadline_can_outlast_the_observed_generation():
    cluster = start("Deployment", BROKEN, strategy=RECREATE, progressDeadlineSeconds=10)
    roll_out(cluster, "app:broken")
    roll_out(cluster, "app:2")
    generation = cluster.object("deploy/web").metadata.generation
    writes = cluster.trace.of(ApiWrite, resource="deployments", code=200)
    reasons = [progress(w.new) for w in writes if w.new.status.observed_generation == generation]
    assert (reasons[0], reasons[-1]) == (TIMED_OUT, "NewReplicaSetAvailable")


def test_page_14_the_counts_of_a_stuck_rollout():
    cluster = start("Deployment", BROKEN | {"terminationGrace": 20}, replicas=10)
    roll_out(cluster, "app:broken", seconds=5)
    status = cluster.object("deploy/web").status
    assert (status.replicas, status.updated_replicas, status.terminating_replicas) == (13, 5, 2)
    assert (status.available_replicas, status.unavailable_replicas) == (8, 5)


def test_page_14_a_stuck_rollout_can_be_unavailable():
    strategy = {"rollingUpdate": {"maxSurge": 2, "maxUnavailable": 0}}
    cluster = start("Deployment", BROKEN, replicas=2, strategy=strategy)
    roll_out(cluster, "app:broken")
    cluster.scale("deploy/web", 6)
    cluster.run_for(30)
    assert find_condition(cluster.object("deploy/web").status, "Available").status == "False"


def test_page_15_a_paused_recreate_mixes_versions_after_a_rollback():
    cluster = start("Deployment", {"terminationGrace": 20}, strategy=RECREATE)
    roll_out(cluster, "app:2")
    roll_out(cluster, "app:1")
    roll_out(cluster, "app:3", seconds=1)
    cluster.rollout.pause("deploy/web")
    cluster.run_for(5)
    assert {pod.spec.containers[0].image for pod in cluster.objects(Pod)} == {"app:1", "app:2"}


def test_page_15_a_pause_prunes_the_history_but_keeps_a_missed_deadline():
    cluster = start("Deployment", BROKEN, revisionHistoryLimit=1, progressDeadlineSeconds=10)
    roll_out(cluster, "app:2")
    roll_out(cluster, "app:broken")
    assert sizes(cluster) == [0, 1, 1]
    cluster.rollout.pause("deploy/web")
    cluster.run_for(1)
    assert sizes(cluster) == [1, 1]
    assert progress(cluster.object("deploy/web")) == TIMED_OUT


def test_page_17_a_job_counts_one_deletion_more_than_once():
    cluster = start("Job", SLOW, parallelism=2)
    cluster.patch("job/web", {"spec": {"parallelism": 1}})
    cluster.run_for(10)
    assert len(cluster.objects(Pod)) == 1
    assert len(list(cluster.trace.of(ExpectationChange, op="deletion_observed"))) > 1


def test_page_18_a_replica_set_does_not_release_a_terminating_pod():
    cluster = start("ReplicaSet", {"terminationGrace": 20})
    pod = first_pod(cluster)
    cluster.delete(pod)
    cluster.patch(pod, {"metadata": {"labels": {"app": "debug"}}})
    cluster.run_for(5)
    assert cluster.object(pod).metadata.owner_references


def test_page_18_a_failed_release_ends_the_sync():
    cluster = start("ReplicaSet")
    cluster.inject({"fault": "callError", "error": "internal", "resource": "pods", "verb": "patch"})
    cluster.patch(first_pod(cluster), {"metadata": {"labels": {"app": "debug"}}})
    cluster.run_for(5)
    assert cluster.created("pods") == 1


@pytest.mark.parametrize(
    ("policy", "depth", "lags"),
    [("Background", 2, 1), ("Background", 3, 2), ("Foreground", 2, 1), ("Foreground", 3, 3)],
)
def test_page_19_each_level_adds_one_or_two_watch_events(policy, depth, lags):
    cluster = Cluster(controllers=["garbage-collector"])
    kind = {"apiVersion": "v1", "kind": "ConfigMap"}
    owners = []
    for name in "abc"[:depth]:
        cluster.apply(kind | {"metadata": {"name": name, "ownerReferences": owners}})
        uid = cluster.object(f"configmap/{name}").metadata.uid
        owners = [kind | {"name": name, "uid": uid, "blockOwnerDeletion": True}]
    cluster.run_for(10)
    cluster.inject({"fault": "watchLag", "resource": "configmaps", "seconds": 1})
    cluster.delete("configmap/a", propagation=policy)
    cluster.run_for(lags - 0.5)
    assert cluster.objects(ConfigMap)
    cluster.run_for(1)
    assert not cluster.objects(ConfigMap)


def test_page_11_the_backoff_limit_is_checked_before_the_deadline():
    profile = {"exit": {"after": 15, "code": 1}}
    cluster = start("Job", profile, backoffLimit=1)
    cluster.run_for(10)
    cluster.patch("job/web", {"spec": {"backoffLimit": 0, "activeDeadlineSeconds": 1}})
    cluster.wait("job/web", "Failed")
    assert cluster.object("job/web").status.conditions[-1].reason == "BackoffLimitExceeded"


def test_page_11_a_terminating_job_is_still_synced():
    cluster = start("Job", {"exit": {"after": 15}})
    cluster.patch("job/web", {"metadata": {"finalizers": ["example.com/bucket"]}})
    cluster.delete("job/web")
    assert cluster.object("job/web").status.active == 1
    cluster.run_for(15)
    assert cluster.object("job/web").status.active == 0


def test_page_15_a_rollback_annotation_waits_while_the_deployment_is_paused():
    annotation = "deprecated.deployment.rollback.to"
    cluster = start("Deployment")
    cluster.rollout.pause("deploy/web")
    cluster.patch("deploy/web", {"metadata": {"annotations": {annotation: "9"}}})
    cluster.run_for(5)
    assert annotation in cluster.object("deploy/web").metadata.annotations
    cluster.rollout.resume("deploy/web")
    cluster.run_for(5)
    assert annotation not in cluster.object("deploy/web").metadata.annotations


@pytest.mark.parametrize(("image", "expected"), [("app:1", [1]), ("app:2", [0, 1])])
def test_page_19_a_recreated_deployment_keeps_pods_only_of_its_template(image, expected):
    cluster = Cluster(controllers=["replicaset", "deployment", "garbage-collector"])
    cluster.apply(workload("Deployment", "web"))
    cluster.run_for(10)
    cluster.delete("deploy/web", propagation="Orphan")
    cluster.run_for(5)
    cluster.apply(workload("Deployment", "web", image=image))
    cluster.run_for(10)
    assert sizes(cluster) == expected
    assert cluster.created("pods") == len(expected)


def test_list_of_cases_a_stuck_recreate_keeps_no_old_pod():
    cluster = start("Deployment", BROKEN, strategy=RECREATE, progressDeadlineSeconds=10)
    roll_out(cluster, "app:broken")
    assert progress(cluster.object("deploy/web")) == TIMED_OUT
    assert sizes(cluster) == [0, 1]


def test_page_09_a_relabeled_pod_enqueues_only_its_owner():
    cluster = start("ReplicaSet")
    cluster.apply(workload("ReplicaSet", "other", replicas=0))
    cluster.run_until(20)
    # A release would make the pod an orphan, which does enqueue the other ReplicaSet.
    cluster.inject({"fault": "callError", "error": "internal", "resource": "pods", "verb": "patch"})
    cluster.patch(first_pod(cluster), {"metadata": {"labels": {"app": "other"}}})
    cluster.run_for(1)
    assert {sync.key for sync in cluster.trace.of(SyncStart) if sync.t > 20} == {"default/web"}


def test_page_10_a_scale_down_can_empty_the_fullest_node():
    cluster = start("Deployment", replicas=4)
    nodes = [pod.spec.node_name for pod in cluster.objects(Pod)]
    assert len(set(nodes)) == 3
    cluster.scale("deploy/web", 2)
    cluster.run_for(5)
    assert max(nodes, key=nodes.count) not in {pod.spec.node_name for pod in cluster.objects(Pod)}


def test_page_11_each_pod_needs_a_creation_and_a_patch():
    cluster = start("Job", {"exit": {"after": 2}}, completions=3, parallelism=3)
    writes = cluster.trace.of(ApiWrite, agent="job-controller", resource="pods")
    assert [write.verb for write in writes] == ["create"] * 3 + ["patch"] * 3


def test_page_11_the_interim_condition_waits_for_expectations():
    stall = {"fault": "stallWatch", "resource": "pods", "until": 20}
    cluster = Cluster(release="1.35", controllers=["job"], profile=SLOW, faults=[stall])
    cluster.apply(workload("Job", "web", activeDeadlineSeconds=5))
    cluster.run_until(19)
    assert not cluster.object("job/web").status.conditions
    cluster.run_until(30)
    conditions = cluster.object("job/web").status.conditions
    assert [condition.type for condition in conditions] == ["FailureTarget", "Failed"]


@pytest.mark.parametrize(("mode", "first"), [("NonIndexed", (0, 2)), ("Indexed", (3, 0))])
def test_page_11_the_limit_on_uids_does_not_limit_completed_indexes(monkeypatch, mode, first):
    monkeypatch.setattr("kcm_lite.controllers.job.tracking.MAX_UNCOUNTED_PODS", 2)
    spec = {"completionMode": mode, "completions": 3, "parallelism": 3}
    cluster = start("Job", {"exit": {"after": 3}}, **spec)
    statuses = [w.new.status for w in cluster.trace.of(ApiWrite, resource="jobs", verb="update")]
    counts = [(s.succeeded, len(s.uncounted_terminated_pods.succeeded)) for s in statuses]
    assert next(filter(any, counts)) == first


@pytest.mark.parametrize(("release", "fails"), [("1.26", True), ("1.36", False)])
def test_page_11_a_failed_pod_used_to_fail_the_sync(release, fails):
    cluster = Cluster(release=release, controllers=["job"])
    cluster.apply(workload("Job", "web", command="sleep 2; exit 1"))
    cluster.run_for(10)
    assert any("failed pod" in sync.error for sync in cluster.trace.of(SyncEnd)) == fails


def test_page_12_on_failure_replaces_a_deleted_pod_and_does_not_restart_a_success():
    job = workload("Job", "web", command="sleep 60")
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = Cluster(controllers=["job"])
    cluster.apply(job)
    cluster.run_for(5)
    cluster.delete(first_pod(cluster))
    cluster.wait("job/web", "Complete")
    assert cluster.object("job/web").status.failed == 1
    assert pod_creations(cluster)[1].t == pytest.approx(15, abs=1)  # timestamps are whole seconds
    (pod,) = cluster.objects(Pod)
    assert pod.status.container_statuses[0].restart_count == 0


def test_page_12_an_index_with_a_terminating_pod_gets_another():
    cluster = start("Job", SLOW | {"terminationGrace": 25}, **INDEXED)
    cluster.delete(first_pod(cluster))
    cluster.run_for(15)
    assert [completion_index(pod) for pod in cluster.objects(Pod)] == [0, 0]


@pytest.mark.parametrize(("seconds", "synced"), [(1, False), (500, True)])
def test_page_12_an_update_does_not_enqueue_a_finished_job(seconds, synced):
    cluster = start("Job", {"exit": {"after": seconds}})
    cluster.patch("job/web", {"spec": {"backoffLimit": 1}})
    cluster.run_for(5)
    assert any(sync.t > 10 for sync in cluster.trace.of(SyncStart, key="default/web")) == synced


def peak_of_rollout(cluster):
    roll_out(cluster, "app:2", seconds=60)
    writes = cluster.trace.of(ApiWrite, resource="pods")
    return max(accumulate((w.old is None) - (w.new is None) for w in writes if w.code < 300))


@pytest.mark.parametrize(("surge", "unavailable", "peak"), [("25%", "25%", 13), ("100%", 0, 20)])
def test_page_13_a_full_surge_peaks_at_20_pods_instead_of_13(surge, unavailable, peak):
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    cluster = start("Deployment", BROKEN, replicas=10, strategy=strategy)
    roll_out(cluster, "app:broken")  # holds the rollout at its peak
    assert len(cluster.objects(Pod)) == peak


@pytest.mark.parametrize(("seconds", "peak"), [(0, 6), (8, 4)])
def test_page_13_min_ready_seconds_reduces_the_overlap_but_does_not_end_it(seconds, peak):
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    spec = {"replicas": 3, "strategy": strategy, "minReadySeconds": seconds}
    assert peak_of_rollout(start("Deployment", {"terminationGrace": 7}, **spec)) == peak


@pytest.mark.parametrize("other_error", [False, True])
def test_page_13_in_a_terminating_namespace_the_error_decides_about_a_retry(other_error):
    cluster = Cluster(namespace="shop", controllers=["deployment"])
    cluster.apply(workload("Deployment", "web", paused=True))
    cluster.delete("namespace/shop")
    if other_error:
        cluster.inject({"fault": "callError", "error": "internal", "verb": "create"})
    cluster.run_until(5)
    cluster.rollout.resume("deploy/web")
    cluster.run_for(3)
    assert not cluster.objects(ReplicaSet)
    assert any(sync.t > 6 for sync in cluster.trace.of(SyncStart)) == other_error


def test_page_15_sync_finishes_a_saturated_rollout():
    cluster = start("Deployment", {"readyAfter": 5})
    roll_out(cluster, "app:2", seconds=1)
    cluster.rollout.pause("deploy/web")
    assert sizes(cluster) == [1, 1]
    cluster.run_for(10)
    assert sizes(cluster) == [0, 1]


@pytest.mark.parametrize(("replicas", "stale"), [(1, False), (3, True)])
def test_page_17_the_stale_cache_check_does_not_wait_for_deletions(replicas, stale):
    cluster = start("ReplicaSet", replicas=2)
    cluster.inject({"fault": "stallWatch", "resource": "pods", "for": 400})
    cluster.scale("rs/web", replicas)
    cluster.run_for(2)
    cluster.patch("rs/web", {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(1)
    *_, last = cluster.trace.of(SyncEnd, controller="replicaset-controller")
    assert ("not as new" in last.error) == stale


def test_page_18_a_release_names_the_uid_and_changes_only_the_owner_references():
    cluster = start("ReplicaSet")
    cluster.patch(first_pod(cluster), {"metadata": {"labels": {"app": "debug"}}})
    cluster.run_for(1)
    (write,) = cluster.trace.of(ApiWrite, agent="replicaset-controller", verb="patch")
    assert write.patch == {"metadata": {"uid": write.old.metadata.uid, "ownerReferences": ANY}}


@pytest.mark.parametrize("policy", ["Background", "Foreground"])
def test_page_19_a_dependent_is_kept_until_it_has_no_solid_reference(policy):
    cluster = Cluster(controllers=["garbage-collector"])
    kind = {"apiVersion": "v1", "kind": "ConfigMap"}
    cluster.apply([kind | {"metadata": {"name": name}} for name in "ab"])
    owners = [kind | {"name": n, "uid": cluster.object(f"cm/{n}").metadata.uid} for n in "ab"]
    cluster.apply(kind | {"metadata": {"name": "c", "ownerReferences": owners}})
    cluster.run_for(5)
    cluster.delete("cm/a", propagation=policy)
    cluster.run_for(5)
    assert [owner.name for owner in cluster.object("cm/c").metadata.owner_references] == ["b"]
    cluster.delete("cm/b", propagation=policy)
    cluster.run_for(5)
    assert not cluster.objects(ConfigMap)


def test_list_of_cases_one_unavailable_pod_need_not_change_the_available_condition():
    cluster = start("Deployment", {"readyAfter": 5}, replicas=4)
    cluster.delete(first_pod(cluster))
    cluster.run_for(2)
    status = cluster.object("deploy/web").status
    assert status.available_replicas == 3
    assert find_condition(status, "Available").status == "True"


def test_list_of_cases_a_failure_policy_waits_for_a_deleted_pod_which_can_succeed():
    policy = {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}]}
    cluster = start("Job", command="sleep 20", podFailurePolicy=policy)
    cluster.delete(first_pod(cluster))
    cluster.run_for(30)
    status = cluster.object("job/web").status
    assert (status.succeeded, status.failed) == (1, 0)


def test_list_of_cases_an_expired_expectation_needs_a_sync_to_cause_duplicates():
    stall = {"fault": "stallWatch", "resource": "pods", "for": 400}
    cluster = Cluster(release="1.35", controllers=["replicaset"], faults=[stall])
    cluster.apply(workload("ReplicaSet", "web"))
    cluster.run_for(310)
    assert cluster.created("pods") == 1
    cluster.patch("rs/web", {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(1)
    assert cluster.created("pods") == 2


@pytest.mark.parametrize(("release", "delay"), [("1.22", 0), ("1.36", 1)])
def test_page_12_pod_events_were_not_always_batched(release, delay):
    cluster = Cluster(release=release, controllers=["job"], profile=SLOW)
    cluster.apply(workload("Job", "web"))
    cluster.run_until(10)
    cluster.patch(first_pod(cluster), {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(5)
    assert [round(sync.t - 10) for sync in cluster.trace.of(SyncStart) if sync.t > 10] == [delay]


def test_page_14_two_broken_pods_of_six_let_the_rollout_advance_before_it_is_stuck():
    profile = {"overrides": [{"match": {"image": "app:2", "index": [9, 12]}, "neverReady": True}]}
    cluster = start("Deployment", profile, replicas=6, progressDeadlineSeconds=10)
    roll_out(cluster, "app:2")
    status = by_creation(cluster.objects(ReplicaSet))[-1].status
    assert (status.replicas, status.ready_replicas) == (6, 4)
    assert progress(cluster.object("deploy/web")) == TIMED_OUT


@pytest.mark.parametrize(("lag", "duplicates"), [(0.03, False), (0.5, True)])
def test_page_17_one_worker_hides_only_a_short_lag(lag, duplicates):
    notebook = json.loads((ROOT / "book/kubernetes/17_expectations_in_depth.ipynb").read_bytes())
    page = {}
    for cell in notebook["cells"]:
        source = "".join(cell["source"])
        if "class Rig" in source or "class NoExpectations" in source:
            exec(source, page)
    rig = page["Rig"](lag, expectations=page["NoExpectations"], workers=1)
    for i in range(8):
        rig.server.create(page["web"](3, f"web-{i}"))
    rig.clock.run_for(2)
    assert (len(pod_creations(rig)) > 24) == duplicates


def test_page_11_a_simultaneous_success_does_not_save_a_job_with_a_limit_of_zero():
    cluster = start("Job", INDEX_0_FAILS, **INDEXED, parallelism=2, backoffLimit=0)
    status = cluster.object("job/web").status
    assert (status.succeeded, status.failed) == (1, 1)
    assert status.conditions[-1].reason == "BackoffLimitExceeded"
    assert cluster.created("pods") == 2

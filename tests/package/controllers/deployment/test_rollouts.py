"""Whole rollouts: surge, terminating pods, pauses and the progress deadline."""

from itertools import accumulate

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.controllers.deployment.limits import by_creation
from kcm_lite.controllers.deployment.status import find_condition
from kcm_lite.trace import ApiWrite, SyncStart
from tests.support.library import cluster_after
from tests.support.simulate import container
from tests.support.workloads import condition_reasons, first_pod, start_workload

BROKEN = {"overrides": [{"match": {"image": "app:broken"}, "neverReady": True}]}
RECREATE = {"type": "Recreate"}
TIMED_OUT = "ProgressDeadlineExceeded"


def test_a_surge_pod_is_pending_only_until_an_old_one_has_terminated():
    node = {"allocatable": {"cpu": "100m"}}
    with Cluster(nodes=1, node=node, profile={"terminationGrace": 20}) as cluster:
        web = workload("Deployment", "web", strategy={"rollingUpdate": {"maxUnavailable": 1}})
        cluster.apply(container(web, resources={"requests": {"cpu": "100m"}}))
        cluster.run_for(5)
        cluster.set_image("deploy/web", "app:2")
        for phases in (["Pending", "Running"], ["Running"]):
            cluster.run_for(18)
            assert sorted(pod.status.phase for pod in cluster.objects(Pod)) == phases


@pytest.mark.parametrize(
    ("release", "counts"),
    [
        ("1.24", ["to 1", "to 0", "to 3"]),
        ("1.25", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.31", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.32", ["from 0 to 1", "from 1 to 0", "from 0 to 3"]),
    ],
)
def test_the_message_of_a_scaling_event_depends_on_the_release(release, counts):
    cluster = Cluster(release=release, controllers=["deployment"])
    cluster.apply(workload("Deployment", "web", replicas=1))
    cluster.run_for(1)
    for replicas in (0, 3):
        cluster.scale("deploy/web", replicas)
        cluster.run_for(1)
    messages = [event["message"] for event in cluster.read_all("events")]
    assert [message.split(" ", 5)[-1] for message in messages] == counts


def test_a_completed_rollout_stays_complete_without_its_pods():
    profile = {"version": 2, "exit": {"after": 5, "code": 1}}
    cluster = cluster_after(
        workload("Deployment", "web", progressDeadlineSeconds=10), 90, profile=profile
    )
    assert condition_reasons(cluster, "deploy/web") == {
        "Progressing": "NewReplicaSetAvailable",
        "Available": "MinimumReplicasUnavailable",
    }


@pytest.mark.parametrize(
    ("strategy", "reason"),
    [("RollingUpdate", "MinimumReplicasAvailable"), ("Recreate", "MinimumReplicasUnavailable")],
)
def test_recreate_needs_every_replica_to_be_available(strategy, reason):
    web = workload("Deployment", "web", replicas=4, strategy={"type": strategy})
    profile = {"overrides": [{"match": {"index": 1}, "neverReady": True}]}
    assert (
        condition_reasons(cluster_after(web, 5, profile=profile), "deploy/web")["Available"]
        == reason
    )


def test_a_stuck_rollout_keeps_more_than_the_history_limit():
    web = workload("Deployment", "web", revisionHistoryLimit=0, strategy={"type": "Recreate"})
    cluster = cluster_after(web, 5, profile={"readyAfter": 60})
    cluster.set_image("deploy/web", "app:2")
    cluster.run_for(40)
    assert sorted(each["spec"]["replicas"] for each in cluster.read_all("rs")) == [0, 1]
    cluster.run_for(60)
    assert len(cluster.read_all("rs")) == 1


def test_max_surge_does_not_count_terminating_pods():
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    cluster = cluster_after(
        workload("Deployment", "web", command="sleep 999", strategy=strategy), 5
    )
    cluster.set_image("deploy/web", "app:2")
    cluster.run_for(5)
    assert len(cluster.read_all("pods")) == 2


def test_recreate_does_not_wait_outside_a_rollout():
    web = workload("Deployment", "web", command="sleep 999", strategy={"type": "Recreate"})
    cluster = cluster_after(web, 5)
    cluster.delete(f"pod/{cluster.read_all('pods')[0]['metadata']['name']}")
    cluster.run_for(5)
    assert len(cluster.read_all("pods")) == 2


def roll_out(cluster, image, seconds=30):
    cluster.set_image("deploy/web", {"app": image})
    cluster.run_for(seconds)


def sizes(cluster):
    return [rs.spec.replicas for rs in by_creation(cluster.objects(ReplicaSet))]


def test_the_first_pass_keeps_eight_unavailable_replicas():
    cluster = start_workload("Deployment", {"neverReady": True}, replicas=10)
    roll_out(cluster, "app:2")
    assert sizes(cluster) == [8, 5]


def test_a_lower_surge_is_enough_if_pods_stop_faster_than_they_start():
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    profile = {"readyAfter": 4, "terminationGrace": 3}
    cluster = start_workload("Deployment", profile, replicas=4, strategy=strategy)
    cluster.set_image("deploy/web", {"app": "app:2"})
    counts = []
    for _ in range(25):
        cluster.run_for(1)
        counts.append(len(cluster.objects(Pod)))
    assert max(counts) == 5


def test_one_sync_creates_a_replica_set_and_scales_another_down():
    cluster = start_workload("Deployment", replicas=4)
    roll_out(cluster, "app:2", seconds=1)
    syncs = cluster.trace.of(SyncStart, controller="deployment-controller")
    first, second, *_ = [sync.t for sync in syncs if sync.t > 10]
    writes = cluster.trace.of(ApiWrite, agent="deployment-controller", resource="replicasets")
    changes = [
        (write.verb, write.new.spec.replicas) for write in writes if first < write.t < second
    ]
    assert changes == [("create", 1), ("update", 3)]


def progress(deployment):
    return find_condition(deployment.status, "Progressing").reason


def test_a_missed_deadline_can_outlast_the_observed_generation():
    cluster = start_workload("Deployment", BROKEN, strategy=RECREATE, progressDeadlineSeconds=10)
    roll_out(cluster, "app:broken")
    roll_out(cluster, "app:2")
    generation = cluster.object("deploy/web").metadata.generation
    writes = cluster.trace.of(ApiWrite, resource="deployments", code=200)
    reasons = [progress(w.new) for w in writes if w.new.status.observed_generation == generation]
    assert (reasons[0], reasons[-1]) == (TIMED_OUT, "NewReplicaSetAvailable")


def test_the_counts_of_a_stuck_rollout():
    cluster = start_workload("Deployment", BROKEN | {"terminationGrace": 20}, replicas=10)
    roll_out(cluster, "app:broken", seconds=5)
    status = cluster.object("deploy/web").status
    assert (status.replicas, status.updated_replicas, status.terminating_replicas) == (13, 5, 2)
    assert (status.available_replicas, status.unavailable_replicas) == (8, 5)


def test_a_stuck_rollout_can_be_unavailable():
    strategy = {"rollingUpdate": {"maxSurge": 2, "maxUnavailable": 0}}
    cluster = start_workload("Deployment", BROKEN, replicas=2, strategy=strategy)
    roll_out(cluster, "app:broken")
    cluster.scale("deploy/web", 6)
    cluster.run_for(30)
    assert find_condition(cluster.object("deploy/web").status, "Available").status == "False"


def test_a_paused_recreate_mixes_versions_after_a_rollback():
    cluster = start_workload("Deployment", {"terminationGrace": 20}, strategy=RECREATE)
    roll_out(cluster, "app:2")
    roll_out(cluster, "app:1")
    roll_out(cluster, "app:3", seconds=1)
    cluster.rollout.pause("deploy/web")
    cluster.run_for(5)
    assert {pod.spec.containers[0].image for pod in cluster.objects(Pod)} == {"app:1", "app:2"}


def test_a_pause_prunes_the_history_but_keeps_a_missed_deadline():
    cluster = start_workload(
        "Deployment", BROKEN, revisionHistoryLimit=1, progressDeadlineSeconds=10
    )
    roll_out(cluster, "app:2")
    roll_out(cluster, "app:broken")
    assert sizes(cluster) == [0, 1, 1]
    cluster.rollout.pause("deploy/web")
    cluster.run_for(1)
    assert sizes(cluster) == [1, 1]
    assert progress(cluster.object("deploy/web")) == TIMED_OUT


def test_a_rollback_annotation_waits_while_the_deployment_is_paused():
    annotation = "deprecated.deployment.rollback.to"
    cluster = start_workload("Deployment")
    cluster.rollout.pause("deploy/web")
    cluster.patch("deploy/web", {"metadata": {"annotations": {annotation: "9"}}})
    cluster.run_for(5)
    assert annotation in cluster.object("deploy/web").metadata.annotations
    cluster.rollout.resume("deploy/web")
    cluster.run_for(5)
    assert annotation not in cluster.object("deploy/web").metadata.annotations


@pytest.mark.parametrize(("image", "expected"), [("app:1", [1]), ("app:2", [0, 1])])
def test_a_recreated_deployment_keeps_pods_only_of_its_template(image, expected):
    cluster = Cluster(controllers=["replicaset", "deployment", "garbage-collector"])
    cluster.apply(workload("Deployment", "web"))
    cluster.run_for(10)
    cluster.delete("deploy/web", propagation="Orphan")
    cluster.run_for(5)
    cluster.apply(workload("Deployment", "web", image=image))
    cluster.run_for(10)
    assert sizes(cluster) == expected
    assert cluster.created("pods") == len(expected)


def test_a_stuck_recreate_keeps_no_old_pod():
    cluster = start_workload("Deployment", BROKEN, strategy=RECREATE, progressDeadlineSeconds=10)
    roll_out(cluster, "app:broken")
    assert progress(cluster.object("deploy/web")) == TIMED_OUT
    assert sizes(cluster) == [0, 1]


@pytest.mark.parametrize(("surge", "unavailable", "peak"), [("25%", "25%", 13), ("100%", 0, 20)])
def test_a_full_surge_peaks_at_20_pods_instead_of_13(surge, unavailable, peak):
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    cluster = start_workload("Deployment", BROKEN, replicas=10, strategy=strategy)
    roll_out(cluster, "app:broken")  # holds the rollout at its peak
    assert len(cluster.objects(Pod)) == peak


def peak_of_rollout(cluster):
    roll_out(cluster, "app:2", seconds=60)
    writes = cluster.trace.of(ApiWrite, resource="pods")
    return max(accumulate((w.old is None) - (w.new is None) for w in writes if w.code < 300))


@pytest.mark.parametrize(("seconds", "peak"), [(0, 6), (8, 4)])
def test_min_ready_seconds_reduces_the_overlap_but_does_not_end_it(seconds, peak):
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    spec = {"replicas": 3, "strategy": strategy, "minReadySeconds": seconds}
    assert peak_of_rollout(start_workload("Deployment", {"terminationGrace": 7}, **spec)) == peak


@pytest.mark.parametrize("other_error", [False, True])
def test_in_a_terminating_namespace_the_error_decides_about_a_retry(other_error):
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


def test_a_paused_deployment_finishes_a_saturated_rollout():
    cluster = start_workload("Deployment", {"readyAfter": 5})
    roll_out(cluster, "app:2", seconds=1)
    cluster.rollout.pause("deploy/web")
    assert sizes(cluster) == [1, 1]
    cluster.run_for(10)
    assert sizes(cluster) == [0, 1]


def test_one_unavailable_pod_need_not_change_the_available_condition():
    cluster = start_workload("Deployment", {"readyAfter": 5}, replicas=4)
    cluster.delete(first_pod(cluster))
    cluster.run_for(2)
    status = cluster.object("deploy/web").status
    assert status.available_replicas == 3
    assert find_condition(status, "Available").status == "True"


def test_two_broken_pods_of_six_let_the_rollout_advance_before_it_is_stuck():
    profile = {"overrides": [{"match": {"image": "app:2", "index": [9, 12]}, "neverReady": True}]}
    cluster = start_workload("Deployment", profile, replicas=6, progressDeadlineSeconds=10)
    roll_out(cluster, "app:2")
    status = by_creation(cluster.objects(ReplicaSet))[-1].status
    assert (status.replicas, status.ready_replicas) == (6, 4)
    assert progress(cluster.object("deploy/web")) == TIMED_OUT

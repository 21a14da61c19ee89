"""What a Job does about failed pods: backoff, limits, deadlines and failure policies."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.api.core import Pod
from kcm_lite.controllers.job.indexes import completion_index
from kcm_lite.trace import ApiWrite, SyncEnd
from tests.support.library import cluster_after
from tests.support.workloads import (
    INDEXED,
    SLOW,
    condition_reasons,
    first_pod,
    pod_creations,
    start_workload,
)

PER_INDEX = {"completionMode": "Indexed", "completions": 1, "backoffLimitPerIndex": 5}
FIRST_INDEX_FAILS = {
    "exit": {"after": 5},
    "overrides": [{"match": {"jobIndex": 0}, "exit": {"after": 5, "code": 1}}],
}


def failure_policy(action):
    return {"rules": [{"action": action, "onExitCodes": {"operator": "In", "values": [1]}}]}


@pytest.mark.parametrize(
    ("spec", "defaults"),
    [
        (PER_INDEX, (2**31 - 1, "TerminatingOrFailed")),
        ({"podFailurePolicy": failure_policy("FailJob")}, (6, "Failed")),
    ],
)
def test_the_defaults_of_a_job_depend_on_its_other_fields(spec, defaults):
    stored = cluster_after(workload("Job", "work", **spec), 0).read("job/work")["spec"]
    assert (stored["backoffLimit"], stored["podReplacementPolicy"]) == defaults


def test_restarts_only_have_to_reach_the_backoff_limit():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = cluster_after(job, 120)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert max(c.restart_count for pod in pods for c in pod.status.container_statuses) == 2
    assert condition_reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


def test_an_index_can_fail_with_retries_left():
    policy = failure_policy("FailIndex")
    job = workload("Job", "work", command="exit 1", podFailurePolicy=policy, **PER_INDEX)
    cluster = cluster_after(job, 30)
    assert condition_reasons(cluster, "job/work")["Failed"] == "FailedIndexes"
    assert cluster.created("pods") == 1


@pytest.mark.parametrize(("command", "pods"), [("exit 1", 7), ("sleep 2; exit 1", 2)])
def test_an_instant_failure_has_no_backoff_before_1_27(command, pods):
    cluster = cluster_after(workload("Job", "work", command=command), 10, release="1.26")
    assert cluster.created("pods") == pods


def test_a_backoff_limit_of_zero_needs_a_restart():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=0)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = cluster_after(job, 4)
    assert condition_reasons(cluster, "job/work") == {}
    cluster.run_for(30)
    assert condition_reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


@pytest.mark.parametrize(("spec", "pods"), [({}, 3), ({"backoffLimitPerIndex": 3}, 2)])
def test_a_success_does_not_reset_a_backoff_per_index(spec, pods):
    failure = {"match": {"jobIndex": 0}, "exit": {"after": 1, "code": 1}}
    job = workload("Job", "web", completionMode="Indexed", completions=2, parallelism=2, **spec)
    cluster = cluster_after(job, 7, profile={"exit": {"after": 3}, "overrides": [failure]})
    assert cluster.object("job/web").status.succeeded == 1
    assert cluster.created("pods") == pods


def test_one_failed_index_fails_the_job():
    cluster = start_workload(
        "Job", FIRST_INDEX_FAILS, **INDEXED, backoffLimitPerIndex=0, maxFailedIndexes=1
    )
    cluster.wait("job/web", "Failed")
    job = cluster.object("job/web")
    assert job.status.conditions[-1].reason == "FailedIndexes"
    assert job.status.completed_indexes == "1"
    assert job.spec.backoff_limit == 2**31 - 1


def test_restarts_only_reach_the_limit_and_the_pod_is_deleted():
    job = workload("Job", "web", command="exit 1", backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = Cluster(controllers=["job"])
    cluster.apply(job)
    cluster.run_for(120)
    (deletion,) = cluster.trace.of(ApiWrite, agent="job-controller", verb="delete")
    assert deletion.old.status.container_statuses[0].restart_count == 2
    assert not cluster.objects(Pod)


def test_a_waiting_index_keeps_its_slot():
    cluster = start_workload("Job", FIRST_INDEX_FAILS, **INDEXED, backoffLimitPerIndex=4)
    cluster.run_for(300)
    assert [completion_index(write.new) for write in pod_creations(cluster)] == [0] * 5 + [1]


def test_a_deleted_pod_causes_a_backoff_and_need_not_overlap():
    cluster = start_workload("Job", SLOW | {"terminationGrace": 2})
    cluster.delete(first_pod(cluster))
    cluster.run_for(5)
    assert not cluster.objects(Pod)
    cluster.run_for(10)
    assert len(cluster.objects(Pod)) == 1


def test_the_backoff_limit_is_checked_before_the_deadline():
    profile = {"exit": {"after": 15, "code": 1}}
    cluster = start_workload("Job", profile, backoffLimit=1)
    cluster.run_for(10)
    cluster.patch("job/web", {"spec": {"backoffLimit": 0, "activeDeadlineSeconds": 1}})
    cluster.wait("job/web", "Failed")
    assert cluster.object("job/web").status.conditions[-1].reason == "BackoffLimitExceeded"


def test_the_interim_condition_waits_for_expectations():
    stall = {"fault": "stallWatch", "resource": "pods", "until": 20}
    cluster = Cluster(release="1.35", controllers=["job"], profile=SLOW, faults=[stall])
    cluster.apply(workload("Job", "web", activeDeadlineSeconds=5))
    cluster.run_until(19)
    assert not cluster.object("job/web").status.conditions
    cluster.run_until(30)
    conditions = cluster.object("job/web").status.conditions
    assert [condition.type for condition in conditions] == ["FailureTarget", "Failed"]


@pytest.mark.parametrize(("release", "fails"), [("1.26", True), ("1.36", False)])
def test_a_failed_pod_used_to_fail_the_sync(release, fails):
    cluster = Cluster(release=release, controllers=["job"])
    cluster.apply(workload("Job", "web", command="sleep 2; exit 1"))
    cluster.run_for(10)
    assert any("failed pod" in sync.error for sync in cluster.trace.of(SyncEnd)) == fails


def test_on_failure_replaces_a_deleted_pod_and_does_not_restart_a_success():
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


def test_a_failure_policy_waits_for_a_deleted_pod_which_can_succeed():
    policy = {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}]}
    cluster = start_workload("Job", command="sleep 20", podFailurePolicy=policy)
    cluster.delete(first_pod(cluster))
    cluster.run_for(30)
    status = cluster.object("job/web").status
    assert (status.succeeded, status.failed) == (1, 0)


def test_a_simultaneous_success_does_not_save_a_job_with_a_limit_of_zero():
    cluster = start_workload("Job", FIRST_INDEX_FAILS, **INDEXED, parallelism=2, backoffLimit=0)
    status = cluster.object("job/web").status
    assert (status.succeeded, status.failed) == (1, 1)
    assert status.conditions[-1].reason == "BackoffLimitExceeded"
    assert cluster.created("pods") == 2

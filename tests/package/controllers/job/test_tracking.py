"""How a Job counts its pods, and which events cause a sync."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.api.batch import JobStatus, UncountedTerminatedPods
from kcm_lite.api.core import Pod
from kcm_lite.controllers.job.indexes import completion_index
from kcm_lite.controllers.job.tracking import with_counted
from kcm_lite.trace import ApiWrite, ExpectationChange, SyncStart
from tests.support.library import cluster_after
from tests.support.workloads import INDEXED, SLOW, condition_reasons, first_pod, start_workload


@pytest.mark.parametrize(("mode", "listed"), [("NonIndexed", True), ("Indexed", False)])
def test_an_indexed_success_is_never_uncounted(mode, listed):
    job = workload("Job", "work", command="sleep 1", completionMode=mode, completions=1)
    cluster = cluster_after(job, 10)
    writes = cluster.trace.of(ApiWrite, resource="jobs", subresource="status", code=200)
    assert any(write.new.status.uncounted_terminated_pods.succeeded for write in writes) is listed
    assert "Complete" in condition_reasons(cluster, "job/work")


def test_the_pod_of_a_deleted_job_can_still_succeed():
    cluster = cluster_after(workload("Job", "work", command="sleep 10"), 5)
    cluster.delete("job/work")
    cluster.run_for(30)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert pods[-1].status.phase == "Succeeded"


def test_a_listed_pod_is_not_counted_while_it_has_its_finalizer():
    listed = UncountedTerminatedPods(succeeded=("released", "tracked"))
    status = with_counted(JobStatus(uncounted_terminated_pods=listed), waiting={"tracked"})
    assert status.succeeded == 1
    assert status.uncounted_terminated_pods.succeeded == ("tracked",)


def test_a_success_policy_deletes_the_active_pods():
    profile = SLOW | {"overrides": [{"match": {"jobIndex": 0}, "exit": {"after": 1}}]}
    policy = {"rules": [{"succeededCount": 1}]}
    cluster = start_workload("Job", profile, **INDEXED, parallelism=2, successPolicy=policy)
    assert cluster.created("pods") == 2
    assert [completion_index(pod) for pod in cluster.objects(Pod)] == [0]


def test_a_job_counts_one_deletion_more_than_once():
    cluster = start_workload("Job", SLOW, parallelism=2)
    cluster.patch("job/web", {"spec": {"parallelism": 1}})
    cluster.run_for(10)
    assert len(cluster.objects(Pod)) == 1
    assert len(list(cluster.trace.of(ExpectationChange, op="deletion_observed"))) > 1


def test_a_terminating_job_is_still_synced():
    cluster = start_workload("Job", {"exit": {"after": 15}})
    cluster.patch("job/web", {"metadata": {"finalizers": ["example.com/bucket"]}})
    cluster.delete("job/web")
    assert cluster.object("job/web").status.active == 1
    cluster.run_for(15)
    assert cluster.object("job/web").status.active == 0


def test_each_pod_needs_a_creation_and_a_patch():
    cluster = start_workload("Job", {"exit": {"after": 2}}, completions=3, parallelism=3)
    writes = cluster.trace.of(ApiWrite, agent="job-controller", resource="pods")
    assert [write.verb for write in writes] == ["create"] * 3 + ["patch"] * 3


@pytest.mark.parametrize(("mode", "first"), [("NonIndexed", (0, 2)), ("Indexed", (3, 0))])
def test_the_limit_on_uids_does_not_limit_completed_indexes(monkeypatch, mode, first):
    monkeypatch.setattr("kcm_lite.controllers.job.tracking.MAX_UNCOUNTED_PODS", 2)
    spec = {"completionMode": mode, "completions": 3, "parallelism": 3}
    cluster = start_workload("Job", {"exit": {"after": 3}}, **spec)
    statuses = [w.new.status for w in cluster.trace.of(ApiWrite, resource="jobs", verb="update")]
    counts = [(s.succeeded, len(s.uncounted_terminated_pods.succeeded)) for s in statuses]
    assert next(filter(any, counts)) == first


def test_an_index_with_a_terminating_pod_gets_another():
    cluster = start_workload("Job", SLOW | {"terminationGrace": 25}, **INDEXED)
    cluster.delete(first_pod(cluster))
    cluster.run_for(15)
    assert [completion_index(pod) for pod in cluster.objects(Pod)] == [0, 0]


@pytest.mark.parametrize(("seconds", "synced"), [(1, False), (500, True)])
def test_an_update_does_not_enqueue_a_finished_job(seconds, synced):
    cluster = start_workload("Job", {"exit": {"after": seconds}})
    cluster.patch("job/web", {"spec": {"backoffLimit": 1}})
    cluster.run_for(5)
    assert any(sync.t > 10 for sync in cluster.trace.of(SyncStart, key="default/web")) == synced


@pytest.mark.parametrize(("release", "delay"), [("1.22", 0), ("1.36", 1)])
def test_pod_events_were_not_always_batched(release, delay):
    cluster = Cluster(release=release, controllers=["job"], profile=SLOW)
    cluster.apply(workload("Job", "web"))
    cluster.run_until(10)
    cluster.patch(first_pod(cluster), {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(5)
    assert [round(sync.t - 10) for sync in cluster.trace.of(SyncStart) if sync.t > 10] == [delay]

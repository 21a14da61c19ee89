"""The rules of chapter 6: a controller does not sync until its cache shows its own writes."""

import pytest

from kcm_lite.notebook import workload
from tests.mini.state import active_pods, conditions, creations, nth_pod, status

WEB = workload("ReplicaSet", "web", replicas=3)


def lag(resource, seconds):
    return {"fault": "watchLag", "resource": resource, "seconds": seconds}


@pytest.mark.parametrize(
    "manifest", [WEB, workload("Job", "web", parallelism=3)], ids=["rs", "job"]
)
def test_a_stale_cache_causes_no_duplicate_pods(start, manifest):
    sandbox = start(manifest, faults=[lag("pods", 10)])
    sandbox.run_for(60)
    assert sandbox.created("pods") == 3


def test_the_next_sync_waits_for_the_pods_but_no_longer(start):
    sandbox = start(WEB, faults=[lag("pods", 10)])
    sandbox.run_for(1)
    sandbox.scale("rs/web", 4)
    sandbox.run_for(30)
    assert [round(write.t) for write in creations(sandbox)] == [0, 0, 0, 10]


def test_other_keys_do_not_wait(start):
    sandbox = start(WEB, faults=[lag("pods", 10)])
    sandbox.run_for(1)
    sandbox.apply(workload("ReplicaSet", "api", replicas=1))
    sandbox.run_for(1)
    assert sandbox.created("pods") == 4


def test_an_update_to_an_older_pod_is_not_the_expected_creation(start):
    sandbox = start(WEB, faults=[lag("pods", 10)])
    sandbox.run_for(60)
    sandbox.patch(nth_pod(sandbox, 1), {"metadata": {"labels": {"touched": "yes"}}})
    sandbox.run_for(5)
    sandbox.scale("rs/web", 4)
    sandbox.run_for(60)
    assert sandbox.created("pods") == 4


def test_a_rejected_creation_is_not_expected(start):
    error = {"fault": "callError", "error": "internal", "resource": "pods", "verb": "create"}
    sandbox = start(WEB, faults=[error | {"times": 1}])
    sandbox.run_for(1)
    assert sum(request.code == 500 for request in sandbox.requests) == 1
    assert sandbox.created("pods") == 3


def test_an_expectation_expires_after_five_minutes(start):
    sandbox = start(workload("ReplicaSet", "web", replicas=0))
    sandbox.run_for(1)
    sandbox.inject({"fault": "stallWatch", "resource": "pods", "for": 1000, "openOnly": True})
    sandbox.scale("rs/web", 1)
    sandbox.run_for(9)
    sandbox.delete(nth_pod(sandbox, 1), grace_period_seconds=0)  # so that no list shows it
    sandbox.run_for(400)
    # Kubernetes has the same timeout, but then waits for the next event to trigger a sync.
    assert [round(write.t) for write in creations(sandbox)] == [1, 301]


def test_a_stale_cache_does_not_make_it_delete_a_second_pod(start):
    sandbox = start(WEB, faults=[lag("pods", 10)], pods={3: {"readyAfter": 60}})
    sandbox.run_until(65)  # the cache does not show yet that the third pod is ready
    cost = {"controller.kubernetes.io/pod-deletion-cost": "-1"}
    sandbox.patch(nth_pod(sandbox, 1), {"metadata": {"annotations": cost}})
    sandbox.run_until(68)
    sandbox.scale("rs/web", 2)
    sandbox.run_for(60)
    assert (active_pods(sandbox), sandbox.created("pods")) == ([1, 2], 3)


@pytest.mark.parametrize("resource", ["pods", "jobs"])
def test_a_stale_cache_does_not_make_a_job_miscount(start, resource):
    pods = {n: {"exit": {"after": 20, "code": code}} for n, code in {1: 1, 2: 0}.items()}
    job = workload("Job", "web", backoffLimit=1)
    sandbox = start(job, faults=[lag(resource, 5)], pods=pods)
    sandbox.run_for(200)
    assert status(sandbox, "job/web", "failed", "succeeded") == (1, 1)
    assert sandbox.created("pods") == 2 and "Complete" in conditions(sandbox, "job/web")


def test_a_stale_job_does_not_make_it_repeat_work_that_has_been_counted(start):
    sandbox = start(workload("Job", "web", command="sleep 1"), faults=[lag("jobs", 10)])
    sandbox.run_for(200)
    assert (status(sandbox, "job/web", "succeeded"), sandbox.created("pods")) == (1, 1)


def test_a_deployment_needs_no_expectations_for_its_replica_sets(start):
    sandbox = start(workload("Deployment", "web", replicas=2), faults=[lag("replicasets", 10)])
    sandbox.run_for(120)
    assert (sandbox.created("rs"), sandbox.created("pods")) == (1, 2)

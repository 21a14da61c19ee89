"""The rules of chapter 4: a Job runs pods until enough have succeeded, and never loses count."""

from itertools import pairwise

import pytest

from kcm_lite.mini.job import retry_at
from kcm_lite.mini.objects import timestamp
from kcm_lite.notebook import workload
from tests.mini.state import (
    active_pods,
    conditions,
    creations,
    is_active,
    nth_pod,
    peak,
    status,
)

JOB = "job/batch"
TRACKING = "batch.kubernetes.io/job-tracking"
COMPLETE = dict.fromkeys(["SuccessCriteriaMet", "Complete"], ("True", "CompletionsReached"))


def batch(**spec):
    return workload("Job", "batch", **spec)


def exits(after, code=0):
    return {"exit": {"after": after, "code": code}}


def crash(**when):
    return {"fault": "crashManager", **when}


def failed(reason):
    return dict.fromkeys(["FailureTarget", "Failed"], ("True", reason))


def seconds_between_pods(sandbox):
    return [round(b.t - a.t) for a, b in pairwise(creations(sandbox))]


def test_it_runs_its_completions_within_its_parallelism(start):
    sandbox = start(batch(command="sleep 10", completions=5, parallelism=2))
    sandbox.run_until(25)
    assert status(sandbox, JOB, "succeeded", "active") == (4, 1)
    assert conditions(sandbox, JOB) == {}
    sandbox.run_until(60)
    assert (sandbox.created("pods"), peak(sandbox, "pods", is_active)) == (5, 2)
    assert status(sandbox, JOB, "succeeded", "failed", "active") == (5, 0, 0)
    assert conditions(sandbox, JOB) == COMPLETE


def test_the_status_has_the_ready_pods_and_the_times(start):
    sandbox = start(batch(command="sleep 10"))
    sandbox.run_until(3)
    assert status(sandbox, JOB, "active", "ready") == (1, 0)
    sandbox.run_until(8)
    assert status(sandbox, JOB, "active", "ready") == (1, 1)
    sandbox.run_until(60)
    assert status(sandbox, JOB, "startTime") == "2026-01-01T00:00:00Z"
    # Kubernetes delays the sync after a pod event by one second.
    assert status(sandbox, JOB, "completionTime")[11:] in ("00:00:11Z", "00:00:12Z")


def test_without_completions_the_first_success_stops_new_pods(start):
    sandbox = start(batch(parallelism=3), pods={1: exits(5), 2: exits(10, 1), 3: exits(60)})
    sandbox.run_until(50)
    assert (active_pods(sandbox), conditions(sandbox, JOB)) == ([3], {})
    sandbox.run_until(70)
    assert (sandbox.created("pods"), conditions(sandbox, JOB)) == (3, COMPLETE)


def test_without_completions_one_success_is_enough(start):
    sandbox = start(batch(parallelism=2), pods={1: exits(5), 2: exits(10, 1)})
    sandbox.run_for(30)
    assert conditions(sandbox, JOB) == COMPLETE


def test_the_backoff_doubles_from_ten_seconds_to_ten_minutes(start):
    sandbox = start(batch(command="sleep 5; exit 1", backoffLimit=8))
    sandbox.run_for(2000)
    delays = [seconds - 6 for seconds in seconds_between_pods(sandbox)]  # a pod lives for 6 s
    assert delays == [10, 20, 40, 80, 160, 320, 600, 600]


def test_a_success_resets_the_backoff(start):
    pods = {n: exits(5, code) for n, code in enumerate([1, 1, 0, 1, 0], 1)}
    sandbox = start(batch(completions=2), pods=pods)
    sandbox.run_for(200)
    delays = [seconds - 6 for seconds in seconds_between_pods(sandbox)]  # a pod lives for 6 s
    assert delays == pytest.approx([10, 20, 0, 10], abs=1)


@pytest.mark.parametrize("limit", [0, 2])
def test_the_backoff_limit_is_the_number_of_retries(start, limit):
    sandbox = start(batch(command="sleep 5; exit 1", backoffLimit=limit))
    sandbox.run_for(200)
    assert sandbox.created("pods") == status(sandbox, JOB, "failed") == limit + 1
    assert conditions(sandbox, JOB) == failed("BackoffLimitExceeded")
    assert "completionTime" not in sandbox.read(JOB)["status"]


@pytest.mark.parametrize(
    ("limit", "restarts", "fails"), [(2, 1, False), (2, 2, True), (0, 0, False), (0, 1, True)]
)
def test_container_restarts_count_toward_the_backoff_limit(start, limit, restarts, fails):
    manifest = batch(backoffLimit=limit)
    manifest["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    sandbox = start(manifest, pods={1: {"initialRestartCount": restarts}})
    sandbox.run_for(30)
    assert conditions(sandbox, JOB) == (failed("BackoffLimitExceeded") if fails else {})


def test_the_deadline_stops_the_pods_and_the_job_fails_once_they_are_gone(start):
    sandbox = start()
    sandbox.run_until(100)
    sandbox.apply(batch(parallelism=2, activeDeadlineSeconds=30))
    sandbox.run_until(129)
    assert (active_pods(sandbox), conditions(sandbox, JOB)) == ([1, 2], {})
    sandbox.run_until(131.5)
    assert active_pods(sandbox) == []
    assert conditions(sandbox, JOB) == {"FailureTarget": ("True", "DeadlineExceeded")}
    sandbox.run_until(200)
    assert conditions(sandbox, JOB) == failed("DeadlineExceeded")
    assert (status(sandbox, JOB, "failed"), sandbox.created("pods")) == (2, 2)
    assert status(sandbox, JOB, "conditions")[0]["lastTransitionTime"] == "2026-01-01T00:02:10Z"


def test_the_first_reason_to_fail_is_final(start):
    sandbox = start(batch(activeDeadlineSeconds=10, backoffLimit=0))
    sandbox.run_for(30)  # the pod that the deadline stops also exceeds the backoff limit
    assert conditions(sandbox, JOB) == failed("DeadlineExceeded")


def test_a_complete_job_has_no_deadline_and_needs_no_pods(start):
    sandbox = start(batch(command="sleep 5", activeDeadlineSeconds=30))
    sandbox.run_for(20)
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_for(60)
    assert (conditions(sandbox, JOB), sandbox.created("pods")) == (COMPLETE, 1)


def test_a_success_still_counts_after_its_pod_is_deleted(start):
    sandbox = start(batch(command="sleep 10", completions=2))
    sandbox.run_until(15)
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_until(60)
    assert (status(sandbox, JOB, "succeeded"), sandbox.created("pods")) == (2, 2)


def test_a_pod_that_finishes_and_is_deleted_while_the_manager_is_down_counts(start):
    sandbox = start(batch(command="sleep 10"), faults=[crash(at=5, restartAfter=30)])
    sandbox.run_until(20)
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_until(60)
    assert (status(sandbox, JOB, "succeeded"), sandbox.created("pods")) == (1, 1)
    assert sandbox.read_all("pods") == []


@pytest.mark.parametrize("write", range(1, 8))
def test_a_crash_after_any_write_counts_a_pod_once(start, write):
    sandbox = start(batch(command="sleep 10"), faults=[crash(afterWrite=write)])
    sandbox.run_for(30)
    assert sandbox.manager.lives == 2
    assert (status(sandbox, JOB, "succeeded"), sandbox.created("pods")) == (1, 1)
    assert conditions(sandbox, JOB) == COMPLETE


def test_a_running_pod_that_is_deleted_counts_as_a_failure(start):
    sandbox = start(batch())
    sandbox.run_for(10)
    sandbox.delete(nth_pod(sandbox, 1))
    sandbox.run_for(30)
    assert (status(sandbox, JOB, "failed"), active_pods(sandbox)) == (1, [2])


def test_a_surplus_pod_does_not_count_as_a_failure(start):
    sandbox = start(batch(parallelism=3), pods={1: {"neverReady": True}})
    sandbox.run_for(10)
    sandbox.patch(JOB, {"spec": {"parallelism": 2}})
    sandbox.run_for(10)
    assert (status(sandbox, JOB, "failed"), active_pods(sandbox)) == (0, [2, 3])


@pytest.mark.parametrize("propagation", ["Background", "Foreground", "Orphan"])
def test_the_pods_of_a_deleted_job_lose_only_the_tracking_finalizer(start, propagation):
    manifest = batch()
    manifest["spec"]["template"]["metadata"]["finalizers"] = ["example.com/keep"]
    sandbox = start(manifest)
    sandbox.run_for(10)
    pod = nth_pod(sandbox, 1)
    assert sandbox.read(pod)["metadata"]["finalizers"] == ["example.com/keep", TRACKING]
    sandbox.delete(JOB, propagation=propagation)
    sandbox.run_for(10)
    assert sandbox.read(pod)["metadata"]["finalizers"] == ["example.com/keep"]


def test_a_new_job_with_the_same_name_releases_the_old_pods(start):
    sandbox = start(batch(), faults=[crash(at=5, restartAfter=10)])
    sandbox.run_for(10)
    sandbox.delete(JOB)
    sandbox.apply(batch())
    sandbox.run_for(20)
    assert (len(sandbox.read_all("pods")), active_pods(sandbox)) == (1, [2])
    assert status(sandbox, JOB, "failed") == 0


def test_an_adopted_pod_is_counted(start):
    manifest = batch(
        command="sleep 30", manualSelector=True, selector={"matchLabels": {"app": "batch"}}
    )
    template = manifest["spec"]["template"]
    orphan = {"apiVersion": "v1", "kind": "Pod", "spec": template["spec"]}
    sandbox = start(orphan | {"metadata": template["metadata"] | {"name": "orphan"}}, manifest)
    sandbox.run_for(60)
    assert (status(sandbox, JOB, "succeeded"), sandbox.created("pods")) == (1, 1)


def test_a_newer_pod_that_is_still_running_does_not_reset_the_backoff():
    def pod(phase, created):
        return {"metadata": {"creationTimestamp": timestamp(created)}, "status": {"phase": phase}}

    assert retry_at([pod("Failed", 100), pod("Running", 105)]) == 100 + 10


def test_each_condition_is_listed_once(start):
    sandbox = start(batch(activeDeadlineSeconds=10))
    sandbox.run_for(30)
    found = status(sandbox, JOB, "conditions")
    assert [each["type"] for each in found] == ["FailureTarget", "Failed"]

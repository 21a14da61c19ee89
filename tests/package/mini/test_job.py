"""Details of the small Job controller. `test_chapters.py` has the chapter's rules."""

import pytest

from kcm_lite import workload
from kcm_lite.mini.client import Client
from kcm_lite.mini.controller import Controller, status_differs
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import condition
from kcm_lite.mini.options import new_config
from kcm_lite.mini.pods import new_pod
from kcm_lite.mini.tracking import is_tracked, set_tracked
from kcm_lite.sim import Sandbox
from tests.support.manifests import manifest

SIDECAR = {"name": "proxy", "image": "a", "restartPolicy": "Always", "command": ["sleep", "3600"]}
SETUP = {"name": "setup", "image": "a", "command": ["true"]}
FAILING_SETUP = SETUP | {"command": ["sh", "-c", "sleep 30; exit 1"]}


@pytest.mark.parametrize("filters", [False, True])
def test_a_job_completes_only_if_a_change_of_its_status_enqueues_it(sandbox, monkeypatch, filters):
    enqueue = Controller.enqueue

    def skip_status(controller, old, new):
        if not (old and new and old["spec"] == new["spec"]):
            enqueue(controller, old, new)

    if filters:
        monkeypatch.setattr(Controller, "enqueue", skip_status)
    sandbox.inject({"fault": "watchLag", "resource": "jobs", "seconds": 2})
    sandbox.start(run, new_config()).apply(workload("Job", "report", command="sleep 5"))
    sandbox.run_for(60)
    assert bool(condition(sandbox.read("job/report"), "Complete")) != filters


def test_a_deleted_pod_counts_as_failed_under_on_failure(sandbox):
    job = workload("Job", "report", backoffLimit=0)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    sandbox.start(run, new_config()).apply(job)
    sandbox.run_for(5)
    sandbox.delete("pod/" + sandbox.read_all("pods")[0]["metadata"]["name"])
    sandbox.run_for(5)
    assert condition(sandbox.read("job/report"), "Failed")["reason"] == "BackoffLimitExceeded"


def test_deleting_the_failed_pod_ends_the_backoff(sandbox):
    sandbox.start(run, new_config()).apply(workload("Job", "report", command="exit 1"))
    sandbox.run_for(3)
    sandbox.delete("pod/" + sandbox.read_all("pods")[0]["metadata"]["name"])
    sandbox.run_for(1)
    assert sandbox.created("pods") == 2


@pytest.mark.parametrize(
    ("init_containers", "delay"),
    [
        ([SIDECAR], 10),
        ([SETUP, SIDECAR], 10),
        ([SIDECAR, FAILING_SETUP], 10),
        ([FAILING_SETUP], 0),  # as in Kubernetes, the backoff then counts from the pod's start
    ],
)
def test_the_backoff_starts_when_the_last_sidecar_has_stopped(sandbox, init_containers, delay):
    """This sidecar ignores SIGTERM, so it runs for the whole grace period of 30 seconds."""
    job = workload("Job", "report", command="sleep 5; exit 1")
    job["spec"]["template"]["spec"]["initContainers"] = init_containers
    sandbox.start(run, new_config()).apply(job)
    sandbox.run_for(100)
    failed_at, _ = sandbox.history("pods", lambda pod: pod["status"]["phase"] == "Failed")[1]
    replaced_at, _ = sandbox.history("pods", lambda pod: 1)[2]
    assert replaced_at - failed_at == pytest.approx(delay, abs=1)


def test_each_of_several_failed_pods_doubles_the_delay(sandbox):
    job = workload("Job", "report", command="exit 1", parallelism=3)
    sandbox.start(run, new_config()).apply(job)
    for seconds, pods in [(39, 3), (45, 6)]:
        sandbox.run_until(seconds)
        assert sandbox.created("pods") == pods


@pytest.mark.parametrize(("limit", "fails"), [(8, True), (9, False), (10, False)])
def test_a_limit_of_nine_or_more_outlasts_ten_minutes(sandbox, limit, fails):
    job = workload("Job", "report", command="exit 1", parallelism=3, backoffLimit=limit)
    sandbox.start(run, new_config("--leader-elect=false")).apply(job)
    sandbox.run_for(600)
    assert bool(condition(sandbox.read("job/report"), "Failed")) == fails


def test_a_job_counts_a_pod_that_finished_before_its_adoption():
    selector = {"matchLabels": {"app": "web"}}
    job = workload("Job", "web", command="true", manualSelector=True, selector=selector)
    pod = manifest("v1", "Pod", "web", spec=job["spec"]["template"]["spec"])
    pod["metadata"]["labels"] = {"app": "web"}
    with Sandbox().start(run, new_config()) as sandbox:
        for each in (pod, job):
            sandbox.apply(each)
            sandbox.run_for(5)
        assert sandbox.read("job/web")["status"]["succeeded"] == sandbox.created("pods") == 1


def test_a_failing_sync_is_retried_every_minute(start):
    outage = {"fault": "callError", "error": "internal", "verb": "create", "resource": "pods"}
    sandbox = start(workload("Job", "report"), faults=[outage])
    sandbox.run_for(400)
    *_, previous, last = (request.time for request in sandbox.requests if request.code == 500)
    assert last - previous == pytest.approx(60, abs=0.1)


def test_both_conditions_of_a_success_have_its_reason(start):
    sandbox = start(workload("Job", "report", command="sleep 1"))
    sandbox.run_for(20)
    conditions = sandbox.read("job/report")["status"]["conditions"]
    reasons = {each["type"]: each["reason"] for each in conditions}
    assert reasons == dict.fromkeys(["SuccessCriteriaMet", "Complete"], "CompletionsReached")


@pytest.mark.parametrize(
    ("version", "uids", "differs"),
    [
        ("batch/v1", {"succeeded": ["a"], "failed": []}, False),
        ("batch/v1", {"succeeded": ["a"], "failed": ["b"]}, True),
        ("batch/v1", {"succeeded": [], "failed": []}, True),
        ("example.com/v1", {"succeeded": ["a"], "failed": []}, True),  # it keeps empty lists
    ],
)
def test_an_empty_list_of_uids_is_the_same_as_an_omitted_one(version, uids, differs):
    job = {"apiVersion": version, "status": {"uncountedTerminatedPods": {"succeeded": ["a"]}}}
    assert status_differs(job, {"uncountedTerminatedPods": uids}) == differs


@pytest.mark.parametrize("has_events", [True, False])
def test_only_the_deleted_pods_of_an_ignored_job_lose_their_finalizer(start, has_events):
    outage = {"fault": "callError", "error": "internal", "verb": "create", "resource": "events"}
    sandbox = start(workload("Job", "report", parallelism=2), faults=[] if has_events else [outage])
    sandbox.run_for(10)
    sandbox.patch("job/report", {"spec": {"suspend": True}})
    sandbox.run_for(10)
    deleted, kept = sandbox.read_all("pods")
    sandbox.delete(f"pod/{deleted['metadata']['name']}")
    sandbox.run_for(60)
    assert sandbox.read_all("pods") == [kept] and is_tracked(kept)


def test_the_deleted_pod_of_another_controllers_job_keeps_its_finalizer(start):
    sandbox = start(workload("Job", "report", managedBy="example.com/queue"))
    pod = set_tracked(new_pod(sandbox.read("job/report")), True)
    pod = sandbox.call(lambda connection: Client(connection).create("Pod", pod))
    sandbox.delete(f"pod/{pod['metadata']['name']}")
    sandbox.run_for(60)
    assert [is_tracked(each) for each in sandbox.read_all("pods")] == [True]

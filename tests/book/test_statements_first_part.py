"""Counterexamples to statements that the first part could easily get wrong."""

from contextlib import closing
from itertools import accumulate, count

import pytest

from kcm_lite.mini import workqueue
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import condition
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import workload
from kcm_lite.sim import Sandbox


@pytest.fixture
def sandbox():
    with closing(Sandbox()) as sandbox:
        yield sandbox


def test_chapter_1_a_lower_cap_can_notice_the_end_of_an_outage_later(monkeypatch):
    def recovery(cap):
        monkeypatch.setattr(workqueue, "RETRY_CAP", cap)
        retries = accumulate(map(workqueue.retry_delay, count(1)))
        return next(seconds for seconds in retries if seconds > 10)

    assert recovery(cap=5) < recovery(cap=2) <= 10 + 2


def test_chapter_2_a_value_of_the_wrong_type_is_reported_alone(capsys):
    with pytest.raises(SystemExit):
        new_config("--kube-api-qps=-50", "--kube-api-burst=five")
    message = capsys.readouterr().err.splitlines()[-1]
    assert "--kube-api-burst" in message and "qps" not in message


def test_chapter_2_freezing_does_not_protect_the_lease():
    config = new_config()
    config.lease["name"] = "Not Valid"
    assert config.lease["name"] == "Not Valid"


def test_chapter_2_an_unknown_kind_is_found_after_the_lease_is_taken(sandbox):
    config = new_config(known={"toy": lambda *parts: Controller(*parts, "Unheard", None)})
    with pytest.raises(KeyError, match="Unheard"):
        sandbox.start(run, config).run_for(1)
    assert sandbox.read("lease/kube-controller-manager")["spec"]["holderIdentity"]


@pytest.mark.parametrize("filters", [False, True])
def test_chapter_3_the_manager_needs_the_events_of_a_status(sandbox, monkeypatch, filters):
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


def test_chapter_4_a_pod_can_fail_under_on_failure(sandbox):
    job = workload("Job", "report", backoffLimit=0)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    sandbox.start(run, new_config()).apply(job)
    sandbox.run_for(5)
    sandbox.delete("pod/" + sandbox.read_all("pods")[0]["metadata"]["name"])
    sandbox.run_for(5)
    assert condition(sandbox.read("job/report"), "Failed")["reason"] == "BackoffLimitExceeded"


def test_chapter_4_deleting_the_failed_pod_ends_the_backoff(sandbox):
    sandbox.start(run, new_config()).apply(workload("Job", "report", command="exit 1"))
    sandbox.run_for(3)
    sandbox.delete("pod/" + sandbox.read_all("pods")[0]["metadata"]["name"])
    sandbox.run_for(1)
    assert sandbox.created("pods") == 2


def test_chapter_5_a_version_that_breaks_after_it_is_ready_replaces_all_pods(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web"))
    sandbox.run_for(5)
    sandbox.apply(workload("Deployment", "web", image="app:2", command="sleep 5; exit 1"))
    sandbox.run_for(30)
    (pod,) = sandbox.read_all("pods")
    assert pod["status"]["containerStatuses"][0]["restartCount"] > 0


def test_chapter_5_progressing_is_true_during_and_after_a_rollout(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web"))
    for seconds, reason in [(0.5, "ReplicaSetUpdated"), (5, "NewReplicaSetAvailable")]:
        sandbox.run_until(seconds)
        progressing = condition(sandbox.read("deployment/web"), "Progressing")
        assert (progressing["status"], progressing["reason"]) == ("True", reason)


async def apply(connection, manager, data, force="true"):
    path = f"/api/v1/namespaces/default/configmaps/a?fieldManager={manager}&force={force}"
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": data}
    return await connection.request("PATCH", path, body)


def test_page_9_taking_a_field_needs_force(sandbox):
    sandbox.call(apply, "theirs", {"page": "1"})
    assert sandbox.call(apply, "ours", {"page": "2"}, "false")["reason"] == "Conflict"
    assert sandbox.call(apply, "ours", {"page": "2"})["data"] == {"page": "2"}


def test_page_9_a_field_with_another_owner_is_not_removed(sandbox):
    sandbox.call(apply, "ours", {"own": "1", "shared": "1"})
    sandbox.call(apply, "theirs", {"shared": "1"})
    assert sandbox.call(apply, "ours", {})["data"] == {"shared": "1"}


@pytest.mark.parametrize(("label", "pods"), [("note", 1), ("app", 2)])
def test_chapter_3_only_a_selected_label_releases_a_pod(sandbox, label, pods):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web"))
    sandbox.run_for(5)
    name = sandbox.read_all("pods")[0]["metadata"]["name"]
    sandbox.patch(f"pod/{name}", {"metadata": {"labels": {label: "debug"}}})
    sandbox.run_for(5)
    assert sandbox.created("pods") == pods


def test_chapter_5_a_rollback_reuses_its_replica_set(sandbox):
    sandbox.start(run, new_config())
    for image in ("app:1", "app:2", "app:1"):
        sandbox.apply(workload("Deployment", "web", image=image))
        sandbox.run_for(10)
    (pod,) = sandbox.read_all("pods")
    assert pod["spec"]["containers"][0]["image"] == "app:1"
    assert sandbox.created("replicasets") == 2

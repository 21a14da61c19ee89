"""Counterexamples to statements that the first part could easily get wrong."""

import asyncio
import json
from collections import Counter
from contextlib import closing
from itertools import accumulate, count

import pytest

from kcm_lite.mini import workqueue
from kcm_lite.mini.client import Client
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.expectations import Expectations
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import changed, condition, timestamp
from kcm_lite.mini.options import new_config
from kcm_lite.mini.pods import is_active, is_ready
from kcm_lite.notebook import workload
from kcm_lite.sim import Cluster, Sandbox
from tests.support.tools import ROOT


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


def counts(sandbox, test, since=0):
    return [pods for seconds, pods in sandbox.history("pods", test) if seconds >= since]


def rolling(surge, unavailable):
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    return workload("Deployment", "web", replicas=2, command="sleep 1000", strategy=strategy)


def test_chapter_1_the_first_minute_is_the_busiest_but_need_not_have_most_retries():
    retries = accumulate(map(workqueue.retry_delay, range(1, 41)))
    minutes = Counter(seconds // 60 for seconds in retries)
    first = minutes.pop(0)
    assert max(minutes.values()) < first < minutes.total()


def test_chapter_2_a_busy_controller_leaves_the_tokens_of_the_others(sandbox):
    sandbox.start(run, new_config("--kube-api-qps=0.1", "--kube-api-burst=5"))
    sandbox.apply(workload("ReplicaSet", "web", replicas=20))
    sandbox.run_for(1)
    before = sandbox.created("pods")
    sandbox.apply(workload("Job", "report"))
    sandbox.run_for(1)
    assert sandbox.created("pods") == before + 1 < 20


def test_chapter_3_the_api_server_keeps_some_zeros(sandbox):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web", replicas=0))
    sandbox.run_for(1)
    assert sandbox.read("rs/web")["status"] == {"replicas": 0, "observedGeneration": 1}


@pytest.mark.parametrize(("controls", "owners"), [(True, 1), (False, 2)])
def test_chapter_3_only_another_controller_prevents_an_adoption(sandbox, controls, owners):
    other = {"apiVersion": "v1", "kind": "ConfigMap"}
    sandbox.apply(other | {"metadata": {"name": "other"}})
    uid = sandbox.read("configmap/other")["metadata"]["uid"]
    reference = other | {"name": "other", "uid": uid, "controller": controls}
    web = workload("ReplicaSet", "web")
    template = web["spec"]["template"]
    metadata = template["metadata"] | {"name": "stray", "ownerReferences": [reference]}
    sandbox.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    sandbox.start(run, new_config()).apply(web)
    sandbox.run_for(1)
    assert len(sandbox.read("pod/stray")["metadata"]["ownerReferences"]) == owners


def test_chapter_3_a_killed_container_does_not_finish_its_pod(sandbox):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web", command="exit 137"))
    sandbox.run_for(20)
    (pod,) = sandbox.read_all("pods")
    assert is_active(pod) and pod["status"]["containerStatuses"][0]["restartCount"] > 0


@pytest.mark.parametrize(("policy", "names"), [("Background", ["web"]), ("Orphan", [])])
def test_chapter_3_a_pod_can_still_name_its_deleted_owner(sandbox, policy, names):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web", command="sleep 1000"))
    sandbox.run_for(3)
    sandbox.delete("rs/web", propagation=policy)
    sandbox.run_for(3)
    (pod,) = sandbox.read_all("pods")
    assert [owner["name"] for owner in pod["metadata"].get("ownerReferences", [])] == names


def test_chapter_4_each_of_several_failed_pods_doubles_the_delay(sandbox):
    job = workload("Job", "report", command="exit 1", parallelism=3)
    sandbox.start(run, new_config()).apply(job)
    for seconds, pods in [(39, 3), (45, 6)]:
        sandbox.run_until(seconds)
        assert sandbox.created("pods") == pods


def test_chapter_5_no_status_shows_a_terminating_pod(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web", command="sleep 1000"))
    sandbox.run_for(3)
    sandbox.scale("deployment/web", 0)
    sandbox.run_for(1)
    owners = sandbox.read_all("replicasets") + sandbox.read_all("deployments")
    assert sandbox.read_all("pods") and owners[0]["status"]["replicas"] == 0
    sandbox.run_for(35)
    assert not sandbox.read_all("pods")
    assert sandbox.read_all("replicasets") + sandbox.read_all("deployments") == owners


def test_chapter_5_the_counters_of_a_stuck_rollout_which_a_newer_version_repairs(sandbox):
    sandbox.start(run, new_config())
    fields = ("replicas", "updatedReplicas", "availableReplicas", "unavailableReplicas")
    for image, nodes, expected in [
        ("app:1", {}, [1, 1, 1, 0]),
        ("app:2", {"disk": "missing"}, [2, 1, 1, 1]),
        ("app:3", {}, [1, 1, 1, 0]),
    ]:
        web = workload("Deployment", "web", image=image)
        web["spec"]["template"]["spec"]["nodeSelector"] = nodes
        sandbox.apply(web)
        sandbox.run_for(5)
        status = sandbox.read("deployment/web")["status"]
        assert [status.get(field, 0) for field in fields] == expected


def test_chapter_5_the_surge_limits_only_active_pods(sandbox):
    sandbox.start(run, new_config()).apply(rolling(0, 1))
    sandbox.run_for(5)
    sandbox.set_image("deployment/web", "app:2")
    sandbox.run_for(5)
    assert max(counts(sandbox, is_active)) == 2 < len(sandbox.read_all("pods"))


def test_chapter_5_rounding_to_two_zeros_lets_one_pod_be_down(sandbox):
    sandbox.start(run, new_config()).apply(rolling(0, "10%"))
    sandbox.run_for(5)
    sandbox.set_image("deployment/web", "app:2")
    sandbox.run_for(5)
    assert min(counts(sandbox, lambda pod: is_active(pod) and is_ready(pod), since=5)) == 1


def test_chapter_5_two_explicit_zeros_are_invalid(sandbox):
    path = "/apis/apps/v1/namespaces/default/deployments"
    answer = sandbox.call(lambda connection: connection.request("POST", path, rolling(0, 0)))
    assert answer["reason"] == "Invalid" and "maxUnavailable" in answer["message"]


def test_chapter_6_a_stale_deletion_succeeds(sandbox):
    stale = sandbox.call(apply, "ours", {"page": "1"})
    sandbox.call(apply, "ours", {"page": "2"})

    async def delete(connection):
        await Client(connection).delete(stale)

    sandbox.call(delete)
    assert "a" not in [each["metadata"]["name"] for each in sandbox.read_all("configmaps")]


@pytest.mark.parametrize(("lag", "expected"), [(0.002, {1}), (0.2, {0, 1, 2})])
def test_chapter_6_only_a_slow_watch_makes_the_count_swing(monkeypatch, lag, expected):
    monkeypatch.setattr(Expectations, "satisfied", lambda self, key: True)
    with closing(Sandbox(lag=lag)) as sandbox:
        sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web"))
        sandbox.run_for(4)
        assert set(counts(sandbox, is_active, since=0.001)) == expected


def test_chapter_6_the_full_manager_reports_while_it_waits_for_expectations():
    with closing(Cluster(controllers=["replicaset"], release="1.34")) as cluster:
        cluster.run_for(1)
        cluster.inject({"fault": "watchLag", "resource": "pods", "seconds": 60})
        for replicas in (1, 2):
            cluster.apply(workload("ReplicaSet", "web", replicas=replicas))
            cluster.run_for(2)
        assert cluster.created("pods") == 1
        assert cluster.read("rs/web")["status"]["observedGeneration"] == 2


def test_page_9_removed_replicas_return_to_one(sandbox):
    async def replicas_after(connection, spec):
        path = "/apis/apps/v1/namespaces/default/deployments/web?fieldManager=ours&force=true"
        web = await connection.request("PATCH", path, workload("Deployment", "web", **spec))
        return web["spec"]["replicas"]

    assert [sandbox.call(replicas_after, spec) for spec in ({"replicas": 3}, {})] == [3, 1]


@pytest.mark.parametrize(("limit", "fails"), [(8, True), (9, False), (10, False)])
def test_chapter_4_a_limit_of_nine_or_more_outlasts_ten_minutes(sandbox, limit, fails):
    job = workload("Job", "report", command="exit 1", parallelism=3, backoffLimit=limit)
    sandbox.start(run, new_config("--leader-elect=false")).apply(job)
    sandbox.run_for(600)
    assert bool(condition(sandbox.read("job/report"), "Failed")) == fails


def test_chapter_6_a_lost_response_and_a_late_event_cause_a_surplus_pod(sandbox):
    lost = {"fault": "callError", "error": "reset", "verb": "create", "resource": "pods"}
    sandbox.inject(lost | {"times": 1})
    sandbox.inject({"fault": "watchLag", "resource": "pods", "seconds": 2})
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web"))
    sandbox.run_for(15)
    assert (sandbox.created("pods"), len(sandbox.read_all("pods"))) == (2, 1)


@pytest.mark.parametrize(
    ("suspend", "reported", "refusal"),
    [(True, "True", None), (False, "False", None), (False, "True", "Invalid")],
)
def test_page_7_when_a_start_time_can_change(sandbox, suspend, reported, refusal):
    async def report(connection, start, status):
        conditions = [{"type": "Suspended", "status": status}]
        job = sandbox.read("job/report")
        job = changed(job, "status", startTime=timestamp(start), conditions=conditions)
        path = "/apis/batch/v1/namespaces/default/jobs/report/status"
        return await connection.request("PUT", path, job)

    sandbox.apply(workload("Job", "report", suspend=suspend))
    assert sandbox.call(report, 100, "True")["kind"] == "Job"
    assert sandbox.call(report, 200, reported).get("reason") == refusal


def cell_source(page, cell_id):
    cells = json.loads((ROOT / f"book/{page}.ipynb").read_bytes())["cells"]
    return next("".join(cell["source"]) for cell in cells if cell["id"] == cell_id)


@pytest.mark.parametrize(("dead", "created"), [(False, 4), (True, 3)])
def test_chapter_1_the_first_loop_counts_a_pod_whose_deletion_is_stuck(sandbox, dead, created):
    page = {"asyncio": asyncio}
    exec(cell_source("1_startup", "startup-loop").partition("sandbox =")[0], page)
    sandbox.start(page["keep_three_pods"]).run_for(5)
    pod = sandbox.read_all("pods")[0]
    if dead:
        sandbox.inject({"fault": "nodeDeath", "node": pod["spec"]["nodeName"]})
    sandbox.run_for(1)
    sandbox.delete("pod/" + pod["metadata"]["name"])
    sandbox.run_for(40)
    assert sandbox.created("pods") == created


def test_chapter_3_a_pod_that_its_node_has_evicted_is_replaced(sandbox):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web"))
    sandbox.run_for(5)
    (pod,) = sandbox.read_all("pods")
    path = f"/api/v1/namespaces/default/pods/{pod['metadata']['name']}/status"
    evicted = changed(pod, "status", phase="Failed", reason="Evicted")
    sandbox.call(lambda connection: connection.request("PUT", path, evicted))
    sandbox.run_for(5)
    assert sorted(p["status"]["phase"] for p in sandbox.read_all("pods")) == ["Failed", "Running"]


def test_page_7_the_shares_of_the_solution_can_differ_from_the_full_managers():
    solution = cell_source("7_run_your_manager", "feature-proportional-solution")
    page = {}
    exec(solution.partition("```python")[2].partition("```")[0], page)

    def sizes():
        sets = sorted(cluster.read_all("rs"), key=lambda rs: rs["metadata"]["creationTimestamp"])
        return [rs["spec"]["replicas"] for rs in sets]

    with Cluster(controllers=["deployment"]) as cluster:
        strategy = {"rollingUpdate": {"maxSurge": 3, "maxUnavailable": 0}}
        for image in ("app:1", "app:2"):
            cluster.apply(workload("Deployment", "web", image=image, replicas=3, strategy=strategy))
            cluster.run_for(1)
        before = sizes()
        cluster.patch("deployment/web", {"spec": {"replicas": 4, "paused": True}})
        cluster.run_for(1)
        assert sizes() == [3, 4]
    assert page["proportional_sizes"](before, 7) == [4, 3]

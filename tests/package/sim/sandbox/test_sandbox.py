"""The sandbox's own interface, and the figures of its trace."""

import asyncio
import logging
from contextlib import aclosing, closing

import pytest

from kcm_lite.api.errors import NotFound
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import workload
from kcm_lite.sim import Sandbox
from kcm_lite.sim.faults.types import CrashManager
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.report.deployments import measure
from kcm_lite.sim.sandbox import closing_sandboxes
from kcm_lite.viz import figures, rollout_figure, rows, whole_cluster
from tests.support.library import cluster_after, cron_job
from tests.support.manifests import manifest, pod_with

SETS = "/apis/apps/v1/namespaces/default/replicasets"
WEB = workload("ReplicaSet", "web", replicas=2)


def send(sandbox, *request):
    return sandbox.call(lambda connection: connection.request(*request))


@pytest.mark.parametrize("method", ["start", "call"])
def test_a_value_in_place_of_the_function_is_rejected(sandbox, method):
    with pytest.raises(TypeError, match=f"{method} needs a function.* int; .*`del run`"):
        getattr(sandbox, method)(2, new_config())
    with closing(run(None, new_config())) as called, pytest.raises(TypeError, match="without call"):
        getattr(sandbox, method)(called)


def test_requests_change_the_cluster_and_are_recorded(sandbox):
    created = send(sandbox, "POST", SETS, WEB)
    assert send(sandbox, "GET", f"{SETS}/web") == created == sandbox.read("rs/web")
    send(sandbox, "PATCH", f"{SETS}/web", {"spec": {"replicas": 5}})
    assert send(sandbox, "PUT", f"{SETS}/web", created)["reason"] == "Conflict"
    (item,) = send(sandbox, "GET", SETS)["items"]
    assert [item | {"apiVersion": "apps/v1", "kind": "ReplicaSet"}] == sandbox.read_all("rs")
    send(sandbox, "DELETE", f"{SETS}/web")
    assert [r.code for r in sandbox.requests] == [200, 200, 200, 409, 200, 200]
    assert (sandbox.read_all("rs"), sandbox.created("rs")) == ([], 1)
    history = sandbox.history("rs", lambda rs: rs["spec"]["replicas"])
    assert [total for _, total in history] == [0, 2, 5, 0, 0]


@pytest.mark.parametrize(
    ("method", "path", "body", "code"),
    [
        ("GET", f"{SETS}/missing", None, 404),
        ("GET", "/apis/apps/v1/widgets", None, 404),
        ("GET", "", None, 404),
        ("GET", f"{SETS}?limt=1", None, 400),
        ("HEAD", SETS, None, 400),
        ("POST", SETS, None, 400),
        ("POST", SETS, {"metadata": {"name": "web"}}, 422),
        ("POST", SETS, WEB | {"spec": {"replicas": "two"}}, 400),
        ("DELETE", f"{SETS}/web", {"preconditions": 5}, 400),
    ],
)
def test_a_bad_request_gets_a_status(sandbox, method, path, body, code):
    response = send(sandbox, method, path, body)
    assert (response["status"], response["code"]) == ("Failure", code)


def test_a_watch_event_arrives_after_the_lag():
    async def first_event(connection):
        version = (await connection.request("GET", SETS))["metadata"]["resourceVersion"]
        asyncio.get_running_loop().call_later(1, sandbox.apply, WEB)
        async with aclosing(connection.stream(f"{SETS}?resourceVersion={version}")) as events:
            return (await anext(events))["type"]

    with closing(Sandbox(lag=3)) as sandbox:
        assert (sandbox.call(first_event), round(sandbox.now)) == ("ADDED", 4)


def test_a_crash_restarts_the_manager_with_a_new_identity():
    async def main(connection, text):
        while True:
            logging.getLogger("controller-manager").info(text)
            await asyncio.sleep(4)

    with closing_sandboxes():
        sandbox = Sandbox(faults=[CrashManager(at=5)]).start(main, "tick")
        sandbox.run_for(9)
    assert sandbox.log == [
        (0, "manager-1", "tick"),
        (4, "manager-1", "tick"),
        (6, "manager-2", "tick"),
    ]


def test_a_bug_in_a_sync_is_raised(sandbox, monkeypatch):
    monkeypatch.setattr("kcm_lite.mini.replicaset.new_pod", lambda owner: 1 / 0)
    sandbox.start(run, new_config()).apply(WEB)
    with pytest.raises(ZeroDivisionError):
        sandbox.run_for(5)


def rolled_out(sandbox):
    sandbox.start(run, new_config()).apply(workload("Deployment", "web", replicas=3))
    sandbox.apply(workload("Job", "job", command="sleep 2"))
    sandbox.run_for(10)
    sandbox.set_image("deploy/web", {"app": "app:2"})
    sandbox.run_for(20)
    return sandbox


def test_a_run_is_reproducible(sandbox):
    with closing(Sandbox()) as other:
        assert rolled_out(sandbox).requests == rolled_out(other).requests


def test_the_figures_show_a_sandboxs_trace(sandbox):
    trace, end = rolled_out(sandbox).trace, sandbox.now
    spans = rows.pod_states(trace, end=end).named()
    assert len({span["pod"] for span in spans}) == 7
    assert figures.lives(spans, end)["data"]
    assert figures.writes(rows.writes(trace).named(), end)["data"]
    assert len(figures.set_sizes(rows.set_sizes(trace, end=end).named(), end)["data"]) >= 2
    assert rows.replicas(trace).values and rows.jobs(trace).values
    assert rollout_figure(trace, measure(trace, "default/web"), start=10, end=end).data
    assert "web-" in whole_cluster(trace, start=10)._repr_html_()
    assert "web-" in str(sandbox.timeline())


def test_a_dry_run_is_not_stored(sandbox):
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}

    async def create(connection, mode):
        path = f"/api/v1/namespaces/default/configmaps?dryRun={mode}"
        return await connection.request("POST", path, body)

    assert sandbox.call(create, "All")["kind"] == "ConfigMap"
    assert sandbox.call(create, "true")["message"].endswith('supported values: "All"')
    assert sandbox.read_all("configmaps") == []


@pytest.mark.parametrize(("version", "left"), [({"version": 1}, 1), ({}, 0)])
def test_the_grace_period_is_a_limit_in_version_2(version, left):
    with Sandbox(profile={"terminationGrace": 15} | version) as sandbox:
        sandbox.apply(pod_with({"command": ["sleep", "20"]}, terminationGracePeriodSeconds=3))
        sandbox.run_for(3)
        sandbox.delete("pod/p")
        sandbox.run_for(6)
        assert len(sandbox.read_all("pods")) == left


@pytest.mark.parametrize(("name", "listed"), [("controller-manager", True), ("other", False)])
def test_only_one_logger_is_recorded(name, listed):
    async def log(connection):
        logging.getLogger(name).warning("hello")

    with Sandbox() as sandbox:
        sandbox.call(log)
        assert ("hello" in str(sandbox.log)) == listed


@pytest.mark.parametrize(("options", "pods"), [({}, 1), ({"controllers": []}, 0)])
def test_a_deleted_pod_frees_its_quota_only_with_controllers(options, pods):
    quota = manifest("v1", "ResourceQuota", "web", spec={"hard": {"pods": "1"}})
    with cluster_after([quota, workload("ReplicaSet", "web")], 5, "small", **options) as sandbox:
        (first,) = sandbox.read_all("pods")
        sandbox.delete(f"pod/{first['metadata']['name']}")
        sandbox.run_for(60)
        assert len(sandbox.read_all("pods")) == pods


@pytest.mark.parametrize(("controllers", "pods"), [(["garbage-collector"], 0), ([], 1)])
def test_the_garbage_collector_deletes_the_dependents(controllers, pods):
    with cluster_after(
        workload("ReplicaSet", "web"), 5, "small", controllers=controllers
    ) as sandbox:
        sandbox.delete("rs/web")
        assert (len(sandbox.read_all("rs")), len(sandbox.read_all("pods"))) == (0, 1)
        sandbox.run_for(40)
        assert len(sandbox.read_all("pods")) == pods


def test_a_traceback_of_another_logger_is_not_raised():
    async def log(connection):
        logging.getLogger("other").error("failed", exc_info=ValueError("ignored"))
        logging.getLogger("controller-manager").error("failed", exc_info=KeyError("raised"))

    with Sandbox() as sandbox, pytest.raises(Exception, match="raised"):
        sandbox.start(log).run_for(1)


def test_only_some_methods_look_in_other_namespaces():
    with Sandbox() as sandbox:
        sandbox.apply(workload("ReplicaSet", "web"), namespace="shop")
        assert sandbox.read("rs/web")["metadata"]["namespace"] == "shop"
        with pytest.raises(NotFound, match="in namespace default"):
            sandbox.delete("rs/web")


@pytest.mark.parametrize("images", ["app:2", {"*": "app:2"}])
def test_set_image_changes_a_cron_job(images):
    with cluster_after(cron_job("sleep 5", "* * * * *"), 5, "small") as sandbox:
        assert sandbox.set_image("cronjob/nightly", images) == "cronjob.batch/nightly image updated"
        (app,) = sandbox.object("cronjob/nightly").spec.job_template.spec.template.spec.containers
        assert (app.image, app.command[-1]) == ("app:2", "sleep 5")


@pytest.mark.parametrize("kind", ["Job", "DaemonSet"])
def test_scale_needs_a_replica_count(kind):
    with (
        cluster_after(workload(kind, "web"), 5, "small") as sandbox,
        pytest.raises(NotFound, match="requested resource"),
    ):
        sandbox.scale(f"{kind}/web", 2)


def test_undo_rejects_a_paused_deployment():
    with cluster_after(workload("Deployment", "web"), 5, "small") as sandbox:
        sandbox.set_image("deploy/web", "app:2")
        sandbox.run_for(5)
        sandbox.patch("deploy/web", {"spec": {"paused": True}})
        with pytest.raises(CommandError, match="paused"):
            sandbox.rollout.undo("deploy/web")

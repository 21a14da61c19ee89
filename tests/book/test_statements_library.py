"""The conditions under which the library's arguments apply. Each name starts with its page."""

import json
import logging
from argparse import Namespace
from collections import defaultdict
from typing import ClassVar
from unittest.mock import AsyncMock

import pytest

from kcm_lite import Cluster, Sandbox, SimulationWarning, plot, to_pandas, workload
from kcm_lite._workbook.cells import read_cells
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, ObjectMeta
from kcm_lite.api.scheme import Rules, register, unregister
from kcm_lite.cli._serve import scenario_of
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import step_through
from kcm_lite.notebook._chapters import package
from kcm_lite.serve.command import begin
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.testing import assert_converges, assert_never_fewer, assert_never_more
from kcm_lite.viz.frames import syncs


def test_library_guide_a_function_sees_a_taint_within_a_minute():
    with Cluster(controllers=[]) as cluster:
        taints = {"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}}
        cluster.clock.call_at(5, cluster.patch, "node/node-1", taints)
        assert 5 <= cluster.wait("node/node-1", lambda node: node["spec"]["taints"]) <= 65


def test_sandbox_guide_one_manager_restarts_after_a_crash():
    with Sandbox(faults=[{"fault": "crashManager", "at": 1}]) as sandbox:
        sandbox.start(run, new_config()).start(run, new_config())
        sandbox.run_for(3)
        assert len(sandbox.manager.processes) == 1


def test_sandbox_guide_a_refused_request_is_not_listed():
    with Sandbox(faults=[{"fault": "callError", "error": "unreachable"}]) as sandbox:
        with pytest.raises(ConnectionError):
            sandbox.call(lambda connection: connection.request("GET", "/api/v1/pods"))
        assert sandbox.requests == []


def test_pytest_plugin_a_job_with_a_ttl_converges_when_it_is_deleted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", ttlSecondsAfterFinished=20))
        assert assert_converges(cluster, within=60) > 20


def test_pytest_guide_a_suspended_job_does_not_converge():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", suspend=True))
        with pytest.raises(AssertionError):
            assert_converges(cluster, within=10)
        cluster.patch("job/report", {"spec": {"suspend": False}})
        assert_converges(cluster, within=10)


@pytest.mark.parametrize(("controllers", "pods"), [(["-job"], 0), (["*", "-job"], 1)])
def test_api_a_minus_only_excludes_from_the_star(controllers, pods):
    with Cluster(controllers=controllers) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=1))
        cluster.run_for(1)
        assert cluster.created("pods") == pods


def pod(**spec):
    containers = [{"name": "app", "image": "app:1", "command": ["sleep", "20"]}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web"},
        "spec": {"containers": containers} | spec,
    }


@pytest.mark.parametrize(("policy", "phase"), [("Never", "Succeeded"), ("Always", "Running")])
@pytest.mark.filterwarnings("ignore:.*will be in a crash loop")
def test_library_guide_a_pod_that_restarts_only_has_to_be_ready(policy, phase):
    with Cluster() as cluster:
        cluster.apply(pod(restartPolicy=policy))
        cluster.wait("pod/web")
        assert cluster.read("pod/web")["status"]["phase"] == phase


@pytest.mark.parametrize(("version", "left"), [({}, 1), ({"version": 2}, 0)])
def test_sandbox_guide_the_grace_period_is_a_limit_in_version_2(version, left):
    with Sandbox(profile={"terminationGrace": 15} | version) as sandbox:
        sandbox.apply(pod(terminationGracePeriodSeconds=3))
        sandbox.run_for(3)
        sandbox.delete("pod/web")
        sandbox.run_for(6)
        assert len(sandbox.read_all("pods")) == left


@pytest.mark.parametrize(("name", "listed"), [("controller-manager", True), ("other", False)])
def test_sandbox_guide_only_one_logger_is_recorded(name, listed):
    async def log(connection):
        logging.getLogger(name).warning("hello")

    with Sandbox() as sandbox:
        sandbox.call(log)
        assert ("hello" in str(sandbox.log)) == listed


def manifest(kind, version="v1", name="web", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}} | fields


def running(*objects, kind=Cluster, seconds=5, **options):
    cluster = kind(**options)
    if kind is Sandbox:
        cluster.start(run, new_config("--leader-elect=false"))
    cluster.apply(list(objects))
    cluster.run_for(seconds)
    return cluster


def served(*paths, scenario=None):
    """Return the cluster that `serve` would start, without its HTTP server."""
    return begin(
        scenario_of(Namespace(nodes=None, seed=None, release=None, paths=paths, scenario=scenario))
    )


def cron_job():
    template = {"spec": workload("Job", "web", command="sleep 5")["spec"]}
    return manifest("CronJob", "batch/v1", spec={"schedule": "* * * * *", "jobTemplate": template})


def test_library_guide_only_a_wait_without_a_function_warns(recwarn):
    with running(workload("Deployment", "web", command="sleep 9; exit 1")) as cluster:
        recwarn.clear()
        cluster.wait("deploy/web", lambda web: web["status"]["readyReplicas"] == 1)
        assert not recwarn
        with pytest.warns(SimulationWarning, match="crash loop"):
            cluster.wait("deploy/web")


def test_python_library_an_omitted_counter_is_zero_only_with_brackets():
    def differs(web):
        return web["status"]["readyReplicas"] == 0 and web["status"].get("readyReplicas") is None

    with running(workload("Deployment", "web", replicas=0)) as cluster:
        assert cluster.wait("deploy/web", differs) < 5


@pytest.mark.parametrize(("options", "pods"), [({}, 1), ({"controllers": []}, 0)])
def test_sandbox_guide_a_deleted_pod_frees_its_quota_only_with_controllers(options, pods):
    quota = manifest("ResourceQuota", spec={"hard": {"pods": "1"}})
    with running(quota, workload("ReplicaSet", "web"), kind=Sandbox, **options) as sandbox:
        (first,) = sandbox.read_all("pods")
        sandbox.delete(f"pod/{first['metadata']['name']}")
        sandbox.run_for(60)
        assert len(sandbox.read_all("pods")) == pods


@pytest.mark.parametrize(("controllers", "pods"), [(["garbage-collector"], 0), ([], 1)])
def test_sandbox_guide_the_garbage_collector_deletes_the_dependents(controllers, pods):
    with running(workload("ReplicaSet", "web"), kind=Sandbox, controllers=controllers) as sandbox:
        sandbox.delete("rs/web")
        assert (len(sandbox.read_all("rs")), len(sandbox.read_all("pods"))) == (0, 1)
        sandbox.run_for(40)
        assert len(sandbox.read_all("pods")) == pods


def test_sandbox_guide_a_traceback_of_another_logger_is_not_raised():
    async def log(connection):
        logging.getLogger("other").error("failed", exc_info=ValueError("ignored"))
        logging.getLogger("controller-manager").error("failed", exc_info=KeyError("raised"))

    with Sandbox() as sandbox, pytest.raises(Exception, match="raised"):
        sandbox.start(log).run_for(1)


@pytest.mark.parametrize(("method", "reported"), [("PUT", True), ("PATCH", False)])
def test_sandbox_guide_an_unknown_field_of_a_patch_is_dropped_silently(method, reported):
    path, body = "/api/v1/namespaces/default/configmaps/web", manifest("ConfigMap", typo=1)
    with Sandbox() as sandbox:
        sandbox.apply(manifest("ConfigMap"))
        assert "typo" not in sandbox.call(lambda connection: connection.request(method, path, body))
        assert ("typo" in str(sandbox.log)) is reported


def test_sandbox_guide_only_some_methods_look_in_other_namespaces():
    with Sandbox() as sandbox:
        sandbox.apply(workload("ReplicaSet", "web"), namespace="shop")
        assert sandbox.read("rs/web")["metadata"]["namespace"] == "shop"
        with pytest.raises(NotFound, match="in namespace default"):
            sandbox.delete("rs/web")


def test_sandbox_guide_set_image_rejects_a_cron_job():
    with (
        running(cron_job(), kind=Sandbox) as sandbox,
        pytest.raises(CommandError, match="pod template"),
    ):
        sandbox.set_image("cronjob/web", {"app": "app:2"})


@pytest.mark.parametrize("kind", ["Job", "DaemonSet"])
def test_sandbox_guide_scale_needs_a_replica_count(kind):
    with (
        running(workload(kind, "web"), kind=Sandbox) as sandbox,
        pytest.raises(NotFound, match="requested resource"),
    ):
        sandbox.scale(f"{kind}/web", 2)


def test_sandbox_guide_undo_rejects_a_paused_deployment():
    with running(workload("Deployment", "web"), kind=Sandbox) as sandbox:
        sandbox.set_image("deploy/web", "app:2")
        sandbox.run_for(5)
        sandbox.patch("deploy/web", {"spec": {"paused": True}})
        with pytest.raises(CommandError, match="paused"):
            sandbox.rollout.undo("deploy/web")


@pytest.mark.parametrize(("key", "value"), [("for", 3), ("until", 3), ("resource", "pods")])
def test_sandbox_guide_a_crash_has_no_duration_or_resource(key, value):
    with pytest.raises(ValueError, match=rf"\b{key}\b"):
        Sandbox(faults=[{"fault": "crashManager", "at": 1, key: value}])


@pytest.mark.parametrize(
    ("more", "phase"), [({"command": ["migrate"]}, "Succeeded"), ({}, "Running")]
)
def test_serve_guide_a_pod_finishes_only_if_every_container_has_a_command(more, phase):
    first = {"name": "first", "image": "app:1", "command": ["migrate"]}
    second = {"name": "second", "image": "app:1"} | more
    with served() as cluster:
        cluster.apply(pod(restartPolicy="Never", containers=[first, second]))
        cluster.run_for(30)
        assert cluster.object("pod/web").status.phase == phase


def test_api_min_ready_seconds_counts_only_for_a_deployment():
    workloads = [
        workload(kind, "web", minReadySeconds=99) for kind in ("Deployment", "StatefulSet")
    ]
    with running(*workloads) as cluster:
        assert_never_fewer(cluster, "sts/web", 1)
        with pytest.raises(AssertionError):
            assert_never_fewer(cluster, "deploy/web", 1)


def test_api_the_pods_of_a_cron_job_count_only_for_its_job():
    with running(cron_job(), seconds=70) as cluster:
        (job,) = cluster.read_all("jobs")
        assert_never_more(cluster, "cronjob/web", 0)
        with pytest.raises(AssertionError):
            assert_never_more(cluster, f"job/{job['metadata']['name']}", 0)


@pytest.mark.parametrize(("kind", "split"), [("Deployment", True), ("StatefulSet", False)])
def test_library_guide_only_a_deployment_is_plotted_by_revision(kind, split):
    with running(workload(kind, "web")) as cluster:
        names = [trace.name for trace in plot(cluster, f"{kind}/web").data]
        assert ("revision" in str(names)) is split, names


def test_serve_guide_a_class_named_standard_prevents_the_default(tmp_path):
    path = tmp_path / "class.json"
    path.write_text(
        json.dumps(manifest("StorageClass", "storage.k8s.io/v1", "standard", provisioner="a.b"))
    )
    with served(str(path)) as cluster:
        assert [each["provisioner"] for each in cluster.read_all("sc")] == ["a.b"]


@pytest.mark.parametrize(("settings", "ready"), [("", True), ("kubelet: {startAfter: 1.1}", False)])
def test_deviations_kubelet_settings_make_serve_wait_for_ready_after(tmp_path, settings, ready):
    path = tmp_path / "scenario.yaml"
    path.write_text(f"version: 2\nid: test\nuntil: 1h\n{settings}")
    with served(scenario=str(path)) as cluster:
        cluster.apply(pod(containers=[{"name": "app", "image": "app:1"}]))
        cluster.wait("pod/web", lambda web: web["status"]["phase"] == "Running")
        assert cluster.object("pod/web").status.container_statuses[0].ready is ready


def test_library_guide_a_job_has_active_pods():
    with running(workload("Job", "web", command="sleep 2"), seconds=10) as cluster:
        active = list(to_pandas(cluster, "job/web")["active"])
        assert (max(active), active[-1]) == (1, 0)


def test_library_guide_a_status_without_a_generation_gets_two_seconds():
    with running(workload("Job", "web", command="sleep 99")) as cluster:
        cluster.patch("job/web", {"spec": {"backoffLimit": 1}})
        assert cluster.wait("job/web", lambda job: job["status"]["active"] == 1) >= 2


@pytest.mark.parametrize("detail", [True, False])
def test_python_library_explain_needs_detail_to_show_errors(detail):
    fault = {"fault": "callError", "error": "internal", "verb": "create"}
    with running(
        workload("Deployment", "web"), seconds=1, faults=[fault], detail=detail
    ) as cluster:
        text = str(cluster.explain("deploy/web"))
        assert ("an error on the server" in text) is detail, text


def test_api_syncs_omits_an_unfinished_sync():
    web = workload("ReplicaSet", "web", replicas=10)
    with running(web, controllers=["replicaset"], qps=1, burst=1) as cluster:
        assert cluster.created("pods") > 0
        assert syncs(cluster.trace).empty
        cluster.run_for(20)
        assert not syncs(cluster.trace).empty


class Memo(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    status: str = ""


@pytest.mark.parametrize(("subresource", "status"), [(True, ""), (False, "sent")])
def test_api_rules_keep_a_status_that_is_not_a_subresource(request, subresource, status):
    register(Memo, "memos", has_status=subresource, rules=Rules())
    request.addfinalizer(lambda: unregister(Memo))
    memo = Memo(metadata=ObjectMeta(name="web", namespace="default"), status="sent")
    with Cluster(controllers=[]) as cluster:
        assert cluster.server.create(memo).status == status


@pytest.mark.parametrize(("controllers", "runs"), [(None, 1), (["job"], 0)])
def test_api_a_registered_controller_runs_only_by_default(request, controllers, runs):
    start = AsyncMock()
    register_controller("memo-controller", lambda context: start)
    request.addfinalizer(lambda: unregister_controller("memo-controller"))
    with Cluster(controllers=controllers) as cluster:
        cluster.run_for(1)
    assert start.await_count == runs


def test_toolkit_guide_reporting_needs_a_generation():
    async def report(connection):
        names = package.current
        client, informers = names["Client"](connection), defaultdict(names["Informer"])
        controller = names["Controller"](client, informers, "Service", None)
        async with names["reporting"](controller, service, lambda *_: ((True, "Done", ""), {})):
            pass

    with package.loaded(read_cells()), Sandbox() as sandbox:
        sandbox.apply(manifest("Service", spec={"ports": [{"port": 80}]}))
        service = sandbox.read("service/web")
        with pytest.raises(KeyError, match="generation"):
            sandbox.call(report)


@pytest.mark.parametrize("kind", ["ReplicaSet", "Deployment", "Job", "StatefulSet"])
def test_api_the_last_step_compares_only_three_kinds(capsys, kind):
    with Sandbox() as sandbox, step_through(sandbox, only_writes=True):
        sandbox.apply(pod() | {"metadata": {"name": "other"}})
        sandbox.apply(workload(kind, "web"))
        sandbox.run_for(1)
    last = capsys.readouterr().out.splitlines()[-1]
    assert (f"{kind} web has" in last or f"{kind} web needs" in last) == (kind != "StatefulSet")

"""The controller in examples/fleet: it matches its chapter, and works simulated and for real."""

import ast
import json
import os
import re
import runpy
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

import pytest
import yaml

from kcm_lite import Cluster
from kcm_lite.api.core import ConfigMap, Event, Pod
from kcm_lite.api.scheme import unregister
from kcm_lite.controllers.registry import unregister_controller
from kcm_lite.sim.faults.types import CallError, CrashManager, DropWatch, StallWatch, WatchLag
from kcm_lite.testing.assertions import assert_never_fewer, assert_never_more
from kcm_lite.testing.podcounts import pod_counts
from kcm_lite.trace import ApiWrite
from tests.fidelity.apiserver.client import Client
from tests.support.controlplane import control_plane as start_control_plane
from tests.support.programs import require

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples/fleet"
CELLS = json.loads((ROOT / "book/kubernetes/30_your_own_controller.ipynb").read_bytes())["cells"]
CHAPTER = "\n".join("".join(cell["source"]) for cell in CELLS)
NAME = "fleet-controller"


def read(name):
    return (EXAMPLE / name).read_text(encoding="utf-8")


def without_fold_label(cell):
    folded = "hide-cell" in cell["metadata"]["tags"]
    return "".join(cell["source"][1:] if folded else cell["source"])


def test_the_cells_tagged_example_are_the_code_of_the_file():
    cells = [cell for cell in CELLS if "example" in cell["metadata"].get("tags", ())]
    shown = "\n\n\n".join(map(without_fold_label, cells)).splitlines()
    source = read("controller.py")
    _docstring, first, *_, last, _main_guard = ast.parse(source).body
    assert shown == source.splitlines()[first.lineno - 1 : last.end_lineno]


@pytest.mark.parametrize("name", ["crd.yaml", "rbac.yaml", "web.yaml"])
def test_the_chapter_shows_the_manifest(name):
    assert read(name) in re.findall(r'(?:```yaml|"""\\)\n(.*?)(?:```|""")', CHAPTER, re.DOTALL)


def run_cell(cell_id, *edits):
    (source,) = ["".join(cell["source"]) for cell in CELLS if cell["id"] == cell_id]
    for old, new in edits:
        assert old in source
        source = source.replace(old, new)
    return subprocess.check_output([sys.executable, "-c", source], text=True, timeout=180)


def test_the_solution_gives_every_pod_of_the_small_fleet_the_new_image():
    (solution,) = re.findall(r"```python\n(if name .*)\n```", CHAPTER)
    assert run_cell("small-fleet").count("nginx:1.28") == 1
    assert run_cell("small-fleet", ("if name not in desired:", solution)).count("nginx:1.28") == 3


def test_the_answer_fixes_both_bugs_of_the_note_controller():
    retry = ("StatusError", "AlreadyExists")
    watch = ("context.informers.informer(ConfigMap)", "loop.owns(ConfigMap)")
    assert run_cell("note-controller").count("False") == 2
    assert run_cell("note-controller", retry, watch).count("True") == 4


# ---- In the simulator


@pytest.fixture
def registered():
    """Register the example's kind and controller."""
    example = runpy.run_path(str(EXAMPLE / "controller.py"))
    example["register_fleet_kind"]()
    example["register_fleet_controller"](NAME, example["reconcile"])
    yield
    unregister_controller(NAME)
    unregister(example["Fleet"])


def start(*faults):
    cluster = Cluster(controllers=[NAME, "garbage-collector"], faults=faults)
    for name in ("crd.yaml", "rbac.yaml", "web.yaml"):
        cluster.apply(read(name))
    return cluster


@pytest.fixture
def cluster(registered):
    """A cluster in which the Fleet "web" has three ready pods."""
    with closing(start()) as cluster:
        cluster.run_for(10)
        yield cluster


def entries(cluster):
    directories = cluster.objects(ConfigMap, namespace="kcm-lite-fleet")
    return dict(directories[0].data) if directories else {}


def pod_names(cluster):
    return {pod.metadata.name for pod in cluster.objects(Pod)}


def assert_converged(cluster, replicas):
    fleet, pods = cluster.object("fleet/web"), cluster.objects(Pod)
    assert len(pods) == fleet.status.replicas == fleet.status.ready_replicas == replicas
    assert fleet.status.observed_generation == fleet.metadata.generation
    assert {c.type: c.status for c in fleet.status.conditions}["Ready"] == "True"
    assert entries(cluster)["web.default"] == ",".join(sorted(p.status.pod_ip for p in pods))


def check_lifecycle(*faults):
    """Scale a Fleet up and down, and delete it. Return the number of writes."""
    with closing(start(*faults)) as cluster:
        cluster.run_for(0.5)
        for replicas in (5, 2):
            cluster.scale("fleet/web", replicas)
            cluster.run_for(60)
            assert_converged(cluster, replicas)
            assert_never_fewer(cluster, "fleet/web", replicas)
        assert_never_more(cluster, "fleet/web", 5)
        cluster.delete("fleet/web")
        cluster.run_for(60)
        assert str(cluster.get("fleets")) == "No resources found."
        assert not pod_names(cluster) and not entries(cluster)
        return cluster.transport.writes


@pytest.mark.parametrize(
    "new_fault",
    [
        partial(CallError, error="internal", verb="create", resource="pods", until=10),
        partial(CallError, error="internal", rate="30%", agent=NAME),
        partial(CallError, error="reset", resource="pods", verb="create", times=1),
        partial(DropWatch, at=0.4, lasts=2),
        partial(WatchLag, resource="pods", seconds=1),
        partial(WatchLag, resource="fleets", seconds=1),
    ],
)
def test_the_lifecycle_survives_a_fault(registered, new_fault):
    check_lifecycle(new_fault())  # A fault can name Fleets only after they are registered.


def test_the_lifecycle_survives_a_crash_after_each_write(registered):
    writes = check_lifecycle()
    assert writes > 20
    for write in range(1, writes + 1):
        check_lifecycle(CrashManager(after_write=write))


def test_a_conflict_in_the_directory_loses_no_address(registered):
    with closing(start()) as cluster:
        cluster.apply(read("web.yaml").replace("web", "api"))
        cluster.scale("fleet/web", 1)
        cluster.scale("fleet/api", 1)
        cluster.run_for(10)
        writes = [w for w in cluster.trace.of(ApiWrite, name="fleet-directory") if w.t > 2]
        assert [write.code for write in writes] == [200, 409, 200]
        assert len(entries(cluster)) == 2 and all(entries(cluster).values())


def test_the_delayed_requeue_restores_a_deleted_directory(cluster):
    cluster.delete("configmap/fleet-directory", namespace="kcm-lite-fleet")
    cluster.run_for(60)
    assert_converged(cluster, 3)


@pytest.mark.parametrize("replicas", [0, 1, 6])
@pytest.mark.parametrize("error", ["internal", "reset", "unreachable"])
def test_scaling_converges_despite_errors_and_watch_lag(cluster, error, replicas):
    cluster.inject(CallError(error=error, resource="pods", agent=NAME, times=2))
    cluster.inject(WatchLag(seconds=1))
    cluster.scale("fleet/web", replicas)
    cluster.run_for(30)
    assert_converged(cluster, replicas)


def test_a_converged_fleet_causes_no_writes(cluster):
    cluster.run_for(300)
    assert max(write.t for write in cluster.trace.of(ApiWrite, agent=NAME)) < 10


def test_a_lost_response_under_watch_lag_causes_a_temporary_surplus(cluster):
    cluster.inject(CallError(error="reset", resource="pods", verb="create", times=1))
    cluster.inject(WatchLag(resource="pods", seconds=1))
    cluster.scale("fleet/web", 6)
    cluster.run_for(60)
    assert max(count.pods for count in pod_counts(cluster, "fleet/web")) > 6
    assert_converged(cluster, 6)


def test_page_30_a_stall_that_outlasts_the_expectations_causes_a_temporary_surplus(cluster):
    cluster.inject(StallWatch(resource="pods", lasts=500))
    cluster.scale("fleet/web", 6)
    cluster.run_for(600)
    assert max(count.pods for count in pod_counts(cluster, "fleet/web")) > 6
    assert_converged(cluster, 6)


def test_scaling_down_deletes_unready_pods_first(cluster):
    ready = pod_names(cluster)
    cluster.scale("fleet/web", 9)
    cluster.run_for(0.5)
    cluster.scale("fleet/web", 3)
    cluster.run_for(30)
    assert pod_names(cluster) == ready


def test_the_delayed_requeue_recovers_from_a_creation_that_is_never_observed(cluster):
    before = pod_names(cluster)
    cluster.inject(DropWatch(resource="pods", lasts=5, expired=True))
    cluster.scale("fleet/web", 4)
    cluster.run_for(1)
    (unseen,) = pod_names(cluster) - before
    cluster.delete(f"pod/{unseen}", grace_period_seconds=0)
    cluster.run_for(200)
    assert pod_names(cluster) == before
    cluster.run_for(200)
    assert_converged(cluster, 4)


def test_a_status_conflict_is_retried_quietly_and_keeps_other_conditions(cluster):
    cluster.inject(WatchLag(resource="fleets", seconds=5))
    cluster.run_for(1)
    kind = type(cluster.object("fleet/web"))
    patch = {"status": {"conditions": [{"type": "Audited", "status": "True"}]}}
    cluster.server.patch(kind, "default", "web", patch, subresource="status")
    cluster.delete(f"pod/{min(pod_names(cluster))}")
    cluster.run_for(30)
    assert_converged(cluster, 3)
    assert list(cluster.trace.of(ApiWrite, resource="fleets", code=409))
    assert [c.type for c in cluster.object("fleet/web").status.conditions] == ["Audited", "Ready"]
    assert not [event for event in cluster.objects(Event) if event.type == "Warning"]


@pytest.mark.parametrize("propagation", ["Background", "Foreground", "Orphan"])
def test_deletion_removes_only_the_fleets_own_entry_despite_a_crash(cluster, propagation):
    cluster.apply(read("web.yaml").replace("name: web", "name: web\n  namespace: other"))
    cluster.run_for(10)
    cluster.inject(CrashManager(after_write=cluster.transport.writes + 1))
    cluster.delete("fleet/web", propagation=propagation)
    cluster.run_for(60)
    assert str(cluster.get("fleets")) == "No resources found."
    assert list(entries(cluster)) == ["web.other"]
    assert len(pod_names(cluster)) == (3 if propagation == "Orphan" else 0)


def test_the_finalizer_stays_until_cleanup_succeeds_and_others_are_kept(cluster):
    finalizers = ["example.com/directory-entry", "example.com/other"]
    cluster.patch("fleet/web", {"metadata": {"finalizers": finalizers}})
    cluster.inject(CallError(error="internal", resource="configmaps", lasts=10))
    cluster.delete("fleet/web")
    cluster.run_for(9)
    assert list(cluster.object("fleet/web").metadata.finalizers) == finalizers
    cluster.run_for(30)
    assert list(cluster.object("fleet/web").metadata.finalizers) == finalizers[1:]
    assert entries(cluster) == {}


def test_cleanup_succeeds_without_a_directory(cluster):
    cluster.delete("configmap/fleet-directory", namespace="kcm-lite-fleet")
    cluster.delete("fleet/web")
    cluster.run_for(1)
    assert str(cluster.get("fleets")) == "No resources found."


# ---- Against a real API server

NAMESPACE = "fleet-test"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
FLEET = f"/apis/example.com/v1/namespaces/{NAMESPACE}/fleets/web"
DIRECTORY = "/api/v1/namespaces/kcm-lite-fleet/configmaps/fleet-directory"
MERGE = {"Content-Type": "application/merge-patch+json"}


class Terminal:
    """An administrator's shell in a copy of the example."""

    def __init__(self, folder, kubeconfig):
        self.folder = shutil.copytree(EXAMPLE, folder / "fleet")
        config = yaml.safe_load(kubeconfig.read_bytes())
        config["contexts"][0]["context"]["namespace"] = NAMESPACE
        (folder / "admin").write_text(yaml.safe_dump(config))
        path = [Path(sys.executable).parent, require("kubectl").parent, os.defpath]
        env = {
            "PATH": os.pathsep.join(map(str, path)),
            "HOME": str(folder),
            "KUBECONFIG": str(folder / "admin"),
        }
        self.options = {"cwd": self.folder, "env": env, "text": True}

    def run(self, script):
        return subprocess.check_output(["sh", "-ec", script], timeout=180, **self.options)

    @contextmanager
    def running(self, command):
        with subprocess.Popen(["sh", "-c", f"exec {command}"], **self.options) as process:
            try:
                yield
                process.send_signal(signal.SIGINT)
                assert process.wait(60) == 0
            finally:
                process.kill()


def wait_for_items(api, resource, condition):
    response = api.wait_for(f"{CORE}/{resource}", lambda r: condition(r.json()["items"]))
    return response.json()["items"]


def mark_ready(api, pod, address):
    """Stand in for the kubelet, which this control plane lacks."""
    ready = {"type": "Ready", "status": "True"}
    patch = {"status": {"phase": "Running", "podIP": address, "conditions": [ready]}}
    path = f"{CORE}/pods/{pod['metadata']['name']}/status"
    assert api.request("PATCH", path, patch, MERGE).status == 200


@pytest.fixture
def own_cluster(tmp_path_factory):
    with start_control_plane(tmp_path_factory.mktemp("rancher")) as api:
        yield api


def test_installing_and_uninstalling_leave_rancher_fleet_alone(own_cluster, tmp_path):
    install, *_, uninstall = re.findall(r"```sh\n(.*?)```", CHAPTER, re.DOTALL)
    terminal = Terminal(tmp_path, own_cluster.kubeconfig)
    terminal.run(
        "kubectl create namespace fleet-system\n"
        "kubectl create clusterrole fleet-controller --verb=get --resource=secrets\n"
        "kubectl create clusterrolebinding fleet-controller --clusterrole=fleet-controller --user=a"
    )
    names = "ns/fleet-system clusterrole/fleet-controller clusterrolebinding/fleet-controller"
    before = terminal.run(f"kubectl get -o yaml {names}")
    for commands in install, uninstall:
        terminal.run(commands)
        assert terminal.run(f"kubectl get -o yaml {names}") == before


def test_the_chapters_commands_work_with_only_the_rbac_rules_shown(control_plane, tmp_path):
    install, launch, use, delete, uninstall = re.findall(r"```sh\n(.*?)```", CHAPTER, re.DOTALL)
    api, terminal = control_plane, Terminal(tmp_path, control_plane.kubeconfig)
    api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})
    terminal.run(install)
    account = Client(terminal.folder / "fleet.kubeconfig")
    denied = account.request("GET", f"{CORE}/configmaps")
    assert denied.status == 403 and f"system:serviceaccount:kcm-lite-fleet:{NAME}" in denied.text

    with ThreadPoolExecutor() as pool, terminal.running(launch):
        output = pool.submit(terminal.run, use)
        # Pods are rejected until their namespace has a default ServiceAccount.
        events = wait_for_items(api, "events", lambda found: any(e["count"] > 1 for e in found))
        assert {event["reason"] for event in events} == {"ReconcileFailed"}
        terminal.run("kubectl create serviceaccount default")
        addresses = [f"192.0.2.{n}" for n in range(1, 6)]
        pods = wait_for_items(api, "pods", lambda found: len(found) == 5)
        for pod, address in zip(pods, addresses, strict=True):
            mark_ready(api, pod, address)
        assert re.search(r"DESIRED +READY +AGE\nweb +5 +5 ", output.result())
        expected = {f"web.{NAMESPACE}": ",".join(addresses)}
        api.wait_for(DIRECTORY, lambda r: r.json().get("data") == expected)

        assert api.request("PATCH", FLEET, {"spec": {"replicas": -1}}, MERGE).status == 422
        terminal.run("kubectl scale fleet/web --replicas=0")
        terminal.run("kubectl wait --for=condition=Ready fleet/web --timeout=2m")
        status = api.request("GET", FLEET).json()["status"]
        assert (status["observedGeneration"], status["replicas"]) == (3, 0)
        assert api.request("GET", f"{CORE}/pods").json()["items"] == []

        terminal.run(delete)
        assert api.request("GET", FLEET).status == 404
        assert "data" not in api.request("GET", DIRECTORY).json()
        assert "system:serviceaccount" not in api.request("GET", f"{CORE}/events").text
    lease = f"/apis/coordination.k8s.io/v1/namespaces/kcm-lite-fleet/leases/{NAME}"
    assert not api.request("GET", lease).json()["spec"].get("holderIdentity")
    terminal.run(uninstall)
    crd = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/fleets.example.com"
    api.wait_for(crd, lambda response: response.status == 404)

"""The operator's process on a real API server: its login, checks, probes and metrics."""

import json
import re
import shutil
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from unittest.mock import patch

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from kcm_lite.notebook.downloads import library, project
from kcm_lite.workbook.cells import read_cells
from tests.support.controlplane import control_plane
from tests.support.operator import eventually, install, running
from tests.support.project import unpack

pytestmark = pytest.mark.slow

WEBSITES = "/apis/example.com/v1/namespaces/default/websites"
LISTENERS = "--health-probe-bind-address=127.0.0.1:0", "--metrics-bind-address=127.0.0.1:0"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with control_plane(tmp_path_factory.mktemp("command")) as api:
        yield api


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    scratch = tmp_path_factory.mktemp("download")
    with patch.object(library, "build", bytes):
        return unpack(project.build(read_cells(), scratch), scratch)


@pytest.fixture
def folder(original, tmp_path):
    return shutil.copytree(original, tmp_path / original.name)


@pytest.fixture(scope="module")
def kubeconfig(api, original):
    return install(api, original)


def operator(folder, kubeconfig, *flags):
    return running(folder, kubeconfig, "my_manager.operator", "--kubeconfig", kubeconfig, *flags)


def logged(folder, pattern):
    return eventually(lambda: re.search(pattern, (folder / "operator.log").read_text()))


def fetch(folder, listener, path):
    port = logged(folder, rf"Serving {listener} on port (\d+)")[1]
    with closing(HTTPConnection("127.0.0.1", int(port), timeout=60)) as http:
        http.request("GET", path)
        response = http.getresponse()
        return response.status, response.read().decode()


def create_website(api, name, page="index.html"):
    website = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": name}}
    assert api.request("POST", WEBSITES, website | {"spec": {"pages": {page: "1"}}}).status == 201
    api.wait_for(f"{WEBSITES}/{name}", lambda response: '"conditions"' in response.text)


def test_a_standby_is_ready(api, folder, kubeconfig):
    spec = {"holderIdentity": "someone", "leaseDurationSeconds": 3600}
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "held"}}
    api.create(lease | {"spec": spec}, "my-operator")
    with operator(folder, kubeconfig, LISTENERS[0], "--leader-elect-resource-name=held") as process:
        logged(folder, "Standing by")
        statuses = [fetch(folder, "/readyz", p)[0] for p in ("/healthz", "/readyz", "/metrics")]
        assert statuses == [200, 200, 404]
        process.terminate()
        assert process.wait(120) == 0
    assert "/metrics" not in (folder / "operator.log").read_text()


def test_the_metrics_count_syncs_and_errors(api, folder, kubeconfig):
    def samples():
        families = text_string_to_metric_families(fetch(folder, "/metrics", "/metrics")[1])
        return {
            (
                sample.name.removeprefix("controller_runtime_"),
                sample.labels.get("result"),
            ): sample.value
            for family in families
            for sample in family.samples
            if sample.labels.get("controller") == "website"
        }

    with operator(folder, kubeconfig, *LISTENERS, "--leader-elect=false"):
        create_website(api, "valid")
        found = eventually(lambda: (s := samples())["reconcile_total", "success"] and s)
        assert found["reconcile_errors_total", None] == 0 and ("workqueue_depth", None) in found
        create_website(api, "invalid", "a/slash")
        found = eventually(lambda: (s := samples())["reconcile_errors_total", None] and s)
        assert found["reconcile_time_seconds_sum", None] > 0 < found["reconcile_total", "error"]
    api.request("DELETE", f"{WEBSITES}/invalid")


@pytest.mark.parametrize(
    ("added", "flag", "message"),
    [
        (
            'API_VERSIONS["Website"] = f"{GROUP}/v2"',
            "--log-level=info",
            "cannot list the kind Website",
        ),
        ('CHILD_KINDS += ("Secret",)', "--log-level=info", "secrets is forbidden"),
        ("", "--leader-elect-resource-namespace=default", "cannot read the Lease"),
        ("", "--metrics-bind-address=8080", "cannot listen on '8080' (it is not HOST:PORT)"),
        ("", "--metrics-bind-address=127.0.0.1:70000", "cannot listen on"),
    ],
)
def test_an_operator_that_cannot_work_exits_with_the_cause(
    folder, kubeconfig, added, flag, message
):
    path = folder / "my_manager/website.py"
    path.write_text(f"{path.read_text()}\n{added}\n")
    with operator(folder, kubeconfig, flag) as process:
        assert process.wait(120) == 2
    log = (folder / "operator.log").read_text()
    assert message in log and not re.search("Traceback|Became the leader", log)


def test_it_is_never_ready_without_its_rbac_rules(api, folder, kubeconfig):
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "no-rules"}}
    request = api.request("POST", f"{api.create(account, 'default')}/token", {})
    config = yaml.safe_load(kubeconfig.read_text())
    config["users"][0]["user"] = {"token": request.json()["status"]["token"]}
    (folder / "no-rules").write_text(json.dumps(config))
    with operator(folder, folder / "no-rules", *LISTENERS) as process:
        assert process.wait(120) == 2
    log = (folder / "operator.log").read_text()
    assert "websites.example.com is forbidden" in log and "Serving" not in log


def test_a_login_program_replaces_a_token_that_the_server_rejects(api, folder, kubeconfig):
    config = yaml.safe_load(kubeconfig.read_text())
    token = config["users"][0]["user"]["token"]
    for name, value in ("first", "expired-do-not-print"), ("next", token):
        (folder / name).write_text(json.dumps({"status": {"token": value}}))
    script = f"cd {folder}; cat first; cp next first"
    program = {"apiVersion": "client.authentication.k8s.io/v1", "command": "sh", "env": None}
    config["users"][0]["user"] = {"exec": program | {"args": ["-c", script]}}
    (folder / "exec.kubeconfig").write_text(json.dumps(config))
    with operator(folder, folder / "exec.kubeconfig", "--leader-elect=false"):
        create_website(api, "logged-in")
        logged(folder, "INFO Website default/logged-in: updated the status of Website")
    log = (folder / "operator.log").read_text()
    assert log.count("patched ConfigMap default/logged-in") == 1
    assert not re.search(f"Serving|do-not-print|{token}", log)


SLOW_CALL = """
import asyncio, pathlib, time

def publish():
    record = pathlib.Path("../records")
    if not record.exists():
        print("The call has started", flush=True)
        while not pathlib.Path("../may-finish").exists():
            time.sleep(0.05)
        with record.open("a") as file:
            file.write("record;")

async def sync_website(controller, key):
    await asyncio.to_thread(publish)
    print("Published", flush=True)
"""


def test_a_standby_waits_for_a_call_that_the_stopped_leader_has_started(api, folder, kubeconfig):
    def lease():
        path = "/apis/coordination.k8s.io/v1/namespaces/my-operator/leases/threads"
        return api.request("GET", path).json()["spec"]

    with (folder / "my_manager/website.py").open("a") as file:
        file.write(SLOW_CALL)
    second = shutil.copytree(folder, folder.with_name("second"))
    website = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": "slow"}}
    api.request("POST", WEBSITES, website | {"spec": {"pages": {"index.html": "1"}}})
    flags = "--leader-elect-resource-name=threads", "--concurrent-website-syncs=1"
    with operator(folder, kubeconfig, *flags) as leader, ExitStack() as later:
        logged(folder, "The call has started")
        later.enter_context(operator(second, kubeconfig, *flags))
        logged(second, "Standing by")
        holder = lease()["holderIdentity"]
        leader.terminate()
        logged(folder, "Waiting for a call in a thread|Released the Lease")
        before = lease()["renewTime"]
        assert (
            eventually(lambda: (s := lease())["renewTime"] != before and s)["holderIdentity"]
            == holder
        )
        (folder.parent / "may-finish").touch()
        assert leader.wait(120) == 0
        logged(folder, "Released the Lease")
        logged(second, "Published")
    assert (folder.parent / "records").read_text() == "record;"
    api.request("DELETE", f"{WEBSITES}/slow")

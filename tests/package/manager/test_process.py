"""The lifecycle of the three long-running commands, observed from outside their processes."""

import asyncio
import signal
import socket
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from http.client import HTTPSConnection

import pytest

from kcm_lite.cli import main
from kcm_lite.manager.leading import RELEASE_ON_EXIT
from kcm_lite.manager.pki import self_signed
from kcm_lite.manager.process import Pacer, ProcessRunner
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.serve import MERGE
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

SIMULATED = ["controller-manager", "--real-time", f"--cluster={ROOT}/examples/deployment.yaml"]
LAST_STARTUP_LINE = {"simulated": "https://", "real": "job-controller", "serve": "export "}
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
TERMINATED = "Requested to terminate. Exiting.\n"

every_command = pytest.mark.parametrize("command", LAST_STARTUP_LINE)


@pytest.fixture(scope="module")
def kubeconfig():
    with served(controllers="-*") as cluster:
        yield cluster.kubeconfig


@pytest.fixture
def port(free_port):
    return free_port


@pytest.fixture
def start(kubeconfig, port):
    manager = [f"--secure-port={port}", f"--leader-elect-resource-name=lease-{port}"]
    arguments = {
        "simulated": [*SIMULATED, *manager],
        "real": ["controller-manager", f"--kubeconfig={kubeconfig}", *manager],
        "serve": ["serve", f"--port={port}"],
    }

    def start(command, *flags, wait=True):
        words = [sys.executable, "-m", "kcm_lite", *arguments[command], *flags]
        process = subprocess.Popen(
            words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        cleanup.enter_context(process)
        cleanup.callback(process.kill)
        assert not wait or any(LAST_STARTUP_LINE[command] in line for line in process.stdout)
        return process

    with ExitStack() as cleanup:
        yield start
    Client(kubeconfig).request("DELETE", f"{LEASES}/lease-{port}")


def result(process):
    return process.wait(60), process.stdout.read()


def get(port, path):
    context = ssl._create_unverified_context()
    with closing(HTTPSConnection("127.0.0.1", port, timeout=30, context=context)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


@every_command
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_command_is_healthy_until_a_signal_stops_it(command, number, start, port):
    process = start(command)
    assert get(port, "/healthz") == "ok"
    if command != "serve":
        # A simulated manager prints its address before it has won the election.
        deadline = time.monotonic() + 60
        while "[+]job-controller ok" not in (checks := get(port, "/healthz?verbose").splitlines()):
            assert time.monotonic() < deadline, checks
            time.sleep(0.05)
        assert checks[0] == "[+]leaderElection ok"
    process.send_signal(number)
    assert result(process) == (0, "" if command == "serve" else TERMINATED)


@every_command
def test_a_port_that_is_in_use_aborts_startup(command, start, port):
    with socket.create_server(("127.0.0.1", port)):
        code, output = result(start(command, wait=False))
    assert code == (2 if command == "serve" else 1)
    assert output.lower().endswith("address already in use\n") and output.count("\n") == 1


@pytest.mark.parametrize("release", [False, True])
def test_the_feature_gate_releases_the_lease_on_exit(release, start, port, kubeconfig):
    process = start("real", f"--feature-gates={RELEASE_ON_EXIT}={release}")
    process.terminate()
    assert result(process) == (0, TERMINATED)
    lease = Client(kubeconfig).request("GET", f"{LEASES}/lease-{port}").json()
    assert bool(lease["spec"].get("holderIdentity")) != release


def test_a_real_manager_exits_when_it_loses_the_lease(start, port, kubeconfig):
    # A shorter renew deadline also shortens the timeout of requests, whose failures are logged.
    process = start("real", "--leader-elect-retry-period=200ms")
    patch = {"spec": {"holderIdentity": "other"}}
    Client(kubeconfig).request("PATCH", f"{LEASES}/lease-{port}", patch, MERGE)
    assert result(process) == (1, "kcm-lite: leaderelection lost/stopped\n")


@pytest.mark.parametrize("command", ["simulated", "real"])
def test_a_manager_without_leader_election_stops_without_a_timeout(command, start):
    process = start(command, "--leader-elect=false", "--controller-shutdown-timeout=0s")
    process.terminate()
    assert result(process) == (0, "")


def test_a_certificate_file_needs_no_final_newline(start, port, tmp_path):
    chain, key = self_signed("localhost", [], datetime.now(UTC), elliptic=True)
    (tmp_path / "crt").write_bytes(chain.strip())
    (tmp_path / "key").write_bytes(key)
    start("simulated", f"--tls-cert-file={tmp_path}/crt", f"--tls-private-key-file={tmp_path}/key")
    assert get(port, "/healthz") == "ok"


def test_a_manager_runs_outside_the_main_thread():
    with ThreadPoolExecutor() as pool:
        assert pool.submit(main, [*SIMULATED, "--secure-port=0", "--until=0.1s"]).result() == 0


def test_a_second_signal_does_not_interrupt_the_cleanup():
    before = signal.getsignal(signal.SIGINT)
    with ProcessRunner() as runner:
        runner.callback(signal.raise_signal, signal.SIGINT)
        signal.raise_signal(signal.SIGINT)
        asyncio.run(asyncio.wait_for(runner.wait(), 60))
    assert signal.getsignal(signal.SIGINT) is before


def test_the_pacer_follows_the_wall_clock_and_never_goes_back(monkeypatch):
    monkeypatch.setattr(time, "monotonic", lambda: 100.0)
    pacer = Pacer(5)
    monkeypatch.setattr(time, "monotonic", lambda: 102.0)
    assert (pacer.target(5), pacer.target(5, speed=10), pacer.target(30)) == (7, 25, 30)
    pacer.skip(60)
    assert pacer.target(65) == 67

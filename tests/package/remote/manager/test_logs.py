"""What the controller manager logs: failures, and what it was asked for but will not do."""

import asyncio
import json
import logging
import random
import subprocess
import sys
from unittest.mock import Mock

import pytest

from kcm_lite.api.errors import Conflict, Expired, Forbidden, NotFound
from kcm_lite.cli import main
from kcm_lite.cli.logs import log_to_stderr
from kcm_lite.client.kubeconfig import Access
from kcm_lite.client.log import log_failure, log_interruption
from kcm_lite.client.reflector import Reflector
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import VirtualClock
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.remote.manager import transport as _requestlog
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.testing.served import served
from tests.support.tools import ROOT


def messages(capsys):
    """Return the log's lines without their timestamps."""
    return [f"{line[0]} {line[22:]}" for line in capsys.readouterr().err.splitlines()]


def sync_with(*errors):
    """Sync one key until each error has been raised once."""
    clock, left = VirtualClock(), list(errors)
    queue = RateLimitingQueue("web", clock=clock)

    async def sync(key):
        if left:
            raise left.pop(0)

    start_workers(queue, sync, 1, clock=clock, controller="web-controller")
    queue.add("default/web")
    clock.run_for(60)
    assert not left


def test_a_failed_sync_is_one_line_with_controller_key_and_message(capsys):
    with log_to_stderr(0, "text"):
        sync_with(*(ExceptionGroup("", [Forbidden("pods is\n\x1bforbidden")]) for _ in range(5)))
    assert messages(capsys) == [
        r"E web-controller: failed to sync default/web: pods is\n^[forbidden"
    ]


@pytest.mark.parametrize(
    ("verbosity", "conflicts", "severities"), [(0, 5, ""), (0, 6, "E"), (2, 2, "II"), (4, 2, "III")]
)
def test_conflicts_are_errors_only_if_they_persist(capsys, verbosity, conflicts, severities):
    with log_to_stderr(verbosity, "text"):
        sync_with(*(Conflict("modified") for _ in range(conflicts)))
    assert "".join(line[0] for line in messages(capsys)) == severities


def test_the_json_format(capsys):
    with log_to_stderr(4, "json"):
        sync_with(Forbidden("no"))
    failed, synced = map(json.loads, capsys.readouterr().err.splitlines())
    assert (failed["controller"], failed["key"]) == ("web-controller", "default/web")
    assert (failed["err"], "v" in failed, synced["v"]) == ("no", False, 4)


@pytest.mark.parametrize("verb", ["list", "watch"])
def test_forbidden_lists_and_watches_are_logged(capsys, verb):
    clock, source = VirtualClock(), Mock()

    async def list_():
        if verb == "list":
            raise Forbidden("cannot list pods")
        return Mock()

    source.list, source.watch.side_effect = list_, Forbidden("cannot watch pods")
    with log_to_stderr(0, "text"):
        reflector = Reflector(source, Mock(), clock, random.Random(0), name="pods")
        clock.spawn(reflector.run(), name="reflector")
        clock.run_for(60)
    assert messages(capsys) == [f"E pods: failed to list and watch: cannot {verb} pods"]


def test_an_unreachable_server_is_reported_once_in_ten_seconds(capsys, monkeypatch):
    make_record = logging.getLogger("kcm_lite.controllers").makeRecord

    def at_simulated_time(*args):
        record = make_record(*args)
        record.created = second
        return record

    monkeypatch.setattr(logging.getLogger("kcm_lite.controllers"), "makeRecord", at_simulated_time)
    with log_to_stderr(0, "text"):
        for second in range(25):
            log_interruption(f"kind-{second}", "watch", ConnectionRefusedError("refused"))
            log_interruption("pods", "watch", Expired("too old"))
    assert messages(capsys) == [f"E kind-{n}: failed to watch: refused" for n in (0, 10, 20)]


def test_a_failed_request_is_logged_unless_the_controller_reports_it(capsys, monkeypatch):
    async def ask(self, call, agent=""):
        raise (NotFound if call.path == "/missing" else Forbidden)("no")

    async def run():
        transport = _requestlog.ManagerTransport(Access(""))
        for path in ("/missing", "/ignored", "/reported"):
            with pytest.raises((NotFound, Forbidden)) as caught:
                await transport.ask(Call("PUT", path, {}), "nodes")
        log_failure("nodes", "sync", caught.value, key="a")
        await asyncio.sleep(0.01)

    monkeypatch.setattr(HttpTransport, "ask", ask)
    monkeypatch.setattr(_requestlog, "REPORT_SECONDS", 0)
    with log_to_stderr(0, "text"):
        asyncio.run(run())
    assert messages(capsys) == [
        "E nodes: failed to sync a: no",
        "W nodes: failed to PUT /ignored: no",
    ]


@pytest.mark.slow
def test_the_library_prints_nothing():
    code = "from tests.package.remote.manager.test_logs import *; sync_with(Forbidden('no'))"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, cwd=ROOT, check=True)
    assert (done.stdout, done.stderr) == (b"", b"")


@pytest.mark.parametrize(("setup", "prefix"), [("", ""), ("logging.basicConfig()", "ERROR:")])
def test_a_failed_sync_in_real_time_is_printed_once_by_default(setup, prefix):
    code = f"""
import asyncio, logging
from kcm_lite import RateLimitingQueue, RealClock
from kcm_lite.reconcile import start_workers
{setup}
async def main():
    queue, retried = RateLimitingQueue("q", clock=RealClock()), asyncio.Event()
    async def sync(key):
        if not queue.num_requeues(key):
            raise RuntimeError("downstream failed")
        retried.set()
    start_workers(queue, sync, 1, clock=RealClock(), controller="q")
    queue.add("a")
    await retried.wait()
asyncio.run(main())
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    (line,) = done.stderr.splitlines()
    assert line.startswith(prefix) and line.endswith("q: failed to sync a: downstream failed")


@pytest.mark.parametrize("flags", [[], ["-v=4"]])
def test_a_simulated_manager_logs_only_on_request(capsys, flags):
    cluster = f"--cluster={ROOT}/examples/deployment.yaml"
    assert main(["controller-manager", "--secure-port=0", cluster, *flags]) == 0
    log = messages(capsys)
    assert "I deployment-controller: synced default/shop" in log if flags else not log


@pytest.mark.slow
def test_startup_names_what_has_no_effect(capsys):
    flags = [
        "--controllers=deployment,route,resourceclaim-controller",
        "--concurrent-deployment-syncs=2",
        "--concurrent-job-syncs=2",
        "--cluster-name=test",
        "--secure-port=0",
        "--until=1s",
    ]
    with served(controllers="-*") as cluster:
        assert main(["controller-manager", f"--kubeconfig={cluster.kubeconfig}", *flags]) == 0
    assert messages(capsys) == [
        "I emulating Kubernetes 1.36, the server's version",
        "I serviceaccount-token-controller: skipped: disabled because there is no private key",
        'I "Skipping a cloud provider controller" controller="node-route-controller"',
        "W controllers that kcm-lite does not implement: resourceclaim-controller; "
        "flags without effect: --cluster-name, --concurrent-job-syncs",
    ]

"""The cluster that all ``kcm_shared`` tests of a pytest run use, and one test's use of it."""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.serve.kubeconfig import write_private
from kcm_lite.sim.faults.types import Fault
from kcm_lite.testing._faultreport import report_unfired
from kcm_lite.testing._isolatedtest import IsolatedTest
from kcm_lite.testing._isolation import isolated_teardown
from kcm_lite.testing._server import ServerProcess
from kcm_lite.testing.served import Served, _serving


class SharedCluster:
    """Runs ``kcm-lite serve`` with the arguments in the ``kcm_shared`` setting until `close`.

    Attributes:
        result: The cluster, or the reason why it did not start.
        ca_file: Where clients read the CA bundle. Cached fixtures need it in later tests.
    """

    def __init__(self, config: pytest.Config) -> None:
        self._running = ExitStack()
        self.folder = Path(
            self._running.enter_context(tempfile.TemporaryDirectory("", "kcm-lite-"))
        )
        self.ca_file = self.folder / "ca.crt"
        self.result: Served | Exception
        try:
            server = _serving(
                config.getini("kcm_shared"), self.folder / "kubeconfig", cwd=config.rootpath
            )
            self.result = self._running.enter_context(server)
        except Exception as error:
            self.result = error

    def close(self) -> None:
        """Stop the server."""
        self._running.close()


class SharedTest(IsolatedTest):
    """Isolates a test that uses the shared cluster, and cleans up after it."""

    def __init__(self, item: pytest.Item, shared: SharedCluster) -> None:
        self._shared = shared
        self._namespace = ""
        self._denied: Sequence[str] = ()
        super().__init__(item)

    def _start(self) -> None:
        self._result = self._shared.result
        if isinstance(self._result, Served) and self._result.process.poll() is not None:
            self._result = RuntimeError("the kcm_shared cluster stopped during an earlier test")
        if isinstance(self._result, Served):
            self._isolate(self._result.kubeconfig, self._shared.ca_file)
        else:
            self._item.add_report_section("setup", "kcm_shared", str(self._result))
            self._isolate(None)

    def cluster(self) -> Served:
        """Return the value of the ``kcm_shared`` fixture."""
        if isinstance(self._result, Exception):
            raise self._result
        return self._result

    def in_namespace(self, faults: Sequence[Fault]) -> Served:
        """Create the test's namespace, and return the value of the ``kcm_namespace`` fixture."""
        shared = self._hand_out()
        self._namespace = shared._admin.request("POST", "/kcm-lite/namespaces")
        path = self._shared.folder / self._namespace
        write_private(path, shared._admin.kubeconfig_in(self._namespace))
        self._running.close()
        self._running.callback(path.unlink)
        self._isolate(path, self._shared.ca_file)
        cluster = Served(path, shared.process)
        self._running.enter_context(cluster._files)
        if faults:
            cluster._inject(faults, later=True)
        return cluster

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server has died, even in an earlier test."""
        self.cluster()
        super().raise_if_died()

    def _outlives_test(self, fixture: Any) -> bool:
        definitions = self._item._fixtureinfo.name2fixturedefs  # type: ignore[attr-defined]
        needed, pending = set[str](), [fixture.argname, *fixture.argnames]
        while pending:
            if (name := pending.pop()) not in needed:
                needed.add(name)
                pending += [arg for each in definitions.get(name, ()) for arg in each.argnames]
        return "kcm_shared" in needed

    def teardown_of(self, fixture: Any) -> AbstractContextManager[None]:
        """Let the teardown of a fixture that depends on ``kcm_shared`` reach that cluster."""
        if isinstance(self._result, Served) and self._outlives_test(fixture):
            return isolated_teardown(self._result.kubeconfig, self._shared.ca_file)
        return isolated_teardown()

    def _release(self) -> None:
        super()._release()
        super().raise_if_died()
        cluster = self._result
        if not isinstance(cluster, Served) or cluster.process.poll() is not None:
            return
        assert isinstance(cluster.process, ServerProcess)
        body, report = {"namespace": self._namespace}, None
        with cluster.process.tolerating_exit():
            report = cluster._admin.request("POST", "/kcm-lite/end-test", body)
        if report is None:
            return
        self._denied = report["denied"]
        with ExitStack() as reports:  # each of them may raise
            reports.callback(report_unfired, report)
            reports.callback(cluster.process.warn_of_internal_errors)
            reports.callback(cluster.process.report_skipped_checks, report["skipped"])

    def _denied_requests(self) -> Sequence[str]:
        return self._denied

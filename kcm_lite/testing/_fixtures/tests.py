"""Keep a test on its served cluster, from its first fixture to its last teardown."""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api._codec.yaml import SUFFIXES
from kcm_lite.serve.kubeconfig import write_private
from kcm_lite.sim.faults._runtime.plans import read_plan, report_unfired
from kcm_lite.sim.faults.types import Fault
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing._isolation.environment import (
    isolated,
    isolated_teardown,
    set_cluster_variables,
)
from kcm_lite.testing._isolation.network import cluster_variables
from kcm_lite.testing._server.cluster import Served, serving


class IsolatedTest:
    """Isolates a test until `close`. A subclass sets ``_result`` and calls `_isolate`."""

    _ca_file: Path | None = None

    def __init__(self, item: pytest.Item) -> None:
        self._item = item
        self._running = ExitStack()
        self._cleanup = ExitStack()  # runs in reverse order, so bound fixtures come first
        self._cleanup.callback(self._show_denied_requests)
        self._cleanup.callback(self._release)
        self._client_uses = 0
        self._handed_out = False
        self._denied: Sequence[str] = ()  # the requests that RBAC denied during the test
        self._result: Served | Exception

    def _isolate(self, kubeconfig: Path | None) -> None:
        self._running.enter_context(isolated(kubeconfig, self._count_use, self._ca_file))
        self._variables = cluster_variables()

    def _count_use(self) -> None:
        self._client_uses += 1

    def result(self) -> Served:
        """Return the cluster, or raise the reason why it did not start."""
        if isinstance(self._result, Exception):
            raise self._result
        return self._result

    def _outlives_test(self, fixture: Any) -> bool:
        """Return whether a wider-scoped fixture can keep using the cluster after this test."""
        return False

    def teardown_of(self, fixture: Any) -> AbstractContextManager[None]:
        """Return the isolation for the teardown of a fixture that stays cached after this test."""
        if isinstance(self._result, Served) and self._outlives_test(fixture):
            return isolated_teardown(isolated(self._result.kubeconfig, ca_file=self._ca_file))
        return isolated_teardown(isolated(None))

    @contextmanager
    def setting_up(self, fixture: Any, request: pytest.FixtureRequest) -> Iterator[None]:
        """Observe the setup of one of the test's fixtures, given as its ``FixtureDef``."""
        uses, variables = self._client_uses, cluster_variables()
        yield
        changed = (uses, variables) != (self._client_uses, cluster_variables())
        if changed and fixture.scope != "function" and not self._outlives_test(fixture):
            # Its client or configuration is only valid in this test, so pytest must not cache it.
            self._cleanup.callback(fixture.finish, request)
        self._reset_environment()

    def torn_down(self, fixture: Any) -> None:
        """Observe the end of a fixture's teardown."""
        if fixture.argname in ("kcm_served", "kcm_namespace"):
            self._handed_out = False
        self._reset_environment()

    def _reset_environment(self) -> None:
        """Undo a fixture's choice of cluster, so that the next fixture does not inherit it."""
        current = cluster_variables()
        # A fixture that runs after ours may deliberately use a modified kubeconfig.
        if not (self._handed_out and current.get("KUBECONFIG")):
            # Emptied instead of removed, so that the fixture's teardown can still delete them.
            set_cluster_variables(dict.fromkeys(current, "") | self._variables)

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server has died."""
        if isinstance(self._result, Served):
            self._result.process.raise_if_died()

    def _release(self) -> None:
        """End the isolation, and stop using the cluster."""
        self._running.close()

    def close(self) -> None:
        """Tear down the fixtures that are bound to the test, then release the cluster."""
        self._cleanup.close()

    def _show_denied_requests(self) -> None:
        """Add them to a failed test's report: an operator often retries a 403 without failing."""
        if self._denied:
            self._item.add_report_section("teardown", "denied requests", "\n".join(self._denied))


class ServedTest(IsolatedTest):
    """Starts a test's own cluster, and stops it on `close`."""

    def __init__(self, item: pytest.Item) -> None:
        super().__init__(item)
        self._faults: Sequence[Fault] = ()
        self._failed = False
        if hasattr(item, "callspec"):
            with suppress(BadInput):  # raised by the kcm_faults fixture
                self._faults = read_plan(item.callspec.params.get("kcm_faults", ()))
        self._start()

    def _start(self) -> None:
        paths, options = self._arguments()
        self._started_with = self._inputs()
        try:
            server = serving(paths, {"speed": 1.0, **options}, self._faults)
            self._result = self._running.enter_context(server)
            kubeconfig = self._result.kubeconfig
            self._denied = self._result.process.notices["denied"]
        except Exception as error:  # raised by kcm_served, not by the fixture that came first
            self._result, kubeconfig = error, None
            if not self._failed:  # cluster() tries again
                self._item.add_report_section("setup", "kcm_served", str(error))
            self._failed = True
        self._isolate(kubeconfig)

    def _arguments(self) -> tuple[tuple[Any, ...], Mapping[str, Any]]:
        marker = self._item.get_closest_marker("kcm_served")
        return ((), {}) if marker is None else (marker.args, marker.kwargs)

    def _inputs(self) -> object:
        """Return a value that changes with the marker and with the files that it names."""
        paths, options = self._arguments()
        roots = [Path(str(path)).absolute() for path in (*paths, options.get("scenario")) if path]
        nested = [file for root in roots for file in root.rglob("*") if file.suffix in SUFFIXES]
        times = {file: file.stat().st_mtime_ns for file in roots + nested if file.is_file()}
        return paths, options, self._faults, times

    def cluster(self, faults: Sequence[Fault]) -> Served:
        """Return the value of the ``kcm_served`` fixture."""
        self._faults = faults
        # An earlier fixture may have written the manifests, changed directory or added the marker.
        if isinstance(self._result, Exception) or self._inputs() != self._started_with:
            with warnings.catch_warnings(), suppress(ValueError):
                warnings.filterwarnings("ignore", "kcm-lite: a fault never fired")
                self._running.close()  # the test has not used this cluster's faults
            self._start()
        self._handed_out = True
        return self.result()


class SharedTest(IsolatedTest):
    """Isolates a test on the shared cluster, which may have failed to start, and cleans up."""

    def __init__(self, item: pytest.Item, shared: Served | Exception) -> None:
        super().__init__(item)
        if isinstance(shared, Served) and shared.process.poll() is not None:
            shared = RuntimeError("the kcm_shared cluster stopped during an earlier test")
        self._result, self._namespace = shared, ""
        if isinstance(shared, Served):
            self._ca_file = shared.kubeconfig.with_name("ca.crt")  # cached fixtures keep using it
            self._isolate(shared.kubeconfig)
        else:
            item.add_report_section("setup", "kcm_shared", str(shared))
            self._isolate(None)

    def in_namespace(self) -> Served:
        """Create the test's namespace, and return the value of the ``kcm_namespace`` fixture."""
        self._handed_out = True
        shared = self.result()
        self._namespace = shared._admin.request("POST", "/kcm-lite/namespaces")
        path = shared.kubeconfig.with_name(self._namespace)
        write_private(path, shared._admin.kubeconfig_in(self._namespace))
        self._running.close()
        self._running.callback(path.unlink)
        self._isolate(path)
        cluster = Served(path, shared.process)
        self._running.enter_context(cluster._files)
        return cluster

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server has died, even in an earlier test."""
        self.result()
        super().raise_if_died()

    def _outlives_test(self, fixture: Any) -> bool:
        definitions = self._item._fixtureinfo.name2fixturedefs  # type: ignore[attr-defined]
        needed, pending = set[str](), [fixture.argname, *fixture.argnames]
        while pending:
            if (name := pending.pop()) not in needed:
                needed.add(name)
                pending += [arg for each in definitions.get(name, ()) for arg in each.argnames]
        return "kcm_shared" in needed

    def _release(self) -> None:
        super()._release()
        super().raise_if_died()
        cluster = self._result
        if not isinstance(cluster, Served) or cluster.process.poll() is not None:
            return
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

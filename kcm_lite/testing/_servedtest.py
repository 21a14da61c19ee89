"""The cluster of one ``kcm_served`` test, from its first fixture to its last teardown."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api.yaml import SUFFIXES
from kcm_lite.testing._isolation import cluster_variables, isolated, set_cluster_variables
from kcm_lite.testing._server import ServerProcess
from kcm_lite.testing.served import Served, served


class ServedTest:
    """Starts a test's cluster, and isolates the test until `close`."""

    def __init__(self, item: pytest.Item) -> None:
        self._item = item
        self._running = ExitStack()
        self._bound_fixtures = ExitStack()
        self._client_uses = 0
        self._handed_out = False
        self._start()

    def _start(self) -> None:
        paths, options = self._arguments()
        self._started_with = self._inputs()
        self._result: Served | Exception
        try:
            self._result = self._running.enter_context(served(*paths, **options))
            kubeconfig = self._result.kubeconfig
        except Exception as error:  # raised by kcm_served, not by the fixture that came first
            self._result, kubeconfig = error, None
            self._item.add_report_section("setup", "kcm_served", str(error))
        self._running.enter_context(isolated(kubeconfig, self._count_use))
        self._variables = cluster_variables()

    def _count_use(self) -> None:
        self._client_uses += 1

    def _arguments(self) -> tuple[tuple[Any, ...], Mapping[str, Any]]:
        marker = self._item.get_closest_marker("kcm_served")
        return ((), {}) if marker is None else (marker.args, marker.kwargs)

    def _inputs(self) -> object:
        """Return a value that changes with the marker and with the files that it names."""
        paths, options = self._arguments()
        roots = [Path(str(path)).absolute() for path in (*paths, options.get("scenario")) if path]
        found = [
            file
            for root in roots
            for file in (root, *(f for f in root.rglob("*") if f.suffix in SUFFIXES))
        ]
        return paths, options, {f: f.stat().st_mtime_ns for f in found if f.is_file()}

    def cluster(self) -> Served:
        """Return the value of the ``kcm_served`` fixture."""
        # An earlier fixture may have written the manifests, changed directory or added the marker.
        if isinstance(self._result, Exception) or self._inputs() != self._started_with:
            self._running.close()
            self._start()
        self._handed_out = True
        if isinstance(self._result, Exception):
            raise self._result
        return self._result

    @contextmanager
    def setting_up(self, fixture: Any, request: pytest.FixtureRequest) -> Iterator[None]:
        """Observe the setup of one of the test's fixtures, given as its ``FixtureDef``."""
        uses, variables = self._client_uses, cluster_variables()
        yield
        changed = (uses, variables) != (self._client_uses, cluster_variables())
        if changed and fixture.scope != "function":
            # Its client or configuration is only valid in this test, so pytest must not cache it.
            self._bound_fixtures.callback(fixture.finish, request)
        self._reset_environment()

    def torn_down(self, fixture: Any) -> None:
        """Observe the end of a fixture's teardown."""
        if fixture.argname == "kcm_served":
            self._handed_out = False
        self._reset_environment()

    def _reset_environment(self) -> None:
        """Undo a fixture's choice of cluster, so that the next fixture does not inherit it."""
        current = cluster_variables()
        # A fixture that runs after kcm_served may deliberately use a modified kubeconfig.
        if not (self._handed_out and current.get("KUBECONFIG")):
            # Emptied instead of removed, so that the fixture's teardown can still delete them.
            set_cluster_variables(dict.fromkeys(current, "") | self._variables)

    def raise_if_died(self) -> None:
        """Raise `RuntimeError` if the server has died."""
        if isinstance(self._result, Served) and isinstance(self._result.process, ServerProcess):
            self._result.process.raise_if_died()

    def close(self) -> None:
        """Tear down the fixtures that are bound to the cluster, then stop it."""
        try:
            with self._running:
                self._bound_fixtures.close()
        finally:
            self._show_denied_requests()

    def _show_denied_requests(self) -> None:
        """Add them to a failed test's report: an operator often retries a 403 without failing."""
        process = self._result.process if isinstance(self._result, Served) else None
        if isinstance(process, ServerProcess) and (denied := process.notices["denied"]):
            self._item.add_report_section("teardown", "denied requests", "\n".join(denied))

"""The cluster of one ``kcm_served`` test, from its first fixture to its last teardown."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.api._codec.yaml import SUFFIXES
from kcm_lite.sim.faults._plans import read_plan
from kcm_lite.sim.faults.types import Fault
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing._isolatedtest import IsolatedTest
from kcm_lite.testing._server import ServerProcess
from kcm_lite.testing.served import Served, served


class ServedTest(IsolatedTest):
    """Starts a test's own cluster, and stops it on `close`."""

    def __init__(self, item: pytest.Item) -> None:
        self._faults: Sequence[Fault] = ()
        self._failed = False
        if hasattr(item, "callspec"):
            with suppress(BadInput):  # raised by the kcm_faults fixture
                self._faults = read_plan(item.callspec.params.get("kcm_faults", ()))
        super().__init__(item)

    def _start(self) -> None:
        paths, options = self._arguments()
        self._started_with = self._inputs()
        try:
            server = served(*paths, **options, _faults=self._faults)
            self._result = self._running.enter_context(server)
            kubeconfig = self._result.kubeconfig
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
        found = [
            file
            for root in roots
            for file in (root, *(f for f in root.rglob("*") if f.suffix in SUFFIXES))
        ]
        times = {f: f.stat().st_mtime_ns for f in found if f.is_file()}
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
        return self._hand_out()

    def _denied_requests(self) -> Sequence[str]:
        process = self._result.process if isinstance(self._result, Served) else None
        return process.notices["denied"] if isinstance(process, ServerProcess) else ()

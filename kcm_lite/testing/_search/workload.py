"""Play a workload in a run, and wait after each step until the operator has finished."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from inspect import iscoroutine
from pathlib import Path
from typing import NamedTuple

from kcm_lite.api._codec.secretvalues import secret_data
from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.core import Pod
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim._manifests.files import read_files
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.run import has_converged
from kcm_lite.testing._search.runs import ROUTINE, Run
from kcm_lite.testing._search.states import Snapshot
from kcm_lite.trace import ApiWrite

Step = str | Path | Callable[[Cluster], object]

_MAX_RESTARTS = 3

_STARTUP_SECONDS = 120.0
"""The time until the first watch, which may include compiling the operator."""


class RunFailed(Exception):
    """The operator did not start, kept exiting or never settled."""


class OutOfTime(BaseException):
    """The budget is used up. This is not a finding, so ``except Exception`` lets it through."""


class Limits(NamedTuple):
    """How long to wait.

    Attributes:
        quiet: The run's seconds without a change after which the operator has settled.
        timeout: The run's seconds to wait for the outcome of a step.
        deadline: The value of `time.monotonic` at which the search ends.
    """

    quiet: float
    timeout: float
    deadline: float


class Player:
    """Performs steps, restarts the operator as a kubelet would, and records the states.

    Attributes:
        snapshots: The objects after the operator's startup, and after each step so far.
        changed: The resources that have changed since the setup.
        secrets: Every value that a Secret has had.
    """

    def __init__(self, run: Run, limits: Limits, *, restarts: bool) -> None:
        self.run, self.limits, self.kinds = run, limits, run.wire.kinds
        self.snapshots: list[Snapshot] = []
        self.changed: set[str] = set()
        self.secrets: set[str] = set()
        self._max_starts = 1 + restarts * _MAX_RESTARTS
        self._records_read, self._quiet = 0, 0.0

    def set_up(self, steps: Sequence[Step]) -> None:
        """Perform steps, and then start the operator for the first time."""
        for step in steps:
            self.perform(step)
        self._tick()  # lets the cluster finish its own startup
        self.kinds.clear()
        self.changed.clear()
        self._start()

    def perform(self, step: Step) -> None:
        """Apply manifests, or call a function."""
        with self.run.calling_webhooks(self._wait_for_webhook):
            if not callable(step):
                raw = step if isinstance(step, str) else [d.raw for d in read_files([str(step)])[0]]
                for line in self.run.cluster.apply(raw).lines:
                    if line.endswith("its CRD is missing"):
                        raise ValueError(f"{line}; add the CRD to the setup argument")
            elif iscoroutine(result := step(self.run.cluster)):
                result.close()
                raise ValueError(f"a step cannot be asynchronous, but {step!r} is")

    def _wait_for_webhook(self, error: str, waited: float) -> None:
        """Let the operator start to listen. It can also crash between two writes of a step."""
        self._tick()
        if not self._restart_if_down() and waited > self.limits.timeout:
            raise RunFailed(f"a webhook did not answer within {self.limits.timeout:g} s: {error}")

    def _restart_if_down(self) -> bool:
        run = self.run
        if down := run.wire.process is None or bool(run.exit_reason()):
            if run.starts >= self._max_starts:
                raise RunFailed(run.exit_reason())
            self._start()
        return down

    def _start(self) -> None:
        """Start the operator, and wait until it has its earlier watches, or at least one.

        Until then, the operator may be loading its code or waiting for its predecessor's Lease.
        """
        run, watches, waited = self.run, self.run.wire.watched, 0.0
        run.start()
        while run.wire.process and not (run.wire.watched and watches <= run.wire.watched):
            if run.exit_reason() or (waited >= self.limits.timeout and run.wire.watched):
                return
            if waited >= _STARTUP_SECONDS:
                raise RunFailed(f"the operator opened no watch within {_STARTUP_SECONDS:g} s")
            waited += self._tick()

    def settle(self, is_expected: Callable[[list[Snapshot]], bool]) -> None:
        """Wait until nothing changes and the state is as expected, or else until the timeout.

        Waiting for the expected state keeps a slow machine from causing a false alarm.

        Raises:
            RunFailed: The operator keeps exiting, or objects keep changing.
        """
        run, limits = self.run, self.limits
        waited, self._quiet, checked = 0.0, 0.0, False
        while waited < limits.timeout + limits.quiet:
            waited += self._tick()
            if self._restart_if_down():
                waited, self._quiet, checked = 0.0, 0.0, False
            elif self._quiet < limits.quiet:
                checked = False
            elif not checked and _is_idle(run.cluster):
                checked = True
                if is_expected([*self.snapshots, self._snapshot()]):
                    break
        if self._quiet < limits.quiet:
            recent = ", ".join(dict.fromkeys(run.wire.written[-5:])) or "none"
            raise RunFailed(
                f"objects were still changing after {limits.timeout:g} s; the operator's last"
                f" writes: {recent}"
            )
        self.snapshots.append(self._snapshot())

    def _tick(self) -> float:
        """Let a short time pass, read the writes in it, and return its length in seconds."""
        if time.monotonic() > self.limits.deadline:
            raise OutOfTime
        passed, records = self.run.tick(), self.run.cluster.trace.records
        self._quiet += passed
        for write in records[self._records_read :]:
            if not isinstance(write, ApiWrite) or write.old is write.new:
                continue
            obj = write.new or write.old
            if obj is None or obj.KIND in ROUTINE:
                continue
            if obj.KIND == "Secret":
                self.secrets.update(secret_data(obj).values())
            if write.agent == "user":
                self.kinds.add(obj.KIND)
            self.changed.add(write.resource)
            if obj.KIND != "Node" or obj.KIND in self.kinds:  # kubelets report periodically
                self._quiet = 0.0
        self._records_read = len(records)
        return passed

    def _snapshot(self) -> Snapshot:
        tables = self.run.cluster.server.store.tables.values()
        return [o for t in tables if t.resource.kind not in ROUTINE for o in t.objects.values()]


def _is_idle(cluster: Cluster) -> bool:
    """Return whether the built-in controllers and the kubelets have finished their work."""
    pods = filter(is_pod_active, cluster.objects(Pod, namespace=""))
    return all(map(is_ready, pods)) and has_converged(cluster)

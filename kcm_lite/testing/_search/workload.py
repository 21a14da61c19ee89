"""Play a workload in a run, and wait after each step until the operator has finished."""

from __future__ import annotations

import time
from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from inspect import iscoroutine
from pathlib import Path
from threading import Event
from typing import NamedTuple

from kcm_lite.api._codec.secretvalues import secret_data
from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.core import Pod
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim._manifests.files import read_files
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.run import has_converged
from kcm_lite.testing._search.fields import ROUTINE, classify, object_name
from kcm_lite.testing._search.runs import Run
from kcm_lite.testing._search.states import SETUP, Snapshot, Snapshots
from kcm_lite.trace import ApiWrite

Step = str | Path | Callable[[Cluster], object]

_MAX_RESTARTS = 3

_STARTUP_SECONDS = 120.0
"""The time until the first watch, which may include compiling the operator."""

_HOT_LOOP_WRITES, _HOT_LOOP_SECONDS = 20, 1.9
"""Timestamps that change more than ten times per second are a hot loop, and not a heartbeat."""


class RunFailed(Exception):
    """The operator did not start, kept exiting or never settled."""


class NeedsWebhook(Exception):
    """A webhook was called while the operator, which probably serves it, was down."""


class OutOfTime(BaseException):
    """The budget is used up. This is not a finding, so ``except Exception`` lets it through."""


class Limits(NamedTuple):
    """How long to wait.

    Attributes:
        quiet: The run's seconds without a change after which the operator has settled.
        timeout: The run's seconds to wait for the outcome of a step.
        deadline: The value of `time.monotonic` at which the search ends.
        cancelled: Ends the runs in other threads before the deadline.
    """

    quiet: float
    timeout: float
    deadline: float
    cancelled: Event


class Activity(NamedTuple):
    """The resources whose events were sent to the operator during a step.

    Attributes:
        observed: All of them.
        changed: Those in which more than a heartbeat changed.
        own: Those that the operator wrote.
        submitted: Those that the workload wrote.
        has_stages: Whether the step let time pass between two changes to one object.
    """

    observed: frozenset[str]
    changed: frozenset[str]
    own: frozenset[str]
    submitted: frozenset[str]
    has_stages: bool


class Player:
    """Performs steps, restarts the operator as a kubelet would, and records the states.

    Attributes:
        step: The last step that was begun.
        activity: What changed during each step that has a snapshot.
        changed: The resource and kind of everything that has changed since the setup.
        secrets: Every value that a Secret has had.
    """

    def __init__(self, run: Run, limits: Limits, *, restarts: bool) -> None:
        self.run, self.limits, self.kinds = run, limits, run.wire.kinds
        self.step = SETUP
        self.snapshots: dict[int, Snapshot] = {}
        self.activity: dict[int, Activity] = {}
        self.changed: dict[str, str] = {}
        self.secrets: set[str] = set()
        self._max_starts = 1 + restarts * _MAX_RESTARTS
        self._records_read, self._operator_writes, self._quiet = 0, 0, 0.0
        self._failed_calls_before_stop: int | None = None
        self._progressed: set[str] = set()
        self._submitted: list[ApiWrite] = []
        self._created: dict[str, int] = {}
        self._deleted: dict[str, int] = {}
        self._recent: deque[str] = deque(maxlen=5)
        self._heartbeats = defaultdict[str, deque[float]](lambda: deque(maxlen=_HOT_LOOP_WRITES))

    def set_up(self, steps: Sequence[Step]) -> None:
        """Perform the steps that precede the operator's first start."""
        for step in steps:
            self._perform(step)
        self._tick()  # lets the cluster finish its own startup
        self.kinds.clear()
        self.changed.clear()
        self.snapshots[SETUP] = self._snapshot()

    def begin(self, step: Step | None) -> None:
        """Perform the next step. Step 0 is None, and starts the operator unless it is stopped."""
        self.step += 1
        self._progressed, self._submitted = set(), []
        self.run.wire.begin_step()
        if step is not None:
            self._perform(step)
        elif not self.is_stopped:
            self._start()

    def _perform(self, step: Step) -> None:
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
        if self.is_stopped:
            raise NeedsWebhook
        self._tick()
        if not self._restart_if_down() and waited > self.limits.timeout:
            raise RunFailed(f"a webhook did not answer within {self.limits.timeout:g} s: {error}")

    # ---- the operator's process

    @property
    def is_stopped(self) -> bool:
        """Whether the operator is kept down."""
        return self._failed_calls_before_stop is not None

    def stop_operator(self) -> None:
        """Kill the operator, and keep it down until `resume_operator` is called."""
        if self.run.starts:
            self.run.crash()
        self._failed_calls_before_stop = self.run.failed_webhook_calls()

    def resume_operator(self) -> None:
        """Start the operator again.

        Raises:
            NeedsWebhook: A built-in controller has missed the operator's webhooks.
        """
        before, self._failed_calls_before_stop = self._failed_calls_before_stop, None
        if self.run.failed_webhook_calls() != before:
            raise NeedsWebhook
        self._start()

    def _restart_if_down(self) -> bool:
        run = self.run
        if down := not self.is_stopped and (run.wire.process is None or bool(run.exit_reason())):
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

    # ---- waiting

    def pause(self, quiet_periods: int) -> None:
        """Wait until nothing changes, but at most two periods longer than that would take.

        An operator with a stale cache may never settle, and cannot reach the expected state.
        """
        quiet, waited, self._quiet = self.limits.quiet, 0.0, 0.0
        while self._quiet <= quiet_periods * quiet and waited < (quiet_periods + 2) * quiet:
            waited += self._tick()
            self._restart_if_down()

    def settle(self, is_expected: Callable[[Snapshots], bool]) -> None:
        """Wait until nothing changes and the state is as expected, or else until the timeout.

        Waiting for the expected state keeps a slow machine from causing a false alarm.

        Raises:
            RunFailed: The operator keeps exiting, or objects keep changing.
        """
        run, limits, busy_at = self.run, self.limits, -1
        waited, self._quiet, checked = 0.0, 0.0, False
        while waited < limits.timeout + limits.quiet:
            waited += self._tick()
            if self._restart_if_down():
                waited, self._quiet, checked = 0.0, 0.0, False
            elif self._quiet < limits.quiet:
                checked = False
            elif not checked and busy_at != (revision := run.cluster.server.store.revision):
                if not (checked := _is_idle(run.cluster)):
                    busy_at = revision
                elif is_expected(self.snapshots | {self.step: self._snapshot()}):
                    break
        if self._quiet < limits.quiet:
            writes = ", ".join(dict.fromkeys(run.wire.written[-5:])) or "none"
            raise RunFailed(
                f"objects were still changing after {limits.timeout:g} s:"
                f" {', '.join(dict.fromkeys(self._recent)) or 'observedGeneration'}\n"
                "If that is harmless, add the object or the field to ignore."
                f" The operator's last writes: {writes}"
            )
        self.snapshots[self.step] = self._snapshot()
        changed = frozenset(run.wire.observed & self._progressed)
        edits = {(w.resource, w.namespace, w.name, w.t) for w in self._submitted}
        self.activity[self.step] = Activity(
            frozenset(run.wire.observed),
            changed,
            own=changed & run.wire.own_writes,
            submitted=changed & {write.resource for write in self._submitted},
            has_stages=len({edit[:3] for edit in edits}) < len(edits),
        )

    def _tick(self) -> float:
        """Let a short time pass, read the writes in it, and return its length in seconds."""
        if time.monotonic() > self.limits.deadline or self.limits.cancelled.is_set():
            raise OutOfTime
        passed, records = self.run.tick(), self.run.cluster.trace.records
        self._quiet += passed
        for position in range(self._records_read, len(records)):
            if isinstance(write := records[position], ApiWrite) and write.old is not write.new:
                self._read(write, position)
        if (writes := len(self.run.wire.written)) != self._operator_writes:
            self._operator_writes, self._quiet = writes, 0.0
        self._records_read = len(records)
        return passed

    def _read(self, write: ApiWrite, position: int) -> None:
        obj = write.new or write.old
        if obj is None or obj.KIND in ROUTINE or write.code >= 300:
            return
        if obj.KIND == "Secret":
            self.secrets.update(secret_data(obj).values())
        if write.old is None:
            self._created[obj.metadata.uid] = position
        if write.new is None or obj.metadata.deletion_timestamp:
            self._deleted.setdefault(obj.metadata.uid, position)
        if write.agent == "user":
            self.kinds.add(obj.KIND)
            self._submitted.append(write)
        self.changed[write.resource] = obj.KIND
        if obj.KIND == "Node" and obj.KIND not in self.kinds:  # kubelets report periodically
            return
        name, now = object_name(obj), self.run.cluster.clock.now().timestamp()
        change = classify(write, self.run.wire.ignored, now)
        # A heartbeat in a workload's annotation makes its controller observe a new generation.
        if paths := [path for path in change.progress if not path.endswith(".observedGeneration")]:
            self._progressed.add(write.resource)
            self._recent.append(f"{name} {paths[0]}".strip())
            self._quiet = 0.0
        elif change.timestamps:
            (times := self._heartbeats[obj.metadata.uid]).append(write.t)
            if len(times) == _HOT_LOOP_WRITES and write.t - times[0] < _HOT_LOOP_SECONDS:
                self._recent.append(f"{name} {change.timestamps[0]} (over ten times per second)")
                self._quiet = 0.0

    def _snapshot(self) -> Snapshot:
        tables = self.run.cluster.server.store.tables.values()
        objects = [o for t in tables if t.resource.kind not in ROUTINE for o in t.objects.values()]
        return Snapshot(objects, dict(self._created), dict(self._deleted))


def _is_idle(cluster: Cluster) -> bool:
    """Return whether the built-in controllers and the kubelets have finished their work."""
    pods = filter(is_pod_active, cluster.objects(Pod, namespace=""))
    return all(map(is_ready, pods)) and has_converged(cluster)

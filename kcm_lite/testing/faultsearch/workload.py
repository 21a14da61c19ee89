"""Play a workload in a run, and wait after each step until the operator has finished."""

import math
import time
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from inspect import iscoroutine
from pathlib import Path
from threading import Event
from typing import NamedTuple

from kcm_lite.api.codec.secretvalues import secret_data
from kcm_lite.api.core import Pod
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.cluster import Cluster, Manifest
from kcm_lite.sim.manifests.files import read_files
from kcm_lite.sim.scenario.run import has_converged
from kcm_lite.testing.faultsearch.fields import ROUTINE, classify, object_name
from kcm_lite.testing.faultsearch.runs import Run
from kcm_lite.testing.faultsearch.states import SETUP, Snapshot, Snapshots
from kcm_lite.trace import ApiWrite

type Step = str | Path | Manifest | Sequence[Manifest] | Callable[[Cluster], object]

_MAX_RESTARTS = 3

_CHECKS_PER_WINDOW = 30

_STARTUP_SECONDS = 120.0
"""The time until the first watch, which may include compiling the operator."""

_HOT_LOOP_WRITES, _HOT_LOOP_SECONDS = 20, 1.9
"""Timestamps that change more than ten times per second are a hot loop, and not a heartbeat."""


def left_out(cluster: Cluster) -> None:
    """Take the place of a step that a run omits, so that the others keep their numbers."""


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


class Window(NamedTuple):
    """The times between which the runs of an operator with timers must agree after a step.

    Attributes:
        activations: When timers made the operator write during the step, without faults.
        recurring: The kinds that each activation writes, and the time after which the last is due.
    """

    opens: float
    closes: float
    activations: Sequence[float]
    recurring: Mapping[str, float] = {}


class Activity(NamedTuple):
    """What happened during a step.

    Attributes:
        observed: The resources whose events were sent to the operator.
        changed: Those in which more than a heartbeat changed.
        own: Those that the operator wrote.
        submitted: Those that the workload wrote.
        has_stages: Whether the step let time pass between two changes to one object.
        has_deletions: Whether the step deleted an object.
        is_check: Whether the step itself changed neither an object nor a fake.
        is_idle: Whether nothing else changed either, and the step let no time pass.
        writes: The positions of the operator's writes, among those of the whole run.
    """

    observed: frozenset[str]
    changed: frozenset[str]
    own: frozenset[str]
    submitted: frozenset[str]
    has_stages: bool
    has_deletions: bool
    is_check: bool
    is_idle: bool
    writes: range


class Player:
    """Performs steps, restarts the operator as a kubelet would, and records the states.

    Attributes:
        step: The last step that was begun.
        activity: What changed during each step that has a snapshot.
        changed: The resource and kind of everything that has changed since the setup.
        secrets: Every value that a Secret has had.
        changes: The time of each change to the cluster or a fake, apart from heartbeats.
        windows: When each step ends. If there are none, it ends when the operator is quiet.
        had_timers: Whether the operator has had a pending timer at the end of a step.
    """

    def __init__(self, run: Run, limits: Limits, *, restarts: bool) -> None:
        self.run, self.limits, self.kinds = run, limits, run.wire.kinds
        self.step = SETUP
        self.snapshots: dict[int, Snapshot] = {}
        self.activity: dict[int, Activity] = {}
        self.changed: dict[str, str] = {}
        self.secrets: set[str] = set()
        self.changes: list[float] = []
        self.windows: Sequence[Window] = ()
        self.had_timers = False
        self._max_starts = 1 + _MAX_RESTARTS if restarts else 1
        self._records_read, self._operator_writes, self._quiet = 0, 0, 0.0
        self._failed_calls_before_stop: int | None = None
        self._progressed: set[str] = set()
        self._submitted: list[ApiWrite] = []
        self._has_changed_a_fake, self._earlier_writes = False, 0
        self._has_taken_time = False
        self._created: dict[str, int] = {}
        self._deleted: dict[str, int] = {}
        self._recent: deque[str] = deque(maxlen=5)
        self._heartbeats = defaultdict[str, deque[float]](lambda: deque(maxlen=_HOT_LOOP_WRITES))

    @property
    def now(self) -> float:
        """The run's time in seconds."""
        return self.run.cluster.now

    def follow(self, windows: Sequence[Window]) -> None:
        """End the steps at fixed times, which can be days apart."""
        self.windows = windows
        self.run.restarts_itself = self.run.timers.renews_rarely = True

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
        self._has_changed_a_fake, self._earlier_writes = False, len(self.run.wire.written)
        self.run.wire.begin_step()
        began = self.now
        if step is not None:
            self._perform(step)
        elif not self.is_stopped:
            self._start()
        self._has_taken_time = self.now > began

    def _perform(self, step: Step) -> None:
        with self.run.calling_webhooks(self._wait_for_webhook):
            if not callable(step):
                if isinstance(step, Path):
                    step = [document.raw for document in read_files([str(step)])[0]]
                for line in self.run.cluster.apply(step).lines:
                    if line.endswith("its CRD is missing"):
                        raise ValueError(f"{line}; add the CRD to the setup argument")
            elif iscoroutine(result := step(self.run.cluster)):
                result.close()
                raise ValueError(f"a step cannot be asynchronous, but {step!r} is")
        for fake in self.run.fakes:
            self._has_changed_a_fake |= fake.accept_changes()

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
        if self.is_stopped or (run.wire.process is not None and not run.exit_reason()):
            return False
        if run.starts >= self._max_starts:
            raise RunFailed(run.exit_reason())
        self._start()
        return True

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
        if (longest := longest_fault(self.windows)) < (quiet_periods + 2) * quiet:
            self.wait_until(self.now + min(longest, quiet_periods * quiet))
            return
        while self._quiet <= quiet_periods * quiet and waited < (quiet_periods + 2) * quiet:
            waited += self._tick()
            self._restart_if_down()

    def wait_until_stopped(self) -> None:
        """Wait for a crash that keeps the operator down, for as long as the step can take."""
        waited, longest = 0.0, self.limits.timeout + self.limits.quiet
        if self.windows:
            longest = self.windows[self.step].opens - self.now
        while not self.is_stopped and waited < longest:
            waited += self._tick(self.limits.quiet if self.windows else 0)
            self._restart_if_down()

    def wait_until(self, when: float) -> None:
        """Advance virtual time, in longer strides than `Run.tick`."""
        while self.now < when - 1e-6:
            self._tick(min(when - self.now, self.limits.quiet))
            self._restart_if_down()

    def has_settled(self) -> bool:
        """Return whether nothing has changed recently, and the cluster has finished its work."""
        is_quiet = not self.changes or self.now - self.changes[-1] >= self.limits.quiet
        return is_quiet and _is_idle(self.run.cluster)

    def overdue(self) -> list[str]:
        """Return the kinds for which the operator has missed the step's last activation."""
        recurring = self.windows[self.step].recurring if self.windows else {}
        last = {kind: when for when, kind in self.run.wire.write_times}
        return [kind for kind, since in recurring.items() if last.get(kind, 0) < since]

    def settle(self, is_expected: Callable[[Snapshots], bool]) -> bool:
        """Wait until nothing changes and the state is as expected, or else until the timeout.

        Waiting for the expected state keeps a slow machine from causing a false alarm.

        Returns:
            Whether the state was found to be as expected.

        Raises:
            RunFailed: The operator keeps exiting, or objects keep changing.
        """
        run = self.run
        agrees = (self._wait_for_window if self.windows else self._wait_until_quiet)(is_expected)
        self.snapshots[self.step] = self._snapshot()
        changed = frozenset(run.wire.observed & self._progressed)
        edits = {(w.resource, w.namespace, w.name, w.t) for w in self._submitted}
        is_check = not (self._submitted or self._has_changed_a_fake)
        writes = range(self._earlier_writes + 1, len(run.wire.written) + 1)
        self.activity[self.step] = Activity(
            frozenset(run.wire.observed),
            changed,
            own=changed & run.wire.own_writes,
            submitted=changed & {write.resource for write in self._submitted},
            has_stages=len({edit[:3] for edit in edits}) < len(edits),
            has_deletions=any(write.verb == "delete" for write in self._submitted),
            is_check=is_check,
            is_idle=is_check and not (self._progressed or writes or self._has_taken_time),
            writes=writes,
        )
        return agrees

    def _wait_for_window(self, is_expected: Callable[[Snapshots], bool]) -> bool:
        window, checked = self.windows[self.step], None
        self.wait_until(window.opens)
        closes, stride = window.closes, (window.closes - window.opens) / _CHECKS_PER_WINDOW
        while self.now < closes - 1e-6:
            overdue = self.overdue()
            progress = len(self.changes), overdue
            if progress != checked:  # a comparison is expensive
                checked = progress
                snapshots = self.snapshots | {self.step: self._snapshot()}
                if not overdue and is_expected(snapshots):
                    return True
            self.wait_until(min(self.now + stride, closes))
            # An activation that a fault has delayed gets the time to finish.
            for written in self.run.wire.progress_times[-1:]:
                if window.opens < written < window.closes:
                    closes = max(closes, written + self.limits.quiet)
        return False

    def _wait_until_quiet(self, is_expected: Callable[[Snapshots], bool]) -> bool:
        run, limits, busy_at, agrees = self.run, self.limits, -1, False
        waited, self._quiet, checked = 0.0, 0.0, False
        while waited < limits.timeout + limits.quiet:
            waited += self._tick()
            if self._restart_if_down():
                waited, self._quiet, checked = 0.0, 0.0, False
            elif self._quiet < limits.quiet:
                checked = False
            elif not checked and busy_at != run.cluster.server.store.revision:
                checked = _is_idle(run.cluster)
                if not checked:
                    busy_at = run.cluster.server.store.revision
                elif is_expected(self.snapshots | {self.step: self._snapshot()}):
                    agrees = True
                    break
        self.had_timers |= run.timers.are_pending()
        if self._quiet < limits.quiet:
            raise self.still_changing()
        return agrees

    def still_changing(self) -> RunFailed:
        """Return the error for a run that never pauses long enough to be compared."""
        writes = ", ".join(dict.fromkeys(self.run.wire.written[-5:])) or "none"
        return RunFailed(
            f"objects were still changing after {self.limits.timeout:g} s:"
            f" {', '.join(dict.fromkeys(self._recent)) or writes}\n"
            "If the operator has a schedule, set quiet to less than its period. If the changes are"
            " harmless, add the object or the field to ignore."
            f" The operator's last writes: {writes}"
        )

    def _tick(self, seconds: float = 0) -> float:
        """Let a short time pass, read the writes in it, and return its length in seconds."""
        if time.monotonic() > self.limits.deadline or self.limits.cancelled.is_set():
            raise OutOfTime
        if seconds:
            self.run.cluster.run_for(seconds)
        passed, records = seconds or self.run.tick(), self.run.cluster.trace.records
        self._quiet += passed
        for position in range(self._records_read, len(records)):
            if isinstance(write := records[position], ApiWrite) and write.old is not write.new:
                self._read(write, position)
        if (writes := len(self.run.wire.written)) != self._operator_writes:
            self.changes += self.run.wire.progress_times[self._operator_writes :]
            self.changes.sort()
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
        change = classify(write.old, write.new, self.run.wire.ignored, now)
        # A heartbeat in a workload's annotation makes its controller observe a new generation.
        if paths := [path for path in change.progress if not path.endswith(".observedGeneration")]:
            self.changes.append(write.t)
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
        outside = [obj for fake in self.run.fakes for obj in fake.objects()]
        self.kinds.update(obj.KIND for obj in outside)
        outside += [key for fake in self.run.fakes for key in fake.inner_keys()]
        return Snapshot(objects + outside, dict(self._created), dict(self._deleted))


def longest_fault(windows: Sequence[Window]) -> float:
    """Return how many seconds a fault can last, so that a correct operator misses no activation."""
    return min(((window.closes - window.opens) / 4 for window in windows), default=math.inf)


def _is_idle(cluster: Cluster) -> bool:
    """Return whether the built-in controllers and the kubelets have finished their work."""
    pods = filter(is_pod_active, cluster.objects(Pod, namespace=""))
    return all(map(is_ready, pods)) and has_converged(cluster)

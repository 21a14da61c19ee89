"""Record two runs without faults, and decide for each fault whether it changes the outcome."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from copy import copy
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from threading import Lock
from typing import Any, cast

from kcm_lite.testing.faultsearch.attempt import (
    Attempt,
    Compare,
    NeedsOperator,
    Result,
    describe,
    finding_of,
    output_of,
)
from kcm_lite.testing.faultsearch.differences import Difference, leaks, unexplained
from kcm_lite.testing.faultsearch.faults import Fault, find_faults
from kcm_lite.testing.faultsearch.fields import Ignored
from kcm_lite.testing.faultsearch.generated import step_name
from kcm_lite.testing.faultsearch.runs import Run
from kcm_lite.testing.faultsearch.schedule import Timetable
from kcm_lite.testing.faultsearch.states import SETUP, Baseline, Snapshots
from kcm_lite.testing.faultsearch.timers import LATENESS
from kcm_lite.testing.faultsearch.workload import (
    Limits,
    Player,
    RunFailed,
    Step,
    left_out,
    longest_fault,
)

type Map = Callable[[Callable[[int], Any], Iterable[int]], Iterable[Any]]
"""`map`, or an equivalent that makes the calls concurrently."""

_ATTEMPTS = 3
"""The runs in which a fault can fire, and a failure can recur. In real time, runs vary."""

_RETRY_DELAY = 60.0
"""The extra seconds in which an operator can retry a failed write. kopf waits this long."""

_SHIFT = timedelta(days=1, seconds=3661)
"""How much later the second run starts, so that each part of a timestamp differs."""

_SCHEDULE_SHIFTS = (timedelta(days=35, seconds=LATENESS), timedelta(seconds=LATENESS))
"""The shifts to try instead for a schedule, whose period must divide the days.

The second run does its work slightly late, which shows the values that record the time of day.
"""


class Inconclusive(Exception):
    """The runs without faults provide nothing to compare with."""


@dataclass
class Outcome:
    """What is known about a fault. It is filled in run by run, because the budget can run out.

    Attributes:
        failure: The findings that occurred in more than one run.
        unconfirmed: The findings that occurred only once.
        skipped: Why the fault is not possible with this workload.
    """

    failure: Result | None = None
    unconfirmed: list[Result] = field(default_factory=list)
    skipped: str = ""
    has_fired: bool = False
    is_complete: bool = False


class Search:
    """The runs of one operator with one workload. `test` can be called from several threads.

    Args:
        new_run: Creates a run from a random seed, an offset for its date, and the stack that will
            clean it up.

    Attributes:
        idle_watches: The watched resources that never changed, so that no fault can affect them.
        other_kinds: The kinds that changed, but that neither the operator nor the workload wrote.
        heartbeats: The writes that changed only timestamps, or what is ignored.
        varying: The fields and objects that a third run without faults has shown to vary.
        failed_once: The runs without faults that failed, but passed when they were repeated.
        timetable: When the runs are compared, if the operator works on timers.
    """

    def __init__(
        self,
        new_run: Callable[[int, timedelta, ExitStack], Run],
        setup: Sequence[Step],
        steps: Sequence[Step],
        ignored: Ignored,
        limits: Limits,
        run_all: Map,
    ) -> None:
        self._new_run, self._setup, self._steps, self._limits = new_run, setup, steps, limits
        self.ignored = ignored
        self.varying: set[tuple[str, str]] = set()
        self.failed_once: list[Result] = []
        self._failed_step = SETUP
        self.timetable, self._shift, self._has_timers = Timetable(), _SHIFT, False
        self._shorter: dict[tuple[frozenset[int], int], Search | None] = {}
        self._shortening = Lock()
        self._record(self._first_run(), run_all)

    def _record(self, first: Player, run_all: Map) -> None:
        """Play a second run without faults, and derive the expected states and the faults."""
        steps, ignored = self._steps, self.ignored
        # These runs follow each other, so that they differ in every value that depends on the time.
        # A second copy shows whether concurrent runs would disturb each other.
        for shift in _SCHEDULE_SHIFTS if self.timetable.windows else [_SHIFT]:
            self._shift = shift
            second = self._without_faults(1, copies=1 if run_all is map else 2, run_all=run_all)
            self.kinds = first.kinds | second.kinds
            self.baseline = Baseline(first.snapshots, second.snapshots, ignored)
            found = [
                self._compare(second, _until(second.snapshots, step))
                for step in range(len(steps) + 1)
            ]
            if _have_the_same_phase(first, second) and not any(found):
                break
        for step, differences in enumerate(found):
            self._require_expected(step, differences)
        self.fakes = [name for fake in first.run.fakes for name in fake.compared]
        self._staged_steps = {step for step, each in first.activity.items() if each.has_stages}
        self._checks = {step for step, each in first.activity.items() if each.is_check}
        self._changes = [step for step, each in first.activity.items() if not each.is_idle]
        self._deletions = {step for step, each in first.activity.items() if each.has_deletions}
        self._writes = _crash_points(first)
        self.faults = find_faults(first, second, self._writes)
        self.idle_watches = sorted(
            first.run.wire.watched & second.run.wire.watched - {*first.changed}
        )
        self.other_kinds = sorted({*first.changed.values()} - self.kinds - {"Node"})
        self.heartbeats = sorted(first.run.wire.heartbeats)
        self._confirmed_steps: set[int] = set()
        self._skipping: dict[range, set[Difference] | None] = {}
        self._failing_steps: dict[range, set[int]] = {}
        self._locks = [Lock() for _ in range(len(steps) + 1)]

    @contextmanager
    def _player(self, seed: int, limits: Limits, *, restarts: bool) -> Iterator[Player]:
        with ExitStack() as cleanup:
            run = self._new_run(seed, seed * self._shift, cleanup)
            # An operator may copy a resourceVersion, so those must differ between runs too.
            run.cluster.server.store.revision += 1000 * seed
            run.wire.ignored = self.ignored
            player = Player(run, limits, restarts=restarts)
            if self.timetable.windows:
                player.follow(self.timetable.windows)
            if seed:
                run.timers.late_for = [t for window in player.windows for t in window.activations]
            yield player
            self._has_timers |= player.had_timers

    def _compare(self, player: Player, snapshots: Snapshots) -> list[Difference]:
        found = self.baseline.differences(snapshots, self.kinds | player.kinds, player.secrets)
        found = [each for each in found if (each.label, each.subject) not in self.varying]
        # A password that is no longer rotated looks like one that is.
        overdue = [kind for kind in player.overdue() if kind not in self.ignored]
        return found or [Difference(kind, "was not written on schedule") for kind in overdue]

    # ---- runs without faults

    def _first_run(self) -> Player:
        """Play the workload, and again with a timetable if the operator turns out to need one."""
        try:
            first = self._without_faults(0)
        except Inconclusive:
            if not self._plan():
                raise
            first = self._without_faults(0)
        else:
            first = self._without_faults(0) if self._plan() else first
        for fake in first.run.fakes:
            if not fake.was_called:
                raise Inconclusive(
                    f"the operator called no method of outside[{fake.name!r}]; give it that same"
                    " object, and not a copy, an attribute or a method"
                )
        return first

    def _plan(self) -> bool:
        if self._has_timers:
            new_player = partial(self._player, 0, self._limits, restarts=False)
            self.timetable.plan(new_player, self._setup, self._steps)
        return bool(self.timetable.windows)

    def _without_faults(
        self, seed: int, last_step: int | None = None, copies: int = 1, run_all: Map = map
    ) -> Player:
        """Play the workload, and once more if that fails. Several copies can run concurrently."""

        def play(_: int) -> Player | tuple[Exception, Result]:
            with self._player(seed, self._limits, restarts=False) as player:
                try:
                    self._play(player, last_step)
                except Exception as error:
                    self._failed_step = player.step
                    failure = Result("", [finding_of(error, player)], output_of(player))
                    return _explained(error, player, copies), failure
                return player

        failures: list[tuple[Exception, Result]] = []
        for _ in range(2):
            results = list(run_all(play, range(copies)))
            if all(isinstance(result, Player) for result in results):
                self.failed_once += [failure for _, failure in failures]
                return cast(Player, results[0])
            failures.append(next(each for each in results if not isinstance(each, Player)))
        raise failures[0][0]

    def _play(self, player: Player, last_step: int | None) -> None:
        """Play the workload. If ``last_step`` is given, stop there and wait until the timeout."""
        player.set_up(self._setup)
        for step in [None, *self._steps[:last_step]]:
            player.begin(step)
            if step is not left_out:
                player.settle(lambda _: player.step != last_step or bool(player.windows))
        if last_step is None and not (player.run.wire.written or player.run.wire.heartbeats):
            hint = "check that the workload creates objects that it reconciles"
            if player.had_timers:
                hint += ", and increase timeout if its timers run for over a day"
            raise Inconclusive(f"the operator wrote nothing; {hint}{output_of(player)}")

    def _require_expected(self, step: int, found: Sequence[Difference]) -> None:
        if found:
            remedy = (
                "If the schedule is random, or reads the real clock, make it repeatable."
                if self.timetable.windows
                else "If the operator had not finished, increase quiet. If it has a schedule, set"
                " timeout to less than its period."
            )
            raise Inconclusive(
                f"runs without any fault differ after {step_name(step)}:\n{describe(found)}\n"
                f"{remedy} If the difference is harmless, add the object or the field to ignore."
                + "".join(f"\n{note}" for note in self.timetable.notes)
            )

    def _confirm_expected_state(self, step: int) -> None:
        """Wait as long without a fault as a run with a difference has waited."""
        with self._locks[step]:
            if step not in self._confirmed_steps:
                player = self._without_faults(0, step)
                found = self._compare(player, player.snapshots)
                self._require_expected(step, [each for each in found if not each.may_vary])
                self.varying |= {(each.label, each.subject) for each in found}
                self._confirmed_steps.add(step)

    # ---- runs with faults

    def test(self, fault: Fault, outcome: Outcome) -> None:
        """Run the workload with a fault, and repeat it until each finding has recurred.

        Raises:
            Inconclusive: A run differs from the expected state, but so does one without a fault.
        """
        results: list[Result] = []
        try:
            self._require_single_changes(fault.steps[:1])
            for _ in range(_ATTEMPTS):
                results.append(self._until_fired(fault))
                outcome.has_fired |= bool(results[-1].fault)
                outcome.failure, outcome.unconfirmed = _recurring(results)
                if not outcome.unconfirmed:
                    break
        except NeedsOperator as error:
            outcome.skipped = str(error)
        outcome.is_complete = True

    def _require_single_changes(self, steps: range) -> None:
        for step in steps:
            if step in self._staged_steps:
                # A correct operator may behave differently if it misses the first change.
                raise NeedsOperator(step, "changes an object several times; split that step")

    def _until_fired(self, fault: Fault) -> Result:
        for _ in range(_ATTEMPTS):
            if fault.family == "stale":
                result = self._until_each_later_step(fault)
            elif fault.outage:
                result = self._until_the_restart(fault)
            else:
                result = self._run(fault)
            if result.fault or result.findings:
                break
        return result

    # ---- faults that last for several steps
    #
    # Such a fault joins two steps. The steps between them are left out, so that the run is the same
    # however many checks or unrelated steps the workload has there.

    def _until_each_later_step(self, fault: Fault) -> Result:
        """Keep the cache stale during its own step, and then until the end of each later one."""
        first, result = fault.steps[0], self._run(fault)
        if result.findings or self.timetable.windows:
            return result
        for last in (step for step in self._changes if step > first):
            with suppress(NeedsOperator):
                steps = range(first, last + 1)
                longer = self._across(fault, steps, self._unneeded(steps))
                if longer and longer.findings:
                    return longer
        return result

    def _unneeded(self, steps: range) -> set[int]:
        """Return the steps between the first and the last one that the last one can do without."""
        between = steps[1:-1]
        if self._without({*between}, steps[-1]):
            return {*between}
        omitted: set[int] = set()
        for step in reversed(between):  # a step can depend only on earlier ones
            if self._without(omitted | {step}, steps[-1]):
                omitted.add(step)
        return omitted

    def _until_the_restart(self, fault: Fault) -> Result:
        """Try the outage without the steps in between, and with them if that can show more."""
        steps, between = fault.outage, {*fault.outage[1:-1]}
        try:
            result = self._across(fault, steps, between)
        except NeedsOperator:
            if not between:
                raise
            result = None
        if result and (result.findings or between <= self._checks):
            return result
        if result and steps[-1] not in self._deletions:
            return result
        try:  # a leak can need a change and a deletion that the operator has both missed
            whole = self._across(fault, steps, set())
        except NeedsOperator:
            if result is None:
                raise
            return result
        assert whole is not None
        return whole

    def _across(self, fault: Fault, steps: range, omitted: set[int]) -> Result | None:
        """Inject a fault for ``steps``, and leave out ``omitted`` and any step that is in the way.

        The result is None if the workload does not work without ``omitted``.
        """
        if (search := self._without(omitted, steps[-1])) is None:
            return None
        try:
            if fault.outage:
                result = search._with_late_restart(fault)
            else:
                result = search._with_stale_cache(fault, steps)
        except NeedsOperator as error:
            can_omit = error.step in steps[1:-1]
            if can_omit and (shorter := self._across(fault, steps, omitted | {error.step})):
                return shorter
            raise
        except Inconclusive:
            if search is self:
                raise
            return None
        # A later check that fails whenever the operator skips steps makes the comparison coarser.
        failing = {n for s in (steps, steps[1:]) for n in search._failing_steps.get(s, ())}
        if not result.findings and (later := {n for n in failing if n > steps[-1]} - omitted):
            with suppress(NeedsOperator):
                return self._across(fault, steps, omitted | later) or result
        return result

    def _without(self, omitted: set[int], last: int) -> Search | None:
        """Return the search of a shorter workload, or None if it fails in a step up to ``last``."""
        if not omitted:
            return self
        if self.timetable.windows:  # the timetable is valid only for the whole workload
            return None
        key = frozenset(omitted), last
        with self._shortening:
            if key not in self._shorter:
                self._shorter[key] = self._record_without(omitted, last)
        return self._shorter[key]

    def _record_without(self, omitted: set[int], last: int) -> Search | None:
        search = copy(self)
        search._steps = [left_out if n in omitted else s for n, s in enumerate(self._steps, 1)]
        search._failed_step, search.failed_once = SETUP, []
        try:
            search._record(search._without_faults(0), map)
        except Exception:  # a step can raise anything if it depends on one that is left out
            failed = search._failed_step
            if failed > last and failed not in omitted:
                return self._record_without(omitted | {failed}, last)
            return None
        return search

    def _with_stale_cache(self, fault: Fault, both_steps: range) -> Result:
        """Report what does not also happen if the operator is down during both steps."""
        result = self._run(fault, both_steps)
        if not result.findings:
            return result
        if (harmless := self._differences_from_skipping(both_steps)) is not None:
            return result._replace(findings=[f for f in result.findings if f[1] not in harmless])
        return result._replace(findings=[f for f in result.findings if f.difference.is_duplicate])

    def _with_late_restart(self, fault: Fault) -> Result:
        """Report what does not also happen if the operator does none, or all, of a step's work."""
        self._require_single_changes(fault.outage)
        skips = [self._differences_from_skipping(s) for s in (fault.outage, fault.outage[1:])]
        harmless = {each for differences in skips for each in differences or ()}
        # How much scheduled work is missed depends on the moment of the crash.
        only_leaks = None in skips or bool(self.timetable.windows)

        def compare(player: Player, snapshots: Snapshots) -> list[Difference]:
            found = self._compare(player, snapshots)
            return unexplained(leaks(found) if only_leaks else found, harmless)

        result = self._run(fault, compare=compare)
        if only_leaks:
            return result._replace(findings=[f for f in result.findings if f.difference.label])
        return result

    def _differences_from_skipping(self, steps: range) -> set[Difference] | None:
        """Return what changes if the operator sees only the result of several steps.

        A correct operator can leave other objects then, such as one ReplicaSet instead of two.
        The result is None if the steps cannot be performed without the operator.
        """
        if steps not in self._skipping:
            try:
                findings = self._run(Fault("down", number=steps[0]), steps).findings
                errors = self._failing_steps[steps] = {n for n, each in findings if not each.label}
                self._skipping[steps] = None if errors else {each for _, each in findings}
            except NeedsOperator:
                self._skipping[steps] = None
        return self._skipping[steps]

    def _run(self, fault: Fault, steps: range = range(0), compare: Compare | None = None) -> Result:
        limits = self._limits
        lag = min(limits.quiet, longest_fault(self.timetable.windows)) / 2
        if fault.kind in ("drop", "lag"):  # each write may have to wait for a delayed event
            timeout = limits.timeout + lag * len(self._writes)
            limits = limits._replace(quiet=limits.quiet + lag, timeout=timeout)
        if fault.kind == "error":
            limits = limits._replace(timeout=limits.timeout + _RETRY_DELAY)
        with self._player(0, limits, restarts=True) as player:
            attempt = Attempt(
                player, compare or self._compare, fault, steps or fault.steps, self._checks, lag
            )
            result = attempt.play(self._setup, self._steps)
        for step in sorted({step for step, each in result.findings if each.label}):
            self._confirm_expected_state(step)
        findings = [f for f in result.findings if (f[1].label, f[1].subject) not in self.varying]
        return result._replace(findings=findings)


def _have_the_same_phase(first: Player, second: Player) -> bool:
    """Return whether the second run also wrote at each activation of the first."""
    written = [time for time, _ in second.run.wire.write_times]
    return all(
        any(abs(time - due) < longest_fault([window]) for time in written)
        for window in first.windows
        for due in window.activations
    )


def _until(snapshots: Snapshots, last_step: int) -> Snapshots:
    return {step: snapshot for step, snapshot in snapshots.items() if step <= last_step}


def _crash_points(player: Player) -> list[int]:
    """Return the positions of a run's writes, from 1, in the order that ``replay`` numbers them.

    Writes on timers come last, so that adding a timer does not renumber the others.
    """
    late = [(w.activations[0], w.opens) for w in player.windows if w.activations]
    times = dict(enumerate(player.run.wire.progress_times, 1))
    return sorted(times, key=lambda n: any(start <= times[n] <= end for start, end in late))


def _explained(error: Exception, player: Player, copies: int) -> Exception:
    """Say where a run without faults failed."""
    where = "setup" if player.step == SETUP else step_name(player.step)
    hint = ""
    if copies > 1:
        hint = "\nThe operator failed only beside a copy of itself; remove parallel."
    if isinstance(error, RunFailed):
        return Inconclusive(f"without any fault, in {where}, {error}{output_of(player)}{hint}")
    error.add_note(f"This happened in {where} of a run without faults.{hint}")
    return error


def _recurring(results: Sequence[Result]) -> tuple[Result | None, list[Result]]:
    """Separate the findings that several runs with one fault have from those that only one has."""
    runs = Counter(s for result in results for s in {each.symptom for _, each in result.findings})
    recurring, single = (
        [
            result._replace(findings=findings)
            for result in results
            if (findings := [f for f in result.findings if (runs[f[1].symptom] > 1) == recurs])
        ]
        for recurs in (True, False)
    )
    return max(recurring, key=lambda result: len(result.findings), default=None), single

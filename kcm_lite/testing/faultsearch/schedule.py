"""Find the work that an operator does on timers, and choose when to compare its runs.

An activation is a moment at which a timer makes the operator write.
A periodic operator has no final state, so all runs are compared in the same pause between two
activations.

For example, step 1 creates an object that the operator backs up at every full hour::

         61 s   The step begins. The operator's immediate writes are not an activation.
      3,600 s   First activation. Runs with faults crash after each of its writes.
      7,200 s   Second activation. If a crash has lost the timer, this one is missing.
      8,400 s   The step's window opens, after a third of the pause. Runs are compared from now
                on, and the next step begins as soon as a run has the expected state.
     10,799 s   The window closes. A run that still differs is reported.
     10,800 s   Third activation. It shows the planning run how long the pause is.

The planning run is then past the time at which step 2 must begin, so a new run plans that step.
"""

import math
from bisect import bisect
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from itertools import pairwise

from kcm_lite.testing.faultsearch.attempt import finding_of
from kcm_lite.testing.faultsearch.generated import step_name
from kcm_lite.testing.faultsearch.wire import SAME_SYNC
from kcm_lite.testing.faultsearch.workload import Player, Step, Window

_LONGEST_PERIOD = 25 * 3600.0
"""A day on which daylight saving time ends."""

_MAX_IDLE_WORK = 20_000
"""The `_work_done` after which the search stops waiting for an operator that only polls."""

_REACTION = 0.1
"""The seconds within which a write is probably caused by the change before it."""

_ACTIVATIONS = 2
"""The first one has crash points, and the second one shows whether the schedule has survived."""

_MARGIN = 1
"""The seconds after an activation, or after a full minute, at which a step begins."""

_MINUTE = 60

_FAULT_QUIET_PERIODS = 4
"""How many times ``quiet`` the longest fault of a step can last."""

_SHORTEST_PAUSE = 0.75
"""A fraction of ``quiet``. It is below 1, because the end of a Job can split a minute in half."""

_LONG_PAUSE = 0.8
"""The fraction of the longest pause above which an earlier pause is just as good."""

_WRITE_COST = 5
"""The number of timers that take as much CPU time as one write."""


class Timetable:
    """When to compare the runs of an operator.

    Attributes:
        windows: One for each step, or none if the operator does no work on timers.
        notes: What the search will not test.
    """

    def __init__(self) -> None:
        self.windows: list[Window] = []
        self.notes: list[str] = []
        self._horizon = math.inf
        self._postponed: set[int] = set()

    def plan(
        self,
        new_player: Callable[[], AbstractContextManager[Player]],
        setup: Sequence[Step],
        steps: Sequence[Step],
    ) -> None:
        """Observe the operator without faults after each step."""
        windows: list[Window] = []
        while len(windows) <= len(steps):
            with new_player() as player:
                player.follow(windows)
                try:
                    player.set_up(setup)
                    self._extend(windows, player, steps)
                except Exception as error:
                    self.notes.append(
                        "Work on timers is not tested. When the search waits for it,"
                        f" {step_name(player.step)} fails: {finding_of(error, player).difference}"
                    )
                    return
        if any(window.activations for window in windows):
            self.windows = windows
        if self._horizon < math.inf:
            self.notes.append(
                f"Not tested: work after over {self._horizon:,.0f} idle seconds."
                " To wait longer, increase timeout."
            )

    def _extend(self, windows: list[Window], player: Player, steps: Sequence[Step]) -> None:
        """Add windows until the run has passed one, so that the next step needs a new run."""
        for number, step in enumerate([None, *steps]):
            start = player.now
            player.begin(step)
            if number == len(windows):
                windows.append(self._observe(player, start))
                if self._postpone(windows, player.limits.quiet) or player.now > windows[-1].opens:
                    return
            player.wait_until(windows[number].opens)

    def _postpone(self, windows: list[Window], quiet: float) -> bool:
        """Move the last step behind an activation that would otherwise fall into its faults."""
        step, due = len(windows) - 1, windows[-1].activations
        if step == 0 or step in self._postponed or len(due) < 2:  # a period needs two
            return False
        previous, period = windows[-2], due[1] - due[0]
        if previous.recurring:  # the step already begins in a pause of the schedule
            return False
        delay = (due[0] - previous.opens + _MARGIN) % period
        begins_at_an_activation = delay <= 2 * _MARGIN
        is_due_during_faults = delay < min(period / 2, _FAULT_QUIET_PERIODS * quiet)
        if begins_at_an_activation or not is_due_during_faults:
            return False
        self._postponed.add(step)
        windows[-2:] = [
            previous._replace(opens=previous.opens + delay, closes=previous.closes + delay)
        ]
        return True

    def _observe(self, player: Player, start: float) -> Window:
        """Wait until the operator's work has either ended or proven to be periodic."""
        begun = player.now
        quiet, timeout = player.limits.quiet, player.limits.timeout
        activations: list[float] = []
        last, work, changes = begun, _work_done(player), 0
        while True:
            player.wait_until(player.now + quiet)
            if changes != len(player.changes):
                changes = len(player.changes)
                activations = _activations(player, start)
            if activations and activations[-1] > last:
                last, work = activations[-1], _work_done(player)
            has_repeated = len(activations) > _ACTIVATIONS and activations[-2] > begun
            if has_repeated and last > begun + timeout:
                return _pause(player, activations, begun)
            is_overdue = player.now > last + timeout
            if not (is_overdue or player.has_settled()):
                continue
            if not player.run.timers.are_pending():
                break
            is_costly = _work_done(player) - work > _MAX_IDLE_WORK
            if is_overdue and (is_costly or player.now >= last + _LONGEST_PERIOD):
                self._horizon = min(self._horizon, player.now - last)
                break
        end = min(max([last, *player.changes[-1:]]), last + timeout)
        # The next step starts just after a full minute, as far as possible from a cron schedule.
        settled = max(end + quiet, min(player.now, end + timeout))
        opens = math.ceil(settled / _MINUTE) * _MINUTE + _MARGIN
        # Without a long pause, it is enough to wait until the operator is quiet.
        times = [begun, *(t for t in player.changes if begun < t <= last)]
        is_delayed = any(after - before >= quiet for before, after in pairwise(times))
        return Window(opens, opens + timeout, activations if is_delayed else [])


def _work_done(player: Player) -> int:
    """Estimate the cost of a run, in timers."""
    return player.run.timers.count + _WRITE_COST * len(player.run.cluster.trace.records)


def _activations(player: Player, start: float) -> list[float]:
    """Return the times at which the operator began to write although nothing had just changed."""
    found, written = [start], [time for time, _ in player.run.wire.write_times]
    for before, time in pairwise([start, *(t for t in player.changes if t > start)]):
        is_separate = time - before > _REACTION and time - found[-1] > _shortest_pause(player)
        # The first write can be a timestamp, such as the annotation that restarts a Deployment.
        if is_separate and bisect(written, time - _REACTION) < bisect(written, time):
            found.append(time)
    return found[1:]


def _shortest_pause(player: Player) -> float:
    return player.limits.quiet * _SHORTEST_PAUSE


def _after_a_third(start: float, end: float) -> float:
    """Return the time by which an operator that was delayed has finished its activation."""
    return start + (end - start) / 3


def _pause(player: Player, activations: list[float], begun: float) -> Window:
    """Choose the first long pause after the step and enough activations."""
    times = [t for t in player.changes if activations[_ACTIVATIONS - 1] <= t <= activations[-1]]
    pauses = [(a, b) for a, b in pairwise(times) if _after_a_third(a, b) >= begun]
    longest = max(b - a for a, b in pauses)
    if longest < _shortest_pause(player):
        raise player.still_changing()
    start, end = next((a, b) for a, b in pauses if b - a > _LONG_PAUSE * longest)
    passed = [time for time in activations if time <= start]
    writes = player.run.wire.write_times
    written_kinds = [
        {kind for time, kind in writes if abs(time - activation) < SAME_SYNC}
        for activation in activations[len(passed) - 1 :]
    ]
    recurring = set.intersection(*written_kinds)
    since = _after_a_third(passed[-2], passed[-1])  # a later write belongs to the last activation
    opens = math.ceil(_after_a_third(start, end))
    return Window(opens, end - SAME_SYNC, passed, dict.fromkeys(sorted(recurring), since))

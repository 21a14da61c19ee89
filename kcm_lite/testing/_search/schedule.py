"""Find the work that an operator does on timers, and choose when to compare its runs.

An activation is a moment at which a timer makes the operator write.
A periodic operator has no final state, so all runs are compared in the same pause between two
activations.
"""

from __future__ import annotations

import math
from bisect import bisect
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from itertools import pairwise

from kcm_lite.testing._search.attempt import finding_of
from kcm_lite.testing._search.generated import step_name
from kcm_lite.testing._search.wire import SAME_SYNC
from kcm_lite.testing._search.workload import Player, Step, Window

_LONGEST_PERIOD = 25 * 3600.0
"""A day on which daylight saving time ends."""

_MAX_IDLE_WORK = 20_000
"""The `_work_done` after which the search stops waiting for an operator that only polls."""

_REACTION = 0.1
"""The seconds within which a write is probably caused by the change before it."""

_ACTIVATIONS = 2
"""The first one has crash points, and the second one shows whether the schedule has survived."""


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
        if not step or step in self._postponed or windows[-2].recurring or len(due) < 2:
            return False
        previous, period = windows[-2], due[1] - due[0]
        delay = (due[0] - previous.opens + 1) % period
        if not 2 < delay < min(period / 2, 4 * quiet):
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
            if changes != (changes := len(player.changes)):
                activations = _activations(player, start)
            if activations and activations[-1] > last:
                last, work = activations[-1], _work_done(player)
            if activations[_ACTIVATIONS:] and activations[-2] > begun and last > begun + timeout:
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
        opens = math.ceil(max(end + quiet, min(player.now, end + timeout)) / 60) * 60 + 1
        # Without a long pause, it is enough to wait until the operator is quiet.
        times = [begun, *(t for t in player.changes if begun < t <= last)]
        is_delayed = any(after - before >= quiet for before, after in pairwise(times))
        return Window(opens, opens + timeout, activations if is_delayed else [])


def _work_done(player: Player) -> int:
    """Estimate the cost of a run. A write costs about as much as five timers."""
    return player.run.timers.count + 5 * len(player.run.cluster.trace.records)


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
    """Return less than ``quiet``, because the end of a Job can split a minute into two halves."""
    return player.limits.quiet * 0.75


def _pause(player: Player, activations: list[float], begun: float) -> Window:
    """Choose the first long pause after the step and enough activations."""
    times = [t for t in player.changes if activations[_ACTIVATIONS - 1] <= t <= activations[-1]]
    pauses = [(a, b) for a, b in pairwise(times) if a + (b - a) / 3 >= begun]
    longest = max(b - a for a, b in pauses)
    if longest < _shortest_pause(player):
        raise player.still_changing()
    start, end = next((a, b) for a, b in pauses if b - a > 0.8 * longest)
    *_, previous, last = passed = [time for time in activations if time <= start]
    since, writes = previous + (last - previous) / 3, player.run.wire.write_times
    recurring = set.intersection(
        *(
            {kind for time, kind in writes if abs(time - activation) < SAME_SYNC}
            for activation in activations[len(passed) - 1 :]
        )
    )
    # The first third of the pause lets an operator that was delayed finish its activation.
    opens = math.ceil(start + (end - start) / 3)
    return Window(opens, end - SAME_SYNC, passed, dict.fromkeys(sorted(recurring), since))

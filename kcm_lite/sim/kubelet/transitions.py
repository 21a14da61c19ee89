"""Run the transitions of all pods from one timer, in a reproducible order.

The profile's ``gap`` serves almost only to replay the recorded runs. Their fake kubelet ran in real
time, so it made the order of events reproducible by aligning transitions to the middle of a second
and running them one at a time. `TransitionQueue.add_aligned` follows the same rule.
"""

import heapq
import itertools
import math
from asyncio import TimerHandle
from collections.abc import Callable
from functools import lru_cache

from kcm_lite.clock import Clock
from kcm_lite.eventloop import SECOND
from kcm_lite.sim.kubelet.podstatus import PodState

GRIDDED = frozenset({"ready", "exit", "step", "term"})
"""The transitions that ``gap`` aligns."""

JITTER = 0.15
"""A transition that is due this close to the next second belongs to that second.

Most transitions are due near a whole second. Without this margin, real-time jitter would have
decided on which side of it a recorded transition fell.
"""

Due = tuple[int, int, int, int, str, PodState]
"""A scheduled pod transition. Among simultaneous transitions, the oldest pod's runs first.

The fields are the pod's creation index, the transition's sequence number, its second and rank for
``gap`` ordering, its kind (such as *bind* or *start*) and the pod.
"""


class Agenda:
    """Pod transitions, grouped by due time.

    Thousands of transitions can be due at the same time, and they are usually added in order.
    Sorting each group when it is due is therefore cheaper than keeping them all in a heap.

    Attributes:
        first: The time of the next transition, or infinity if there is none.
    """

    __slots__ = ("_at", "_open", "_times", "first")

    def __init__(self) -> None:
        self.first = math.inf
        self._times: list[float] = []  # a heap
        self._at: dict[float, list[Due]] = {}
        self._open: list[Due] = []  # the group being processed, in reverse order

    def put(self, time: float, due: Due) -> None:
        """Schedule a transition."""
        planned = self._at.get(time)
        if planned is None:
            self._at[time] = [due]
            heapq.heappush(self._times, time)
            self.first = self._times[0]
        elif planned is not self._open:
            planned.append(due)
        else:
            position = len(planned)
            while position and planned[position - 1] < due:
                position -= 1
            planned.insert(position, due)

    def take(self) -> Due:
        """Remove and return the next transition."""
        planned = self._at[self.first]
        if planned is not self._open:
            planned.sort(reverse=True)
            self._open = planned
        due = planned.pop()
        if not planned:
            del self._at[heapq.heappop(self._times)]
            self.first = self._times[0] if self._times else math.inf
        return due


class TransitionQueue:
    """The pending transitions of all pods.

    Args:
        clock: The cluster's clock. Alignment is relative to time 0.
        run: Runs a transition, given its kind, its pod and its time.
        delay: Seconds from a transition's time until its write is committed.
    """

    def __init__(
        self, clock: Clock, run: Callable[[str, PodState, float], None], delay: float
    ) -> None:
        self._clock, self._run, self._delay = clock, run, delay
        self._agenda = Agenda()
        self._sequence = itertools.count()
        self._timer: TimerHandle | None = None
        self._armed = math.inf
        self._gap = 0.0
        self._held: list[tuple[int, int, int, float, str, PodState]] = []  # waiting for the gap
        self._last = -math.inf  # when the last aligned transition ran

    @property
    def is_empty(self) -> bool:
        """Whether no transition is pending."""
        return self._armed == math.inf

    def add(self, due: float, kind: str, state: PodState, second: int = 0, rank: int = 0) -> None:
        """Schedule a transition."""
        due = _to_nanoseconds(due)
        self._agenda.put(due, (state.index, next(self._sequence), second, rank, kind, state))
        if due < self._armed:
            self._arm(due)

    def add_aligned(self, due: float, kind: str, state: PodState, rank: int, gap: float) -> None:
        """Schedule a transition for the middle of its second, or later if it is due later.

        Those of one second run in order of ``rank``, at least ``gap`` seconds apart.
        """
        self._gap, second = gap, math.floor(_to_nanoseconds(due) + JITTER)
        self.add(max(due, second + 0.5), kind, state, second, rank)

    def _arm(self, due: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._armed = due
        self._timer = self._clock.call_at(due + self._delay, self._on_timer)

    def _on_timer(self) -> None:
        try:
            self._run_due()
        finally:  # a served cluster outlives an exception, and the other pods still need the timer
            slot = round(self._last + self._gap, 9) if self._held else math.inf
            self._armed = min(self._agenda.first, slot)
            if self._armed < math.inf:
                self._arm(self._armed)

    def _run_due(self) -> None:
        agenda, held = self._agenda, self._held
        # After some months, a float's rounding error exceeds a nanosecond. A transition that then
        # seemed to be in the future would set the same timer again and again.
        time = self._clock.time()
        now = time - self._delay + max(1e-9, 4 * math.ulp(time))
        while (due := agenda.first) <= now:
            _, number, second, rank, kind, state = agenda.take()
            if self._gap and kind in GRIDDED:
                heapq.heappush(held, (second, rank, number, due, kind, state))
            elif is_able(state, kind):
                self._run(kind, state, due)
        while held and self._last + self._gap - 1e-6 <= now:
            _, _, _, due, kind, state = heapq.heappop(held)
            if is_able(state, kind):
                earliest = self._last + self._gap
                self._last = due if due >= earliest - 1e-6 else round(earliest, 9)
                self._run(kind, state, self._last)


@lru_cache(maxsize=64)  # hundreds of pods share a due time
def _to_nanoseconds(seconds: float) -> float:
    return round(seconds * SECOND) / SECOND


def is_able(seen: PodState, kind: str) -> bool:
    """Return whether a transition still applies to a pod that may have been deleted."""
    is_stopping = seen.deleting or seen._expired
    return not seen.gone and (not is_stopping or kind in ("expire", "term", "remove"))

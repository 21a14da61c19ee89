"""A queue of pod transitions, ordered by due time."""

from __future__ import annotations

import heapq
import math

from kcm_lite.sim.nodes.podstatus import Seen

Due = tuple[int, int, int, int, str, Seen]
"""A scheduled pod transition. Among simultaneous transitions, the oldest pod's runs first.

The fields are the pod's creation index, the transition's sequence number, its second and rank for
``gap`` ordering, its kind (such as *bind* or *start*) and the pod.
"""


class Agenda:
    """Pod transitions, grouped by due time.

    Thousands of transitions can be due at the same time, and they are usually added in order.
    Sorting each group when it is due is therefore cheaper than keeping them all in a heap.
    """

    __slots__ = ("_at", "_open", "_times")

    def __init__(self) -> None:
        self._times: list[float] = []  # a heap
        self._at: dict[float, list[Due]] = {}
        self._open: list[Due] = []  # the group being processed, in reverse order

    @property
    def first(self) -> float:
        """The time of the next transition, or infinity if there is none."""
        return self._times[0] if self._times else math.inf

    def put(self, time: float, due: Due) -> None:
        """Schedule a transition."""
        planned = self._at.get(time)
        if planned is None:
            self._at[time] = [due]
            heapq.heappush(self._times, time)
        elif planned is not self._open:
            planned.append(due)
        else:
            place = len(planned)
            while place and planned[place - 1] < due:
                place -= 1
            planned.insert(place, due)

    def take(self) -> Due:
        """Remove and return the next transition."""
        time = self._times[0]
        planned = self._at[time]
        if planned is not self._open:
            planned.sort(reverse=True)
            self._open = planned
        due = planned.pop()
        if not planned:
            del self._at[heapq.heappop(self._times)]
        return due

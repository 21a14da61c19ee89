"""Periodic control loops that skip idle iterations.

Upstream's node monitor scans all nodes every 5 s, and its pod garbage collector scans all pods
every 20 s. Most scans find no changes. In kcm-lite, such a loop sleeps until it is triggered, then
runs at the next multiple of its period, exactly when upstream's loop would.
"""

import asyncio
import math
from asyncio import TimerHandle

from kcm_lite.clock import Clock


class Ticks:
    """The schedule of a periodic loop.

    Args:
        clock: The clock to schedule ticks on.
        period: Seconds between ticks, counted from when this object is created.

    Attributes:
        last: The start time of the most recent iteration.
    """

    def __init__(self, clock: Clock, period: float) -> None:
        self.clock, self.period = clock, period
        self.start = clock.time()
        self.last = -math.inf
        self._due = math.inf
        self._timer: TimerHandle | None = None
        self._now = asyncio.Event()

    def at_or_after(self, when: float) -> float:
        """Return the time of the first tick at or after ``when``."""
        count = math.ceil(round((when - self.start) / self.period, 6))
        return round(self.start + count * self.period, 9)

    def wake(self, when: float = -math.inf) -> None:
        """Schedule an iteration for the next tick, but no earlier than ``when``."""
        now = self.clock.time()
        due = self.at_or_after(max(when, now))
        if due <= self.last:
            due = self.at_or_after(self.last + self.period / 2)
        if due < self._due:
            if self._timer is not None:
                self._timer.cancel()
            self._due = due
            self._timer = self.clock.call_at(due, self._ring)

    def _ring(self) -> None:
        self._due, self._timer = math.inf, None
        self._now.set()

    async def next(self) -> None:
        """Wait for the next scheduled iteration."""
        await self._now.wait()
        self._now.clear()
        self.last = self.clock.time()

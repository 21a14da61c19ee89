"""Cancellable timers for scheduled evictions.

See: upstream ``pkg/controller/tainteviction/timed_workers.go``.
"""

from __future__ import annotations

from asyncio import TimerHandle
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from kcm_lite.clock import Clock


@dataclass(frozen=True, slots=True, eq=False)
class TimedWorker:
    """A scheduled eviction.

    Attributes:
        created_at: The start of the toleration period, in seconds.
        fire_at: The time of the eviction, in seconds.
    """

    created_at: float
    fire_at: float
    timer: TimerHandle


class TimedWorkerQueue:
    """Schedules at most one eviction per pod.

    Args:
        work: Evicts the pod with the given key.
        clock: The clock for the timers.

    Attributes:
        workers: The evictions by pod key. None represents an eviction that started immediately.
    """

    def __init__(self, work: Callable[[str], Awaitable[None]], clock: Clock) -> None:
        self.clock, self._work = clock, work
        self.workers: dict[str, TimedWorker | None] = {}

    def add(self, key: str, created_at: float, fire_at: float) -> None:
        """Schedule an eviction, or start it if it is due. Do nothing if the pod already has one."""
        if key in self.workers:
            return
        if fire_at <= created_at:
            self.workers[key] = None
            self._fire(key)
            return
        timer = self.clock.call_later(fire_at - created_at, self._fire, key)
        self.workers[key] = TimedWorker(created_at, fire_at, timer)

    def cancel(self, key: str) -> bool:
        """Cancel an eviction and return whether it had a timer. A running eviction continues."""
        worker = self.workers.pop(key, None)
        if worker is not None:
            worker.timer.cancel()
        return worker is not None

    def _fire(self, key: str) -> None:
        self.clock.spawn(self._do(key), name=f"eviction of {key}")

    async def _do(self, key: str) -> None:
        await self._work(key)
        self.workers.pop(key, None)

# Generated from book/kubernetes/08_work_queue.ipynb by tools/tangle.py; edit it there.

"""Work queues: the keys that a controller still has to sync.

>>> queue: WorkQueue[str] = WorkQueue()
>>> queue.add("default/web")
>>> queue.add("default/web")            # a second event for the same object
>>> key = queue.get_nowait()
>>> queue.add("default/web")            # a third, while a worker holds the key
>>> len(queue)
0
>>> queue.done(key)
>>> len(queue)
1

See: chapter *The work queue*; client-go ``util/workqueue``.
"""

import asyncio
from collections import deque
from collections.abc import Hashable
from heapq import heappop, heappush
from itertools import count
from math import isfinite
from typing import Generic, Protocol, TypeVar

from kcm_lite.client.ratelimit import RateLimiter, default_controller_rate_limiter
from kcm_lite.clock import Clock
from kcm_lite.eventloop import SECOND
from kcm_lite.trace import QueueOp, Trace

# %% book/kubernetes/08_work_queue.ipynb#4d666de0
T = TypeVar("T", bound=Hashable)
T_contra = TypeVar("T_contra", contravariant=True)


class ShutDown(Exception):
    """The queue is shut down and empty, so the worker should exit."""


# %% book/kubernetes/08_work_queue.ipynb#8b63247a
class QueueState(Generic[T]):
    """The three collections of a work queue.

    Attributes:
        order: The keys to hand out, oldest first. Each is in ``dirty`` and not in ``processing``.
        dirty: The keys that need processing. Used only for membership tests, never iterated.
        processing: The keys that workers are processing. These can also be dirty.
        shutting_down: If true, ``add`` ignores new keys.
    """

    __slots__ = ("_drainers", "_getters", "_watch", "dirty", "order", "processing", "shutting_down")

    def __init__(self) -> None:
        self.order: deque[T] = deque()
        self.dirty: set[T] = set()
        self.processing: set[T] = set()
        self.shutting_down = False
        self._getters: deque[asyncio.Future[None]] = deque()  # workers waiting for a key
        self._drainers: deque[asyncio.Future[None]] = deque()  # callers waiting for a drain
        self._watch: _Watch[T] | None = None  # reports operations to the trace and metrics

    def __len__(self) -> int:
        """Return the number of queued keys."""
        return len(self.order)


# %% book/kubernetes/08_work_queue.ipynb#d20d7d20
class DedupQueue(QueueState[T]):
    """A queue that deduplicates keys and hands each to one worker at a time."""

    __slots__ = ()

    def add(self, item: T) -> None:
        """Mark ``item`` dirty, and queue it unless it is already queued or being processed."""
        if self.shutting_down:
            return
        new = item not in self.dirty
        if new:
            self.dirty.add(item)
            if item not in self.processing:
                self.order.append(item)
                if self._getters:
                    _wake_one(self._getters)
        if self._watch is not None:
            self._watch.add(self, item, new)

    def get_nowait(self) -> T:
        """Take the oldest key. If there is none, raise ``asyncio.QueueEmpty`` or ``ShutDown``."""
        if not self.order:
            raise ShutDown if self.shutting_down else asyncio.QueueEmpty
        item = self.order.popleft()
        self.processing.add(item)
        self.dirty.discard(item)
        if self._watch is not None:
            self._watch.get(self, item)
        return item

    def done(self, item: T) -> None:
        """Finish processing ``item``, and requeue it if it became dirty in the meantime."""
        self.processing.discard(item)
        if item in self.dirty:
            self.order.append(item)
            if self._getters:
                _wake_one(self._getters)
        if self._drainers and not self.processing:
            _wake_all(self._drainers)
        if self._watch is not None:
            self._watch.done(self, item)


# %% book/kubernetes/08_work_queue.ipynb#54001803
def _wake_one(waiters: deque[asyncio.Future[None]]) -> None:
    """Wake the oldest waiter."""
    while waiters:
        waiter = waiters.popleft()
        if not waiter.done():
            waiter.set_result(None)
            return


def _wake_all(waiters: deque[asyncio.Future[None]]) -> None:
    while waiters:
        _wake_one(waiters)


async def _wait(waiters: deque[asyncio.Future[None]]) -> None:
    """Wait to be woken. If woken and cancelled at the same instant, wake the next waiter."""
    waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    waiters.append(waiter)
    try:
        await waiter
    except asyncio.CancelledError:
        if not waiter.cancelled():
            _wake_one(waiters)
        raise


# %% book/kubernetes/08_work_queue.ipynb#a585907a
class BlockingQueue(DedupQueue[T]):
    """A queue with a blocking ``get`` that can be shut down."""

    __slots__ = ("_drain",)

    async def get(self) -> T:
        """Wait for a key, or raise ``ShutDown``. Call ``done`` after processing the key."""
        while not self.order and not self.shutting_down:
            await _wait(self._getters)
        return self.get_nowait()

    def shut_down(self) -> None:
        """Ignore new keys and abort any drain. Queued keys are still handed out."""
        self._drain = False
        self._close()

    async def shut_down_with_drain(self) -> None:
        """Shut down, then wait until no worker holds a key."""
        self._drain = True
        self._close()
        while self.processing and self._drain:
            await _wait(self._drainers)

    def _close(self) -> None:
        self.shutting_down = True
        _wake_all(self._getters)
        _wake_all(self._drainers)
        if self._watch is not None:
            self._watch.record(self, "shut_down", None)


# %% book/kubernetes/08_work_queue.ipynb#1acdc569
class QueueMetrics(Protocol[T_contra]):
    """The hooks that a queue calls to update its metrics."""

    def add(self, item: T_contra) -> None:
        """Record that ``item`` became dirty."""

    def get(self, item: T_contra) -> None:
        """Record that a worker started processing ``item``."""

    def done(self, item: T_contra) -> None:
        """Record that a worker finished processing ``item``."""

    def retry(self) -> None:
        """Record a delayed add, even if the delay is zero."""

    def update_unfinished_work(self) -> None:
        """Measure how long the current keys have been in progress. Called every 500 ms."""


UPDATE_PERIOD = 0.5
"""Seconds between measurements of unfinished work."""


async def _tick(watch: _Watch[T], queue: QueueState[T], metrics: QueueMetrics[T]) -> None:
    """Update the unfinished work metrics periodically until no keys are in progress."""
    clock, busy = watch.clock, True
    while busy:
        age = clock.time() - watch.born
        tick = int(age / UPDATE_PERIOD + 1e-9) + 1
        await clock.sleep(tick * UPDATE_PERIOD - age, background=True)
        if queue.shutting_down:
            break
        metrics.update_unfinished_work()
        busy = bool(queue.processing)
    watch.ticker = None


# %% book/kubernetes/08_work_queue.ipynb#37f91fd6
class _Watch(Generic[T]):
    """Reports queue operations to the trace and metrics, with one method per operation."""

    __slots__ = ("born", "clock", "metrics", "name", "ticker", "trace")

    def __init__(
        self, name: str, clock: Clock, trace: Trace | None, metrics: QueueMetrics[T] | None
    ) -> None:
        self.name, self.clock, self.trace, self.metrics = name, clock, trace, metrics
        self.born = clock.time()
        self.ticker: asyncio.Task[None] | None = None

    def record(self, queue: QueueState[T], op: str, item: T | None, delay: float = 0.0) -> None:
        if self.trace is not None and self.trace.detail:
            now, depth = self.clock.time(), len(queue.order)
            self.trace.write(QueueOp(now, self.name, op, item, delay, depth))

    def add(self, queue: QueueState[T], item: T, new: bool) -> None:
        if new and self.metrics is not None:
            self.metrics.add(item)
        if self.trace is not None and self.trace.detail:
            self.record(queue, "add", item)

    def get(self, queue: QueueState[T], item: T) -> None:
        if self.metrics is not None:
            self.metrics.get(item)
            if self.ticker is None:
                name = f"{self.name}/unfinished-work"
                self.ticker = self.clock.spawn(_tick(self, queue, self.metrics), name=name)
        self.record(queue, "get", item)

    def done(self, queue: QueueState[T], item: T) -> None:
        if self.metrics is not None:
            self.metrics.done(item)
        self.record(queue, "done", item)

    def later(self, queue: QueueState[T], op: str, item: T, delay: float) -> None:
        if self.metrics is not None:
            self.metrics.retry()
        self.record(queue, op, item, delay)


# %% book/kubernetes/08_work_queue.ipynb#34e0b8ed
class WorkQueue(BlockingQueue[T]):
    """A queue for several workers: no key is lost, and no two workers hold the same key.

    Args:
        name: The queue's name in the trace and in metrics.
        clock: Required only if ``trace`` or ``metrics`` is set.
    """

    __slots__ = ("name",)

    def __init__(
        self,
        name: str = "",
        *,
        clock: Clock | None = None,
        trace: Trace | None = None,
        metrics: QueueMetrics[T] | None = None,
    ) -> None:
        super().__init__()
        self.name = name
        if trace is not None or metrics is not None:
            if clock is None:
                raise ValueError("a queue with a trace or metrics needs a clock")
            self._watch = _Watch(name, clock, trace, metrics)


# %% book/kubernetes/08_work_queue.ipynb#e58b20f3
class DelayingQueue(WorkQueue[T]):
    """A work queue that can add keys after a delay.

    Attributes:
        lag: Extra timer delay in seconds, 0 by default. A real timer fires about a millisecond
            late, after everything else that was due at the same instant.
    """

    __slots__ = ("_alarm", "_clock", "_heap", "_number", "_ready_at", "lag")

    def __init__(
        self,
        name: str = "",
        *,
        clock: Clock,
        trace: Trace | None = None,
        metrics: QueueMetrics[T] | None = None,
    ) -> None:
        super().__init__(name, clock=clock, trace=trace, metrics=metrics)
        self._clock = clock
        self._heap: list[tuple[int, int, T]] = []  # (due time in ns, sequence number, key)
        self._ready_at: dict[T, int] = {}  # each key's due time; other heap entries are stale
        self._number = count()
        self._alarm: asyncio.TimerHandle | None = None
        self.lag = 0.0

    def add_after(self, item: T, seconds: float) -> None:
        """Add ``item`` after ``seconds``, or immediately if the delay is not positive.

        If the key is already waiting, the earlier due time wins. ``add`` does not cancel the wait.
        """
        _later(self, "add_after", item, seconds)

    def _close(self) -> None:
        super()._close()
        self._heap.clear()
        self._ready_at.clear()
        _set_alarm(self)


# %% book/kubernetes/08_work_queue.ipynb#01609ec2
def _later(queue: DelayingQueue[T], op: str, item: T, seconds: float) -> None:
    """Add ``item`` after a delay, unless it is already due by then.

    ``op`` names the calling method in the trace. Times are whole nanoseconds, so they compare
    exactly.
    """
    if queue.shutting_down:
        return
    if not isfinite(seconds):
        raise ValueError(f"delay of {item!r}: {seconds} is not a number of seconds")
    if queue._watch is not None:
        queue._watch.later(queue, op, item, seconds)

    now = round(queue._clock.time() * SECOND)
    due_time = now + round(float(seconds) * SECOND)
    if due_time <= now:
        queue.add(item)
        return
    if item in queue._ready_at and queue._ready_at[item] <= due_time:
        return

    # Any older entry for the item stays on the heap, until `_add_due` discards it.
    queue._ready_at[item] = due_time
    heappush(queue._heap, (due_time, next(queue._number), item))  # the number breaks ties
    _, _, earliest = queue._heap[0]
    if earliest is item:
        _set_alarm(queue)


def _set_alarm(queue: DelayingQueue[T]) -> None:
    """Arm the timer for the earliest entry."""
    if queue._alarm is not None:
        queue._alarm.cancel()
    queue._alarm = None
    if queue._heap:
        due_time, _, _ = queue._heap[0]
        alarm_time = due_time / SECOND + queue.lag
        queue._alarm = queue._clock.call_at(alarm_time, _add_due, queue, due_time)


def _add_due(queue: DelayingQueue[T], due: int) -> None:
    """Add the keys that are due, and discard entries superseded by an earlier due time."""
    now = max(due, round(queue._clock.time() * SECOND))  # max guards against rounding errors
    while queue._heap:
        due_time, _, item = queue._heap[0]
        if queue._ready_at.get(item) != due_time:  # superseded
            heappop(queue._heap)
        elif due_time <= now:
            heappop(queue._heap)
            del queue._ready_at[item]
            queue.add(item)
        else:
            break
    _set_alarm(queue)


# %% book/kubernetes/08_work_queue.ipynb#45de75e5
class RateLimitingQueue(DelayingQueue[T]):
    """A delaying queue that uses a rate limiter to requeue failed keys with backoff.

    Args:
        limiter: Computes the delays. The default is the standard controller rate limiter, which
            backs off from 5 ms to 1000 s.
    """

    __slots__ = ("_limiter",)

    def __init__(
        self,
        name: str = "",
        *,
        clock: Clock,
        limiter: RateLimiter[T] | None = None,
        trace: Trace | None = None,
        metrics: QueueMetrics[T] | None = None,
    ) -> None:
        super().__init__(name, clock=clock, trace=trace, metrics=metrics)
        self._limiter = limiter or default_controller_rate_limiter(clock)

    def add_rate_limited(self, item: T) -> None:
        """Add ``item`` when the limiter allows it."""
        _later(self, "add_rate_limited", item, self._limiter.when(item))

    def forget(self, item: T) -> None:
        """Reset the backoff for ``item``. This does not remove it from the queue."""
        if self._watch is not None and self._limiter.num_requeues(item):
            self._watch.record(self, "forget", item)
        self._limiter.forget(item)

    def num_requeues(self, item: T) -> int:
        """Return the failure count of ``item``."""
        return self._limiter.num_requeues(item)

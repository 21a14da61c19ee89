# Generated from book/kubernetes/08_work_queue.ipynb by tools/tangle.py; edit it there.

"""Workers: take a key from the queue, sync it, and requeue it with backoff on failure.

See: chapter *The work queue*, section *Workers*; ``processNextWorkItem`` in upstream's controllers.
"""

import asyncio
from collections.abc import Awaitable, Callable, Hashable
from typing import TypeVar

import msgspec

from kcm_lite.client.log import log_sync
from kcm_lite.client.workqueue import RateLimitingQueue, ShutDown
from kcm_lite.clock import Clock
from kcm_lite.trace import Note, SyncEnd, SyncStart, Trace

# %% book/kubernetes/08_work_queue.ipynb#b4c376c8
T = TypeVar("T", bound=Hashable)
PANICS = (
    ArithmeticError,
    AssertionError,
    AttributeError,
    LookupError,
    NameError,
    NotImplementedError,
    RecursionError,
    TypeError,
)
"""Exceptions that indicate a bug, like a panic in Go. Other exceptions cause a retry."""

Sync = Callable[[T], Awaitable[object]]


# %% book/kubernetes/08_work_queue.ipynb#3af9bd89
async def process_next_work_item(
    queue: RateLimitingQueue[T],
    sync: Sync[T],
    *,
    clock: Clock,
    trace: Trace | None = None,
    controller: str,
    worker: int,
) -> bool:
    """Sync the next key. Reset its backoff on success, or requeue it with backoff on error.

    Return False when the queue is shut down and empty. An exception that indicates a bug in
    ``sync`` (see `PANICS`) is recorded in the trace and re-raised.
    """
    try:
        key = await queue.get()
    except ShutDown:
        return False

    report = _SyncReport(clock, trace, controller, worker, key)
    report.start()
    try:
        await sync(key)
    except Exception as error:
        if is_panic(error):
            report.panic(error)
            raise
        report.failure(error, queue.num_requeues(key))
        queue.add_rate_limited(key)
    else:
        report.success()
        queue.forget(key)
    finally:
        queue.done(key)
    return True


# %% book/kubernetes/08_work_queue.ipynb#2b613da1
def is_panic(error: Exception) -> bool:
    """Return whether ``error``, or any member of an exception group, indicates a bug."""
    if isinstance(error, ExceptionGroup):
        return error.subgroup(PANICS) is not None
    return isinstance(error, PANICS)


async def run_worker(
    queue: RateLimitingQueue[T],
    sync: Sync[T],
    *,
    clock: Clock,
    trace: Trace | None = None,
    controller: str,
    worker: int,
) -> None:
    """Sync keys one at a time until the queue is shut down and empty."""
    while await process_next_work_item(
        queue, sync, clock=clock, trace=trace, controller=controller, worker=worker
    ):
        pass


# %% book/kubernetes/08_work_queue.ipynb#sync-report
class _SyncReport(msgspec.Struct):
    """Reports one sync to the trace and the log."""

    clock: Clock
    trace: Trace | None
    controller: str
    worker: int
    key: Hashable

    def start(self) -> None:
        if self.trace is not None and self.trace.detail:
            self.trace.write(SyncStart(self.clock.time(), self.controller, self.worker, self.key))

    def success(self) -> None:
        log_sync(self.controller, self.key, None)
        if self.trace is not None and self.trace.detail:
            self.trace.write(SyncEnd(self.clock.time(), self.controller, self.worker, self.key))

    def failure(self, error: Exception, retries: int) -> None:
        self._trace_error(error)
        log_sync(self.controller, self.key, error, retries)

    def panic(self, error: Exception) -> None:
        self._trace_error(error)
        if self.trace is not None:
            text = f"{self.controller}, {self.key!r}: {error!r}"
            self.trace.write(Note(self.clock.time(), "panic", text))
        error.add_note(f"in the sync of {self.key!r} by {self.controller}")

    def _trace_error(self, error: Exception) -> None:
        if self.trace is not None and self.trace.detail:
            text = str(error) or type(error).__name__
            end = SyncEnd(self.clock.time(), self.controller, self.worker, self.key, text)
            self.trace.write(end)


# %% book/kubernetes/08_work_queue.ipynb#1d01d7f9
RESTART_PERIOD = 1.0
"""Seconds to wait before restarting a worker that has returned."""


def start_workers(
    queue: RateLimitingQueue[T],
    sync: Sync[T],
    n: int,
    *,
    clock: Clock,
    trace: Trace | None = None,
    controller: str,
    stop: asyncio.Event | None = None,
) -> list[asyncio.Task[None]]:
    """Start ``n`` workers, and restart each 1 s after it returns until ``stop`` is set.

    To stop the workers, set ``stop``, shut down the queue and await the tasks. Syncs in progress
    run to completion. A bug in ``sync`` (see `PANICS`) propagates out of ``clock.run()``, or
    terminates the process when running in real time.
    """

    async def keep_running(worker: int) -> None:
        while stop is None or not stop.is_set():
            await run_worker(
                queue, sync, clock=clock, trace=trace, controller=controller, worker=worker
            )
            if stop is None or not stop.is_set():
                await clock.sleep(RESTART_PERIOD, background=True)

    return [clock.spawn(keep_running(i), name=f"{controller}/worker-{i}") for i in range(n)]

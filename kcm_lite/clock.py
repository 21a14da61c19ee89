"""Virtual time: run ordinary asyncio coroutines on an event loop that skips idle time.

>>> clock = VirtualClock()
>>> async def nap() -> None:
...     await clock.sleep(3600)
>>> clock.run(nap())
>>> clock.time()
3600.0

See: chapter *Virtual time*; upstream ``k8s.io/utils/clock``.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Coroutine, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import chain, repeat
from math import inf
from typing import Any, Protocol

from kcm_lite.eventloop import SECOND, Callback, Loop, entered, spin
from kcm_lite.util.values import plain_arguments


class Clock(Protocol):
    """The interface for reading the time and scheduling work (``clock.Clock``)."""

    def time(self) -> float:
        """Seconds since this clock's start, to the nanosecond."""

    def now(self) -> datetime:
        """The date and time in UTC, to the microsecond."""

    def timestamp(self) -> datetime:
        """``now()`` truncated to whole seconds, the precision of API timestamps."""

    def sleep(self, seconds: float, *, background: bool = False) -> Awaitable[None]:
        """Sleep. Periodic loops set ``background`` so that ``settle()`` need not wait for them."""

    def spawn[T](self, coro: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Start a worker task. If it raises an exception, the run fails with that exception."""

    def call_soon(self, callback: Callback, *args: Any) -> asyncio.Handle:
        """Schedule a callback for the current instant, after those that are already queued."""

    def call_later(self, delay: float, callback: Callback, *args: Any) -> asyncio.TimerHandle:
        """Schedule a callback in ``delay`` seconds, and return a handle that can cancel it."""

    def call_at(self, when: float, callback: Callback, *args: Any) -> asyncio.TimerHandle:
        """Schedule a callback for time ``when``, or for now if that time has passed."""


class RunLimit(RuntimeError):
    """A run exceeded its limit on steps or on virtual time."""


def _accuse(loop: Loop, limit: int) -> Iterator[None]:
    """Sample the next thousand steps, then raise ``RunLimit`` naming the busiest tasks."""
    steps: Counter[str] = Counter()
    for _ in range(1000):
        if loop._ready and loop._ready[0].callback:
            steps[_name(loop._ready[0].callback)] += 1
        yield
    busy = ", ".join(f"{name} ({n / steps.total():.0%})" for name, n in steps.most_common(5))
    raise RunLimit(f"over {limit:,} steps within a second, at t={loop.time()} s; busy: {busy}")


def _name(callback: Any) -> str:
    """Return the name of the callback's task, or the function's name if it has no task."""
    if isinstance(callback, partial):
        return _name(callback.func)
    owner = getattr(callback, "__self__", None)
    if isinstance(owner, asyncio.Task):
        return owner.get_name()
    return str(getattr(callback, "__qualname__", type(callback).__qualname__))


class Deadlock(RuntimeError):
    """The main coroutine is blocked, and no timer or callback remains that could unblock it."""


def _waiting(loop: Loop) -> str:
    """Describe up to ten blocked tasks and where they are waiting."""
    names: list[str] = []
    alive = [task for task in loop._tasks if not task.done()]
    for task in sorted(alive, key=lambda task: task.get_name() != "main"):  # main comes first
        coro: Any = task.get_coro()
        where = ""
        while coro is not None:
            where = getattr(coro, "__qualname__", where)
            coro = getattr(coro, "cr_await", None)
        names.append(f"{task.get_name()} in {where}")
    more = f" and {len(names) - 10} more" if len(names) > 10 else ""
    return f"{len(names)} waiting: {', '.join(names[:10])}{more}"


def _nanoseconds(seconds: float) -> int:
    if abs(seconds * SECOND) == inf:
        raise ValueError(f"cannot run for {seconds} s; pass a finite number of seconds")
    return round(seconds * SECOND)


class Driven(Loop):
    """An event loop that advances to a time chosen by the caller."""

    @plain_arguments
    def __init__(
        self,
        start: datetime = datetime(2026, 1, 1, tzinfo=UTC),
        *,
        limit_seconds: float = 86_400,
        limit_steps: int = 5_000_000,
    ) -> None:
        super().__init__(start)
        self._limit_ns, self._limit_steps = round(limit_seconds * SECOND), limit_steps

    def _reject_if_interrupted(self) -> None:
        if self._interrupt is not None:
            raise RuntimeError(
                f"this simulation cannot continue after the KeyboardInterrupt at t={self.time():g} "
                "s; create a new cluster"
            )

    def _advance(self, end: int, *, settle: bool = False) -> bool:
        self._reject_if_interrupted()
        if end < self._ns:
            raise ValueError(
                f"t={end / SECOND} s is in the past; the clock is at t={self.time()} s"
            )
        try:
            with entered(self):
                return spin(self, end, self._allowance, settle=settle)
        except KeyboardInterrupt as interrupt:
            self._interrupt = interrupt
            raise

    def _allowance(self) -> Iterator[None]:
        return chain(repeat(None, self._limit_steps), _accuse(self, self._limit_steps))

    @plain_arguments
    def run_for(self, seconds: float) -> None:
        """Run the loop for the given number of virtual seconds."""
        end = self._ns + _nanoseconds(seconds)
        self._advance(end)
        self._ns = end

    @plain_arguments
    def run_until(self, when: float) -> None:
        """Run everything that is due up to and including ``when``, and advance to that time.

        Raises:
            ValueError: ``when`` is in the past.
            RunLimit: A virtual second took more than ``limit_steps`` steps.
        """
        end = _nanoseconds(when)
        self._advance(end)
        self._ns = end


class _Left(BaseException):
    """Raised to exit ``spin`` when the main coroutine finishes."""


def _leave(task: asyncio.Task[Any]) -> None:
    raise _Left


def _run[T](clock: VirtualClock, coro: Coroutine[Any, Any, T]) -> T:
    """Implement ``VirtualClock.run``."""
    if clock._interrupt is not None:
        coro.close()  # otherwise, Python warns that it was never awaited
        clock._reject_if_interrupted()
    main: asyncio.Task[T] = clock.create_task(coro, name="main")
    main.add_done_callback(_leave)
    end = clock._ns + clock._limit_ns
    try:
        if clock._advance(end):
            raise Deadlock(f"t={clock.time()} s, and no task can run; {_waiting(clock)}")
        raise RunLimit(f"not done after {clock._limit_ns / SECOND} s; {_waiting(clock)}")
    except _Left:
        return main.result()
    finally:
        main.remove_done_callback(_leave)
        main.cancel()  # after an error, the result is no longer needed


class VirtualClock(Driven):
    """A clock that jumps to the next event, and the asyncio event loop that runs on it.

    Args:
        start: The date and time at ``time() == 0``.
        limit_seconds: The virtual time limit for ``run``, and for ``settle`` without ``until``.
        limit_steps: The maximum number of steps (callbacks) in one virtual second.
    """

    def run[T](self, coro: Coroutine[Any, Any, T]) -> T:
        """Run until ``coro`` is done, and return its result or raise its error.

        Raises:
            Deadlock: The coroutine is blocked forever. The message lists the waiting tasks.
            RunLimit: The run exceeded a limit. The message lists the tasks involved.
        """
        return _run(self, coro)

    @plain_arguments
    def settle(self, *, until: float = inf) -> float:
        """Run until only background timers remain or ``until`` is reached. Return the time."""
        end = self._ns + self._limit_ns if until == inf else _nanoseconds(until)
        if not self._advance(end, settle=True):
            if until == inf:
                limit = self._limit_ns / SECOND
                raise RunLimit(f"not settled after {limit} s; {_waiting(self)}")
            self._ns = end
        return self.time()

    def close(self) -> None:
        """Cancel every task, run its cleanup without advancing time, and close the loop."""
        if self._closed:
            return
        with entered(self):
            try:
                for task in self._tasks:
                    task.cancel()
                self._clean_up()
            finally:
                self._closed = True

    def _clean_up(self) -> None:
        """Run what is due now. After an interrupt, ignore the errors that it has left behind."""
        steps = self._allowance()
        while True:
            try:
                spin(self, self._ns, lambda: steps)
            except RunLimit:
                raise
            except BaseException as error:
                is_new = isinstance(error, KeyboardInterrupt) and error is not self._interrupt
                if self._interrupt is None or is_new:
                    raise
            else:
                return


def _ended(clock: RealClock, task: asyncio.Task[Any]) -> None:
    """If a worker crashed, log its exception and exit the process, like a panic in Go."""
    clock._workers.discard(task)
    if task.cancelled() or not (error := task.exception()):
        return
    loop, clock.crashed = task.get_loop(), True
    what = {"message": f"worker {task.get_name()!r} crashed", "exception": error}
    loop.call_exception_handler(what)
    if loop.get_exception_handler() is None:  # a custom handler decides whether to exit
        raise SystemExit(2) from error


class RealClock:
    """A ``Clock`` that uses real time and the running asyncio loop.

    Attributes:
        crashed: Whether a worker has crashed.
    """

    crashed = False

    def __init__(self) -> None:
        self._loop = loop = asyncio.get_running_loop()
        self.call_soon, self.call_later = loop.call_soon, loop.call_later
        self._start, self._zero = datetime.now(UTC), loop.time()
        self._workers: set[asyncio.Task[Any]] = set()  # asyncio keeps weak references only

    def time(self) -> float:
        """Seconds since this clock was created."""
        return round(self._loop.time() - self._zero, 9)

    def now(self) -> datetime:
        """The date and time in UTC."""
        return self._start + timedelta(seconds=self.time())

    def timestamp(self) -> datetime:
        """``now()`` truncated to whole seconds."""
        return self.now().replace(microsecond=0)

    def call_at(self, when: float, callback: Callback, *args: Any) -> asyncio.TimerHandle:
        """Schedule a callback for time ``when``, or as soon as possible if that has passed."""
        return self._loop.call_at(self._zero + when, callback, *args)

    def sleep(self, seconds: float, *, background: bool = False) -> Awaitable[None]:
        """Sleep. ``background`` has no effect in real time."""
        return asyncio.sleep(seconds)

    def spawn[T](self, coro: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Start a worker task. If it crashes, the process exits with status 2.

        If the loop has a custom exception handler, the handler is called instead.
        """
        task = self._loop.create_task(coro, name=name)
        self._workers.add(task)
        task.add_done_callback(partial(_ended, self))
        return task

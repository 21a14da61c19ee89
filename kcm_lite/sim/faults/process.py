"""Simulated processes, each with its own clock, network connection and lifetime.

The controller manager runs in such a process, so it can crash and restart without its in-memory
state.
"""

import asyncio
from collections.abc import Callable, Collection, Coroutine
from datetime import datetime, timedelta
from typing import Any

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.client.transport import Transport, Watch
from kcm_lite.clock import Clock
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.trace import Note, Record, Trace


class Process:
    """A simulated process. Code that runs in it must use its `clock` and `transport`.

    Args:
        clock: The clock that all processes share.
        transport: The connection to the API server.
        name: The prefix for the names of its tasks.
        ahead: The offset of its wall clock, in seconds.
        rate: The speed of its clock relative to the shared clock. At 2, it runs twice as fast.
    """

    def __init__(
        self, clock: Clock, transport: Transport, name: str, *, ahead: float = 0.0, rate: float = 1
    ) -> None:
        self.name = name
        self.alive = True
        self.frozen = False
        self.cut_off = False
        self.hindered = False  # suspended, partitioned or killed, so it cannot use the network
        self.clock = ProcessClock(self, clock, ahead, rate)
        self.transport = ProcessTransport(self, transport)
        self.tasks: dict[asyncio.Task[Any], None] = {}
        self._changed = asyncio.Event()
        self._held: list[Callable[[], None]] = []  # callbacks deferred while suspended

    def freeze(self, frozen: bool = True) -> None:
        """Suspend the process, as SIGSTOP or a paused VM would, or resume it."""
        self.frozen = frozen
        self._notify()

    def cut_off_network(self, cut_off: bool = True) -> None:
        """Start or end a network partition. Traffic is held until the partition ends."""
        self.cut_off = cut_off
        self._notify()

    def kill(self) -> None:
        """Kill the process immediately, without a graceful shutdown or any further requests."""
        self.alive = False
        for watch in self.transport.watches:
            watch.stop()
        for task in list(self.tasks):
            task.cancel()
        self._notify()

    def _notify(self) -> None:
        self.hindered = self.frozen or self.cut_off or not self.alive
        if not self.frozen:
            # The caller can be outside the event loop, which callbacks such as a timeout's need.
            for callback in self._held:
                self.clock.base.call_soon(self.due, callback)
            self._held = []
        self._changed.set()
        self._changed = asyncio.Event()

    async def wait_while_frozen(self) -> None:
        """Wait until the process is resumed or killed."""
        while self.frozen and self.alive:
            await self._changed.wait()

    async def reach_network(self) -> None:
        """Wait until the process can use the network.

        Raises:
            ConnectionAbortedError: The process has been killed.
        """
        while self.alive and (self.frozen or self.cut_off):
            await self._changed.wait()
        if not self.alive:
            raise ConnectionAbortedError(f"{self.name} is dead")

    def due(self, callback: Callable[[], None]) -> None:
        """Run a scheduled callback, or defer it while the process is suspended."""
        if self.frozen:
            self._held.append(callback)
        elif self.alive:
            callback()


class ProcessClock:
    """The ``Clock`` of one process.

    Attributes:
        time: Returns the process's monotonic time, in seconds.
    """

    def __init__(self, process: Process, clock: Clock, ahead: float, rate: float) -> None:
        self.process, self.base, self.rate = process, clock, rate
        self._start = clock.now() - timedelta(seconds=clock.time())
        self.time: Callable[[], float] = clock.time if rate == 1 else self._time
        self.set_ahead(ahead)

    def set_ahead(self, seconds: float) -> None:
        """Set the wall clock's offset in seconds. A negative value sets the clock back."""
        self.ahead = timedelta(seconds=seconds)

    def _time(self) -> float:
        return round(self.base.time() * self.rate, 9)

    def now(self) -> datetime:
        """Return the date and time on this process's wall clock."""
        if self.rate == 1:
            return self.base.now() + self.ahead
        return self._start + timedelta(seconds=self.time()) + self.ahead

    def timestamp(self) -> datetime:
        """Return ``now()`` truncated to whole seconds."""
        if self.rate == 1 and not self.ahead:
            return self.base.timestamp()
        return self.now().replace(microsecond=0)

    async def sleep(self, seconds: float, *, background: bool = False) -> None:
        """Sleep. A suspended process does not wake up until it is resumed."""
        await self.base.sleep(seconds / self.rate, background=background)
        if self.process.frozen:
            await self.process.wait_while_frozen()

    def spawn[T](self, coro: Coroutine[Any, Any, T], *, name: str) -> asyncio.Task[T]:
        """Start a task that is cancelled when the process is killed."""
        task = self.base.spawn(coro, name=f"{self.process.name}: {name}")
        self.process.tasks[task] = None
        task.add_done_callback(self.process.tasks.pop)
        return task

    def call_soon(self, callback: Callable[..., object], *args: Any) -> Any:
        """Schedule a callback to run without delay."""

        def fire() -> None:
            if not handle.cancelled():
                callback(*args)

        handle = self.base.call_soon(self.process.due, fire)
        return handle

    def call_at(self, when: float, callback: Callable[..., object], *args: Any) -> Any:
        """Schedule a callback for when ``time()`` reaches ``when``."""
        return self.call_later(when - self.time(), callback, *args)

    def call_later(self, delay: float, callback: Callable[..., object], *args: Any) -> Any:
        """Schedule a callback after ``delay`` seconds on this process's clock."""

        def fire() -> None:
            if not handle.cancelled():
                callback(*args)

        handle = self.base.call_later(delay / self.rate, self.process.due, fire)
        return handle


class ProcessTransport:
    """The ``Transport`` that connects one process to the API server.

    Attributes:
        pending: The in-flight requests, keyed by ``id()``.
        watches: The process's watches, some of which may have stopped.
    """

    def __init__(self, process: Process, transport: Transport) -> None:
        self.process, self.base = process, transport
        self.pending: dict[int, Request] = {}
        self.watches: list[ProcessWatch] = []

    async def call(self, request: Request) -> Any:
        """Send a request and return the response, blocking while the network is unavailable."""
        process = self.process
        if process.hindered:
            await process.reach_network()
        number = id(request)
        self.pending[number] = request
        try:
            response = await self.base.call(request)
        except StatusError, OSError:
            if process.hindered:
                await process.reach_network()
            raise
        finally:
            del self.pending[number]
        if process.hindered:
            await process.reach_network()
        return response

    def watch(self, type: type[Object], **how: Any) -> Watch:
        """Start a watch that delivers events only while the network is available."""
        watch = ProcessWatch(self.process, self.base.watch(type, **how))
        self.watches = [w for w in self.watches if not w.stopped]
        self.watches.append(watch)
        return watch


class ProcessWatch:
    """A watch that belongs to one process."""

    def __init__(self, process: Process, watch: Watch) -> None:
        self.process, self.base = process, watch
        self.stopped = False

    async def next(self) -> list[WatchEvent]:
        """Return the next batch of events once the network is available."""
        events = await self.base.next()
        await self.process.reach_network()
        return events

    def stop(self) -> None:
        """Stop the watch."""
        self.stopped = True
        self.base.stop()


NAME = "kube-controller-manager"

type Build = Callable[[Process, Trace, int], None]
"""Builds and starts the controllers in a process. The integer counts earlier processes."""


class ProcessTrace(Trace):
    """A trace that forwards records to the cluster's trace until its process is killed."""

    __slots__ = ()

    def __init__(self, trace: Trace) -> None:
        super().__init__(detail=trace.detail)
        self.records, self.write = trace.records, trace.write

    def fall_silent(self) -> None:
        """Discard all further records."""
        self.write = _discard


def _discard(record: Record) -> None:
    pass


class ManagerProcess:
    """A cluster's controller manager, across restarts.

    Args:
        wire: The connection to the API server.
        trace: The cluster's trace.
        build: Starts the controllers.

    Attributes:
        ways: Transport factories. A new process uses the last one, or ``wire`` if there is none.
        ahead: The offset of the manager's wall clock, in seconds.
        lives: The number of processes started so far.
    """

    def __init__(self, wire: FaultyWire, trace: Trace, build: Build) -> None:
        self.wire, self.trace, self.build = wire, trace, build
        self.ways: list[Callable[[], Transport]] = []
        self.ahead = 0.0
        self.lives = 0
        self._traces: dict[Process, ProcessTrace] = {}
        self._restarts: dict[object, list[Process]] = {}  # what each fault is going to replace

    @property
    def processes(self) -> list[Process]:
        """The running processes. There are several while old and new leaders overlap."""
        return list(self._traces)

    @property
    def alive(self) -> bool:
        """Whether any manager process is running."""
        return bool(self._traces)

    def start(self) -> None:
        """Start a process with empty caches, work queues and expectations."""
        transport = self.ways[-1]() if self.ways else self.wire
        process = Process(self.wire.clock, transport, NAME, ahead=self.ahead)
        trace = self._traces[process] = ProcessTrace(self.trace)
        self.lives += 1
        self.build(process, trace, self.lives - 1)

    def start_successors(self, old: list[Process]) -> None:
        """Start one process for each program that the old processes ran. Here, there is one."""
        self.start()

    def has_successor(self, old: Process) -> bool:
        """Return whether the program of a killed process is running again."""
        return self.alive

    def plan_restart(self, fault: object) -> None:
        """Record that a fault is going to replace the processes that are running now."""
        self._restarts[fault] = self.processes

    def has_restart(self, fault: object) -> bool:
        """Return whether a fault has processes that it has yet to replace."""
        return bool(self._restarts.get(fault))

    def take_restart(self, fault: object) -> list[Process]:
        """Return the processes that a fault has yet to replace, and forget them."""
        return self._restarts.pop(fault, [])

    def kill(self, which: Collection[Process] | None = None) -> None:
        """Kill the given processes, or all of them, and cancel their restart by a fault.

        Requests that have not reached the API server are lost. The processes' tasks, timers and
        watches stop, and they write no further trace records.
        """
        if which is None:
            self._restarts.clear()
        killed = self.processes if which is None else list(which)
        for planned in self._restarts.values():
            planned[:] = [process for process in planned if process not in killed]
        self.terminate(killed)

    def terminate(self, which: Collection[Process]) -> None:
        """Stop processes that crash or exit, which a fault can still replace."""
        for process in which:
            if process in self._traces:
                self._traces.pop(process).fall_silent()
                self.wire.lose(process.transport.pending.values())
                process.kill()

    def set_ahead(self, seconds: float) -> None:
        """Set the wall clock offset of current and future processes."""
        self.ahead = seconds
        for process in self.processes:
            process.clock.set_ahead(seconds)

    def note(self, text: str) -> None:
        """Add a note about the manager to the trace."""
        self.trace.write(Note(self.wire.clock.time(), "manager", text))

"""A cluster whose time follows the clock on the wall, or runs ahead as far as its clients see.

The cluster lives on its own event loop, whose time is virtual; that of the HTTP server is real.
Both run in one thread, so the cluster runs in short slices. If it has more work than it can do at
the requested speed, it falls behind, and requests and signals are still handled.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.apiserver.extensions import Extensions
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import Sink, new_bookmark
from kcm_lite.apiserver.transport import Latency, Watch, send
from kcm_lite.clock import VirtualClock
from kcm_lite.eventloop import SECOND, entered, spin
from kcm_lite.serve._recovery import ErrorLog
from kcm_lite.serve.managers import Managers
from kcm_lite.sim.faults.wire import FaultyWire

TICK = 0.02
"""Seconds that the cluster may be behind."""

STRIDE = 0.25
"""Seconds of the cluster between two looks at the clients, when it runs ahead."""

Answer = Callable[[Request], Any]

_SLICE = 0.05
"""Real seconds that the cluster may run before the HTTP server gets a turn."""


class _SliceExpired(Exception):
    """Stops the cluster's event loop between two callbacks."""


def _steps_until(deadline: float) -> Iterator[None]:
    yield  # every slice makes progress, even on a stalled machine
    while time.monotonic() < deadline:
        yield
    raise _SliceExpired


class Live:
    """A cluster in real time.

    Args:
        clock: Its time.
        extensions: Its custom resources.
        wire: The way of its clients.
        speed: How many of its seconds pass in one; 0: as many as its clients can follow.

    Attributes:
        unsent: How many watches have events that their clients have not got yet.
        crashed: The interrupt that stopped the cluster, if any. Other exceptions are only logged.
        managers: Who has set which field.
    """

    def __init__(
        self,
        clock: VirtualClock,
        wire: FaultyWire,
        extensions: Extensions,
        *,
        speed: float = 1.0,
    ) -> None:
        self.clock, self.wire, self.speed = clock, wire, speed
        self.extensions = extensions
        self._zero, self._start = time.monotonic(), clock.time()
        self.unsent = 0
        self.crashed: BaseException | None = None
        self.managers = Managers(wire.server)
        wire.bookmarks = False  # thousands at once would keep everybody waiting: see `bookmark`
        self._behind = False
        self._errors = ErrorLog()
        # The simulated nodes observe each write while it is committed. An exception there must
        # not keep the event from the remaining watchers.
        for table in self.server.store.tables.values():
            for watcher in table.watchers:
                watcher.sink = partial(self._notify, watcher.sink)

    @property
    def server(self) -> APIServer:
        """The API server."""
        return self.wire.server

    def catch_up(self) -> None:
        """Run what is due by now, for at most one time slice."""
        passed = (time.monotonic() - self._zero) * (self.speed or 1.0)
        self._behind = not self._run_slice(max(self.clock.time(), self._start + passed))

    def run_ahead(self) -> None:
        """Let some time pass that nobody waits for, if something is to happen in it."""
        before = self.clock.time()
        self._run_slice(before + STRIDE, settle=True)
        self._start += self.clock.time() - before

    def _run_slice(self, until: float, *, settle: bool = False) -> bool:
        """Run the cluster up to a time, and return whether it got there within one slice."""
        steps = _steps_until(time.monotonic() + _SLICE)
        # After months of simulated time, a float no longer holds the exact nanosecond.
        end = max(self.clock._ns, round(until * SECOND))
        try:
            with entered(self.clock):
                idle = spin(self.clock, end, lambda: steps, settle=settle)
        except _SliceExpired:
            return False
        except Exception as error:
            self._recover(error)
            return False
        except BaseException as error:
            self.crashed = error
            raise
        if not (settle and idle):
            self.clock._ns = end
        return True

    def _recover(self, error: Exception) -> None:
        """Handle an exception in a controller or a simulated node."""
        self._errors.report(error, "the simulated cluster")

    def _deliver(self) -> None:
        """Process what a client has just sent, without making it wait for the cluster's backlog."""
        if self._behind:
            self._run_slice(self.clock.time())
        else:
            self.catch_up()

    async def run(self) -> None:
        """Keep the cluster moving until the task is cancelled."""
        while self.crashed is None:
            self.catch_up()
            if not self.speed and not self.unsent and not self._behind:
                self.run_ahead()
            await asyncio.sleep(TICK if self.speed and not self._behind else TICK / 10)

    async def call(self, request: Request, answer: Answer | None = None) -> Any:
        """Send a request to the API server; the cluster's injected faults apply to it.

        Raises:
            StatusError: The server rejected the request, or failed while handling it.
        """
        handler = partial(self._handle, answer or self.server.handle)
        task = asyncio.ensure_future(self.wire.call(request, handler))
        await asyncio.sleep(0)  # lets the task schedule the request on the cluster's clock
        self._deliver()
        return await task

    def _handle(self, answer: Answer, request: Request) -> Any:
        try:
            return answer(request)
        except StatusError:
            raise
        except Exception as error:
            raise self._errors.report(error, f"{request.verb} {request.type.KIND}") from error

    def _notify(self, sink: Sink, event: WatchEvent) -> None:
        try:
            sink(event)
        except Exception as error:
            self._errors.report(error, f"a handler of {event.object.KIND} events")

    def watch(self, kind: type[Object], agent: str, **more: Any) -> Watch:
        """Begin a watch."""
        watch = self.wire.watch(kind, client=agent, **more)
        self._deliver()
        return watch

    def bookmark(self, watch: Watch, kind: type[Object]) -> None:
        """Tell a watch that it has heard everything up to now; on the way it passes no event."""
        store = self.server.store
        send(watch, new_bookmark(store, store.tables[kind], {}))
        self._deliver()


NO_LATENCY = Latency(0.0, 0.0)
"""Real clients bring their own."""

"""Run a simulated cluster in step with the wall clock, or as fast as its clients can keep up.

The cluster's event loop uses virtual time, while the HTTP server's loop uses real time. Both share
one thread, so the cluster runs in short time slices. If it has more work than it can do at the
requested speed, it falls behind, but requests and signals are still handled.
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
"""Real seconds between updates of the simulated clock."""

STRIDE = 0.25
"""Simulated seconds between checks that clients are keeping up, at maximum speed."""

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
        clock: The cluster's clock.
        extensions: The cluster's custom resources.
        wire: The transport for client requests.
        speed: Simulated seconds per real second, or 0 to run as fast as clients can keep up.

    Attributes:
        unsent: The number of watches with undelivered events.
        crashed: The interrupt that stopped the cluster, if any. Other exceptions are only logged.
        managers: Tracks field ownership.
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
        wire.bookmarks = False  # sending thousands together would block requests; see `bookmark`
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
        """Advance the simulation toward the current time, running for at most one time slice."""
        passed = (time.monotonic() - self._zero) * (self.speed or 1.0)
        self._behind = not self._run_slice(max(self.clock.time(), self._start + passed))

    def run_ahead(self) -> None:
        """Advance simulated time ahead of the wall clock, if the cluster has pending work."""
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
        """Run the cluster until the task is cancelled."""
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
        """Start a watch."""
        watch = self.wire.watch(kind, client=agent, **more)
        self._deliver()
        return watch

    def bookmark(self, watch: Watch, kind: type[Object]) -> None:
        """Send a bookmark to a watch. The bookmark never overtakes earlier events."""
        store = self.server.store
        send(watch, new_bookmark(store, store.tables[kind], {}))
        self._deliver()


NO_LATENCY = Latency(0.0, 0.0)
"""No latency is simulated, because real clients already have network latency."""

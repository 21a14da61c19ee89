"""Run a simulated cluster in step with the wall clock, or as fast as its clients can keep up.

The cluster's event loop uses virtual time, while the HTTP server's loop uses real time. Both share
one thread, so the cluster runs in short time slices. If it has more work than it can do at the
requested speed, it falls behind, but requests and signals are still handled.
"""

import asyncio
import logging
import time
import traceback
from collections.abc import Callable, Iterator, Sized
from functools import partial
from typing import Any

from kcm_lite.api.codec.redaction import contains_secret
from kcm_lite.api.errors import InternalError, StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.apiserver.auth.writes import AUTHORIZATION
from kcm_lite.apiserver.plugins.chain import enable
from kcm_lite.apiserver.requests.external import STRICT_EVENTS, isolate_watchers, limit_pods
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import new_bookmark
from kcm_lite.apiserver.transport import Latency, Watch, send
from kcm_lite.clock import VirtualClock
from kcm_lite.eventloop import SECOND, entered, spin
from kcm_lite.manager.process import Pacer
from kcm_lite.serve.cluster.notices import SkippedChecks
from kcm_lite.serve.cluster.retention import Snapshots
from kcm_lite.serve.webhooks.runner import Runner
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.wire import Answer, FaultyWire
from kcm_lite.sim.limits.pods import MAX_PODS

TICK = 0.02
"""Real seconds between updates of the simulated clock."""

STRIDE = 0.25
"""Simulated seconds between checks that clients are keeping up, at maximum speed."""

NO_LATENCY = Latency(0.0, 0.0)
"""No latency is simulated, because real clients already have network latency."""

RESTART_DELAY = 10.0
"""Simulated seconds from an unexpected exception to the restart of the controller manager."""

log = logging.getLogger("kcm_lite.serve")

_SLICE = 0.05
"""Real seconds that the cluster may run before the HTTP server gets a turn."""


class _SliceExpired(Exception):
    """Stops the cluster's event loop between two callbacks."""


def _steps_until(deadline: float, suspended: Sized) -> Iterator[None]:
    yield  # every slice makes progress, even on a stalled machine
    while not suspended and time.monotonic() < deadline:
        yield
    raise _SliceExpired


class Live:
    """A cluster in real time.

    Args:
        wire: The transport for client requests.
        speed: Simulated seconds per real second, or 0 to run as fast as clients can keep up.

    Attributes:
        unsent: The number of watches with undelivered events.
        crashed: The interrupt that stopped the cluster, if any. Other exceptions are only logged.
    """

    def __init__(
        self,
        clock: VirtualClock,
        wire: FaultyWire,
        *,
        speed: float = 1.0,
        skipped: SkippedChecks | None = None,
    ) -> None:
        self.clock, self.wire, self.speed = clock, wire, speed
        self.pacer = Pacer(clock.time())
        self.unsent = 0
        self.crashed: BaseException | None = None
        wire.bookmarks = False  # sending thousands together would block requests; see `bookmark`
        self._behind = False
        self.errors = ErrorLog()
        self.snapshots = Snapshots(self.server.store)
        self.skipped = skipped or SkippedChecks()
        if skipped is None:
            self.skipped.observe(self.server)
        self.runner = Runner(self.skipped.webhooks, self._resume)
        wire._runner = self.runner.run
        self._caught_up_at = time.monotonic()
        enable(self.server.registry, STRICT_EVENTS, *AUTHORIZATION)
        isolate_watchers(self.server, self.errors.report)  # simulated nodes run inside each write

    @property
    def server(self) -> APIServer:
        """The API server."""
        return self.wire.server

    def catch_up(self) -> None:
        """Advance the simulation toward the current time, running for at most one time slice."""
        speed, before, self._caught_up_at = self.speed or 1.0, self._caught_up_at, time.monotonic()
        target = self.pacer.target(self.clock.time(), speed)
        if self.runner.waiting:  # a webhook takes real time, so no simulated time may be skipped
            target = min(target, self.clock.time() + (self._caught_up_at - before) * speed)
        self._behind = not self._run_slice(target)

    def run_ahead(self) -> None:
        """Advance simulated time ahead of the wall clock, if the cluster has pending work."""
        before = self.clock.time()
        self._run_slice(before + STRIDE, settle=True)
        self.pacer.skip(self.clock.time() - before)

    def _run_slice(self, until: float, *, settle: bool = False) -> bool:
        """Run the cluster up to a time, and return whether it got there within one slice."""
        steps = _steps_until(time.monotonic() + _SLICE, self.runner.suspended)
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
        finally:
            self.runner.start_calls()
        if not (settle and idle):
            self.clock._ns = end
        return True

    def _recover(self, error: Exception) -> None:
        """Handle an exception in a controller or a simulated node."""
        self.errors.report(error, "the simulated cluster")

    def _deliver(self) -> None:
        """Process what a client has just sent, without making it wait for the cluster's backlog."""
        if self._behind:
            self._run_slice(self.clock.time())
        else:
            self.catch_up()

    def _resume(self, retry: Callable[[], None]) -> None:
        self.clock.call_soon(retry)
        self._deliver()

    async def run(self) -> None:
        """Run the cluster until the task is cancelled."""
        while self.crashed is None:
            self._tick()
            await asyncio.sleep(TICK if self.speed and not self._behind else TICK / 10)

    def _tick(self) -> None:
        self.catch_up()
        if not (self.speed or self.unsent or self._behind or self.runner.waiting):
            self.run_ahead()

    async def call(self, request: Request, answer: Answer | None = None) -> Any:
        """Send a request to the API server; the cluster's injected faults apply to it.

        Raises:
            StatusError: The server rejected the request, or failed while handling it.
        """
        if not self._behind:
            self.catch_up()  # so that the request's timestamps are not those of the last tick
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
            raise self.errors.report(error, f"{request.verb} {request.type.KIND}") from error

    def watch(self, kind: type[Object], agent: str, **more: Any) -> Watch:
        """Start a watch."""
        watch = self.wire.watch(kind, client=agent, **more)
        self._deliver()
        return watch

    def bookmark(self, watch: Watch, kind: type[Object]) -> None:
        """Send a bookmark to a watch. The bookmark never overtakes earlier events."""
        send(watch, new_bookmark(self.server.store, self.server.store.tables[kind], {}))
        self._deliver()


class GuardedLive(Live):
    """Runs a whole cluster in real time, with a pod limit and a supervised controller manager."""

    def __init__(
        self, cluster: Cluster, speed: float, skipped: SkippedChecks | None = None
    ) -> None:
        wire = cluster.transport.another(NO_LATENCY)
        super().__init__(cluster.clock, wire, speed=speed, skipped=skipped)
        self._manager, self._restart_pending = cluster.manager, False
        cluster.transport._runner = self.runner.run
        limit_pods(cluster.server, MAX_PODS)
        self._epoch = self.clock.now().timestamp() - time.monotonic()
        """The wall clock's reading at monotonic time 0, according to the simulated clock."""

    def _tick(self) -> None:
        if self.speed == 1:
            self._follow_wall_clock()
        super()._tick()

    def _follow_wall_clock(self) -> None:
        """Make up for the time that startup took, and for changes to the system's clock.

        The pacer uses the monotonic clock, which stops while the machine is suspended. Simulated
        time cannot go back, so it runs at half speed or more until it is no longer ahead.
        """
        correction = max(time.time() - time.monotonic() - self._epoch, -TICK / 2)
        self._epoch += correction
        self.pacer.skip(correction)

    def _recover(self, error: Exception) -> None:
        # The exception may have ended a worker or an informer. The others keep running until the
        # restart, so that one object that always crashes its controller does not stop them all.
        super()._recover(error)
        if not self._restart_pending:
            self._restart_pending = True
            self.clock.call_later(RESTART_DELAY, self._restart)

    def _restart(self) -> None:
        self._restart_pending = False
        if self._manager.alive:  # otherwise an injected fault decides when it starts again
            self._manager.kill()
            self._manager.start()


class ErrorLog:
    """Logs unexpected exceptions, so that a bug fails one request or sync but not the server.

    Only the first exception raised at each source line is logged with a traceback.
    """

    def __init__(self) -> None:
        self._logged: set[tuple[str, int | None]] = set()

    def report(self, error: Exception, during: str) -> InternalError:
        """Log an exception, and return the error to send to the client, if there is a client."""
        frame = traceback.extract_tb(error.__traceback__)[-1]
        location = frame.filename, frame.lineno
        details = None if location in self._logged else error
        self._logged.add(location)
        if "/secrets" in during or contains_secret(repr(error)):  # the message can quote a value
            stack = "".join(traceback.format_tb(error.__traceback__)) if details else ""
            for line in f"internal error in {during}: {type(error).__name__}\n{stack}".splitlines():
                log.error("kcm-lite: %s", line)
        else:
            log.error("kcm-lite: internal error in %s: %.300r", during, error, exc_info=details)
        return InternalError(
            f"Internal error occurred: {error!r:.300} (this is a bug in kcm-lite;"
            " the server's output has the traceback)"
        )

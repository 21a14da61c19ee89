"""The simulated network between clients and the API server: it adds latency and keeps order.

See: chapter *The API server*.
"""

from asyncio import Future, get_running_loop
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import msgspec

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object, object_key
from kcm_lite.api.request import Request, WatchClosed, WatchEvent
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import Sink
from kcm_lite.clock import Clock
from kcm_lite.trace import Delivery, Trace

BOOKMARK_SECONDS = 60.0
"""Seconds between bookmarks for watches that request them."""

SAME_BOOKMARKS = 15
"""After this many repeats of the same bookmark, bookmarks pause until the store changes."""


class Latency(msgspec.Struct, frozen=True):
    """Simulated network latency, in seconds.

    Attributes:
        call: The round-trip time of a request. The server handles it at the halfway point.
        watch: The delay between committing a change and delivering its watch event.
    """

    call: float = 0.010
    watch: float = 0.002


@dataclass(slots=True, eq=False)
class Watch:
    """An open watch. Events committed at the same instant are delivered as one batch.

    Attributes:
        filling: The batch being collected, which will arrive at time ``due``.
        ready: The batches that have arrived.
        ended: The exception that `next` raises once all batches have been consumed.
    """

    transport: InMemoryTransport
    client: str
    due: float = -1.0
    filling: list[WatchEvent] = field(default_factory=list)
    ready: deque[list[WatchEvent]] = field(default_factory=deque)
    ended: Exception | None = None
    waiter: Future[None] | None = None
    cancel: Callable[[], None] | None = None

    async def next(self) -> list[WatchEvent]:
        """Wait for at least one event, and return the next batch, oldest event first.

        Raises:
            StatusError: The watch could not start. `Expired` means that the server no longer has
                the requested history.
            WatchClosed: The watch has closed.
        """
        while not self.ready:
            if self.ended is not None:
                raise self.ended
            self.waiter = get_running_loop().create_future()
            await self.waiter
        return self.ready.popleft()

    def stop(self) -> None:
        """Stop the watch and discard undelivered events. This method is idempotent."""
        self.ready.clear()
        end(self, WatchClosed())


def begin(watch: Watch, subscribe: Callable[[Sink], Callable[[], None]]) -> None:
    """Subscribe to changes, unless the watch has already been stopped."""
    if watch.ended is not None:
        return
    try:
        watch.cancel = subscribe(partial(send, watch))
    except StatusError as error:
        transport = watch.transport
        transport.clock.call_later(transport.latency.call / 2, end, watch, error)


def send(watch: Watch, event: WatchEvent) -> None:
    """Send an event, batched with the others that are committed at this instant."""
    clock = watch.transport.clock
    due = clock.time() + watch.transport.latency.watch
    if due > watch.due:
        watch.due, watch.filling = due, []
        clock.call_at(due, arrive, watch, watch.filling)
    watch.filling.append(event)


def arrive(watch: Watch, batch: list[WatchEvent]) -> None:
    """Deliver a batch whose watch lag has elapsed."""
    if watch.filling is batch:
        watch.due = -1.0  # later events, even at this instant, start a new batch
    if watch.ended is None:
        watch.transport.deliver(watch, batch)


def hand_over(watch: Watch, batch: list[WatchEvent], late: float = 0.0) -> None:
    """Pass a batch to the waiting task. ``late`` is its extra delay in seconds."""
    if watch.ended is not None:
        return
    if watch.transport.trace is not None:
        note(watch, watch.transport.trace, batch, watch.transport.latency.watch + late)
    watch.ready.append(batch)
    wake(watch)


def end(watch: Watch, error: Exception) -> None:
    """Close a watch. ``next`` returns any buffered batches, then raises ``error``."""
    if watch.cancel is not None:
        watch.cancel()
    watch.ended = watch.ended or error
    wake(watch)


def wake(watch: Watch) -> None:
    """Unblock a pending call to ``next``."""
    if watch.waiter is not None and not watch.waiter.done():
        watch.waiter.set_result(None)


def note(watch: Watch, trace: Trace, batch: list[WatchEvent], lag: float) -> None:
    """Record each delivered event and its watch lag in the trace."""
    now = watch.transport.clock.time()
    name = resource_of(batch[0].object).name
    for event in batch:
        key, version = object_key(event.object), event.resource_version
        trace.write(Delivery(now, watch.client, event.type, name, key, version, lag))


def serve(transport: InMemoryTransport, request: Request, reply: Future[Any]) -> None:
    """Handle a request on the server and schedule delivery of the response."""
    result, error = None, None
    try:
        result = transport.server.handle(request)
    except StatusError as rejection:
        error = rejection
    transport.clock.call_later(transport.latency.call / 2, settle, reply, result, error)


def settle(reply: Future[Any], answer: Any, error: Exception | None) -> None:
    """Deliver a response or an error, unless the caller has cancelled the request."""
    if reply.done():
        return
    if error is None:
        reply.set_result(answer)
    else:
        reply.set_exception(error)


async def send_bookmarks(transport: InMemoryTransport) -> None:
    """Send periodic bookmarks in the background.

    This loop does not keep a simulation running. It pauses while the store is idle, so long idle
    periods cost nothing to simulate.
    """
    clock, store = transport.clock, transport.server.store
    start, wait, same, last = clock.time(), BOOKMARK_SECONDS, 0, -1
    while True:
        await clock.sleep(wait, background=True)
        transport.server.send_bookmarks()
        wait = BOOKMARK_SECONDS
        same, last = (same + 1 if store.revision == last else 0), store.revision
        if same == SAME_BOOKMARKS:
            changed: Future[None] = get_running_loop().create_future()
            store.on_change = partial(settle, changed, None, None)
            await changed
            wait -= round((clock.time() - start) % BOOKMARK_SECONDS, 9)  # keep the schedule


class InMemoryTransport:
    """A ``Transport`` that connects a client to an API server in the same process.

    To drop, delay or reject requests, wrap it in an object with the same ``call`` and ``watch``
    methods. To simulate unreliable watches, override ``deliver``.

    Args:
        server: The API server that handles the requests.
        clock: The clock used to simulate latency.
        latency: The request and watch latencies.
        trace: Records watch event deliveries if its ``detail`` setting is enabled.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        *,
        latency: Latency | None = None,
        trace: Trace | None = None,
    ) -> None:
        self.server, self.clock, self.latency = server, clock, latency or Latency()
        self.trace = trace if trace is not None and trace.detail else None
        self._bookmarking = False

    async def call(self, request: Request) -> Any:
        """Send a request. The request and the response each take half of the round-trip time.

        Raises:
            StatusError: The server rejected the request.
        """
        reply: Future[Any] = get_running_loop().create_future()
        self.clock.call_later(self.latency.call / 2, serve, self, request, reply)
        return await reply

    def watch(self, type: type[Object], *, client: str = "", **more: Any) -> Watch:
        """Start a watch. The request reaches the server after half of the round-trip time.

        Args:
            type: The type of object to watch.
            client: The name of the watching client.
            more: The arguments of `kcm_lite.apiserver.store.subscribe`, except ``bookmarks``.
        """
        watch = Watch(self, client)
        subscribe = partial(self.server.subscribe, type, bookmarks=True, **more)
        self.clock.call_later(self.latency.call / 2, begin, watch, subscribe)
        if not self._bookmarking:
            self._bookmarking = True
            self.clock.spawn(send_bookmarks(self), name="bookmarks")
        return watch

    def deliver(self, watch: Watch, batch: list[WatchEvent]) -> None:
        """Pass a batch that has arrived to the watcher, with no further delay."""
        hand_over(watch, batch)

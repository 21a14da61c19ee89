"""An in-memory transport with hooks for fault injection.

A fault adds a rule when it starts, and removes the rule when it ends. Without rules, the transport
behaves normally.
"""

from asyncio import Future, get_running_loop
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Event
from kcm_lite.api.errors import Expired, StatusError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.services import ServiceAccount
from kcm_lite.apiserver.server import refusal
from kcm_lite.apiserver.transport import (
    InMemoryTransport,
    Latency,
    Watch,
    begin,
    end,
    hand_over,
    settle,
)

READS = frozenset({"get", "list"})
UNCOUNTED: frozenset[type[Object]] = frozenset({Event, Lease, ServiceAccount})
"""Kinds that the manager writes routinely in every cluster, and that ``afterWrite`` ignores."""


@dataclass(frozen=True, slots=True)
class Fate:
    """The injected outcome of a request.

    Attributes:
        error: The error that the caller receives.
        done: Whether the API server still processes the request.
        after: Seconds until the caller receives the error, or None for the normal latency.
    """

    error: Exception
    done: bool = False
    after: float | None = None


type CallRule = Callable[[Request], Fate | None]
type CallTime = Callable[[Request], float | None]
type WatchTime = Callable[[type[Object]], float]
"""Returns the extra delay of watch events, in seconds. The longest delay of all rules applies."""

type WatchRule = Callable[[type[Object]], bool]
type Answer = Callable[[Request], Any]
type Runner = Callable[[Request, Future[Any], Answer, Callable[[Answer], None]], None]
"""Takes a request, its reply, its handler, and a function that runs a handler and responds."""


class FaultyWire(InMemoryTransport):
    """A connection to the API server that can inject errors and delays.

    Attributes:
        failing: Rules that fail requests. The first match applies.
        call_times: Rules that set request latency. The first match applies.
        watch_times: Rules that delay watch events.
        doubling: Rules that duplicate the events in a batch.
        refusing: Rules that reject new watches.
        lost: Requests to drop before they reach the server, keyed by ``id()``.
        writes: The number of committed writes, excluding Events, Leases and ServiceAccounts.
        triggers: Callbacks to run when ``writes`` reaches a given count.
        beside: The transports of other clients, which share these rules.
        bookmarks: Whether the server sends bookmarks to all watches together. Otherwise, the
            transport's users must send them.
    """

    def __init__(self, *args: Any, **more: Any) -> None:
        super().__init__(*args, **more)
        self.failing: list[CallRule] = []
        self.call_times: list[CallTime] = []
        self.watch_times: list[WatchTime] = []
        self.doubling: list[WatchRule] = []
        self.refusing: list[WatchRule] = []
        self.lost: dict[int, Request] = {}
        self.writes = 0
        self.triggers: list[tuple[int, Callable[[], None]]] = []
        self.beside: list[FaultyWire] = []
        self.bookmarks = True
        self._runner: Runner | None = None  # set by serve, where a request can wait for a webhook
        self._prune_at = 100  # prune closed watches when there are this many
        self._open: dict[Watch, type[Object]] = {}
        self._held: dict[Watch, float] = {}  # delivery time of each watch's last delayed batch
        self._expired: dict[tuple[str, type[Object]], int] = {}
        """The latest expired ``resourceVersion`` for each client and kind."""

    def another(self, latency: Latency) -> FaultyWire:
        """Return a transport for another client that is subject to the same faults."""
        wire = FaultyWire(self.server, self.clock, latency=latency)
        for name in ("failing", "call_times", "watch_times", "doubling", "refusing"):
            setattr(wire, name, getattr(self, name))
        self.beside.append(wire)
        return wire

    # ---- calls

    async def call(self, request: Request, answer: Answer | None = None) -> Any:
        """Send a request and wait for the response, applying any latency rules.

        Args:
            answer: A handler to use instead of the API server.
        """
        reply: Future[Any] = get_running_loop().create_future()
        half = self.latency.call / 2
        for rule in self.call_times:
            if (seconds := rule(request)) is not None:
                half = seconds / 2
                break
        self.clock.call_later(half, self._serve, request, reply, half, answer)
        return await reply

    def _serve(
        self, request: Request, reply: Future[Any], back: float, handler: Answer | None
    ) -> None:
        """Process a request unless a rule prevents it, and schedule the response."""
        if self.lost and self.lost.pop(id(request), None) is not None:
            return
        fate: Fate | None = None
        for rule in self.failing:
            if (fate := rule(request)) is not None:
                break
        handler = handler or request._answer or self.server.handle
        if self._runner is None:
            self._respond(request, reply, back, fate, handler)
        else:
            respond = partial(self._respond, request, reply, back, fate)
            self._runner(request, reply, handler, respond)

    def _respond(
        self, request: Request, reply: Future[Any], back: float, fate: Fate | None, handler: Answer
    ) -> None:
        """Run the handler first: if it raises to wait for a webhook, this call is repeated."""
        response: Any = None
        error: Exception | None = None
        if fate is None or fate.done:
            try:
                response = handler(request)
            except StatusError as refused:
                error = refused
        committed = error is None and request.verb not in READS
        if fate is not None:
            if not fate.done:
                self._record(request, fate.error)
                committed = False
            error, back = fate.error, back if fate.after is None else fate.after
        self.clock.call_later(back, settle, reply, response, error)
        if committed and request.type not in UNCOUNTED:
            self._count()

    def _record(self, request: Request, error: Exception) -> None:
        """Record a write that an injected error rejected."""
        trace = self.server.registry.trace
        if trace is None or request.verb in READS:
            return
        if isinstance(error, StatusError) and error.code != 504:
            trace.write(refusal(self.clock.time(), request, error))

    def _count(self) -> None:
        self.writes += 1
        if self.triggers:
            due = [act for count, act in self.triggers if count <= self.writes]
            self.triggers = [t for t in self.triggers if t[0] > self.writes]
            for act in due:
                act()

    def lose(self, requests: Iterable[Request]) -> None:
        """Drop these requests if they have not reached the server yet."""
        self.lost.update((id(request), request) for request in requests)

    # ---- watches

    def watch(self, type: type[Object], *, client: str = "", **more: Any) -> Watch:
        """Start a watch, unless a fault rejects it."""
        if len(self._open) >= self._prune_at:  # prune rarely, because there may be thousands
            self._open = {w: kind for w, kind in self._open.items() if w.ended is None}
            self._held = {w: due for w, due in self._held.items() if w.ended is None}
            self._prune_at = 2 * len(self._open) + 100
        error: Exception | None = None
        if any(rule(type) for rule in self.refusing):
            error = ConnectionRefusedError("connection refused")
        elif expired_version := self._expired.pop((client, type), 0):
            version = more.get("resource_version", "")
            if version and int(version) <= expired_version and not more.get("send_initial_events"):
                newest = self.server.store.revision
                error = Expired(f"too old resource version: {version} ({newest})")
        if error is not None:
            return self.refused(client, error)
        if self.bookmarks:
            watch = super().watch(type, client=client, **more)
        else:
            watch = Watch(self, client)
            ask = partial(self.server.subscribe, type, **more)
            self.clock.call_later(self.latency.call / 2, begin, watch, ask)
        self._open[watch] = type
        return watch

    def refused(self, client: str, error: Exception) -> Watch:
        """Return a watch that fails with the given error."""
        watch = Watch(self, client)
        self.clock.call_later(self.latency.call, end, watch, error)
        return watch

    def break_watches(self, which: WatchRule, *, expired: bool) -> int:
        """Close the matching watches and return how many there were."""
        broken = [(w, kind) for w, kind in self._open.items() if w.ended is None and which(kind)]
        for watch, kind in broken:
            if expired:
                self._expired[watch.client, kind] = self.server.store.revision
            end(watch, ConnectionResetError("connection reset by peer"))
        others = sum(wire.break_watches(which, expired=expired) for wire in self.beside)
        return len(broken) + others

    def stall_watches(self, which: WatchRule, until: float) -> int:
        """Hold back the events of the matching open watches, and return how many there are."""
        stalled = [w for w, kind in self._open.items() if w.ended is None and which(kind)]
        for watch in stalled:
            self.hold(watch, max(until, self._held.get(watch, until)))
        return len(stalled) + sum(wire.stall_watches(which, until) for wire in self.beside)

    def hold(self, watch: Watch, until: float) -> None:
        """Hold back a watch's events until the given time."""
        self._held[watch] = until

    def deliver(self, watch: Watch, batch: list[WatchEvent]) -> None:
        """Deliver a batch of events in order, after any injected delay."""
        if not (self.watch_times or self.doubling or self._held):
            hand_over(watch, batch)
            return
        kind, now = self._open[watch], self.clock.time()
        if any(rule(kind) for rule in self.doubling):
            batch = [event for event in batch for _ in range(2)]
        before = self._held.get(watch, -1.0)
        due = max(before, *(now + rule(kind) for rule in self.watch_times), now)
        if due > now or before >= now:
            self._held[watch] = due
            self.clock.call_at(due, hand_over, watch, batch, round(due - now, 9))
        else:
            self._held.pop(watch, None)
            hand_over(watch, batch)

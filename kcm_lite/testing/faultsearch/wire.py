"""The operator's connection, which records what the operator does and injects its faults."""

import math
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

from kcm_lite.api.errors import InternalError
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchClosed, WatchEvent
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.apiserver.transport import Latency, Watch, end, hand_over
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.wire import Answer, FaultyWire
from kcm_lite.testing.faultsearch.fields import ROUTINE, Ignored, classify
from kcm_lite.trace import ApiWrite

SAME_SYNC = 1.0
"""The seconds within which two writes probably belong to one sync."""

_REPEATED_CALLS = 3
"""How many calls of a method between two writes can fail. A polling operator makes thousands."""


class OperatorWire(FaultyWire):
    """The operator's own connection.

    Attributes:
        written: A description of each write that made progress. These are the crash points.
        progress_times: The time of each of those.
        write_times: The time and the kind, or the fake, of those and of the heartbeats.
        heartbeats: The other writes that changed an object, apart from Events and Leases.
        after_heartbeat: The numbers of the writes that directly followed one of those.
        kinds: The kinds that the operator or the workload has written. Only these are compared.
        watched: The resources that the current process has watched.
        own_writes: The resources in which the operator has made progress during this step.
        observed: The resources whose events have been sent to the operator during this step.
        process: Identifies the current process. It is None while the operator is down.
        crash: Kills the operator.
        crash_point: The number of the write at which `crash` is called.
        crash_before: Whether the crash follows the heartbeat before that write instead.
        crashed_at: The description of the last write before the crash, once that has happened.
        requests: The numbers of the writes that went to the API server, and not to a fake.
        calls: How many calls the operator has made to the fakes.
        failure_points: The numbers of the calls that are worth a failure.
        failure_point: The number of the call that fails.
        failed_call: The description of that write, or that call's method, once it has failed.
        hold_after_write: The resource whose events are held back once the operator writes to it.
        has_held: Whether any event has been held back.
        before_request: Called before the server handles a request. They can crash the operator.
    """

    def __init__(self, cluster: Cluster, latency: Latency, crash: Callable[[], None]) -> None:
        super().__init__(cluster.server, cluster.clock, latency=latency)
        self.ignored = Ignored(())
        self.written: list[str] = []
        self.progress_times: list[float] = []
        self.write_times: list[tuple[float, str]] = []
        self.heartbeats: set[str] = set()
        self.after_heartbeat: set[int] = set()
        self.kinds: set[str] = set()
        self.watched: set[str] = set()
        self.own_writes: set[str] = set()
        self.observed: set[str] = set()
        self.process: int | None = None
        self.crash_point, self.crash_before, self.crashed_at = 0, False, ""
        self.requests: set[int] = set()
        self.calls, self.failure_point, self.failed_call = 0, 0, ""
        self.failure_points: set[int] = set()
        self.hold_after_write, self.has_held = "", False
        self.before_request: list[Callable[[], None]] = []
        self.crash, self._records = crash, cluster.trace.records
        self._calls_since_write = Counter[str]()
        self._last_heartbeat: float | None = None
        self._error_point = math.inf
        self._update: tuple[Object | None, Object] | None = None
        self._holding = ""
        self._backlog: list[tuple[Watch, list[WatchEvent]]] = []

    def begin_step(self) -> None:
        """Forget what the operator did during the previous step."""
        self.own_writes, self.observed, self._last_heartbeat = set(), set(), None
        self._calls_since_write.clear()

    # ---- writes

    async def call(self, request: Request, answer: Answer | None = None) -> Any:
        """Send a request of the current process."""
        answer = answer or request._answer or self.server.handle
        handler = partial(self._record_write, self.process, answer)
        return await super().call(request, handler)

    def _record_write(self, sender: int | None, answer: Answer, request: Request) -> Any:
        if request.type.KIND not in ROUTINE:
            for callback in self.before_request:
                callback()
        if sender is None or sender != self.process:
            raise InternalError("the request was lost, because the operator has crashed")
        revision, position = self.server.store.revision, len(self._records)
        is_due = len(self.written) + 1 >= self._error_point and not self.failed_call
        if is_due and request.type.KIND not in ROUTINE:
            response = self._fail_if_it_makes_progress(answer, request)
        else:
            response = answer(request)
        if self.server.store.revision == revision or request.type.KIND in ROUTINE:
            return response
        self.kinds.add(request.type.KIND)
        resource = resource_of(request.type).name
        if not (is_heartbeat := self._is_heartbeat(resource, position)):
            self.own_writes.add(resource)
            self.requests.add(len(self.written) + 1)
            if resource == self.hold_after_write:
                self.hold_events(resource)
        self.record(request.type.KIND, _describe(request), is_heartbeat=is_heartbeat)
        return response

    def fail_write(self, number: int) -> None:
        """Answer this write with status 500."""

        def remember(registry: Registry, request: Request, new: Object, old: Object | None) -> None:
            self._update = old, new

        self._error_point, registry = number, self.server.registry
        verbs, subresources = frozenset({"update"}), frozenset({"", "status"})
        registry.plugins += (Plugin("Search", verbs, subresources=subresources, check=remember),)
        registry.chains.clear()

    def _fail_if_it_makes_progress(self, answer: Answer, request: Request) -> Any:
        """Fail as etcd would. Only then is it known whether a request is a counted write."""
        store, now = self.server.store, self.clock.now().timestamp()
        revision, on_change = store.revision, store.on_change

        def before_commit() -> None:
            if not self._update or classify(*self._update, self.ignored, now).progress:
                store.revision, self.failed_call = revision, _describe(request)
                raise InternalError("the search made this write fail")
            if on_change:
                on_change()

        store.on_change, self._update = before_commit, None
        try:
            return answer(request)
        finally:
            if store.revision == revision:
                store.on_change = on_change

    def record(self, kind: str, description: str, *, is_heartbeat: bool) -> None:
        """Count a write to the cluster or to a fake, and crash the operator if that is due."""
        self.write_times.append((self.clock.time(), kind))
        if is_heartbeat:
            self.heartbeats.add(description)
            self._last_heartbeat = self.clock.time()
            is_crash_point = self.crash_before and len(self.written) + 1 == self.crash_point
        else:
            self._record_progress(description)
            is_crash_point = not self.crash_before and len(self.written) == self.crash_point
        if is_crash_point and not self.crashed_at:
            self.crashed_at = description
            self.crash()

    def _is_heartbeat(self, resource: str, position: int) -> bool:
        records, now = self._records[position:], self.clock.now().timestamp()
        writes = [w for w in records if isinstance(w, ApiWrite) and w.resource == resource]
        changes = (classify(write.old, write.new, self.ignored, now) for write in writes)
        return bool(writes) and not any(change.progress for change in changes)

    def _record_progress(self, description: str) -> None:
        self.written.append(description)
        self._calls_since_write.clear()
        self.progress_times.append(self.clock.time())
        heartbeat, self._last_heartbeat = self._last_heartbeat, None
        if heartbeat is not None and self.clock.time() - heartbeat < SAME_SYNC:
            self.after_heartbeat.add(len(self.written))

    # ---- calls to fakes

    def begin_call(self, method: str) -> int:
        """Count a call and return its number, or raise `ConnectionError` if that is due."""
        self.calls += 1
        if self.calls == self.failure_point:
            self.failed_call = method
            raise ConnectionError(f"the search made this call of {method} fail")
        self._calls_since_write[method] += 1
        if self._calls_since_write[method] <= _REPEATED_CALLS:
            self.failure_points.add(self.calls)
        return self.calls

    # ---- watches

    def watch(self, type: type[Object], *, client: str = "", **more: Any) -> Watch:
        """Start a watch of the current process."""
        self.watched.add(resource_of(type).name)
        return super().watch(type, client=client, **more)

    def deliver(self, watch: Watch, batch: list[WatchEvent]) -> None:
        """Deliver a batch of events, or hold it back."""
        resource = resource_of(self._open[watch]).name
        if any(event.type != "BOOKMARK" for event in batch):
            self.observed.add(resource)
            self.has_held |= resource == self._holding
        if resource == self._holding:
            self._backlog.append((watch, batch))
        else:
            super().deliver(watch, batch)

    def hold_events(self, resource: str) -> None:
        """Hold back the events of a resource, in open watches and in new ones."""
        self._holding = resource

    def release_events(self) -> None:
        """Deliver the events that were held back."""
        for watch, batch in self._stop_holding():
            hand_over(watch, batch)

    def discard_events(self) -> None:
        """End the affected watches normally, and forget the history that they have not sent."""
        resource, store = self._holding, self.server.store
        self._stop_holding()
        for table in store.tables.values():
            if table.resource.name == resource:
                table.history.clear()
                table.forgotten = store.revision
        for watch, kind in self._open.items():
            if resource_of(kind).name == resource:
                end(watch, WatchClosed())

    def _stop_holding(self) -> list[tuple[Watch, list[WatchEvent]]]:
        backlog, self._backlog = self._backlog, []
        self._holding = self.hold_after_write = ""
        return backlog


def _describe(request: Request) -> str:
    name = request.name
    if isinstance(request.body, Object):
        name = name or request.body.metadata.name or request.body.metadata.generate_name
    target = "/".join(filter(None, (request.type.KIND, name, request.subresource)))
    return f"{request.verb} {target}"

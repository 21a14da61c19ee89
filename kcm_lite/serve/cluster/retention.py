"""Discard old data, so that a server's memory levels off. Simulations keep everything."""

import asyncio
from collections import OrderedDict, deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from kcm_lite.api.codec.serial import encode_plan, struct_decoder
from kcm_lite.api.core import Event
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import object_key
from kcm_lite.api.objects.frozen import freeze_plans
from kcm_lite.api.objects.memo import clear_caches
from kcm_lite.api.objects.paths import attribute_names
from kcm_lite.api.request import Request, WatchEvent
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.apiserver.plugins.chain import forget_kind
from kcm_lite.apiserver.requests.paging import check_snapshot
from kcm_lite.apiserver.server import APIServer, route
from kcm_lite.apiserver.store import Store, Table, commit
from kcm_lite.clock import Clock
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite, Record

EVENT_TTL = 3600.0
"""Simulated seconds from the last write of an Event to its deletion, as in kube-apiserver."""

MAX_HISTORY_BYTES = 16 << 20
"""The approximate serialized size of the recent writes to keep, across all kinds."""

MIN_HISTORY = 100
"""The number of changes that each kind keeps regardless of size, as in upstream's watch cache."""

PERIOD = 1.0
"""Real seconds between compactions."""

SNAPSHOT_PERIOD = 60.0
"""Real seconds between compactions. In simulated time, a list could expire between two pages."""

PERIODS_KEPT = 5
"""A snapshot lasts five to six minutes. Upstream's lasts five to ten."""

_SAMPLES = 17  # a prime, so that writes that repeat in a short cycle are rarely sampled in step
_RECORD_BYTES = 200


def expire_events(server: APIServer, clock: Clock) -> None:
    """Delete each Event an hour after its last write."""
    table, deadlines = server.store.tables[Event], OrderedDict[str, float]()

    def on_event(change: WatchEvent) -> None:
        key = object_key(change.object)
        deadlines.pop(key, None)
        if change.type != "DELETED":
            deadlines[key] = clock.time() + EVENT_TTL

    async def expire() -> None:
        while True:
            key, deadline = next(iter(deadlines.items()), ("", clock.time() + EVENT_TTL))
            if (remaining := deadline - clock.time()) > 1e-6:  # less might not advance the clock
                await clock.sleep(remaining, background=True)
            else:  # upstream uses an etcd lease, which bypasses admission and finalizers
                commit(server.store, table, key, table.objects[key], None)

    server.subscribe(Event, on_event)
    clock.call_soon(lambda: clock.spawn(expire(), name="event-ttl"))  # only if the clock ever runs


class _Batch(NamedTuple):
    """The writes between two compactions, the last of which has the version ``revision``."""

    revision: int
    records: int
    size: int


class Compactor:
    """Limits the size of the trace and the watch history, which hold old versions of objects.

    The limit is a size rather than an age, because simulated time can jump by hours between a
    client's list and its watch.
    """

    def __init__(self, cluster: Cluster, max_records: int) -> None:
        self._cluster, self._store = cluster, cluster.server.store
        self._records, self._max_records = cluster.trace.records, max_records
        self._batches: deque[_Batch] = deque()
        self._counted = self._size = self._discarded = 0

    async def run(self) -> None:
        """Compact periodically until the task is cancelled."""
        while True:
            await asyncio.sleep(PERIOD)
            self.compact()

    def compact(self) -> None:
        """Discard the oldest writes that exceed the limits, except those since the last call."""
        if not (new := self._records[self._counted :]):
            return
        self._batches.append(_Batch(self._store.revision, len(new), _estimate_size(new)))
        self._counted += len(new)
        self._size += self._batches[-1].size
        revision = 0
        while len(self._batches) > 1 and (
            self._size > MAX_HISTORY_BYTES or self._counted > self._max_records
        ):
            oldest = self._batches.popleft()
            self._cluster.trace._discard_oldest(oldest.records)
            self._counted -= oldest.records
            self._size -= oldest.size
            self._discarded += oldest.size
            revision = oldest.revision
        if revision:
            for table in self._store.tables.values():
                _discard_history(table, revision)
            self._release_deleted_kinds(revision)
        if self._discarded > MAX_HISTORY_BYTES:  # rarely, because the caches save much work
            self._discarded = 0
            clear_caches()

    def _release_deleted_kinds(self, revision: int) -> None:
        """Drop the tables and classes of deleted CRDs that were last used before ``revision``."""
        tables, cluster = self._store.tables, self._cluster
        used = {*cluster.informers.informers, *(r.type for r in cluster.server.kinds)}
        for kind, table in list(tables.items()):
            if kind in used or table.resource._served is None or table.watchers:
                continue
            if not table.history or int(table.history[-1][0].resource_version) <= revision:
                del tables[kind], BY_TYPE[kind]
                with suppress(KeyError):  # a strategy is built on first use
                    del STRATEGIES[kind]
                freeze_plans.pop(kind, None)
                forget_kind(cluster.server.registry, kind)
                # These are keyed by class, and quick to fill again.
                for cached in (route, struct_decoder, encode_plan, attribute_names):
                    cached.cache_clear()


def _discard_history(table: Table, revision: int) -> None:
    history = table.history
    while len(history) > MIN_HISTORY and int(history[0][0].resource_version) <= revision:
        table.forgotten = int(history.popleft()[0].resource_version)


def _estimate_size(records: Sequence[Record]) -> int:
    """Estimate the serialized size of records from a sample, because there may be thousands."""
    count = min(_SAMPLES, len(records))
    sample = (records[i * len(records) // count] for i in range(count))
    bodies = [(r.new or r.old, r.patch, r.message) for r in sample if isinstance(r, ApiWrite)]
    return len(records) * (_RECORD_BYTES + _size_of(bodies) // count)


def _size_of(value: Any) -> int:
    """Return roughly the length of a value as JSON. Unlike an encoder, this accepts any value."""
    size, pending = 0, [value]
    while pending:
        match item := pending.pop():
            case str() | bytes():
                size += len(item)
            case msgspec.Struct():
                pending += msgspec.structs.astuple(item)
            case Mapping():
                pending += (*item, *item.values())
            case list() | tuple():
                pending += item
        size += 8
    return size


class Snapshots:
    """Expires the snapshots that paginated lists read, as the compaction of etcd does."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._revisions = deque([0], maxlen=PERIODS_KEPT + 1)

    async def run(self) -> None:
        """Compact periodically until the task is cancelled."""
        while True:
            await asyncio.sleep(SNAPSHOT_PERIOD)
            # Upstream records each compaction in etcd, so snapshots expire in an idle cluster too.
            self._store.revision += 1
            self._revisions.append(self._store.revision)

    def check(self, request: Request) -> None:
        """Check that the snapshot of a list still exists.

        Raises:
            Expired: The snapshot was compacted.
        """
        if request.verb in ("list", "deletecollection"):
            check_snapshot(self._store, request, self._revisions[0])

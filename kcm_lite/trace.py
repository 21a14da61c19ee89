"""The trace: an append-only log of typed records that describe everything in a run.

Components in every layer write to the trace. Figures, tables, explanations, reports and tests only
read it. Records refer directly to the immutable API objects, so nothing is copied.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import cache
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import msgspec

if TYPE_CHECKING:
    from kcm_lite.api.meta import Object


class Record(msgspec.Struct, frozen=True, gc=False):
    """The base class of trace records. ``t`` is the clock time in seconds."""

    t: float


class ApiWrite(Record, frozen=True, gc=False):
    """A write request that reached the API server, whether it was accepted or rejected.

    Writes are recorded in commit order.
    """

    agent: str  # the caller: "replicaset-controller", "kubelet", "user"
    verb: str  # create, update, patch, delete
    resource: str  # "pods", "replicasets"
    subresource: str  # "", "status", "scale", "binding"
    namespace: str
    name: str  # the generateName prefix if such a create was rejected
    code: int  # HTTP status code
    message: str = ""  # the error message, if the request was rejected
    old: Object | None = None  # the object before the write; None if it did not exist
    new: Object | None = None  # the object after the write; None if deleted or rejected
    patch: Any = None  # the body of a patch
    options: Any = None  # DeleteOptions of a delete


class Delivery(Record, frozen=True, gc=False):
    """A watch event that reached a client's cache."""

    client: str
    type: str  # ADDED, MODIFIED, DELETED, BOOKMARK
    resource: str
    key: str
    resource_version: str
    lag: float = 0.0  # seconds from commit to delivery


class QueueOp(Record, frozen=True, gc=False):
    """A work queue operation."""

    queue: str
    op: str  # add, get, done, add_after, add_rate_limited, forget, shut_down
    key: Any
    delay: float = 0.0
    depth: int = 0


class SyncStart(Record, frozen=True, gc=False):
    """A worker started syncing a key."""

    controller: str
    worker: int
    key: Any


class SyncEnd(Record, frozen=True, gc=False):
    """A worker finished syncing a key. ``error`` is empty on success."""

    controller: str
    worker: int
    key: Any
    error: str = ""


class ExpectationChange(Record, frozen=True, gc=False):
    """A change in the number of creations and deletions that a controller expects for a key."""

    controller: str
    key: str
    op: str  # expect, raise, creation_observed, deletion_observed, delete, expired
    add: int
    dele: int


class Decision(Record, frozen=True, gc=False):
    """A controller's decision and the reason for it, as reported by `explain`."""

    controller: str
    key: str  # the object being reconciled
    what: str  # "victim", "batch", "requeue", "adopt", "release", ...
    subject: str  # the key of the chosen object
    reason: str  # one sentence
    data: Any = None


class Note(Record, frozen=True, gc=False):
    """An external event that affected the cluster, such as a scenario action, fault or crash."""

    source: str  # "scenario", "fault", "panic", "cluster"
    text: str
    data: Any = None


class Refusal(Record, frozen=True, gc=False):
    """A user action that was rejected by the API server or by kubectl's client-side checks."""

    where: str  # the location in the scenario, such as "actions[2]"
    action: str  # "create", "scale"
    code: int  # HTTP status code; 0 if no request was sent
    reason: str  # "Forbidden", "NotFound"; "" if no request was sent
    message: str
    text: str  # what kubectl prints
    _key: tuple[str, str, str, str] | None = None  # identifies a rejected manifest
    _is_unsupported: bool = False  # whether the object's kind lacks the command


type GroupKey = Callable[[Any], Hashable]

_INDEXED_FIELDS: dict[type[Record], tuple[str, ...]] = {
    ApiWrite: ("resource", "namespace", "name"),
    Decision: ("key",),
}
"""The fields that `Trace.of` looks up in an index. It compares the others record by record."""

_key_of_fields = cache(attrgetter)  # an index is found by the identity of its function


class _Groups:
    """The records of a growing list, grouped by a function."""

    __slots__ = ("groups", "key", "last", "read")

    def __init__(self, key: GroupKey) -> None:
        self.key = key
        self.groups = defaultdict[Hashable, list[Any]](list)
        self.read = 0
        self.last: Record | None = None

    def of(self, records: Sequence[Record]) -> Mapping[Hashable, Sequence[Any]]:
        """Add the records that are new since the last call, and return all groups."""
        read, key = self.read, self.key
        if not 0 < read <= len(records) or records[read - 1] is not self.last:
            self.groups, read = defaultdict(list), 0  # the user may have removed some records
        groups = self.groups
        self.read = 0  # if Ctrl-C interrupts the loop, the next call starts over
        for record in records[read:]:
            groups[key(record)].append(record)
        self.read, self.last = len(records), records[-1] if records else None
        return groups


class Trace:
    """The log of a run.

    Attributes:
        records: The records, oldest first. This list is append-only.
        detail: Set to False in large runs to omit high-volume records (deliveries, queue
            operations, syncs, expectations and decisions). Writes and notes are still recorded.
    """

    __slots__ = ("_by_type", "_indexes", "detail", "records", "write")

    def __init__(self, *, detail: bool = True) -> None:
        self.records: list[Record] = []
        self.detail = detail
        self.write = self.records.append
        self._by_type = _Groups(type)
        self._indexes: dict[tuple[type[Record], GroupKey], _Groups] = {}

    def of[R: Record](self, kind: type[R], /, **equal: Any) -> Iterator[R]:
        """Yield the records of one type whose fields equal the given values, oldest first."""
        indexed = [name for name in _INDEXED_FIELDS.get(kind, ()) if type(equal.get(name)) is str]
        values = tuple(map(equal.pop, indexed))
        position = 0
        while True:  # the caller can advance the cluster between two records
            if indexed:
                groups = self._grouped(kind, _key_of_fields(*indexed))
                candidates = groups.get(values if len(values) > 1 else values[0], ())
            else:
                candidates = self._by_type.of(self.records).get(kind, ())
            found, position = candidates[position:], len(candidates)
            if not found:
                return
            for name, value in equal.items():
                found = [record for record in found if getattr(record, name) == value]
            yield from found

    def _grouped[R: Record](self, kind: type[R], key: GroupKey) -> Mapping[Any, Sequence[R]]:
        """Return the records of one type by a key, reading only those that are new.

        The trace keeps an index for each function, so pass one that is defined only once.
        """
        if (kind, key) not in self._indexes:
            self._indexes[kind, key] = _Groups(key)
        return self._indexes[kind, key].of(self._by_type.of(self.records).get(kind, ()))

    def _discard_oldest(self, count: int) -> None:
        """Free the memory of the oldest records, to which the indexes also refer."""
        del self.records[:count]
        self._by_type, self._indexes = _Groups(type), {}

"""Work out who owns an object's fields from its earlier writes, once a client needs to know.

A real API server updates ``metadata.managedFields`` at every write, which would double the cost of
a sandbox. Ownership only matters to a client that names a field manager::

    POST  configmaps                                 {"data": {"color": "red"}}   # not tracked
    PATCH configmaps/a?fieldManager=me&force=false   {"data": {"color": "blue"}}  # 409

Before the second request, the journal replays the first one from the trace, and so finds that
another manager owns ``color``. After a write has stored the entries, the server keeps them current.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any, NamedTuple

from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.apply.fieldmanager import FieldManager, record_scaling
from kcm_lite.apiserver.auth.rbac import GROUP
from kcm_lite.apiserver.registry import Registry, key_of
from kcm_lite.apiserver.requests.strategies import kind_strategy
from kcm_lite.sim.engine.fieldowners import manager_name
from kcm_lite.trace import ApiWrite, Trace

type Entries = tuple[Any, ...]


class UnstoredGrant(NamedTuple):
    """A role or a binding from a dry run, or from a create whose name was taken."""

    time: float
    request: Request
    obj: Object


class Journal:
    """The ownership of the objects that have no ``managedFields``. All keys are UIDs."""

    def __init__(self, registry: Registry, trace: Trace) -> None:
        self._registry = registry
        self._records = trace.records
        self._records_read = 0
        self._creations: dict[str, Request] = {}
        self._not_replayed: dict[str, list[ApiWrite]] = {}
        self._entries: dict[str, Entries] = {}
        self.unstored_grants: list[UnstoredGrant] = []  # for `missing_permissions`

    def created(self, request: Request, obj: Object) -> None:
        """Keep the body of a create, because its client does not own what admission has added."""
        self._creations[obj.metadata.uid] = replace(request, _answer=None, _manifest=None)

    def not_stored(self, request: Request, obj: Object) -> None:
        """Keep a role or a binding that the trace lacks, because RBAC would still check it."""
        if f"{GROUP}/v1" == request.type.API_VERSION and not request.verb.startswith("delete"):
            grant = UnstoredGrant(self._registry.clock.time(), request, obj)
            self.unstored_grants.append(grant)

    @contextmanager
    def tracking(self, request: Request) -> Iterator[None]:
        """Give the object of a write its ``managedFields``, as if it had always had them."""
        objects = self._registry.store.tables[request.type].objects
        key = key_of(request.namespace, request.name)
        stored = objects.get(key)
        if stored is None or stored.metadata.managed_fields:
            yield
            return
        tracked = objects[key] = _with_entries(stored, self._entries_of(stored))
        try:
            yield
        finally:
            if objects.get(key) is tracked:  # nothing was stored, so watchers have seen no change
                objects[key] = stored

    def _entries_of(self, obj: Object) -> Entries:
        for record in self._records[self._records_read :]:
            if isinstance(record, ApiWrite) and record.new and record.new is not record.old:
                self._not_replayed.setdefault(record.new.metadata.uid, []).append(record)
        self._records_read = len(self._records)
        uid = obj.metadata.uid
        entries = self._entries.get(uid, ())
        for write in self._not_replayed.pop(uid, ()):
            entries = self._replay(write, entries)
        self._entries[uid] = entries
        return entries

    def _replay(self, write: ApiWrite, entries: Entries) -> Entries:
        """Return the entries after a write."""
        old, new = write.old, write.new
        assert new is not None
        if new.metadata.managed_fields or (old and old.metadata.managed_fields):
            return new.metadata.managed_fields  # it was tracked, and a client may have reset them
        if write.verb.startswith("delete") or write.subresource in ("binding", "eviction"):
            return entries  # the server makes these changes, so nobody owns them
        clock = self._registry.clock
        time = clock.now() - timedelta(seconds=clock.time() - write.t)
        writer = Request(
            verb=write.verb,
            type=type(new),
            subresource=write.subresource,
            field_manager=manager_name(write.agent),
        )
        if old is None:
            if creation := self._creations.pop(new.metadata.uid, None):
                new = kind_strategy(creation).default(creation.body)
            return FieldManager(writer, time).update(None, new).metadata.managed_fields
        old = _with_entries(old, entries)
        if write.subresource == "scale":
            return record_scaling(writer, old, new, time).metadata.managed_fields
        return FieldManager(writer, time).update(old, new).metadata.managed_fields


def _with_entries(obj: Object, entries: Entries) -> Object:
    return replace(obj, metadata=replace(obj.metadata, managed_fields=entries))

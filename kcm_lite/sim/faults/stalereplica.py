"""A lagging API server replica, for the ``staleCache`` fault.

Lists return the state at an earlier ``resourceVersion``, and watches deliver no events until the
replica catches up. All other requests go to the up-to-date server, so writes based on stale reads
are rejected as in a real cluster. The replica rejects streaming lists, because they wait for it to
catch up and would never return stale data.
"""

from collections.abc import Iterable
from typing import Any

from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import Object
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.requests.paging import rewind
from kcm_lite.apiserver.store import Store, selects
from kcm_lite.apiserver.transport import Watch
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.trace import ApiWrite, Record

STREAMED = (
    'ListOptions.meta.k8s.io "" is invalid: sendInitialEvents: Forbidden: '
    "sendInitialEvents is forbidden for watch unless the WatchList feature gate is enabled"
)


def version_at(store: Store, records: Iterable[Record], when: float) -> int:
    """Return the store's ``resourceVersion`` at an earlier time, using the writes in the trace."""
    version = store.revision
    for record in reversed(list(records)):
        if record.t <= when:
            break
        if isinstance(record, ApiWrite) and record.old is not record.new:
            version = min(version, _version(store, record) - 1)
    return version


def _version(store: Store, write: ApiWrite) -> int:
    """Return the ``resourceVersion`` that a write produced."""
    if write.new is not None:
        return int(write.new.metadata.resource_version)
    assert write.old is not None
    table = store.tables[resource_of(write.old).type]
    for event, _ in reversed(table.history):
        if event.type == "DELETED" and event.object.metadata.uid == write.old.metadata.uid:
            return int(event.resource_version)
    return store.revision


class OlderReplica:
    """A ``Transport`` that serves one manager's lists and watches from a lagging replica.

    Args:
        wire: The connection to the up-to-date API server.
        version: The ``resourceVersion`` at which the replica is frozen.
        until: When the replica catches up.
    """

    def __init__(self, wire: FaultyWire, version: int, until: float) -> None:
        self.wire, self.version, self.until = wire, version, until

    async def call(self, request: Request) -> Any:
        """Send a request; lists are answered by the replica."""
        stale = request.verb == "list" and self.wire.clock.time() < self.until
        return await self.wire.call(request, self._list if stale else None)

    def _list(self, request: Request) -> ObjectList[Object]:
        labels, fields = request.label_selector, request.field_selector
        if fields is not None:
            fields.check(request.type)
        objects = rewind(self.wire.server.store.tables[request.type], self.version)
        items = (objects[key] for key in sorted(objects))
        chosen = tuple(obj for obj in items if selects(request.namespace, labels, fields, obj))
        return ObjectList(chosen, str(self.version))

    def watch(self, type: type[Object], *, client: str = "", **more: Any) -> Watch:
        """Start a watch that delivers no events until the replica catches up."""
        if self.wire.clock.time() >= self.until:
            return self.wire.watch(type, client=client, **more)
        if more.get("send_initial_events"):
            return self.wire.refused(client, Invalid(STREAMED))
        watch = self.wire.watch(type, client=client, **more)
        self.wire.hold(watch, self.until)
        return watch

# Generated from book/kubernetes/05_api_server.ipynb by tools/tangle.py; edit it there.

"""The object store, which assigns a resource version to every change and notifies watchers.

See: chapter *The API server*; upstream ``k8s.io/apiserver/pkg/storage``.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.api.errors import Expired, Invalid
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.request import INITIAL_EVENTS_END, WatchEvent
from kcm_lite.api.scheme import BY_TYPE, RESOURCES, Resource
from kcm_lite.apiserver.history import changes_after

# %% book/kubernetes/05_api_server.ipynb#f05920c4
# A callback that receives watch events one at a time, in resource version order.
Sink = Callable[[WatchEvent], None]


# %% book/kubernetes/05_api_server.ipynb#2f8b8b3f
@dataclass(slots=True)
class Table:
    """The objects of one kind, and their recent changes.

    Attributes:
        objects: The objects, keyed by ``namespace/name``, or by name if cluster-scoped.
        history: Recent changes, oldest first, as pairs of the event and the previous object.
        forgotten: The resource version of the last change that was dropped from ``history``.
        watchers: The active watchers. The tuple is immutable so that a sink can safely
            cancel its own watch.
    """

    resource: Resource
    history: deque[tuple[WatchEvent, Object | None]]
    objects: dict[str, Object] = field(default_factory=dict)
    forgotten: int = 0
    watchers: tuple[Watcher, ...] = ()


class Tables(dict[type[Object], Table]):
    """The tables, keyed by kind. A kind that is registered later gets a table on first use."""

    def __init__(self, history: int | None) -> None:
        self.history = history
        for resource in RESOURCES:
            self[resource.type]

    def __missing__(self, kind: type[Object]) -> Table:
        table = self[kind] = Table(BY_TYPE[kind], deque(maxlen=self.history))
        return table


@dataclass(slots=True)
class Store:
    """All tables, and the resource version counter that they share.

    Attributes:
        on_change: A callback that runs once, at the next change.
    """

    tables: dict[type[Object], Table]
    revision: int = 0
    on_change: Callable[[], object] | None = None


def new_store(*, history: int | None = 10_000) -> Store:
    """Return an empty store that remembers ``history`` changes of each kind."""
    return Store(Tables(history))


# %% book/kubernetes/05_api_server.ipynb#1511a6da
def commit(store: Store, table: Table, key: str, old: Object | None, new: Object | None) -> Object:
    """Store ``new`` under ``key``, or remove the object if ``new`` is None, and notify watchers.

    Returns:
        The stored object, or the last state of a removed one, with the new resource version.
    """
    store.revision += 1
    version = str(store.revision)
    if store.on_change is not None:  # such as a task that pauses while the store is idle
        callback = store.on_change
        store.on_change = None
        callback()

    if new is None:
        assert old is not None
        obj = replace(old, metadata=replace(old.metadata, resource_version=version))
        del table.objects[key]
        event = WatchEvent("DELETED", obj, version)
    else:
        new = frozen(new, old)  # all readers share it, so its maps and lists become read-only
        obj = replace(new, metadata=replace(new.metadata, resource_version=version))
        table.objects[key] = obj
        event = WatchEvent("ADDED" if old is None else "MODIFIED", obj, version)

    # A full history drops its oldest event, so no watch can resume from before that one.
    history = table.history
    if len(history) == history.maxlen:
        oldest_event, _ = history[0]
        table.forgotten = int(oldest_event.resource_version)
    history.append((event, old))

    for watcher in table.watchers:
        if watcher.selective:
            send_filtered(watcher, event, old)
        else:
            watcher.sink(event)
    return obj


# %% book/kubernetes/05_api_server.ipynb#85bba96e
@dataclass(slots=True, eq=False)
class Watcher:
    """A subscription to the changes of one kind, with optional filters."""

    sink: Sink
    namespace: str
    labels: Any  # has matches(labels), or None
    fields: Any  # has matches(obj), or None
    bookmarks: bool
    selective: bool = field(init=False)

    def __post_init__(self) -> None:
        self.selective = bool(self.namespace or self.labels or self.fields)


def selects(namespace: str, labels: Any, fields: Any, obj: Object) -> bool:
    """Whether an object matches the namespace and both selectors. Empty filters match all."""
    meta = obj.metadata
    return (
        (not namespace or meta.namespace == namespace)
        and (labels is None or labels.matches(meta.labels))
        and (fields is None or fields.matches(obj))
    )


def send_filtered(watcher: Watcher, event: WatchEvent, old: Object | None) -> None:
    """Filter an event for a watcher. An object that stops matching is reported as DELETED."""
    namespace, labels, fields = watcher.namespace, watcher.labels, watcher.fields
    if namespace and event.object.metadata.namespace != namespace:
        return  # fast path: with many watchers, most are for other namespaces
    before = old is not None and selects(namespace, labels, fields, old)
    if event.type == "DELETED":
        if before:
            watcher.sink(event)
        return
    after = selects(namespace, labels, fields, event.object)
    if after:
        watcher.sink(event if before else replace(event, type="ADDED"))
    elif before and old is not None:
        deleted = replace(
            old, metadata=replace(old.metadata, resource_version=event.resource_version)
        )
        watcher.sink(replace(event, type="DELETED", object=deleted))


# %% book/kubernetes/05_api_server.ipynb#a2ac5d07
def listing(
    table: Table, namespace: str = "", labels: Any = None, fields: Any = None
) -> list[Object]:
    """Return the matching objects, sorted by key."""
    objects = (table.objects[key] for key in sorted(table.objects))
    return [obj for obj in objects if selects(namespace, labels, fields, obj)]


# %% book/kubernetes/05_api_server.ipynb#cd5f18b6
def subscribe(
    store: Store,
    table: Table,
    sink: Sink,
    *,
    namespace: str = "",
    resource_version: str = "",
    label_selector: Any = None,
    field_selector: Any = None,
    send_initial_events: bool = False,
    bookmarks: bool = False,
) -> Callable[[], None]:
    """Start a watch that sends events to ``sink``, and return a function that cancels it.

    Without a resource version, or with "0", the watch starts with an ADDED event for each existing
    object. With any other, it replays the changes after that version. ``send_initial_events``
    always sends the existing objects, followed by a BOOKMARK that marks the end of the list.

    Raises:
        Expired: ``resource_version`` is older than the retained history.
        Invalid: ``resource_version`` is malformed.
        BadRequest: The field selector uses a field that this kind does not support.
    """
    if field_selector is not None:
        field_selector.check(table.resource.type)
    watcher = Watcher(sink, namespace, label_selector, field_selector, bookmarks)
    if send_initial_events or resource_version in ("", "0"):
        for obj in listing(table, namespace, label_selector, field_selector):
            sink(WatchEvent("ADDED", obj, obj.metadata.resource_version))
        if send_initial_events:
            bookmark(store, table, watcher, {INITIAL_EVENTS_END: "true"})
    else:
        replay(table, watcher, parse_version(table, resource_version))
    table.watchers += (watcher,)

    def cancel() -> None:
        if watcher in table.watchers:
            index = table.watchers.index(watcher)
            table.watchers = table.watchers[:index] + table.watchers[index + 1 :]

    return cancel


# %% book/kubernetes/05_api_server.ipynb#7d28aaaf
def parse_version(table: Table, text: str) -> int:
    """Return a resource version as a number.

    Raises:
        Invalid: The string is not an unsigned integer.
    """
    if text.isascii() and text.isdigit():
        return int(text)
    where = f'{table.resource.group_resource} "" is invalid: resourceVersion'
    why = f"strconv.ParseUint: parsing {quote(text)}: invalid syntax"
    raise Invalid(f"{where}: Invalid value: {quote(text)}: {why}")


def replay(table: Table, watcher: Watcher, version: int) -> None:
    """Send a watcher the changes after ``version``.

    Raises:
        Expired: Some of those changes are no longer in the history.
    """
    if version < table.forgotten:
        raise Expired(f"too old resource version: {version} ({table.forgotten})")
    for event, old in changes_after(table.history, version):
        send_filtered(watcher, event, old)


# %% book/kubernetes/05_api_server.ipynb#c934f372
def new_bookmark(store: Store, table: Table, notes: dict[str, str]) -> WatchEvent:
    """Return a bookmark for the current resource version, with ``notes`` as its annotations."""
    version = str(store.revision)
    meta = ObjectMeta(resource_version=version, annotations=notes)
    return WatchEvent("BOOKMARK", table.resource.type(metadata=meta), version)


def bookmark(store: Store, table: Table, watcher: Watcher, notes: dict[str, str]) -> None:
    """Send a bookmark to one watcher, with ``notes`` as its annotations."""
    watcher.sink(new_bookmark(store, table, notes))


def send_bookmarks(store: Store) -> None:
    """Send a bookmark to every watcher that enabled them, sharing one event per kind."""
    for kind in store.tables.values():
        if watchers := [watcher for watcher in kind.watchers if watcher.bookmarks]:
            event = new_bookmark(store, kind, {})
            for watcher in watchers:
                watcher.sink(event)

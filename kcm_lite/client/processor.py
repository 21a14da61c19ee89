# Generated from book/kubernetes/07_informers.ipynb by tools/tangle.py; edit it there.

"""An informer's event handlers, and the FIFO that updates its cache and notifies them.

See: chapter *Informers*; client-go ``sharedProcessor`` and ``the_real_fifo.go``.
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.request import WatchEvent
from kcm_lite.client.cache import Indexer, Tombstone, last_state

# %% book/kubernetes/07_informers.ipynb#a4434bf1
T = TypeVar("T", bound=Object)

OnAdd = Callable[[T, bool], object]
OnUpdate = Callable[[T, T], object]
OnDelete = Callable[[T | Tombstone[T]], object]


# %% book/kubernetes/07_informers.ipynb#dbdf4253
@dataclass(slots=True, eq=False)
class Registration(Generic[T]):
    """One subscriber of a shared informer.

    Attributes:
        on_add: Called with an object that was added to the cache, and a flag that is true if the
            object came from the initial list, or was already cached at registration.
        on_update: Called with the old and new objects, which are identical during a resync. Their
            UIDs differ if the informer missed a deletion and re-creation.
        on_delete: Called with the object's final state, or a tombstone if that state is unknown.
        resync: The resync period in seconds, or 0 to disable resyncs.
        due: When the next resync is due.
        synced: Set once the initial list has been delivered.
        syncing: Whether this subscriber receives updates with an unchanged ``resourceVersion``.
        owner: If set, deliver only orphans and objects controlled by an owner of this kind.
        needs: If set, deliver events only while this other cache is not empty.
    """

    on_add: OnAdd[T] | None
    on_update: OnUpdate[T] | None
    on_delete: OnDelete[T] | None
    resync: float
    due: float
    synced: asyncio.Event
    syncing: bool = True
    owner: str = ""
    needs: Indexer[Any] | None = None

    def has_synced(self) -> bool:
        """Return whether this subscriber has received the entire initial list."""
        return self.synced.is_set()


# %% book/kubernetes/07_informers.ipynb#6d0e2439
Registrations = tuple[Registration[T], ...]


class SharedProcessor(Generic[T]):
    """The subscribers of one informer (``sharedProcessor``).

    Handlers run in registration order as soon as a batch arrives. They should only record the
    event, for example by enqueuing a key, and return. An exception in a handler aborts the run, as
    a panic does upstream.
    """

    def __init__(self) -> None:
        self.registrations: Registrations[T] = ()
        self.synced = asyncio.Event()


def owner_kind(obj: Object) -> str:
    """Return the kind of an object's controlling owner, or an empty string for an orphan."""
    ref = controller_of(obj)
    return "" if ref is None else ref.kind


def subscribers_for(registrations: Registrations[T], owner: str) -> list[Registration[T]]:
    """Return the subscribers to notify about an object controlled by the kind ``owner``."""
    return [
        each
        for each in registrations
        if (not owner or not each.owner or each.owner == owner)
        and (each.needs is None or each.needs.items)
    ]


def notify_added(registrations: Registrations[T], obj: T, initial: bool) -> None:
    """Notify subscribers that an object was added to the cache."""
    for registration in subscribers_for(registrations, owner_kind(obj)):
        if registration.on_add is not None:
            registration.on_add(obj, initial)


def notify_updated(registrations: Registrations[T], old: T, new: T) -> None:
    """Notify subscribers of an update.

    If the ``resourceVersion`` is unchanged, notify only those that are resyncing.
    """
    changed = old.metadata.resource_version != new.metadata.resource_version
    kind = owner_kind(new)
    if old.metadata.owner_references is not new.metadata.owner_references:
        kind = kind if kind == owner_kind(old) else ""  # notify both owners' controllers
    for registration in subscribers_for(registrations, kind):
        if registration.on_update is not None and (changed or registration.syncing):
            registration.on_update(old, new)


def notify_deleted(registrations: Registrations[T], obj: T | Tombstone[T]) -> None:
    """Notify subscribers of a deletion."""
    for registration in subscribers_for(registrations, owner_kind(last_state(obj))):
        if registration.on_delete is not None:
            registration.on_delete(obj)


# %% book/kubernetes/07_informers.ipynb#a7d1e4c0
class Audience(Generic[T]):
    """Selects a batch's subscribers, reusing them for consecutive objects with the same owner."""

    __slots__ = ("_chosen", "_of", "_owners", "_processor")

    def __init__(self, processor: SharedProcessor[T]) -> None:
        self._processor = processor
        self._of: Registrations[T] = ()
        self._owners: object = None
        self._chosen: list[Registration[T]] = []

    def tell(self, old: T | None, new: T) -> None:
        """Notify subscribers of an add or update, like `notify_added` and `notify_updated`."""
        meta, current = new.metadata, self._processor.registrations
        owners = meta.owner_references
        if owners is not self._owners or current is not self._of:
            self._owners, self._of = owners, current
            self._chosen = subscribers_for(current, owner_kind(new))
        if old is None:
            initial = not self._processor.synced.is_set()
            for each in self._chosen:
                if (on_add := each.on_add) is not None:
                    on_add(new, initial)
            return
        was = old.metadata
        if was.owner_references != owners or was.resource_version == meta.resource_version:
            notify_updated(current, old, new)
            return
        for each in self._chosen:
            if (on_update := each.on_update) is not None:
                on_update(old, new)


# %% book/kubernetes/07_informers.ipynb#e0fb2f23
class InOrder(Generic[T]):
    """The FIFO queue of v1.36, which applies events in order and applies a list atomically."""

    def __init__(self, indexer: Indexer[T], processor: SharedProcessor[T]) -> None:
        self.indexer = indexer
        self.processor = processor

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Apply each event to the cache, and then notify the subscribers."""
        indexer = self.indexer
        processor = self.processor
        audience = Audience(processor)
        for event in events:
            kind: str = event.type
            obj: Any = event.object
            indexer.resource_version = event.resource_version
            if kind == "DELETED":
                indexer.remove(object_key(obj))
                notify_deleted(processor.registrations, obj)
            elif kind != "BOOKMARK":
                old = indexer.put(object_key(obj), obj)  # None if the object is new
                audience.tell(old, obj)

    def replace(self, items: Sequence[T], resource_version: str) -> None:
        """Replace the cache, then deliver tombstones, and then updates and adds."""
        registrations = self.processor.registrations
        synced = self.processor.synced
        before = self.indexer.items
        self.indexer.replace(items, resource_version)
        for key, obj in before.items():
            if key not in self.indexer:
                notify_deleted(registrations, Tombstone(key, obj))
        for obj in items:
            old = before.get(object_key(obj))
            if old is None:
                notify_added(registrations, obj, not synced.is_set())
            else:
                notify_updated(registrations, old, obj)
        synced.set()

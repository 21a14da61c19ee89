# Generated from book/05_informers.ipynb by tools/tangle.py; edit it there.

"""The subscribers of an informer, and the queue that fills its cache and tells them.

See: chapter *Informers*; client-go ``sharedProcessor`` and ``the_real_fifo.go``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.request import WatchEvent
from kcm_lite.client.cache import Indexer, Tombstone, last_state

# %% book/05_informers.ipynb#a4434bf1
T = TypeVar("T", bound=Object)

OnAdd = Callable[[T, bool], object]
OnUpdate = Callable[[T, T], object]
OnDelete = Callable[[T | Tombstone[T]], object]


# %% book/05_informers.ipynb#dbdf4253
@dataclass(slots=True, eq=False)
class Registration(Generic[T]):
    """One subscriber of a shared informer.

    Attributes:
        on_add: Called with an object that is new to the cache, and whether it was in the first
            list (as opposed to: created now).
        on_update: Called with the object before and after. Both are the same at a resync;
            their UIDs differ if a deletion and a new creation in between were missed.
        on_delete: Called with the object's last state; with a tombstone if that is not certain.
        resync: Seconds between two resyncs; 0: none.
        due: When the next resync is due.
        synced: Set when the first list was handed on.
        syncing: Whether updates that change no version are for this subscriber.
        owner: Kind of controller whose objects it wants to hear of, besides orphans; empty: all.
        needs: A cache without which the news mean nothing to it: it is told while that holds any.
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
        """Whether this subscriber has heard of everything in the first list."""
        return self.synced.is_set()


# %% book/05_informers.ipynb#6d0e2439
Registrations = tuple[Registration[T], ...]


class SharedProcessor(Generic[T]):
    """The subscribers of one informer (``sharedProcessor``).

    Handlers are called in the order of registration, in the instant in which a batch arrives.
    They must only take note and return. One that raises ends the run, as a panic does upstream.
    """

    def __init__(self) -> None:
        self.registrations: Registrations[T] = ()
        self.synced = asyncio.Event()


def owner_kind(obj: Object) -> str:
    """Return the kind of an object's controller; without one nothing."""
    ref = controller_of(obj)
    return "" if ref is None else ref.kind


def concerned(registrations: Registrations[T], owner: str) -> list[Registration[T]]:
    """Return the subscribers to whom an object matters that a controller of this kind owns."""
    return [
        each
        for each in registrations
        if (not owner or not each.owner or each.owner == owner)
        and (each.needs is None or each.needs.items)
    ]


def tell_added(registrations: Registrations[T], obj: T, initial: bool) -> None:
    """Tell of an object that is new to the cache."""
    for registration in concerned(registrations, owner_kind(obj)):
        if registration.on_add is not None:
            registration.on_add(obj, initial)


def tell_updated(registrations: Registrations[T], old: T, new: T) -> None:
    """Tell of a change; if the version is the same, only those who want resyncs."""
    changed = old.metadata.resource_version != new.metadata.resource_version
    kind = owner_kind(new)
    if old.metadata.owner_references is not new.metadata.owner_references:
        kind = kind if kind == owner_kind(old) else ""  # both owners must hear of it
    for registration in concerned(registrations, kind):
        if registration.on_update is not None and (changed or registration.syncing):
            registration.on_update(old, new)


def tell_deleted(registrations: Registrations[T], obj: T | Tombstone[T]) -> None:
    """Tell of a deletion."""
    for registration in concerned(registrations, owner_kind(last_state(obj))):
        if registration.on_delete is not None:
            registration.on_delete(obj)


# %% book/05_informers.ipynb#a7d1e4c0
class Audience(Generic[T]):
    """The subscribers of a batch, chosen once for all pods of an owner that come in a row."""

    __slots__ = ("_chosen", "_of", "_owners", "_processor")

    def __init__(self, processor: SharedProcessor[T]) -> None:
        self._processor = processor
        self._of: Registrations[T] = ()
        self._owners: object = None
        self._chosen: list[Registration[T]] = []

    def tell(self, old: T | None, new: T) -> None:
        """Tell of a new or changed object, as `tell_added` and `tell_updated` do."""
        meta, everybody = new.metadata, self._processor.registrations
        owners = meta.owner_references
        if owners is not self._owners or everybody is not self._of:
            self._owners, self._of = owners, everybody
            self._chosen = concerned(everybody, owner_kind(new))
        if old is None:
            initial = not self._processor.synced.is_set()
            for each in self._chosen:
                if (on_add := each.on_add) is not None:
                    on_add(new, initial)
            return
        was = old.metadata
        if was.owner_references != owners or was.resource_version == meta.resource_version:
            tell_updated(everybody, old, new)
            return
        for each in self._chosen:
            if (on_update := each.on_update) is not None:
                on_update(old, new)


# %% book/05_informers.ipynb#e0fb2f23
class InOrder(Generic[T]):
    """The current FIFO: applies events in order, and a new list atomically."""

    def __init__(self, indexer: Indexer[T], processor: SharedProcessor[T]) -> None:
        self.indexer, self.processor = indexer, processor

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Apply each event to the cache, and then notify the subscribers."""
        indexer, processor = self.indexer, self.processor
        audience = Audience(processor)
        for event in events:
            kind: str = event.type
            obj: Any = event.object
            indexer.resource_version = event.resource_version
            if kind == "DELETED":
                indexer.remove(object_key(obj))
                tell_deleted(processor.registrations, obj)
            elif kind != "BOOKMARK":
                audience.tell(indexer.put(object_key(obj), obj), obj)

    def replace(self, items: Sequence[T], resource_version: str) -> None:
        """Replace the cache, then deliver tombstones, and then updates and adds."""
        registrations, synced = self.processor.registrations, self.processor.synced
        before = self.indexer.items
        self.indexer.replace(items, resource_version)
        for key, obj in before.items():
            if key not in self.indexer:
                tell_deleted(registrations, Tombstone(key, obj))
        for obj in items:
            old = before.get(object_key(obj))
            if old is None:
                tell_added(registrations, obj, not synced.is_set())
            else:
                tell_updated(registrations, old, obj)
        synced.set()

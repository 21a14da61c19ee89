"""The 1.22 queue between the reflector and the cache, which groups changes by object.

See: chapter *Informers*; client-go ``tools/cache/delta_fifo.go``.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple, cast

from kcm_lite.api.meta import Object
from kcm_lite.api.request import WatchEvent
from kcm_lite.client.cache import Indexer, Tombstone, key_of, last_state
from kcm_lite.client.processor import SharedProcessor, notify_added, notify_deleted, notify_updated


class Delta[T: Object](NamedTuple):
    """A change to an object: Added, Updated, Deleted or Replaced."""

    type: str
    object: T | Tombstone[T]


class DeltaFIFO[T: Object]:
    """A queue of objects, each with the deltas that have accumulated since it was last popped.

    Args:
        known: The consumer's cache, which ``replace`` uses to detect deleted objects.
    """

    __slots__ = ("_deltas", "_known")

    def __init__(self, known: Indexer[T]) -> None:
        self._known = known
        self._deltas: dict[str, list[Delta[T]]] = {}

    def __len__(self) -> int:
        return len(self._deltas)

    def add(self, type: str, obj: T | Tombstone[T]) -> None:
        """Append a delta to the object's list, merging consecutive deletions into one."""
        deltas = self._deltas.setdefault(key_of(obj), [])
        if type == "Deleted" and deltas and deltas[-1].type == "Deleted":
            if isinstance(obj, Tombstone):
                return
            deltas.pop()
        deltas.append(Delta(type, obj))

    def replace(self, items: Iterable[T]) -> None:
        """Enqueue ``items``, and a tombstone for every other cached or queued object."""
        listed = {key_of(obj): obj for obj in items}
        for obj in listed.values():
            self.add("Replaced", obj)
        last = {key: last_state(deltas[-1].object) for key, deltas in self._deltas.items()}
        for key, obj in (self._known.items | last).items():
            if key not in listed:
                self.add("Deleted", Tombstone(key, obj))

    def pop(self) -> list[Delta[T]]:
        """Remove the object at the front of the queue, and return all of its deltas."""
        return self._deltas.pop(next(iter(self._deltas)))


DELTA_TYPES = {"ADDED": "Added", "MODIFIED": "Updated", "DELETED": "Deleted"}


class ByObject[T: Object]:
    """Updates an informer cache through a DeltaFIFO, one object at a time, as in 1.22."""

    def __init__(self, indexer: Indexer[T], processor: SharedProcessor[T]) -> None:
        self.indexer, self.processor = indexer, processor
        self.fifo = DeltaFIFO(indexer)

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Enqueue watch events, then drain the queue."""
        for event in events:
            if event.type != "BOOKMARK":
                self.fifo.add(DELTA_TYPES[event.type], cast(T, event.object))
        self._drain()
        self.indexer.resource_version = events[-1].resource_version

    def replace(self, items: Sequence[T], resource_version: str) -> None:
        """Enqueue the result of a list request, then drain the queue."""
        self.fifo.replace(items)
        self._drain()
        self.indexer.resource_version = resource_version
        self.processor.synced.set()

    def _drain(self) -> None:
        processor = self.processor
        while self.fifo:
            for kind, obj in self.fifo.pop():
                if kind == "Deleted":
                    self.indexer.delete(obj)
                    notify_deleted(processor.registrations, obj)
                elif (old := self.indexer.put(key_of(obj), new := last_state(obj))) is None:
                    notify_added(processor.registrations, new, not processor.synced.is_set())
                else:
                    notify_updated(processor.registrations, old, new)

# Generated from book/kubernetes/07_informers.ipynb by tools/tangle.py; edit it there.

"""The informer cache: look up objects by key or index without calling the API server.

>>> from kcm_lite.api.core import Pod
>>> from kcm_lite.api.meta import ObjectMeta
>>> indexer: Indexer[Pod] = Indexer({NAMESPACE_INDEX: index_by_namespace})
>>> indexer.add(Pod(metadata=ObjectMeta(namespace="default", name="web-0")))
>>> [pod.metadata.name for pod in indexer.by_index(NAMESPACE_INDEX, "default")]
['web-0']

See: chapter *Informers*; client-go ``tools/cache``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Generic, TypeVar

import msgspec

from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import Selector

# %% book/kubernetes/07_informers.ipynb#80b33d7b
T = TypeVar("T", bound=Object)


# %% book/kubernetes/07_informers.ipynb#b665c09a
class Tombstone(msgspec.Struct, Generic[T], frozen=True):
    """A deletion that the watch missed and a relist revealed (``DeletedFinalStateUnknown``).

    Attributes:
        key: The key of the deleted object.
        obj: Its last observed state, which may be stale.
    """

    key: str
    obj: T


def key_of(obj: T | Tombstone[T]) -> str:
    """Return the key of an object or of a tombstone (``DeletionHandlingMetaNamespaceKeyFunc``)."""
    return obj.key if isinstance(obj, Tombstone) else object_key(obj)


def last_state(obj: T | Tombstone[T]) -> T:
    """Return the object of a delete notification, unwrapping a tombstone."""
    return obj.obj if isinstance(obj, Tombstone) else obj


# %% book/kubernetes/07_informers.ipynb#1f3d7698
Objects = list[T]
"""An alias of ``list[T]`` for classes whose ``list`` method shadows the built-in type."""


class Store(Generic[T]):
    """An in-memory map from keys to objects.

    Attributes:
        items: The cached objects. Do not modify this mapping.
        resource_version: The ``resourceVersion`` that the cache has caught up to.
    """

    __slots__ = ("items", "resource_version")

    def __init__(self) -> None:
        self.items: dict[str, T] = {}
        self.resource_version = ""

    def __len__(self) -> int:
        return len(self.items)

    def __contains__(self, key: str) -> bool:
        return key in self.items

    def get(self, key: str) -> T | None:
        """Return the object with this key, or None."""
        return self.items.get(key)

    def list(self) -> Objects[T]:
        """Return all objects."""
        return [*self.items.values()]


# %% book/kubernetes/07_informers.ipynb#3b3f69bd
IndexFunc = Callable[[Any], tuple[str, ...]]
"""A function that returns zero or more index values for an object."""

NAMESPACE_INDEX = "namespace"
CONTROLLER_UID_INDEX = "controllerUID"


def index_by_namespace(obj: Object) -> tuple[str, ...]:
    """Index an object by namespace."""
    return (obj.metadata.namespace,)


def index_by_controller_uid(obj: Object) -> tuple[str, ...]:
    """Index an object by its controlling owner's UID. Orphans are not indexed."""
    ref = controller_of(obj)
    return () if ref is None else (ref.uid,)


# %% book/kubernetes/07_informers.ipynb#890cce4c
class Index(Generic[T]):
    """Objects grouped by the values that an index function returns.

    The index stores objects as well as keys, so a lookup only has to copy one group.

    Attributes:
        function: Returns an object's index values.
        groups: Maps each index value to the matching objects, by key.
        values: Maps each key to its object's index values.
    """

    __slots__ = ("function", "groups", "values")

    def __init__(self, function: IndexFunc, items: Mapping[str, T]) -> None:
        self.function = function
        self.groups: dict[str, dict[str, T]] = {}
        self.values: dict[str, tuple[str, ...]] = {}
        for key, obj in items.items():
            self.put(key, obj)

    def put(self, key: str, obj: T) -> None:
        """Add or replace an object, regrouping it only if its index values have changed."""
        values, groups = self.function(obj), self.groups
        if self.values.get(key) != values:
            self.remove(key)
            self.values[key] = values
            for value in values:
                groups.setdefault(value, {})
        for value in values:
            groups[value][key] = obj

    def remove(self, key: str) -> None:
        """Remove a key if it is present, and delete any groups that become empty."""
        for value in self.values.pop(key, ()):
            group = self.groups.get(value, {})
            group.pop(key, None)
            if not group:
                self.groups.pop(value, None)


# %% book/kubernetes/07_informers.ipynb#b8cadbfc
class IndexedStore(Store[T]):
    """A store with indexes. Each index is built on first use, then updated on every write."""

    __slots__ = ("functions", "indices")

    def __init__(self) -> None:
        super().__init__()
        self.functions: dict[str, IndexFunc] = {}
        self.indices: dict[str, Index[T]] = {}

    def put(self, key: str, obj: T) -> T | None:
        """Store ``obj`` and return the previous object, if any. ``key`` must be its key."""
        old = self.items.get(key)
        self.items[key] = obj
        if self.indices:
            for index in self.indices.values():
                index.put(key, obj)
        return old

    def remove(self, key: str) -> T | None:
        """Remove and return the object with this key, or return None if there is none."""
        old = self.items.pop(key, None)
        if old is not None:
            for index in self.indices.values():
                index.remove(key)
        return old

    def by_index(self, name: str, value: str) -> Objects[T]:
        """Return the objects that match ``value`` in the index ``name``.

        Raises:
            KeyError: There is no such index.
        """
        index = self.indices.get(name)
        if index is None:
            if name not in self.functions:
                raise KeyError(f"Index with name {name} does not exist")
            index = self.indices[name] = Index(self.functions[name], self.items)
        group = index.groups.get(value)
        return [*group.values()] if group else []


# %% book/kubernetes/07_informers.ipynb#0e23f521
class Indexer(IndexedStore[T]):
    """The cache that an informer populates and controllers read (``cache.Indexer``)."""

    __slots__ = ()

    def __init__(self, indexers: Mapping[str, IndexFunc] | None = None) -> None:
        super().__init__()
        for name, function in (indexers or {}).items():
            self.add_indexer(name, function)

    def add_indexer(self, name: str, function: IndexFunc) -> None:
        """Add an index. Adding the same index again has no effect.

        Raises:
            ValueError: An index with this name already uses a different function.
        """
        if self.functions.setdefault(name, function) is not function:
            raise ValueError(f"indexer conflict: {name}")

    def add(self, obj: T) -> None:
        """Add or update an object."""
        self.put(object_key(obj), obj)

    update = add

    def delete(self, obj: T | Tombstone[T]) -> None:
        """Remove an object from the cache."""
        self.remove(key_of(obj))

    def replace(self, items: Iterable[T], resource_version: str = "") -> None:
        """Replace the contents of the cache with ``items``."""
        self.items = {object_key(obj): obj for obj in items}
        self.resource_version = resource_version
        for name, old in self.indices.items():
            self.indices[name] = Index(old.function, self.items)


# %% book/kubernetes/07_informers.ipynb#9770b8c6
class Lister(Generic[T]):
    """A controller's read-only view of an informer cache. It never calls the API server.

    Args:
        indexer: The cache.
        kind: The type of the cached objects, used in error messages.
    """

    __slots__ = ("_indexer", "_kind")

    def __init__(self, indexer: Indexer[T], kind: type[T]) -> None:
        self._indexer = indexer
        self._kind = kind

    def get(self, namespace: str, name: str) -> T:
        """Return the cached object, which may be stale.

        Raises:
            NotFound: The object is not in the cache, although it may exist on the server.
        """
        found = self._indexer.get(f"{namespace}/{name}" if namespace else name)
        if found is None:
            resource = resource_of(self._kind)
            suffix = f".{resource.group}" if resource.group else ""
            raise NotFound(f'{resource.kind.lower()}{suffix} "{name}" not found')
        return found

    def list(self, namespace: str = "", selector: Selector | None = None) -> list[T]:
        """List the objects that match a label selector. By default, search all namespaces."""
        if not namespace:
            found = self._indexer.list()
        elif NAMESPACE_INDEX in self._indexer.functions:
            found = self._indexer.by_index(NAMESPACE_INDEX, namespace)
        else:
            found = [obj for obj in self._indexer.list() if obj.metadata.namespace == namespace]
        if selector is None:
            return found
        matching, labels, matches = [], None, False
        for obj in found:
            if obj.metadata.labels is not labels:  # pods from one template share a label map
                labels = obj.metadata.labels
                matches = selector.matches(labels)
            if matches:
                matching.append(obj)
        return matching

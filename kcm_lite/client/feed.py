"""Find out which objects in an informer cache have changed since a previous read.

A feed reads the cache itself instead of subscribing to its informer, so it always agrees with what
a lister would return, and it costs nothing until a controller first reads it.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api.meta import Object
from kcm_lite.client.cache import Indexer

_SHORTEST_LOG = 64


class _LoggedGroup[T: Object](dict[str, T]):
    """A replacement for one group of an `Index`, which logs the keys that the index writes.

    Attributes:
        ranks: For each key, a number that increases in the order of the group.
        log: The most recently written keys.
        end: The number of writes, including those that were dropped from the log.
    """

    __slots__ = ("end", "log", "ranks")

    def __init__(self, group: Mapping[str, T]) -> None:
        super().__init__(group)
        self.ranks = {key: rank for rank, key in enumerate(group)}
        self.log: list[str] = []
        self.end = len(group)

    def __setitem__(self, key: str, obj: T) -> None:
        super().__setitem__(key, obj)
        self.ranks.setdefault(key, self.end)
        self._append(key)

    def pop(self, key: str, default: Any = None) -> Any:
        self.ranks.pop(key, None)
        self._append(key)
        return super().pop(key, default)

    def _append(self, key: str) -> None:
        self.end += 1
        self.log.append(key)
        # A reader that is further behind than the size of the group is faster if it starts over.
        if len(self.log) > 2 * (kept := len(self) + _SHORTEST_LOG):
            del self.log[:-kept]


def group_of[T: Object](indexer: Indexer[T], index: str, value: str) -> Mapping[str, T]:
    """Return the objects that match ``value`` in an index, by key, without copying them."""
    if index not in indexer.indices:
        indexer.by_index(index, value)  # builds the index
    return indexer.indices[index].groups.get(value, {})


def _logged_group[T: Object](indexer: Indexer[T], index: str, value: str) -> _LoggedGroup[T]:
    group = group_of(indexer, index, value)
    if not isinstance(group, _LoggedGroup):
        group = _LoggedGroup(group)
        if group:
            indexer.indices[index].groups[value] = group
    return group


def ranks_of[T: Object](indexer: Indexer[T], index: str, value: str) -> Mapping[str, int]:
    """Return a number for each key that matches ``value``, which increases in the cache's order."""
    return _logged_group(indexer, index, value).ranks


class Feed[T: Object]:
    """One reader's position in the changes to the objects that match ``value`` in an index.

    Attributes:
        group: The matching objects by key. It is valid from a `read` until the cache changes.
    """

    __slots__ = ("_index", "_indexer", "_position", "_value", "group")

    def __init__(self, indexer: Indexer[T], index: str, value: str) -> None:
        self._indexer, self._index, self._value = indexer, index, value
        self.group: _LoggedGroup[T] = _LoggedGroup({})
        self._position: int | None = None

    def read(self) -> Iterable[str] | None:
        """Return the keys that were written since the last read, or None if they are unknown.

        They are unknown on the first read, after a relist, and if the reader is too far behind.
        """
        group, position = group_of(self._indexer, self._index, self._value), self._position
        if group is not self.group and (group or self.group):  # an index drops its empty groups
            position = None
            self.group = _logged_group(self._indexer, self._index, self._value)
        log, end = self.group.log, self.group.end
        self._position = end
        if position is None or end - position > len(log):
            return None
        return () if position == end else dict.fromkeys(log[position - end :])

    def ranks(self) -> Mapping[str, int]:
        """Return a number for each key in `group`, which increases in the order of the cache."""
        return self.group.ranks

    def rewind(self) -> None:
        """Make the next read start over."""
        self._position = None

"""Find the stored objects that an owner controls, without examining all the others.

The index costs nothing until it is read. Each read then catches up from the changes that the store
keeps for watches, and starts over only if it is further behind than those reach.
"""

from collections.abc import Iterable
from itertools import count
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, object_key
from kcm_lite.apiserver.history import changes_after
from kcm_lite.apiserver.store import Store, Table
from kcm_lite.client.cache import Index
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.report.history import owner_uid

_FINISHED = "finished/"


def _group_of(obj: Object) -> tuple[str, ...]:
    """Keep finished pods apart, because a long Job has thousands of them."""
    has_finished = isinstance(obj, Pod) and is_pod_terminal(obj)
    return (_FINISHED + owner_uid(obj) if has_finished else owner_uid(obj),)


class _OwnerIndex:
    """The objects of one table at a revision. Ranks increase in the order of the table."""

    def __init__(self, table: Table, revision: int) -> None:
        self.table, self.revision = table, revision
        self.index = Index(_group_of, table.objects)
        self._next_rank = count()
        self.ranks = {key: next(self._next_rank) for key in table.objects}

    def catch_up(self, revision: int) -> None:
        for event, _ in changes_after(self.table.history, self.revision):
            key = object_key(event.object)
            if event.type == "DELETED":
                self.index.remove(key)
                self.ranks.pop(key, None)
            else:
                self.index.put(key, event.object)
                self.ranks.setdefault(key, next(self._next_rank))
        self.revision = revision


class Children:
    """The objects of a store, by the UID of their controller."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._indexes: dict[type[Object], _OwnerIndex] = {}

    def of(self, kind: type[Object], owners: Iterable[str], *, finished: bool = True) -> list[Any]:
        """Return the objects of a kind that these owners control, in the order of their creation.

        Args:
            finished: Whether to include pods that have succeeded or failed.
        """
        table, found = self._store.tables[kind], self._indexes.get(kind)
        if found is None or found.revision < table.forgotten:
            found = self._indexes[kind] = _OwnerIndex(table, self._store.revision)
        found.catch_up(self._store.revision)
        prefixes = ("", _FINISHED) if finished else ("",)
        groups = (found.index.groups.get(prefix + uid, ()) for uid in owners for prefix in prefixes)
        keys = sorted((key for group in groups for key in group), key=found.ranks.__getitem__)
        return [table.objects[key] for key in keys]

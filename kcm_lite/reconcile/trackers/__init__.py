"""Building blocks for syncs that examine only the objects that changed since the previous sync.

A controller that examines every pod after each pod change takes quadratic time for a rollout. Its
tracker avoids that by remembering a result per pod. A tracker must lead to exactly the same writes
as the plain computation, and leaves unusual cases to it.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import msgspec

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.selectors import Labels, Selector
from kcm_lite.client.cache import Indexer
from kcm_lite.client.feed import Feed
from kcm_lite.client.labelindex import count_candidates
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.reconcile.podutil import POD_CONTROLLER_INDEX, pod_controller_index_key
from kcm_lite.reconcile.refmanager import Claim, classify
from kcm_lite.reconcile.trackers.mirrors import is_as_tested
from kcm_lite.util import edits

MIN_TRACKED = 20
"""The number of pods or nodes below which the plain computation is about as fast."""

LARGE_SCALE_UP = 5000
"""A StatefulSet that lacks more pods than this creates them in bursts, without its tracker."""


def should_track(tracker: str, size: int) -> bool:
    """Whether to use the named tracker for this many pods or nodes.

    Any edit to code in a running kernel disables it, because its results may predate the edit.
    """
    return size >= MIN_TRACKED and not edits.MODULES_WITH_EDITED_CODE and is_as_tested(tracker)


def should_track_selector(tracker: str, pods: Indexer[Pod], namespace: str, labels: Labels) -> bool:
    """Whether to use a tracker for an object that selects pods with these labels."""
    return should_track(tracker, count_candidates(pods, namespace, labels))


class Projection[T: Object, V]:
    """A value for each object in a feed, recomputed only when the object changes.

    Args:
        compute: Returns an object's value, or None to ignore the object. Its second argument is
            the object's rank, by which values can be sorted into the order of the cache.
    """

    def __init__(self, feed: Feed[T], compute: Callable[[T, int], V | None]) -> None:
        self._feed, self._compute = feed, compute
        self.values: dict[str, V] = {}

    def update(self, *, everything: bool = False) -> tuple[Sequence[V], Sequence[V]]:
        """Catch up with the cache, and return the values that were removed and added."""
        keys, values = self._feed.read(), self.values
        group = self._feed.group
        if keys is None or everything:
            keys = values | group
        elif not keys:
            return (), ()
        added, outdated, ranks = {}, [], self._feed.ranks()
        try:
            for key in keys:
                value = self._compute(group[key], ranks[key]) if key in group else None
                if value is not None:
                    added[key] = value
                if key in values:
                    outdated.append(key)
        except Exception:
            self._feed.rewind()  # so that the retry sees these changes again
            raise
        removed = [*map(values.pop, outdated)]
        values.update(added)
        return removed, [*added.values()]


class SortedValues[V]:
    """Values in the order of their keys, which must be unique."""

    __slots__ = ("_snapshot", "keys", "values")

    def __init__(self) -> None:
        self.keys: list[Any] = []
        self.values: list[V] = []
        self._snapshot: tuple[V, ...] | None = None

    def __len__(self) -> int:
        return len(self.keys)

    def add(self, key: Any, value: V) -> None:
        """Insert a value under a new key."""
        at = bisect_left(self.keys, key)
        self.keys.insert(at, key)
        self.values.insert(at, value)
        self._snapshot = None

    def remove(self, key: Any) -> None:
        """Remove a key that is present."""
        at = bisect_left(self.keys, key)
        del self.keys[at], self.values[at]
        self._snapshot = None

    def last(self, count: int) -> Iterable[tuple[Any, V]]:
        """Return the ``count`` highest keys with their values. ``count`` must be positive."""
        return zip(self.keys[-count:], self.values[-count:], strict=True)

    def snapshot(self) -> tuple[V, ...]:
        """Return the values, as the same tuple until they change, so that objects can share it."""
        if self._snapshot is None:
            self._snapshot = tuple(self.values)
        return self._snapshot


class SortedGroups[V](dict[Any, SortedValues[V]]):
    """Sorted values by group. No group is empty."""

    def add(self, group: Any, key: Any, value: V) -> None:
        """Insert a value into a group under a new key."""
        if group not in self:
            self[group] = SortedValues()
        self[group].add(key, value)

    def remove(self, group: Any, key: Any) -> None:
        """Remove a key that is present in a group."""
        self[group].remove(key)
        if not self[group].keys:
            del self[group]


def owned_pods(pods: Indexer[Pod], owner: Object) -> Feed[Pod]:
    """Return a feed of the pods that ``owner`` controls."""
    key = pod_controller_index_key(owner.metadata.namespace, new_controller_ref(owner))
    return Feed(pods, POD_CONTROLLER_INDEX, key)


def adoptable_pods(pods: Indexer[Pod], owner: Object, selector: Selector) -> Projection[Pod, Pod]:
    """Return a projection that contains the orphans that ``owner`` could adopt."""
    orphans = Feed(pods, POD_CONTROLLER_INDEX, owner.metadata.namespace)
    return Projection(
        orphans, lambda pod, rank: pod if classify(owner, selector, pod) is Claim.ADOPT else None
    )


def with_counts[S: msgspec.Struct](status: S, each: S, times: int, fields: Iterable[str]) -> S:
    """Add the counts of ``times`` similar pods to a status, given the status of one of them."""
    return replace(status, **{f: getattr(status, f) + times * getattr(each, f) for f in fields})

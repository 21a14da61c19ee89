"""Index an informer cache by label, so that matching a selector does not scan its namespace.

With a Service for each workload, scanning takes quadratic time. The index narrows the search to
*candidates*, which include every match and are in the order of the cache.
"""

import math
from collections.abc import Collection, Mapping
from itertools import accumulate
from typing import Any

from kcm_lite.api.meta import LabelSelector, Object
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.selectors import (
    DOUBLE_EQUALS,
    EQUALS,
    IN,
    Labels,
    Selector,
    SelectorError,
    label_selector_as_selector,
)
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer, IndexFunc
from kcm_lite.client.feed import Feed, group_of, ranks_of

_LABEL_INDEX, _SELECTOR_INDEX = "labels", "selector"
_END = "\n"  # follows the last label of a selector


def required_labels(selector: Selector | LabelSelector | Labels | None) -> Labels:
    """Return the labels that every match of a selector has; none if the selector is invalid."""
    if selector is None or isinstance(selector, LabelSelector):
        try:
            selector = label_selector_as_selector(selector)
        except SelectorError:
            return {}
    if not isinstance(selector, Selector):
        return selector
    return {
        r.key: r.values[0]
        for r in selector.requirements or ()
        if r.operator in (EQUALS, DOUBLE_EQUALS, IN) and len(r.values) == 1
    }


def _index_value(namespace: str, key: str, value: str) -> str:
    return f"{namespace}/{key}={value},"


@by_identity  # pods from one template share a label map
def _index_values(labels: Labels, namespace: str) -> tuple[str, ...]:
    return tuple(sorted([_index_value(namespace, *label) for label in labels.items()]))


def _groups[T: Object](
    indexer: Indexer[T], name: str, function: IndexFunc
) -> Mapping[str, Mapping[str, T]]:
    """Return the groups of an index, which is added on first use."""
    if name not in indexer.indices:
        indexer.add_indexer(name, function)
        indexer.by_index(name, "")
    return indexer.indices[name].groups


def _in_cache_order[T: Object](
    indexer: Indexer[T], namespace: str, keys: Collection[str]
) -> Collection[str]:
    """Sort keys like their namespace, which an object does not reenter when its labels change."""
    if len(keys) < 2:
        return keys
    return sorted(keys, key=ranks_of(indexer, NAMESPACE_INDEX, namespace).__getitem__)


# ---- from a selector to the objects that it may match


def _index_by_labels(obj: Object) -> tuple[str, ...]:
    return _index_values(obj.metadata.labels, obj.metadata.namespace)


def _smallest_group[T: Object](
    indexer: Indexer[T], namespace: str, labels: Labels
) -> tuple[str, str]:
    """Return the index and the value of the rarest of these labels, or else of the namespace."""
    if not labels:
        return NAMESPACE_INDEX, namespace
    groups, rarest, least = _groups(indexer, _LABEL_INDEX, _index_by_labels), "", math.inf
    for label in labels.items():
        value = _index_value(namespace, *label)
        if (size := len(groups.get(value, ()))) < least:
            rarest, least = value, size
    return _LABEL_INDEX, rarest


def count_candidates[T: Object](indexer: Indexer[T], namespace: str, labels: Labels) -> int:
    """Return the number of `candidates`."""
    return len(group_of(indexer, *_smallest_group(indexer, namespace, labels)))


def candidates[T: Object](indexer: Indexer[T], namespace: str, labels: Labels) -> list[T]:
    """Return the objects in a namespace that may have all of these labels."""
    group = group_of(indexer, *_smallest_group(indexer, namespace, labels))
    return [group[key] for key in _in_cache_order(indexer, namespace, group)]


def select[T: Object](indexer: Indexer[T], namespace: str, selector: Selector) -> list[T]:
    """Return the objects in a namespace that match a selector, in the order of the cache."""
    found = matching(indexer, namespace, selector)
    return [found[key] for key in _in_cache_order(indexer, namespace, found)]


def matching[T: Object](indexer: Indexer[T], namespace: str, selector: Selector) -> dict[str, T]:
    """Like `select`, but by key and unsorted. Keeping the order costs time on every cache write."""
    group = group_of(indexer, *_smallest_group(indexer, namespace, required_labels(selector)))
    found, labels, matches = {}, None, False
    for key, obj in group.items():
        if obj.metadata.labels is not labels:  # pods from one template share a label map
            labels = obj.metadata.labels
            matches = selector.matches(labels)
        if matches:
            found[key] = obj
    return found


class CandidateFeed[T: Object](Feed[T]):
    """A feed of the objects in a namespace that may have all of these labels."""

    __slots__ = ("_namespace",)

    def __init__(self, indexer: Indexer[T], namespace: str, labels: Labels) -> None:
        super().__init__(indexer, *_smallest_group(indexer, namespace, labels))
        self._namespace = namespace

    def ranks(self) -> Mapping[str, int]:
        """Return the ranks in the namespace, to agree with the order of `candidates`."""
        return ranks_of(self._indexer, NAMESPACE_INDEX, self._namespace)


# ---- from an object to the selectors that may match it


def _index_by_selector(obj: Any) -> tuple[str, ...]:
    """Index an object by each prefix of its selector's sorted labels, which forms a trie."""
    namespace = obj.metadata.namespace
    values = _index_values(required_labels(obj.spec.selector), namespace)
    return tuple(accumulate((*values, _END), initial=namespace))[1:]


def candidate_selectors[T: Object](indexer: Indexer[T], obj: Object) -> dict[str, T]:
    """Return the cached objects, such as Services, whose ``spec.selector`` may match ``obj``."""
    if not indexer.items:
        return {}
    groups = _groups(indexer, _SELECTOR_INDEX, _index_by_selector)
    namespace = obj.metadata.namespace
    prefixes = [namespace]
    for value in _index_by_labels(obj):
        for prefix in prefixes[:]:
            if prefix + value in groups:
                prefixes.append(prefix + value)
    keys = [key for prefix in prefixes for key in groups.get(prefix + _END, ())]
    return {key: indexer.items[key] for key in _in_cache_order(indexer, namespace, keys)}

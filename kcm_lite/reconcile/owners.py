"""Find an object's controlling owner, or the owners that could adopt an orphan."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from kcm_lite.api.meta import Object, OwnerReference, controller_of, object_key
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue


def resolve_owner[O: Object](
    cache: Cache[O], namespace: str, ref: OwnerReference | None
) -> O | None:
    """Return the cached object that an owner reference in ``namespace`` points to, or None.

    The UID must match, because a recreated owner does not inherit its predecessor's dependents.
    """
    if ref is None or ref.kind != cache.kind.KIND:
        return None
    cached = cache.indexer.items
    owner = cached.get(f"{namespace}/{ref.name}") or cached.get(ref.name)  # or cluster-scoped
    return owner if owner is not None and owner.metadata.uid == ref.uid else None


def controlling_owner[O: Object](obj: Object, cache: Cache[O]) -> O | None:
    """Return the cached object that controls ``obj``, or None."""
    return resolve_owner(cache, obj.metadata.namespace, controller_of(obj))


def enqueue_owners[O: Object](
    queue: RateLimitingQueue[str], cache: Cache[O], obj: Object, old: Object | None = None
) -> None:
    """Enqueue an object's controlling owner, and its previous one if an update replaced it."""
    if old is not None:
        if old.metadata.resource_version == obj.metadata.resource_version:
            return  # a resync, not a change
        if controller_of(old) != controller_of(obj):
            enqueue_owners(queue, cache, old)
    if (owner := controlling_owner(obj, cache)) is not None:
        queue.add(object_key(owner))


def potential_adopters[O: Object](orphan: Object, cache: Cache[O]) -> Iterator[O]:
    """Yield the owners whose selectors match an orphan. An empty selector matches nothing."""
    meta = orphan.metadata
    if not meta.labels:
        return
    owner: Any
    for owner in cache.indexer.by_index(NAMESPACE_INDEX, meta.namespace):
        with suppress(SelectorError):
            selector = label_selector_as_selector(owner.spec.selector)
            if not selector.empty and selector.matches(meta.labels):
                yield owner


def enqueue_adopters[O: Object](
    queue: RateLimitingQueue[str], cache: Cache[O], orphan: Object
) -> None:
    """Enqueue the owners that could adopt an orphan."""
    for owner in potential_adopters(orphan, cache):
        queue.add(object_key(owner))


def enqueue_affected[O: Object](
    queue: RateLimitingQueue[str], cache: Cache[O], old: Object, cur: Object
) -> O | None:
    """Enqueue an updated object's previous, current and potential owners; return the current."""
    old_ref, ref = controller_of(old), controller_of(cur)
    if old_ref != ref:
        enqueue_owners(queue, cache, old)
    if ref is None and (old.metadata.labels != cur.metadata.labels or old_ref is not None):
        enqueue_adopters(queue, cache, cur)
    if (owner := resolve_owner(cache, cur.metadata.namespace, ref)) is not None:
        queue.add(object_key(owner))
    return owner

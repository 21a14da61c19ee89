"""Find an object's controlling owner, or the owners that could adopt an orphan."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, TypeVar

from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.client.informer import Cache

O = TypeVar("O", bound=Object)  # noqa: E741 - an object


def owner_of(obj: Object, kind: type[O], cache: Cache[O]) -> O | None:
    """Look up an object's controlling owner by name, and return it only if the UID matches."""
    ref = controller_of(obj)
    if ref is None or ref.kind != kind.KIND:
        return None
    owner = cache.indexer.get(f"{obj.metadata.namespace}/{ref.name}")
    return owner if owner is not None and owner.metadata.uid == ref.uid else None


def takers_of(orphan: Object, cache: Cache[O]) -> Iterator[O]:
    """Yield the owners whose selectors match an orphan. An empty selector matches nothing."""
    meta = orphan.metadata
    if not meta.labels:
        return
    taker: Any
    for taker in cache.indexer.by_index(NAMESPACE_INDEX, meta.namespace):
        with suppress(SelectorError):
            selector = label_selector_as_selector(taker.spec.selector)
            if not selector.empty and selector.matches(meta.labels):
                yield taker

"""Memoize functions by object identity.

API objects are immutable and shared. For example, 10,000 pods from one template refer to the same
spec, so its defaults and validation errors need to be computed only once.
"""

import inspect
from collections.abc import Callable
from functools import wraps
from typing import Any

MOST_KNOWN = 16_384  # enough for one pod spec per node in a 5,000-node cluster

identity: Callable[[Any], int] = object.__hash__
"""Like `id`, but without its audit event, for which Python calls the hook of `util.offline`."""

CACHES: list[dict[Any, Any]] = []
"""The caches that keep parts of objects alive, even after the objects have been deleted."""


def clear_caches() -> None:
    for cache in CACHES:
        cache.clear()


def by_identity[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Cache a pure function by the identity of its first argument and the value of the others.

    The cache keeps the first argument alive, so that its ``id`` cannot be reused. When the cache is
    full, it is cleared.
    """
    known: dict[Any, tuple[Any, Any, R]] = {}  # the first argument, the others, the result
    CACHES.append(known)
    last: tuple[Any, Any, Any] = object(), (), None  # most calls repeat the previous one

    def compute(key: Any, obj: Any, rest: Any) -> tuple[Any, Any, R]:
        found = obj, rest, function(obj, *rest)  # type: ignore[call-arg]
        if len(known) >= MOST_KNOWN:
            known.clear()
        known[key] = found
        return found

    def cached_unary(obj: Any) -> Any:
        nonlocal last
        found = last
        if found[0] is not obj:
            found = last = known.get(identity(obj)) or compute(identity(obj), obj, ())
        return found[2]

    def cached(obj: Any, *rest: Any, **named: Any) -> Any:
        nonlocal last
        if named:
            return function(obj, *rest, **named)
        found = last
        if found[0] is not obj or found[1] != rest:
            key = identity(obj), rest
            found = last = known.get(key) or compute(key, obj, rest)
        return found[2]

    def cache_clear() -> None:
        nonlocal last
        known.clear()
        last = object(), (), None

    is_unary = len(inspect.signature(function).parameters) == 1  # common case: no tuple key needed
    wrapper: Any = wraps(function)(cached_unary if is_unary else cached)
    wrapper.cache_clear = cache_clear  # live cells call this when the result may have changed
    return wrapper  # type: ignore[no-any-return]

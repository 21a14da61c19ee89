"""Remember what was worked out for an object, for as long as the object lives on.

Objects are frozen and shared: ten thousand pods of one template hold the same spec object, so
what is derived from it (its defaults, its errors) is worked out once.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from functools import wraps
from typing import Any, ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R")

MOST_KNOWN = 16_384  # enough for the specs of pods of one template on each of 5,000 nodes


def by_identity(function: Callable[P, R]) -> Callable[P, R]:
    """Cache a pure function by the identity of its first argument and the value of the others.

    The cache keeps the first argument alive, so that its address cannot be used again. It forgets
    everything when it is full.
    """
    known: dict[Any, tuple[Any, R]] = {}

    @wraps(function)
    def remembered_alone(obj: Any) -> R:
        found = known.get(id(obj))
        if found is not None:
            return found[1]
        result = function(obj)  # type: ignore[call-arg]
        if len(known) >= MOST_KNOWN:
            known.clear()
        known[id(obj)] = obj, result
        return result

    if len(inspect.signature(function).parameters) == 1:  # most: they need no key to be built
        return remembered_alone  # type: ignore[return-value]

    @wraps(function)
    def remembered(obj: Any, *rest: Any, **named: Any) -> R:
        key = (id(obj), rest, *named.items()) if named else (id(obj), rest)
        found = known.get(key)
        if found is not None:
            return found[1]
        result = function(obj, *rest, **named)
        if len(known) >= MOST_KNOWN:
            known.clear()
        known[key] = obj, result
        return result

    return remembered  # type: ignore[return-value]

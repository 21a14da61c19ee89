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
    known: dict[Any, tuple[Any, Any, R]] = {}  # the first argument, the others, the result
    last: tuple[Any, Any, Any] = object(), (), None  # most calls are like the one before

    def learn(key: Any, obj: Any, rest: Any) -> tuple[Any, Any, R]:
        found = obj, rest, function(obj, *rest)  # type: ignore[call-arg]
        if len(known) >= MOST_KNOWN:
            known.clear()
        known[key] = found
        return found

    def remembered_alone(obj: Any) -> Any:
        nonlocal last
        found = last
        if found[0] is not obj:
            found = last = known.get(id(obj)) or learn(id(obj), obj, ())
        return found[2]

    def remembered(obj: Any, *rest: Any, **named: Any) -> Any:
        nonlocal last
        if named:
            return function(obj, *rest, **named)
        found = last
        if found[0] is not obj or found[1] != rest:
            key = id(obj), rest
            found = last = known.get(key) or learn(key, obj, rest)
        return found[2]

    alone = len(inspect.signature(function).parameters) == 1  # most: they need no key to be built
    return wraps(function)(remembered_alone if alone else remembered)  # type: ignore[return-value]

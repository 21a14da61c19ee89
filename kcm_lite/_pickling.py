"""Pickle an error whose constructor formats its message, as a process pool must."""

from __future__ import annotations

from collections.abc import Callable
from inspect import signature
from typing import Any


def reduce_error(error: Exception, inherited_reduce: Callable[[], Any]) -> tuple[Any, ...]:
    """Return an error's ``__reduce__`` value, with the fields of its other bases, if possible."""
    try:
        constructor, arguments, *rest = inherited_reduce()
        signature(constructor).bind(*arguments)
    except (AttributeError, TypeError, ValueError):
        # The subclass has not set its other base's fields, or its constructor does not take them.
        return type(error), error.args, vars(error) | {"args": error.args}
    base_fields = rest[0] if rest else None
    # Unpickling formats the message again, so restore it afterward.
    return constructor, arguments, vars(error) | (base_fields or {}) | {"args": error.args}

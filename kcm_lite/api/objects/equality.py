"""Compare untyped values as JSON does. In Python, ``True == 1`` and ``False == 0``."""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.meta import OpenObject


def json_equal(a: Any, b: Any) -> bool:
    """Whether two values are equal as JSON, where a boolean never equals a number."""
    return a is b or (a == b and not _retyped(a, b))


def _retyped(new: Any, old: Any) -> bool:
    """Whether two values that are equal in Python have a boolean in place of a number."""
    if new is old:
        return False
    if isinstance(new, OpenObject):
        return _retyped(new.extra, old.extra) or _retyped(new.status, old.status)
    if isinstance(new, Mapping):
        return any(_retyped(value, old[key]) for key, value in new.items())
    if isinstance(new, list | tuple):
        return any(map(_retyped, new, old))
    return isinstance(new, bool) != isinstance(old, bool)

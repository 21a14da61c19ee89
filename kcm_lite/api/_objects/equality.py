"""Compare untyped values as JSON does. In Python, ``True == 1`` and ``False == 0``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.meta import OpenObject


def retyped(new: Any, old: Any) -> bool:
    """Whether two equal values differ as JSON, because a boolean replaces a number or vice versa.

    Call it only after ``==`` has found no difference. It does not look into typed objects.
    """
    if new is old:
        return False
    if isinstance(new, OpenObject):
        return retyped(new.extra, old.extra) or retyped(new.status, old.status)
    if isinstance(new, Mapping):
        return any(retyped(value, old[key]) for key, value in new.items())
    if isinstance(new, list | tuple):
        return any(map(retyped, new, old))
    return isinstance(new, bool) != isinstance(old, bool)

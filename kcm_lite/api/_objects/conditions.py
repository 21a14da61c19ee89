"""Look up the status conditions of any kind of object.

Setting a condition is left to each controller, because their rules for timestamps differ.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Protocol

from kcm_lite.api.meta import Condition


class _Status(Protocol):
    @property
    def conditions(self) -> Iterable[Condition]: ...


class _HasConditions(Protocol):
    @property
    def status(self) -> _Status: ...


def find_condition(conditions: Iterable[Condition], type: str) -> Condition | None:
    """Return the first condition of a type, or None if there is none."""
    for condition in conditions:
        if condition.type == type:
            return condition
    return None


def has_condition(obj: _HasConditions, type: str, status: str = "True") -> bool:
    """Return whether an object's condition of this type exists and has this status."""
    condition = find_condition(obj.status.conditions, type)
    return condition is not None and condition.status == status


def is_ready(obj: _HasConditions) -> bool:
    """Return whether the Ready condition of a pod or node is True."""
    # This runs for every pod in most syncs, so it avoids the calls that has_condition makes.
    for condition in obj.status.conditions:
        if condition.type == "Ready":
            return condition.status == "True"
    return False

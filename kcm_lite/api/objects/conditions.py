"""Look up and set the status conditions of any kind of object.

Some controllers set conditions themselves, because their rules for timestamps differ.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Protocol

from kcm_lite.api.meta import Condition, replace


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


def set_conditions(
    conditions: Sequence[Condition], new: Condition, now: datetime | None
) -> tuple[Condition, ...]:
    """Replace or append a condition. Its transition time is ``now`` if its status changes."""
    old = find_condition(conditions, new.type)
    since = old.last_transition_time if old is not None and old.status == new.status else now
    new = replace(new, last_transition_time=since)
    return (*conditions, new) if old is None else tuple(new if c is old else c for c in conditions)

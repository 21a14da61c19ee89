"""The built-in PriorityClasses, and the validation of PriorityClasses.

See: k8s.io/kubernetes ``pkg/apis/scheduling``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import ObjectMeta, OpenObject
from kcm_lite.api.validation.field import forbidden, invalid

PRIORITY_CLASS = "scheduling.k8s.io/v1", "PriorityClass"

DEFAULT_POLICY = "PreemptLowerPriority"
"""The preemption policy of a class or pod that sets none."""

HIGHEST = 1_000_000_000
"""The highest value of a user-defined class."""

SYSTEM_CLASSES = {
    "system-cluster-critical": 2 * HIGHEST,
    "system-node-critical": 2 * HIGHEST + 1000,
}
"""The value of each class that every cluster has."""


def validate_priority_class(raw: Mapping[str, Any], meta: ObjectMeta) -> list[Cause]:
    """Reserve the ``system-`` prefix and the highest values for the built-in classes."""
    name, value = meta.name, raw.get("value") or 0
    if not name.startswith("system-"):
        limit = f"maximum allowed value of a user defined priority is {HIGHEST}"
        return [forbidden("value", limit)] if value > HIGHEST else []
    if name not in SYSTEM_CLASSES:
        wrong = f"{name} is not a known system priority class"
    elif value != SYSTEM_CLASSES[name]:
        wrong = f"value of {name} PriorityClass must be {SYSTEM_CLASSES[name]}"
    elif raw.get("globalDefault"):
        wrong = f"globalDefault of {name} PriorityClass must be false"
    else:
        return []
    rule = "priority class names with 'system-' prefix are reserved for system use only"
    return [forbidden("metadata.name", f"{rule}. error: {wrong}")]


def validate_priority_class_update(new: OpenObject, old: OpenObject) -> list[Cause]:
    """Reject a change to the fields that were copied into existing pods."""
    causes = []
    if (new.extra.get("value") or 0) != (old.extra.get("value") or 0):
        causes.append(forbidden("value", "may not be changed in an update."))
    if (policy := new.extra.get("preemptionPolicy")) != old.extra.get("preemptionPolicy"):
        causes.append(invalid("preemptionPolicy", policy, "field is immutable"))
    return causes

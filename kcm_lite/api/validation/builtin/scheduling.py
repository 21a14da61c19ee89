"""PriorityClasses. See: kubernetes ``pkg/apis/scheduling/validation``."""

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.scheduling.priority import HIGHEST, SYSTEM_CLASSES
from kcm_lite.api.validation.builtin.notation import Checks, Errors, Raw, unchanged
from kcm_lite.api.validation.field import Causes, forbidden


def _validate_class(raw: Raw, path: str) -> Causes:
    """Reserve the ``system-`` prefix and the highest values for the built-in classes."""
    name, value = raw["metadata"].get("name", ""), raw.get("value") or 0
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


def _validate_class_update(new: OpenObject, old: OpenObject) -> Errors:
    """Reject a change to the fields that were copied into existing pods."""
    if (new.extra.get("value") or 0) != (old.extra.get("value") or 0):
        yield forbidden("value", "may not be changed in an update.")
    yield from unchanged("preemptionPolicy")(new, old)


KINDS = {"PriorityClass": Checks(_validate_class, _validate_class_update)}

"""Validate that a LimitRange's bounds and defaults are well-formed and consistent.

See: kubernetes ``pkg/apis/core/validation`` (ValidateLimitRange).
"""

from __future__ import annotations

from kcm_lite.api.core import LimitRange, LimitRangeItem
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import Causes, duplicate, forbidden, invalid, required
from kcm_lite.api.validation.meta import all_invalid
from kcm_lite.api.validation.resources import validate_resource_name

TYPES = ("Pod", "Container", "PersistentVolumeClaim")
_FIELDS = ("max", "min", "default", "default_request", "max_limit_request_ratio")
_ORDER = (
    ("min", "min", "max", "min value {} is greater than max value {}"),
    (
        "defaultRequest",
        "min",
        "default_request",
        "min value {} is greater than default request value {}",
    ),
    (
        "defaultRequest",
        "default_request",
        "max",
        "default request value {} is greater than max value {}",
    ),
    (
        "defaultRequest",
        "default_request",
        "default",
        "default request value {} is greater than default limit value {}",
    ),
    ("default", "min", "default", "min value {} is greater than default value {}"),
    ("default", "default", "max", "default value {} is greater than max value {}"),
)  # (field to report, lower value, upper value, message)
_WIRE = {"default_request": "defaultRequest", "max_limit_request_ratio": "maxLimitRequestRatio"}


def check_limit_range(found: LimitRange) -> Causes:
    """Check the bounds of a LimitRange."""
    causes: Causes = []
    seen: set[str] = set()
    for i, item in enumerate(found.spec.limits):
        path = f"spec.limits[{i}]"
        wrong = all_invalid(f"{path}.type", item.type, is_qualified_name(item.type))
        if not wrong and "/" not in item.type and item.type not in TYPES:
            detail = "must be a standard limit type or fully qualified"
            wrong = [invalid(f"{path}.type", item.type, detail)]
        causes += wrong
        if item.type in seen:
            causes.append(duplicate(f"{path}.type", item.type))
        seen.add(item.type)
        causes += _check_item(item, path)
    return causes


def _check_item(item: LimitRangeItem, path: str) -> Causes:
    causes: Causes = []
    amounts: dict[str, dict[str, Quantity]] = {}
    for field in _FIELDS:
        wire, given = _WIRE.get(field, field), getattr(item, field)
        if item.type == "Pod" and field.startswith("default") and given:
            detail = "may not be specified when `type` is 'Pod'"
            causes.append(forbidden(f"{path}.{wire}", detail))
            given = {}
        for name in sorted(given):
            causes += validate_resource_name(name, f"{path}.{wire}[{name}]")
        amounts[field] = {name: parse_quantity(amount) for name, amount in given.items()}
    if item.type == "PersistentVolumeClaim" and not {"storage"} & {*item.min, *item.max}:
        detail = "either minimum or maximum storage value is required, but neither was provided"
        causes.append(required(f"{path}.limits", detail))
    for name in sorted({name for given in amounts.values() for name in given}):
        for field, lower, upper, text in _ORDER:
            least, most = amounts[lower].get(name), amounts[upper].get(name)
            if least is not None and most is not None and least > most:
                shown = str(amounts[{"defaultRequest": "default_request"}.get(field, field)][name])
                detail = text.format(least, most)
                causes.append(invalid(f"{path}.{field}[{name}]", shown, detail))
        ratio = amounts["max_limit_request_ratio"].get(name)
        if ratio is not None and ratio < parse_quantity(1):
            detail = f"ratio {ratio} is less than 1"
            causes.append(invalid(f"{path}.maxLimitRequestRatio[{name}]", str(ratio), detail))
    return causes

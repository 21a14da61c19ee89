"""Namespaces, and the ResourceQuotas and LimitRanges that constrain them.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api._kinds import defaults, strategy
from kcm_lite.api._rules.core.resources import (
    Amounts,
    is_standard_quota_resource,
    validate_amount,
    validate_quota_resource_name,
    validate_resource_name,
)
from kcm_lite.api._rules.formats import validate_first_use, validate_format
from kcm_lite.api.core import LimitRange, LimitRangeItem, Namespace, ResourceQuota
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.content import is_dns1123_label, is_qualified_name
from kcm_lite.api.validation.field import Causes, forbidden, invalid, required
from kcm_lite.api.validation.meta import (
    IMMUTABLE,
    updated,
    validate_finalizer_is_known,
    validate_meta,
    validate_meta_update,
)


def validate_namespace(namespace: Namespace) -> Causes:
    """Check a new namespace."""
    causes = validate_meta(namespace.metadata, namespaced=False, rule=is_dns1123_label)
    for finalizer in namespace.spec.finalizers:
        causes += validate_format(finalizer, is_qualified_name, "spec.finalizers")
        causes += validate_finalizer_is_known(finalizer, "spec.finalizers")
    return causes


def validate_namespace_status_update(new: Namespace, old: Namespace) -> Causes:
    """Check that a namespace's phase is consistent with its deletion timestamp."""
    causes = validate_meta_update(new.metadata, old.metadata)
    phase, deleted = new.status.phase, new.metadata.deletion_timestamp is not None
    only, how = ("Terminating", "not empty") if deleted else ("Active", "empty")
    if phase != only:
        detail = f"may only be '{only}' if `deletionTimestamp` is {how}"
        causes.append(invalid("status.Phase", phase, detail))
    return causes


NAMESPACE = Rules[Namespace](
    default=defaults.default_namespace,
    prepare_for_create=strategy.prepare_namespace_for_create,
    prepare_for_update=strategy.prepare_namespace_for_update,
    validate=validate_namespace,
    validate_update=lambda new, old: (
        validate_namespace(new) + validate_meta_update(new.metadata, old.metadata)
    ),
    validate_status_update=validate_namespace_status_update,
)


# --- ResourceQuotas ------------------------------------------------------------------------------


SCOPES = (
    "Terminating",
    "NotTerminating",
    "BestEffort",
    "NotBestEffort",
    "PriorityClass",
    "VolumeAttributesClass",
    "CrossNamespacePodAffinity",
)
_CONFLICTING = ({"BestEffort", "NotBestEffort"}, {"Terminating", "NotTerminating"})
_POD_COUNTS = frozenset({"pods"})
_POD_COMPUTE = frozenset(
    {"cpu", "memory", "limits.cpu", "limits.memory", "requests.cpu", "requests.memory"}
)


def check_resource_quota(quota: ResourceQuota) -> Causes:
    """Check a new quota."""
    return check_quota_spec(quota) + check_quota_status(quota)


def same_scopes(new: ResourceQuota, old: ResourceQuota) -> Causes:
    """Check that an update does not change a quota's scopes."""
    if set(new.spec.scopes) == set(old.spec.scopes):
        return []
    return [invalid("spec.scopes", new.spec.scopes, IMMUTABLE)]


def _validate_amounts(amounts: Amounts, path: str) -> Causes:
    causes: Causes = []
    for name, amount in sorted(amounts.items()):
        causes += validate_quota_resource_name(name, f"{path}[{name}]")
        causes += validate_amount(name, parse_quantity(amount), f"{path}[{name}]")
    return causes


def check_quota_status(quota: ResourceQuota) -> Causes:
    """Check the limits and usage in a quota's status."""
    causes = _validate_amounts(quota.status.hard, "status.hard")
    return causes + _validate_amounts(quota.status.used, "status.used")


def check_quota_spec(quota: ResourceQuota) -> Causes:
    """Check a quota's hard limits and scopes."""
    spec = quota.spec
    causes = _validate_amounts(spec.hard, "spec.hard")
    for scope in spec.scopes:
        if scope not in SCOPES:
            causes.append(invalid("spec.scopes", spec.scopes, "unsupported scope"))
        for name in sorted(spec.hard):
            if is_standard_quota_resource(name) and not _scope_fits(scope, name):
                detail = "unsupported scope applied to resource"
                causes.append(invalid("spec.scopes", spec.scopes, detail))
    for expression in (spec.scope_selector or {}).get("matchExpressions") or ():
        causes += _validate_scope(expression, spec.hard)
    for pair in _CONFLICTING:
        if pair <= set(spec.scopes):
            causes.append(invalid("spec.scopes", spec.scopes, "conflicting scopes"))
    return causes


def _validate_scope(expression: Mapping[str, Any], hard: Amounts) -> Causes:
    """Check one expression of a quota's scope selector."""
    causes: Causes = []
    path, scope = "spec.scopeSelector.matchExpressions", expression.get("scopeName", "")
    operator, values = expression.get("operator", ""), expression.get("values")
    if scope not in SCOPES:
        causes.append(invalid(f"{path}.scopeName", scope, "unsupported scope"))
    elif not scope.endswith("Class") and operator != "Exists":
        causes.append(
            invalid(f"{path}.operator", operator, f"must be 'Exists' when scope is {scope}")
        )
    if any(is_standard_quota_resource(name) and not _scope_fits(scope, name) for name in hard):
        causes.append(invalid(path, expression, "unsupported scope applied to resource"))
    if operator not in ("In", "NotIn", "Exists", "DoesNotExist"):
        causes.append(invalid(f"{path}.operator", operator, "not a valid selector operator"))
    elif operator.endswith("In") and not values:
        detail = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
        causes.append(required(f"{path}.values", detail))
    elif values and not operator.endswith("In"):
        detail = "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"
        causes.append(invalid(f"{path}.values", values, detail))
    return causes


def _scope_fits(scope: str, resource: str) -> bool:
    if scope == "BestEffort":
        return resource in _POD_COUNTS
    if scope == "VolumeAttributesClass":
        return resource in ("persistentvolumeclaims", "requests.storage")
    return scope not in SCOPES or resource in _POD_COUNTS | _POD_COMPUTE


RESOURCE_QUOTA = Rules[ResourceQuota](
    check=check_resource_quota,
    validate_update=updated(check_quota_spec, same_scopes),
    validate_status_update=updated(check_quota_status),
)


# --- LimitRanges ---------------------------------------------------------------------------------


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
    types: set[str] = set()
    for i, item in enumerate(found.spec.limits):
        path = f"spec.limits[{i}]"
        errors = validate_format(item.type, is_qualified_name, f"{path}.type")
        if not errors and "/" not in item.type and item.type not in TYPES:
            detail = "must be a standard limit type or fully qualified"
            errors = [invalid(f"{path}.type", item.type, detail)]
        causes += errors
        causes += validate_first_use(item.type, types, f"{path}.type")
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
            minimum, maximum = amounts[lower].get(name), amounts[upper].get(name)
            if minimum is not None and maximum is not None and minimum > maximum:
                shown = str(amounts[{"defaultRequest": "default_request"}.get(field, field)][name])
                detail = text.format(minimum, maximum)
                causes.append(invalid(f"{path}.{field}[{name}]", shown, detail))
        ratio = amounts["max_limit_request_ratio"].get(name)
        if ratio is not None and ratio < parse_quantity(1):
            detail = f"ratio {ratio} is less than 1"
            causes.append(invalid(f"{path}.maxLimitRequestRatio[{name}]", str(ratio), detail))
        minimum, maximum = amounts["min"].get(name), amounts["max"].get(name)
        if (
            ratio
            and maximum
            and minimum
            and minimum.nanos
            and ratio.nanos / 1e9 > (bound := maximum.nanos / minimum.nanos)
        ):
            detail = f"ratio {ratio} is greater than max/min = {bound:f}"
            causes.append(invalid(f"{path}.maxLimitRequestRatio[{name}]", str(ratio), detail))
    return causes


LIMIT_RANGE = Rules[LimitRange](
    default=defaults.default_limit_range, check=check_limit_range, create_on_update=True
)

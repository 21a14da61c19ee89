"""Namespaces, and the ResourceQuotas and LimitRanges that constrain them.

See: kubernetes ``pkg/apis/core/validation``.
"""

from functools import partial

from kcm_lite.api.core import LimitRange, LimitRangeItem, Namespace, ResourceQuota
from kcm_lite.api.kinds import defaults, strategy
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.core.resources import (
    Amounts,
    is_standard_quota_resource,
    validate_amount,
    validate_quota_resource_name,
    validate_resource_name,
)
from kcm_lite.api.validation.builtin.formats import indexed, validate_first_use, validate_format
from kcm_lite.api.validation.builtin.notation import Errors, Raw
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
_POD_COMPUTE = ("cpu", "memory", "limits.cpu", "limits.memory", "requests.cpu", "requests.memory")
_SCOPED_RESOURCES = {
    **dict.fromkeys(SCOPES, ("pods", *_POD_COMPUTE)),
    "BestEffort": ("pods",),
    "VolumeAttributesClass": ("persistentvolumeclaims", "requests.storage"),
}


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
    error = partial(invalid, "spec.scopes", spec.scopes)
    for scope in spec.scopes:
        if scope not in SCOPES:
            causes.append(error("unsupported scope"))
        for _ in _out_of_scope(spec.hard, scope):
            causes.append(error("unsupported scope applied to resource"))
    for expression in (spec.scope_selector or {}).get("matchExpressions") or ():
        causes += _validate_scope(expression, spec.hard)
    return causes + [error("conflicting scopes") for pair in _CONFLICTING if pair <= {*spec.scopes}]


def _validate_scope(expression: Raw, hard: Amounts) -> Errors:
    """Check one expression of a quota's scope selector."""
    path, scope = "spec.scopeSelector.matchExpressions", expression.get("scopeName", "")
    operator, values = expression.get("operator", ""), expression.get("values")
    if scope not in SCOPES:
        yield invalid(f"{path}.scopeName", scope, "unsupported scope")
    elif not scope.endswith("Class") and operator != "Exists":
        yield invalid(f"{path}.operator", operator, f"must be 'Exists' when scope is {scope}")
    if _out_of_scope(hard, scope):
        yield invalid(path, expression, "unsupported scope applied to resource")
    if operator not in ("In", "NotIn", "Exists", "DoesNotExist"):
        yield invalid(f"{path}.operator", operator, "not a valid selector operator")
    elif operator.endswith("In") and not values:
        detail = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
        yield required(f"{path}.values", detail)
    elif values and not operator.endswith("In"):
        detail = "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"
        yield invalid(f"{path}.values", values, detail)


def _out_of_scope(hard: Amounts, scope: str) -> list[str]:
    """Return the standard resources that a scope cannot limit, or none for an unknown scope."""
    if (allowed := _SCOPED_RESOURCES.get(scope)) is None:
        return []
    return [name for name in hard if is_standard_quota_resource(name) and name not in allowed]


RESOURCE_QUOTA = Rules[ResourceQuota](
    default=defaults.default_resource_quota,
    check=check_resource_quota,
    validate_update=updated(check_quota_spec, same_scopes),
    validate_status_update=updated(check_quota_status),
)


# --- LimitRanges ---------------------------------------------------------------------------------


TYPES = ("Pod", "Container", "PersistentVolumeClaim")
_FIELDS = ("max", "min", "default", "defaultRequest", "maxLimitRequestRatio")
_ORDER = (
    ("min", "min", "max", "min", "max"),
    ("defaultRequest", "min", "defaultRequest", "min", "default request"),
    ("defaultRequest", "defaultRequest", "max", "default request", "max"),
    ("defaultRequest", "defaultRequest", "default", "default request", "default limit"),
    ("default", "min", "default", "min", "default"),
    ("default", "default", "max", "default", "max"),
)
"""The field to report, the lower and the upper field, and their names in the message."""


def check_limit_range(found: LimitRange) -> Causes:
    """Check the bounds of a LimitRange."""
    causes: Causes = []
    types: set[str] = set()
    for item, path in indexed(found.spec.limits, "spec.limits"):
        errors = validate_format(item.type, is_qualified_name, f"{path}.type")
        if not errors and "/" not in item.type and item.type not in TYPES:
            detail = "must be a standard limit type or fully qualified"
            errors = [invalid(f"{path}.type", item.type, detail)]
        causes += errors
        causes += validate_first_use(item.type, types, f"{path}.type")
        causes += _check_item(item, path)
    return causes


def _check_item(item: LimitRangeItem, path: str) -> Errors:
    resources: dict[str, dict[str, Quantity]] = {}
    for field in _FIELDS:
        amounts = value_at(item, field)
        if item.type == "Pod" and field.startswith("default") and amounts:
            yield forbidden(f"{path}.{field}", "may not be specified when `type` is 'Pod'")
            continue
        for name, amount in sorted(amounts.items()):
            yield from validate_resource_name(name, f"{path}.{field}[{name}]")
            resources.setdefault(name, {})[field] = parse_quantity(amount)
    if item.type == "PersistentVolumeClaim" and "storage" not in (*item.min, *item.max):
        detail = "either minimum or maximum storage value is required, but neither was provided"
        yield required(f"{path}.limits", detail)
    for name, bounds in sorted(resources.items()):
        for field, lower, upper, lower_name, upper_name in _ORDER:
            low, high = bounds.get(lower), bounds.get(upper)
            if low is not None and high is not None and low > high:
                detail = f"{lower_name} value {low} is greater than {upper_name} value {high}"
                yield invalid(f"{path}.{field}[{name}]", str(bounds[field]), detail)
        if (ratio := bounds.get("maxLimitRequestRatio")) is None:
            continue
        at, low, high = f"{path}.maxLimitRequestRatio[{name}]", bounds.get("min"), bounds.get("max")
        if ratio < parse_quantity(1):
            yield invalid(at, str(ratio), f"ratio {ratio} is less than 1")
        if (
            ratio
            and high
            and low
            and low.nanos
            and ratio.nanos / 1e9 > (most := high.nanos / low.nanos)
        ):
            yield invalid(at, str(ratio), f"ratio {ratio} is greater than max/min = {most:f}")


LIMIT_RANGE = Rules[LimitRange](
    default=defaults.default_limit_range, check=check_limit_range, create_on_update=True
)

"""Validate core kinds other than pods.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from kcm_lite.api.core import (
    ConfigMap,
    Event,
    LimitRange,
    LimitRangeItem,
    Namespace,
    Node,
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    ReplicationController,
    ResourceQuota,
    Taint,
)
from kcm_lite.api.meta import replace
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.selectors import selector_from_set
from kcm_lite.api.validation._values.storage import ACCESS_MODES as ACCESS_MODES
from kcm_lite.api.validation._values.storage import VOLUME_MODES as VOLUME_MODES
from kcm_lite.api.validation._values.storage import check_claim_spec as check_claim_spec
from kcm_lite.api.validation.apps import validate_template_of
from kcm_lite.api.validation.content import (
    is_config_map_key,
    is_dns1123_label,
    is_dns1123_subdomain,
    is_label_value,
    is_qualified_name,
)
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    forbidden,
    invalid,
    one_of,
    required,
    too_long,
)
from kcm_lite.api.validation.meta import (
    IMMUTABLE,
    all_invalid,
    immutable,
    nonnegative,
    validate_finalizer_is_known,
    validate_generic_meta,
    validate_meta,
    validate_meta_update,
)
from kcm_lite.api.validation.pod import TAINT_EFFECTS
from kcm_lite.api.validation.podspecdiff import show_internal
from kcm_lite.api.validation.resources import (
    is_standard_quota_resource,
    validate_amount,
    validate_quota_resource_name,
    validate_resource_name,
)
from kcm_lite.api.validation.service import validate_network

Amounts = Mapping[str, str | int | float]


# --- ReplicationController ----------------------------------------------------------------------


def is_long_name(name: str) -> list[str]:
    """Check a DNS subdomain name, reporting the length limit in bytes instead of characters."""
    return is_dns1123_subdomain(name, "bytes")


def check_replication_controller(rc: ReplicationController) -> Causes:
    """Check the spec of a ReplicationController; unlike a ReplicaSet's, its selector may change."""
    spec = rc.spec
    causes = nonnegative(spec.min_ready_seconds, "spec.minReadySeconds")
    if not spec.selector:
        causes.append(required("spec.selector"))
    if spec.replicas is None:
        causes.append(required("spec.replicas"))
    causes += nonnegative(spec.replicas, "spec.replicas")
    if spec.template is None:
        return [*causes, required("spec.template")]
    selector = selector_from_set(spec.selector)
    return causes + validate_template_of(
        spec.template, selector, "spec.template", "ReplicationController"
    )


# --- Node ---------------------------------------------------------------------------------------


def check_node(node: Node) -> Causes:
    """Check the spec and the status of a new node."""
    causes = _validate_taints(node.spec.taints) + _validate_node_resources(node)
    return causes + _validate_pod_cidrs(_pod_cidrs(node))


def _pod_cidrs(node: Node) -> Sequence[str]:
    """Return a node's pod address ranges. If the two fields disagree, ``podCIDR`` counts."""
    first, every = node.spec.extra.get("podCIDR"), node.spec.extra.get("podCIDRs") or ()
    return (first,) if first and first not in every[:1] else tuple(every)


def _validate_pod_cidrs(cidrs: Sequence[str]) -> Causes:
    causes = each(cidrs, validate_network, "spec.podCIDRs")
    if len(cidrs) > len({":" in cidr for cidr in cidrs}):
        detail = "may specify no more than one CIDR for each IP family"
        causes.append(invalid("spec.podCIDRs", cidrs, detail))
    return causes


def validate_node_update(new: Node, old: Node) -> Causes:
    """Check an update of a node or of its status."""
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += _validate_node_resources(new)
    if new.spec is not old.spec and (cidrs := _pod_cidrs(new)) != (before := _pod_cidrs(old)):
        causes += _validate_pod_cidrs(cidrs)
        if before:
            detail = 'node updates may not change podCIDR except from "" to valid'
            causes.append(forbidden("spec.podCIDRs", detail))
    provider = old.spec.extra.get("providerID")
    if provider and new.spec.extra.get("providerID") != provider:
        detail = 'node updates may not change providerID except from "" to valid'
        causes.append(forbidden("spec.providerID", detail))
    return causes + _validate_taints(new.spec.taints)


def _validate_node_resources(node: Node) -> Causes:
    causes: Causes = []
    for field in ("capacity", "allocatable"):
        amounts: Amounts = getattr(node.status, field)
        for name, amount in sorted(amounts.items()):
            path = f"status.{field}.{name}"
            causes += validate_amount(name, parse_quantity(amount), path)
    return causes


def _validate_taints(taints: tuple[Taint, ...]) -> Causes:
    causes: Causes = []
    seen: set[tuple[str, str]] = set()
    for i, taint in enumerate(taints):
        path = f"metadata.taints[{i}]"  # upstream reports this path, not spec.taints
        causes += all_invalid(f"{path}.key", taint.key, is_qualified_name(taint.key))
        if messages := is_label_value(taint.value):
            causes.append(invalid(f"{path}.value", taint.value, ";".join(messages)))
        causes += one_of(taint.effect, TAINT_EFFECTS, f"{path}.effect")
        if (taint.key, taint.effect) in seen:
            detail = "taints must be unique by key and effect pair"
            causes.append(duplicate(path, show_internal(taint, "Taint"), detail))
        seen.add((taint.key, taint.effect))
    return causes


# --- Namespace ----------------------------------------------------------------------------------


def validate_namespace(namespace: Namespace) -> Causes:
    """Check a new namespace."""
    causes = validate_meta(namespace.metadata, namespaced=False, rule=is_dns1123_label)
    for finalizer in namespace.spec.finalizers:
        causes += all_invalid("spec.finalizers", finalizer, is_qualified_name(finalizer))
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


# --- ResourceQuota ------------------------------------------------------------------------------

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


# --- ConfigMap ----------------------------------------------------------------------------------

MAX_DATA = 1 << 20


def validate_config_map(config: ConfigMap) -> Causes:
    """Check a new ConfigMap."""
    causes = validate_meta(config.metadata)
    for key in sorted(config.data):
        causes += all_invalid(f"data[{key}]", key, is_config_map_key(key))
        if key in config.binary_data:
            detail = "duplicate of key present in binaryData"
            causes.append(invalid(f"data[{key}]", key, detail))
    for key in sorted(config.binary_data):
        causes += all_invalid(f"binaryData[{key}]", key, is_config_map_key(key))
    values = (*config.data.values(), *config.binary_data.values())
    if sum(len(value.encode()) for value in values) > MAX_DATA:
        causes.append(too_long("[]", MAX_DATA))  # upstream's field path for the whole object
    return causes


def validate_config_map_update(new: ConfigMap, old: ConfigMap) -> Causes:
    """Check a ConfigMap update. An immutable ConfigMap's data cannot change."""
    causes = validate_meta_update(new.metadata, old.metadata)
    if old.immutable:
        detail = "field is immutable when `immutable` is set"
        if not new.immutable:
            causes.append(forbidden("immutable", detail))
        if new.data != old.data:
            causes.append(forbidden("data", detail))
        if new.binary_data != old.binary_data:
            causes.append(forbidden("binaryData", detail))
    return causes + validate_config_map(new)


# --- Event --------------------------------------------------------------------------------------


def validate_new_event(event: Event) -> Causes:
    """Check a new event; its name need not be a DNS name."""
    return check_event(event) or validate_generic_meta(event.metadata, True)


def check_event(event: Event) -> Causes:
    """Run the Event checks that apply to both creates and updates."""
    causes: Causes = []
    involved, namespace = event.involved_object.namespace, event.metadata.namespace
    path = "involvedObject.namespace"
    if event.event_time is None:
        if namespace != involved and not (not involved and namespace == "default"):
            causes.append(invalid(path, involved, "does not match event.namespace"))
    else:
        if not involved and namespace not in ("default", "kube-system"):
            causes.append(invalid(path, involved, "does not match event.namespace"))
        causes += _validate_new_style(event)
    return causes + all_invalid("namespace", namespace, is_dns1123_subdomain(namespace))


def _validate_new_style(event: Event) -> Causes:
    causes: Causes = []
    component = event.reporting_component
    if not component:
        causes.append(required("reportingComponent"))
    causes += all_invalid("reportingComponent", component, is_qualified_name(component))
    for path, text in (
        ("reportingInstance", event.reporting_instance),
        ("action", event.action),
        ("reason", event.reason),
    ):
        if not text:
            causes.append(required(path))
        if len(text.encode()) > 128:
            causes.append(invalid(path, "", "can have at most 128 characters"))
    if len(event.message.encode()) > 1024:
        causes.append(invalid("message", "", "can have at most 1024 characters"))
    return causes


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
        least, most = amounts["min"].get(name), amounts["max"].get(name)
        if (
            ratio
            and most
            and least
            and least.nanos
            and ratio.nanos / 1e9 > (bound := most.nanos / least.nanos)
        ):
            detail = f"ratio {ratio} is greater than max/min = {bound:f}"
            causes.append(invalid(f"{path}.maxLimitRequestRatio[{name}]", str(ratio), detail))
    return causes


# --- PersistentVolumeClaims ----------------------------------------------------------------------


BOUND = "Bound"


def check_claim(claim: PersistentVolumeClaim) -> Causes:
    """Check a PVC's spec."""
    return check_claim_spec(claim.spec, "spec")


def validate_claim_update(new: PersistentVolumeClaim, old: PersistentVolumeClaim) -> Causes:
    """Check a PVC update.

    The spec is mostly immutable, but a PVC can be bound to a volume, and a bound PVC can request
    more storage.
    """
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += validate_meta(new.metadata) + check_claim(new)
    now, was = new.spec, old.spec
    if _without_changeable(new, old) != was:
        detail = (
            "spec is immutable after creation except resources.requests and"
            " volumeAttributesClassName for bound claims"
        )
        causes.append(forbidden("spec", detail))
    asked, before = (s.resources.requests.get("storage", 0) for s in (now, was))
    size = parse_quantity(asked)
    if size < parse_quantity(before) and not (
        parse_quantity(old.status.capacity.get("storage", 0)) < size
    ):
        detail = "field can not be less than status.capacity"
        causes.append(forbidden("spec.resources.requests.storage", detail))
    return causes + immutable(now.volume_mode, was.volume_mode, "volumeMode")


def _without_changeable(
    new: PersistentVolumeClaim, old: PersistentVolumeClaim
) -> PersistentVolumeClaimSpec:
    """Return the new spec with its mutable fields reset to their old values."""
    spec, was = new.spec, old.spec
    if not was.volume_name:
        spec = replace(spec, volume_name="")
    if was.storage_class_name is None:
        spec = replace(spec, storage_class_name=None)
    if new.status.phase == BOUND:
        requests = {**spec.resources.requests}
        if "storage" in was.resources.requests:
            requests["storage"] = was.resources.requests["storage"]
        spec = replace(
            spec,
            resources=replace(spec.resources, requests=requests),
            volume_attributes_class_name=was.volume_attributes_class_name,
        )
    return spec

"""The quota evaluator: what each object consumes, and which ResourceQuotas it counts against.

Admission uses it to charge for a write, and the ResourceQuota controller to recalculate usage.

See: upstream ``pkg/quota/v1/evaluator/core``.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any

from kcm_lite.api.core import (
    Event,
    PersistentVolumeClaim,
    Pod,
    PodSpec,
    ResourceQuota,
    ResourceQuotaSpec,
    ResourceQuotaStatus,
)
from kcm_lite.api.kinds.defaults import qos_class
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheduling.interpodaffinity import raw_terms
from kcm_lite.api.scheduling.resources import (
    FIRST,
    Quantities,
    has_pod_level,
    pod_limits,
    pod_requests,
    read,
)
from kcm_lite.api.scheme import BY_TYPE, resource_of
from kcm_lite.api.services import OUTSIDE, Service

# ---- resource names

LEGACY_COUNTS = frozenset(
    {
        "configmaps",
        "persistentvolumeclaims",
        "replicationcontrollers",
        "resourcequotas",
        "secrets",
        "services",
    }
)
"""The resources that a quota can limit without the ``count/`` prefix."""

_COMPUTE = frozenset(f"{prefix}{name}" for prefix in ("", "requests.", "limits.") for name in FIRST)
MANDATORY = frozenset(name for name in _COMPUTE if name.endswith(("cpu", "memory")))
"""If a quota limits one of these resources, every container must specify a value for it."""

NODE_PORTS, LOAD_BALANCERS = "services.nodeports", "services.loadbalancers"
STORAGE, CLAIMS = "requests.storage", "persistentvolumeclaims"
STORAGE_CLASS_INFIX = ".storageclass.storage.k8s.io/"
"""The separator between the storage class and the resource in a quota resource name."""

STORAGE_CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class"
"""The legacy annotation for a PVC's storage class. It overrides ``storageClassName``."""

DEVICE_CLAIMS = "resourceclaims.resource.k8s.io"
DEVICES_SUFFIX = ".deviceclass.resource.k8s.io/devices"
MAX_DEVICES = 32
"""What a ResourceClaim is charged for requesting all devices of a class."""

KIND_OF: dict[str, type[Object]] = {
    NODE_PORTS: Service,
    LOAD_BALANCERS: Service,
    STORAGE: PersistentVolumeClaim,
}


def resource_matcher(kind: type[Object]) -> Callable[[str], bool]:
    """Return a predicate that tests whether a quota resource name applies to a kind."""
    resource = BY_TYPE[kind].group_resource
    return lambda name: kind is not Event and limited_resource(name) == resource


def limited_resource(name: str) -> str:
    """Return the API resource whose objects consume a quota resource, such as ``jobs.batch``.

    The result is empty if nothing consumes it.
    """
    if name.startswith("count/") or name == "pods" or name in LEGACY_COUNTS:
        return name.removeprefix("count/")
    if (kind := consuming_kind(name)) is not None:
        return BY_TYPE[kind].group_resource
    if name.endswith(DEVICES_SUFFIX):
        return DEVICE_CLAIMS
    return "pods" if is_pod_resource(name) else ""


def is_pod_resource(name: str) -> bool:
    """Return whether a quota resource name refers to pod requests or limits."""
    return (
        name in _COMPUTE
        or name.startswith(("hugepages-", "requests.hugepages-"))
        or (name.startswith("requests.") and "/" in name and "storageclass" not in name)
    )


def consuming_kind(name: str) -> type[Object] | None:
    """Return Service or PersistentVolumeClaim if it consumes a quota resource, or else None."""
    if name.endswith((STORAGE_CLASS_INFIX + STORAGE, STORAGE_CLASS_INFIX + CLAIMS)):
        return PersistentVolumeClaim
    return KIND_OF.get(name)


# ---- usage


def calculate_status(
    quota: ResourceQuota, objects: Iterable[Object], now: datetime, unknown: Collection[str] = ()
) -> ResourceQuotaStatus:
    """Return a quota's hard limits and the total usage of the given objects.

    Args:
        unknown: The API resources whose objects are not available. They keep their recorded usage.
            If they have none, admission rejects new objects.
    """
    spec = quota.spec
    used = {n: Quantity(0) for n in spec.hard if limited_resource(n) not in ("", *unknown)}
    alike: dict[object, list[Object]] = {}  # active pods that share a spec have equal usage
    for obj in objects:
        if not (spec.scopes or spec.scope_selector) or matches_scopes(quota, obj):
            key = (id(obj.spec), is_charged(obj, now)) if isinstance(obj, Pod) else id(obj)
            alike.setdefault(key, []).append(obj)
    for group in alike.values():
        for name, amount in usage(group[0], now).items():
            if name in used:
                used[name] += Quantity(amount.nanos * len(group), amount.style)
    amounts = {**quota.status.used, **{name: str(amount) for name, amount in used.items()}}
    return ResourceQuotaStatus(
        hard=dict(spec.hard), used={name: amounts[name] for name in spec.hard if name in amounts}
    )


def usage(obj: Object, now: datetime) -> dict[str, Quantity]:
    """Return an object's total quota usage, including an active pod's compute resources."""
    used = {name: parse_quantity(count) for name, count in object_counts(obj, now).items()}
    if isinstance(obj, Pod) and "pods" in used:
        used.update(compute_usage(obj.spec))
    elif isinstance(obj, OpenObject) and resource_of(obj).group_resource == DEVICE_CLAIMS:
        used.update(_device_usage(obj))
    return used | service_or_claim_usage(obj)


def _device_usage(claim: OpenObject) -> dict[str, Quantity]:
    """Return the most devices of each class that a ResourceClaim can be allocated."""
    total = Counter[str]()
    for request in ((claim.extra.get("spec") or {}).get("devices") or {}).get("requests") or ():
        most = Counter[str]()
        for choice in request.get("firstAvailable") or [request.get("exactly") or request]:
            count = MAX_DEVICES if choice.get("allocationMode") == "All" else choice.get("count")
            most |= Counter({f"{choice.get('deviceClassName')}{DEVICES_SUFFIX}": count or 1})
        total += most
    return {name: parse_quantity(count) for name, count in total.items()}


def object_counts(obj: Object, now: datetime) -> dict[str, int]:
    """Return the object counts that an object adds to quota usage.

    Each object counts toward ``count/<resource>``, and an active pod also counts toward ``pods``.
    Events are not counted. ``now`` is used to detect pods that are stuck terminating.
    """
    resource = resource_of(obj)
    if isinstance(obj, Event):
        return {}
    used = {f"count/{resource.group_resource}": 1}
    if isinstance(obj, Pod):
        if is_charged(obj, now):
            used["pods"] = 1
    elif not resource.group and resource.plural in LEGACY_COUNTS:
        used[resource.plural] = 1
    return used


def is_charged(pod: Pod, now: datetime) -> bool:
    """Return whether a pod counts toward quota: it is neither finished nor stuck terminating."""
    meta = pod.metadata
    if pod.status.phase in ("Failed", "Succeeded"):
        return False
    grace = meta.deletion_grace_period_seconds
    if meta.deletion_timestamp is None or grace is None:
        return True
    return now <= add_seconds(meta.deletion_timestamp, grace)


@by_identity
def compute_usage(spec: PodSpec) -> Quantities:
    """Return an active pod's usage, keyed by quota resource name."""
    return _by_quota_name(pod_requests(spec), pod_limits(spec))


def _by_quota_name(requests: Quantities, limits: Quantities) -> dict[str, Quantity]:
    used: dict[str, Quantity] = {}
    for name, amount in requests.items():
        if name in FIRST or name.startswith("hugepages-"):
            used[name] = amount
        if name in FIRST or name.startswith("hugepages-") or "/" in name:
            used[f"requests.{name}"] = amount
    return used | {f"limits.{name}": limits[name] for name in FIRST if name in limits}


def missing_resources(spec: PodSpec, limited: Iterable[str]) -> str:
    """Return upstream's error for missing requests or limits that a quota requires.

    Return an empty string if none are missing.

    Args:
        spec: The pod spec.
        limited: The resource names that the quota limits.
    """
    needed = sorted(MANDATORY.intersection(limited))
    if not needed or has_pod_level(spec):
        return ""
    stated = {
        c.name: _by_quota_name(read(c.resources.requests), read(c.resources.limits))
        for c in (*spec.containers, *spec.init_containers)
    }
    missing = {n: sorted(c for c, names in stated.items() if n not in names) for n in needed}
    listed = [f"{name} for: {','.join(who)}" for name, who in missing.items() if who]
    return f"must specify {'; '.join(listed)}" if listed else ""


def service_or_claim_usage(obj: Object) -> dict[str, Quantity]:
    """Return the quota usage of a Service or PVC, excluding its object count.

    The result is empty for other kinds.
    """
    if isinstance(obj, PersistentVolumeClaim):
        return _claim_usage(obj)
    if not isinstance(obj, Service) or obj.spec.type not in OUTSIDE:
        return {}
    spec = obj.spec
    if spec.type == "NodePort":
        return {NODE_PORTS: parse_quantity(len(spec.ports))}
    given = sum(bool(port.node_port) for port in spec.ports)
    ports = given if spec.allocate_load_balancer_node_ports is False else len(spec.ports)
    return {LOAD_BALANCERS: parse_quantity(1), NODE_PORTS: parse_quantity(ports)}


def _claim_usage(claim: PersistentVolumeClaim) -> dict[str, Quantity]:
    used = {}
    requested = claim.spec.resources.requests.get("storage")
    if requested is not None:
        size = max(parse_quantity(str(requested)), _allocated(claim))
        whole = parse_quantity(size.value())  # rounded up to bytes
        used[STORAGE] = size if size == whole else whole
    annotations = claim.metadata.annotations
    if name := annotations.get(STORAGE_CLASS_ANNOTATION, claim.spec.storage_class_name):
        own = {CLAIMS: parse_quantity(1), **used}
        used |= {f"{name}{STORAGE_CLASS_INFIX}{k}": v for k, v in own.items()}
    return used


def _allocated(claim: PersistentVolumeClaim) -> Quantity:
    """Return a PVC's allocated storage. The field is not validated, so bad values count as 0."""
    try:
        return parse_quantity(str(claim.status.extra["allocatedResources"]["storage"]))
    except KeyError, TypeError, ValueError:
        return Quantity(0)


# ---- scopes


def matches_scopes(quota: ResourceQuota, obj: Object) -> bool:
    """Return whether a quota applies to an object. Scoped quotas match only pods and PVCs."""
    spec = quota.spec
    if isinstance(obj, PersistentVolumeClaim):
        return claim_in_scope(obj, spec)
    if isinstance(obj, Pod):
        return pod_in_scope(obj, spec)
    return not (spec.scopes or spec.scope_selector)


def pod_in_scope(pod: Pod, quota: ResourceQuotaSpec) -> bool:
    """Return whether a pod matches a quota's scopes. An unscoped quota matches every pod."""
    return all(_matches(pod.spec, scope) for scope in _scopes(quota))


def changes_scope(old: Pod, new: Pod) -> bool:
    """Return whether an update changes a pod's quota scopes.

    This happens only when ``activeDeadlineSeconds`` is first set.
    """
    return _has_deadline(old.spec) != _has_deadline(new.spec)


def claim_in_scope(claim: PersistentVolumeClaim, quota: ResourceQuotaSpec) -> bool:
    """Return whether a PVC's current or target VolumeAttributesClass matches a quota's scopes."""
    status = claim.status.extra
    change = status.get("modifyVolumeStatus")
    named = (
        claim.spec.volume_attributes_class_name,
        status.get("currentVolumeAttributesClassName"),
        change.get("targetVolumeAttributesClassName") if isinstance(change, Mapping) else None,
    )
    classes = [name for name in named if name] or [""]
    return all(
        scope.get("scopeName") == "VolumeAttributesClass"
        and any(_has_class(name, scope) for name in classes)
        for scope in _scopes(quota)
    )


def _scopes(quota: ResourceQuotaSpec) -> Iterator[Mapping[str, Any]]:
    yield from ({"scopeName": name, "operator": "Exists"} for name in quota.scopes)
    yield from (quota.scope_selector or {}).get("matchExpressions") or ()


def _matches(spec: PodSpec, scope: Mapping[str, Any]) -> bool:
    name: str = scope.get("scopeName", "")
    match name:
        case "PriorityClass":
            return _has_class(spec.extra.get("priorityClassName") or "", scope)
        case "Terminating" | "NotTerminating":
            return _has_deadline(spec) == (name == "Terminating")
        case "BestEffort" | "NotBestEffort":
            return (qos_class(spec) == "BestEffort") == (name == "BestEffort")
        case "CrossNamespacePodAffinity":
            terms = (raw for raw, _, _ in raw_terms(spec))
            return any(t.get("namespaces") or t.get("namespaceSelector") is not None for t in terms)
    return False


def _has_class(own: str, scope: Mapping[str, Any]) -> bool:
    values = scope.get("values") or ()
    answers = {
        "Exists": bool(own),
        "DoesNotExist": not own,
        "In": bool(own) and own in values,
        "NotIn": own not in values,
    }
    return answers.get(scope.get("operator", ""), False)


def _has_deadline(spec: PodSpec) -> bool:
    return spec.active_deadline_seconds is not None and spec.active_deadline_seconds >= 0

"""Admission plugins: namespaces, limits, priorities, quotas, default tolerations.

`ADMISSION` lists the plugins that every server has. `kcm_lite.apiserver.plugins.chain` has the
order of all plugins, including those that a simulated or a served cluster adds.

See: chapter *The API server*; upstream ``k8s.io/apiserver/pkg/admission`` and
``plugin/pkg/admission``.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from kcm_lite.api.core import (
    PROTECTION,
    LimitRange,
    Namespace,
    PersistentVolumeClaim,
    Pod,
    PodSpec,
    ResourceQuota,
    ResourceQuotaStatus,
    Toleration,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects import storage
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.quota import (
    calculate_status,
    changes_scope,
    matches_scopes,
    missing_resources,
    resource_matcher,
    usage,
)
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.request import Request
from kcm_lite.api.services import Service
from kcm_lite.apiserver.plugins.chain import (
    CREATE,
    PODS,
    UPDATE,
    WRITE,
    forbidden,
    in_order,
    write_status,
)
from kcm_lite.apiserver.plugins.endpointcheck import ENDPOINT_CHECK
from kcm_lite.apiserver.plugins.limitranger import violations, with_defaults
from kcm_lite.apiserver.plugins.priority import SINGLE_DEFAULT, priority
from kcm_lite.apiserver.plugins.serviceaddresses import allocate_addresses
from kcm_lite.apiserver.registry import Plugin, Registry, not_found
from kcm_lite.apiserver.store import listing


def namespace_lifecycle(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Reject create requests in a namespace that does not exist or is terminating."""
    name = obj.metadata.namespace
    if not name:
        return obj
    table = reg.store.tables[Namespace]
    namespace = table.objects.get(name)
    if namespace is None:
        raise not_found(table.resource, name)
    assert isinstance(namespace, Namespace)
    if namespace.status.phase == "Terminating":
        raise forbidden(
            obj,
            f"unable to create new content in namespace {name} because it is being terminated",
            Cause(
                reason="NamespaceTerminating",
                message=f"namespace {name} is being terminated",
                field="metadata.namespace",
            ),
        )
    return obj


NOT_READY = Toleration(
    key="node.kubernetes.io/not-ready",
    operator="Exists",
    effect="NoExecute",
    toleration_seconds=300,
)
UNREACHABLE = replace(NOT_READY, key="node.kubernetes.io/unreachable")


@by_identity
def with_default_tolerations(spec: PodSpec) -> PodSpec:
    """Return a spec that tolerates a not-ready or unreachable node for 5 minutes."""
    missing = tuple(
        default
        for default in (NOT_READY, UNREACHABLE)
        if not any(
            t.key in ("", default.key) and t.effect in ("", "NoExecute") for t in spec.tolerations
        )
    )
    return replace(spec, tolerations=spec.tolerations + missing) if missing else spec


def default_tolerations(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Add the 5-minute not-ready and unreachable tolerations, unless the pod sets its own."""
    assert isinstance(obj, Pod)
    spec = with_default_tolerations(obj.spec)
    return obj if spec is obj.spec else replace(obj, spec=spec)


def add_protection_finalizer(
    reg: Registry, request: Request, obj: Object, old: Object | None
) -> Object:
    """Add the protection finalizer to a new PersistentVolumeClaim or PersistentVolume."""
    meta = obj.metadata
    name = PROTECTION if isinstance(obj, PersistentVolumeClaim) else storage.VOLUME_PROTECTION
    if name in meta.finalizers:
        return obj
    return replace(obj, metadata=replace(meta, finalizers=(*meta.finalizers, name)))


def _storage_classes(reg: Registry) -> Mapping[str, OpenObject]:
    """Return the stored StorageClasses, by name."""
    classes: Mapping[str, Any] = reg.store.tables[storage.STORAGE_CLASS].objects
    return classes


def _set_default_class(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Give the default StorageClass to a new claim that names no class."""
    assert isinstance(obj, PersistentVolumeClaim)
    classes = _storage_classes(reg)
    return storage.with_default_class(obj, classes.values()) if classes else obj


def _may_expand(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Reject a larger request for storage, unless the claim's class allows expansion."""
    assert isinstance(obj, PersistentVolumeClaim) and isinstance(old, PersistentVolumeClaim)
    found = _storage_classes(reg).get(storage.claim_class(old))
    allowed = found is not None and found.extra.get("allowVolumeExpansion")
    if not allowed and storage.request_of(obj) > storage.request_of(old):
        why = "only dynamically provisioned pvc can be resized and the storageclass that "
        raise forbidden(obj, f"{why}provisions the pvc must support resize")


def ranges_of(reg: Registry, pod: Pod) -> list[LimitRange]:
    """Return the LimitRanges in a pod's namespace."""
    table = reg.store.tables[LimitRange]
    if not table.objects:
        return []
    return [r for r in listing(table, pod.metadata.namespace) if isinstance(r, LimitRange)]


def default_resources(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Apply LimitRange defaults to unset container requests and limits."""
    assert isinstance(obj, Pod)
    ranges = ranges_of(reg, obj)
    return with_defaults(obj, ranges) if ranges else obj


def within_limits(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Reject a pod whose requests or limits violate a LimitRange."""
    assert isinstance(obj, Pod)
    if (ranges := ranges_of(reg, obj)) and (error := violations(obj, ranges)):
        raise forbidden(obj, error)


def _resized_within_limits(
    reg: Registry, request: Request, obj: Object, old: Object | None
) -> None:
    if request.subresource == "resize":
        within_limits(reg, request, obj, old)


def quota_status(reg: Registry, quota: ResourceQuota) -> ResourceQuotaStatus:
    """Recalculate a quota's status from the objects in the server's store."""
    kinds = (kind for kind in reg.store.tables.values() if kind.resource.namespaced)
    objects = (obj for kind in kinds for obj in listing(kind, quota.metadata.namespace))
    return calculate_status(quota, objects, reg.clock.now())


def needs_quota_check(obj: Object, old: Object | None) -> bool:
    """Return whether a write needs a quota check: any create, or an update that can add usage."""
    if isinstance(obj, Pod) and isinstance(old, Pod):
        return changes_scope(old, obj)
    return old is None or isinstance(obj, Service | PersistentVolumeClaim)


def charge(
    quota: ResourceQuota, obj: Object, old: Object | None, now: datetime
) -> dict[str, Quantity]:
    """Return the usage that a write adds to a quota. Updates are charged only for increases."""
    previous = usage(old, now) if old is not None and matches_scopes(quota, old) else {}
    increase = {n: q - previous[n] if n in previous else q for n, q in usage(obj, now).items()}
    return {name: amount for name, amount in increase.items() if amount > Quantity(0)}


def quotas(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Reject a write that exceeds a quota, or record its usage before the object is stored."""
    table, namespace = reg.store.tables[ResourceQuota], obj.metadata.namespace
    if not table.objects or not namespace:
        return
    if request.subresource != "resize" and not needs_quota_check(obj, old):
        return
    found = [q for q in listing(table, namespace) if isinstance(q, ResourceQuota)]
    found = [q for q in found if matches_scopes(q, obj)]
    if isinstance(obj, Pod):
        for quota in found:
            if missing := missing_resources(obj.spec, quota.status.hard):
                raise forbidden(obj, f"failed quota: {quota.metadata.name}: {missing}")
    totals = []
    for quota in found:
        requested = charge(quota, obj, old, reg.clock.now())
        names = sorted(requested.keys() & quota.status.hard.keys())
        if total := total_of(obj, quota, requested, names):
            totals.append((quota, total))
    for quota, total in totals:
        record_usage(reg, quota, total)


def total_of(
    obj: Object, quota: ResourceQuota, asked: Mapping[str, Quantity], names: Sequence[str]
) -> dict[str, Quantity]:
    """Return the quota's usage after adding the requested amounts in ``asked``.

    Raises:
        Forbidden: The quota would be exceeded, or its usage has not been calculated yet.
    """
    name, hard, used = quota.metadata.name, quota.status.hard, quota.status.used
    tracked = sorted({*names, *filter(resource_matcher(type(obj)), hard)})
    if any(n not in used for n in tracked):
        why = f"status unknown for quota: {name}, resources: {','.join(tracked)}"
        raise forbidden(obj, why)
    total = {n: parse_quantity(used[n]) + asked[n] for n in names}
    if over := [n for n in names if total[n] > parse_quantity(hard[n])]:
        requested, in_use, limited = (_listed(over, amounts) for amounts in (asked, used, hard))
        raise forbidden(
            obj,
            f"exceeded quota: {name}, requested: {requested}, used: {in_use}, limited: {limited}",
        )
    return total


def _listed(names: Iterable[str], amounts: Mapping[str, object]) -> str:
    return ",".join(f"{name}={amounts[name]}" for name in names)


def record_usage(reg: Registry, found: ResourceQuota, total: Mapping[str, Quantity]) -> None:
    """Record the new usage in a quota's status."""
    used = {**found.status.used, **{name: str(amount) for name, amount in total.items()}}
    write_status(reg, found, replace(found, status=replace(found.status, used=used)))


ANY = frozenset({"", "binding", "eviction"})
CLAIMS: frozenset[type[Object]] = frozenset({PersistentVolumeClaim})
_STORAGE = CLAIMS | {storage.PERSISTENT_VOLUME}
SERVICES: frozenset[type[Object]] = frozenset({Service})
ADMISSION = in_order(
    Plugin("NamespaceLifecycle", CREATE, subresources=ANY, admit=namespace_lifecycle),
    Plugin("LimitRanger", CREATE, PODS, admit=default_resources, check=within_limits),
    Plugin("LimitRanger", UPDATE, PODS, check=_resized_within_limits),
    Plugin("Priority", WRITE, PODS, admit=priority),
    SINGLE_DEFAULT,
    Plugin("DefaultTolerationSeconds", WRITE, PODS, admit=default_tolerations),
    Plugin("DefaultStorageClass", CREATE, CLAIMS, admit=_set_default_class),
    Plugin("StorageObjectInUseProtection", CREATE, _STORAGE, admit=add_protection_finalizer),
    Plugin("PersistentVolumeClaimResize", UPDATE, CLAIMS, check=_may_expand),
    Plugin("ServiceAddresses", WRITE, SERVICES, admit=allocate_addresses),
    ENDPOINT_CHECK,
    Plugin("ResourceQuota", WRITE, check=quotas),
)

"""ResourceQuota usage of pods (CPU, memory and other resources), and quota scope matching.

See: upstream ``pkg/quota/v1/evaluator/core/pods.go``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.api.core import Container, Pod, PodSpec, ResourceQuotaSpec
from kcm_lite.api.defaults import qos_class
from kcm_lite.api.memo import by_identity
from kcm_lite.api.quantity import Quantity
from kcm_lite.api.scheduling.resources import (
    FIRST,
    Quantities,
    has_pod_level,
    pod_limits,
    pod_requests,
    read,
)

MANDATORY = frozenset(
    f"{prefix}{name}" for prefix in ("", "requests.", "limits.") for name in FIRST[:2]
)
"""If a quota limits one of these resources, every container must specify a value for it."""

_COMPUTE = frozenset(f"{prefix}{name}" for prefix in ("", "requests.", "limits.") for name in FIRST)
_CLASS = "PriorityClass"


def is_pod_resource(name: str) -> bool:
    """Return whether a quota resource name refers to pod requests or limits."""
    return (
        name in _COMPUTE
        or name.startswith(("hugepages-", "requests.hugepages-"))
        or (name.startswith("requests.") and "/" in name and "storageclass" not in name)
    )


@by_identity
def compute_usage(spec: PodSpec) -> Quantities:
    """Return an active pod's usage, keyed by quota resource name."""
    return _named(pod_requests(spec), pod_limits(spec))


def _named(requests: Quantities, limits: Quantities) -> dict[str, Quantity]:
    used: dict[str, Quantity] = {}
    for name, amount in requests.items():
        if name in FIRST or name.startswith("hugepages-"):
            used[name] = amount
        if name in FIRST or name.startswith("hugepages-") or "/" in name:
            used[f"requests.{name}"] = amount
    return used | {f"limits.{name}": limits[name] for name in FIRST if name in limits}


def unstated(spec: PodSpec, limited: Iterable[str]) -> str:
    """Return upstream's error for missing requests or limits that a quota requires.

    Return an empty string if none are missing.

    Args:
        spec: The pod spec.
        limited: The resource names that the quota limits.
    """
    needed = sorted(MANDATORY.intersection(limited))
    if not needed or has_pod_level(spec):
        return ""
    containers = (*spec.containers, *spec.init_containers)
    stated = {c.name: _stated(c) for c in containers}
    missing = {n: sorted(c for c, names in stated.items() if n not in names) for n in needed}
    listed = [f"{name} for: {','.join(who)}" for name, who in missing.items() if who]
    return f"must specify {'; '.join(listed)}" if listed else ""


def _stated(container: Container) -> Mapping[str, Quantity]:
    return _named(read(container.resources.requests), read(container.resources.limits))


# ---- scopes


def in_scope(pod: Pod, quota: ResourceQuotaSpec) -> bool:
    """Return whether a pod matches a quota's scopes. An unscoped quota matches every pod."""
    return all(_matches(pod, scope) for scope in _scopes(quota))


def changes_scope(old: Pod, new: Pod) -> bool:
    """Return whether an update changes a pod's quota scopes.

    This happens only when ``activeDeadlineSeconds`` is first set.
    """
    return _ends(old.spec) != _ends(new.spec)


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


def _matches(pod: Pod, scope: Mapping[str, Any]) -> bool:
    name = scope.get("scopeName", "")
    if name == _CLASS:
        return _has_class(pod.spec.extra.get("priorityClassName") or "", scope)
    test = _SCOPES.get(name)
    return test is not None and test(pod.spec)


def _has_class(own: str, scope: Mapping[str, Any]) -> bool:
    values = scope.get("values") or ()
    answers = {
        "Exists": bool(own),
        "DoesNotExist": not own,
        "In": bool(own) and own in values,
        "NotIn": own not in values,
    }
    return answers.get(scope.get("operator", ""), False)


def _ends(spec: PodSpec) -> bool:
    return spec.active_deadline_seconds is not None and spec.active_deadline_seconds >= 0


def _looks_elsewhere(spec: PodSpec) -> bool:
    """Return whether a pod has cross-namespace affinity or anti-affinity terms."""
    for kind in ("podAffinity", "podAntiAffinity"):
        rules = (spec.affinity or {}).get(kind) or {}
        hard = rules.get("requiredDuringSchedulingIgnoredDuringExecution") or ()
        soft = rules.get("preferredDuringSchedulingIgnoredDuringExecution") or ()
        terms = (*hard, *(s.get("podAffinityTerm") or {} for s in soft))
        if any(t.get("namespaces") or t.get("namespaceSelector") is not None for t in terms):
            return True
    return False


_SCOPES: dict[str, Callable[[PodSpec], bool]] = {
    "Terminating": _ends,
    "NotTerminating": lambda spec: not _ends(spec),
    "BestEffort": lambda spec: qos_class(spec) == "BestEffort",
    "NotBestEffort": lambda spec: qos_class(spec) != "BestEffort",
    "CrossNamespacePodAffinity": _looks_elsewhere,
}

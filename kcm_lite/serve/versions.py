"""Convert objects between the storage version and the requested API version.

For custom resources, only ``apiVersion`` changes. For Events and HorizontalPodAutoscalers, fields
are converted too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.structs import canonical, type_of
from kcm_lite.serve.paths import Place

EVENT = {
    "involvedObject": "regarding",
    "message": "note",
    "source": "deprecatedSource",
    "count": "deprecatedCount",
    "firstTimestamp": "deprecatedFirstTimestamp",
    "lastTimestamp": "deprecatedLastTimestamp",
    "reportingComponent": "reportingController",
}
"""Maps the field names of core Events to their names in events.k8s.io."""

DEPRECATED = {
    ("v1", "ComponentStatus"): "v1 ComponentStatus is deprecated in v1.19+",
    ("v1", "Endpoints"): (
        "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"
    ),
}
"""Deprecation warnings that accompany every request for these kinds."""

TARGET, CURRENT = "targetCPUUtilizationPercentage", "currentCPUUtilizationPercentage"


def to_kept(place: Place, raw: Any) -> Any:
    """Convert a request body to the storage version."""
    kept, asked = place.resource.api_version, place.api_version
    if asked == kept or not isinstance(raw, Mapping) or raw.get("apiVersion", asked) != asked:
        return raw
    out = {**raw, "apiVersion": kept}
    if asked == "events.k8s.io/v1":
        back = {new: old for old, new in EVENT.items()}
        return {back.get(key, key): value for key, value in out.items()}
    if asked == "autoscaling/v1" and isinstance(spec := raw.get("spec"), Mapping):
        spec = dict(spec)
        if (percent := spec.pop(TARGET, None)) is not None:
            target = {"type": "Utilization", "averageUtilization": percent}
            cpu = {"name": "cpu", "target": target}
            spec["metrics"] = [{"type": "Resource", "resource": cpu}]
        out["spec"] = spec
    return out


def as_asked(place: Place, found: dict[str, Any]) -> dict[str, Any]:
    """Convert a serialized object to the requested API version."""
    kept, asked = place.resource.api_version, place.api_version
    if not asked or asked == kept or found.get("kind") != place.resource.kind:
        return found
    out = {**found, "apiVersion": asked}
    if asked == "events.k8s.io/v1":
        out = {EVENT.get(key, key): value for key, value in out.items()}
    elif asked == "autoscaling/v1":
        spec, status = dict(out.get("spec") or {}), dict(out.get("status") or {})
        if (percent := _utilization(spec.pop("metrics", None), "target")) is not None:
            spec[TARGET] = percent
        if (percent := _utilization(status.pop("currentMetrics", None), "current")) is not None:
            status[CURRENT] = percent
        out |= {"spec": spec, "status": status}
    name = type_of(asked, place.resource.kind)
    return {"kind": out["kind"], "apiVersion": asked, **canonical(out, name)} if name else out


def _utilization(metrics: Any, part: str) -> Any:
    """Return the target or current CPU utilization from a list of metrics."""
    for metric in metrics or ():
        resource = metric.get("resource") or {}
        if resource.get("name") == "cpu":
            return (resource.get(part) or {}).get("averageUtilization")
    return None

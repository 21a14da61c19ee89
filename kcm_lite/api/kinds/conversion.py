"""Convert objects between the storage version and the requested API version.

A custom resource only loses the fields that the requested version lacks. For Events and
HorizontalPodAutoscalers, fields are converted too.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.codec.fieldtable import canonical, type_of
from kcm_lite.api.custom.schemas import pruned
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import BadRequest
from kcm_lite.api.fieldselectors import FieldSelector
from kcm_lite.api.scheme import Resource, resource_of

EVENT_FIELDS = {
    "involvedObject": "regarding",
    "message": "note",
    "source": "deprecatedSource",
    "count": "deprecatedCount",
    "firstTimestamp": "deprecatedFirstTimestamp",
    "lastTimestamp": "deprecatedLastTimestamp",
    "reportingComponent": "reportingController",
}
"""Maps the field names of core Events to their names in events.k8s.io."""


HPA_V1 = "autoscaling/v1"
TARGET, CURRENT = "targetCPUUtilizationPercentage", "currentCPUUtilizationPercentage"


def to_storage_version(resource: Resource, api_version: str, raw: Any) -> Any:
    """Convert a serialized object from ``api_version`` to the storage version."""
    storage = resource.api_version
    if isinstance(raw, list):  # a JSON patch can test the version
        return [
            {**step, "value": storage}
            if isinstance(step, Mapping)
            and (step.get("path"), step.get("value")) == ("/apiVersion", api_version)
            else step
            for step in raw
        ]
    if (
        api_version == storage
        or not isinstance(raw, Mapping)
        or raw.get("apiVersion", api_version) != api_version
    ):
        return raw
    out = {**raw, "apiVersion": storage} if "apiVersion" in raw else dict(raw)  # may be a Scale
    if api_version == "events.k8s.io/v1":
        back = {new: old for old, new in EVENT_FIELDS.items()}
        return {back.get(key, key): value for key, value in out.items()}
    if api_version == HPA_V1 and isinstance(spec := raw.get("spec"), Mapping):
        spec = dict(spec)
        if (percent := spec.pop(TARGET, None)) is not None:
            target = {"type": "Utilization", "averageUtilization": percent}
            cpu = {"name": "cpu", "target": target}
            spec["metrics"] = [{"type": "Resource", "resource": cpu}]
        out["spec"] = spec
    return out


def to_storage_selector(selector: FieldSelector, api_version: str) -> FieldSelector:
    """Rename the fields in a selector from ``api_version`` to the storage version.

    Raises:
        BadRequest: A field exists only in the storage version.
    """
    if api_version != "events.k8s.io/v1":
        return selector
    back = {new: old for old, new in EVENT_FIELDS.items() if old != "source"}
    terms = []
    for name, equal, value in selector.terms:
        head, dot, rest = name.partition(".")
        if head in EVENT_FIELDS:
            raise BadRequest(f"field label not supported: {name}")
        terms.append((back.get(head, head) + dot + rest, equal, value))
    return FieldSelector(terms=tuple(terms))


def from_storage_version(
    resource: Resource, api_version: str, raw: dict[str, Any]
) -> dict[str, Any]:
    """Convert a serialized object to the requested API version."""
    storage = resource.api_version
    if not api_version or raw.get("kind") != resource.kind:
        return raw
    if (schema := in_version(resource, api_version).schema) is not resource.schema:
        raw = pruned(raw, schema)
    if api_version == storage:
        return raw
    out = {**raw, "apiVersion": api_version}
    if api_version == "events.k8s.io/v1":
        out = {EVENT_FIELDS.get(key, key): value for key, value in out.items()}
    elif api_version == HPA_V1:
        spec, status = dict(out.get("spec") or {}), dict(out.get("status") or {})
        if (percent := _utilization(spec.pop("metrics", None), "target")) is not None:
            spec[TARGET] = percent
        if (percent := _utilization(status.pop("currentMetrics", None), "current")) is not None:
            status[CURRENT] = percent
        out |= {"spec": spec, "status": status}
    name = type_of(api_version, resource.kind)
    return {"kind": out["kind"], "apiVersion": api_version, **canonical(out, name)} if name else out


def _utilization(metrics: Any, part: str) -> Any:
    """Return the target or current CPU utilization from a list of metrics."""
    for metric in metrics or ():
        resource = metric.get("resource") or {}
        if resource.get("name") == "cpu":
            return (resource.get(part) or {}).get("averageUtilization")
    return None


def from_old_version(raw: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert an ``autoscaling/v1`` HPA manifest to ``v2``. Return other manifests unchanged."""
    if (raw.get("apiVersion"), raw.get("kind")) != (HPA_V1, HorizontalPodAutoscaler.KIND):
        return raw
    converted = to_storage_version(resource_of(HorizontalPodAutoscaler), HPA_V1, raw)
    return {key: value for key, value in converted.items() if key != "status"}

"""Normalize a cluster's final state so that runs can be compared.

Fields that are random or that depend on timing are omitted.

>>> state = end_state(cluster)                        # doctest: +SKIP
>>> print(state)
Pod web-*  x3  labels.app=web owners=ReplicaSet/web phase=Running ready scheduled
ReplicaSet/web  labels.app=web ... spec.template=<app:1 541b> status.readyReplicas=3 ...
>>> differences(state, end_state(other))
["ReplicaSet/web: status.readyReplicas=3, not status.readyReplicas=2"]
"""

import json
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Event, Namespace, Node, Pod
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.scheme import RESOURCES, resource_of
from kcm_lite.api.services import Endpoints, EndpointSlice, ServiceAccount
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.reconcile.servicepods import TRIGGER_TIME
from kcm_lite.sim.checks.state import is_ready
from kcm_lite.sim.cluster import Cluster

UNCOMPARED = (Event, Namespace, Node, ServiceAccount)
MADE_UP = {
    "pod-template-hash",
    "controller-uid",
    "batch.kubernetes.io/controller-uid",
    "controller-revision-hash",
}
HASH = "pod-template-hash"
TIMES = {
    "startTime",
    "completionTime",
    "lastScaleTime",
    "lastScheduleTime",
    "lastSuccessfulTime",
}


@dataclass(frozen=True)
class EndState:
    """The normalized state of a cluster's objects.

    Attributes:
        objects: The canonical name and fields of each object, sorted. Equivalent pods appear once
            per pod.
    """

    objects: tuple[tuple[str, tuple[str, ...]], ...]

    def __str__(self) -> str:
        counts = Counter(self.objects)
        return "\n".join(
            f"{name}{f'  x{n}' if n > 1 else ''}  {' '.join(fields)}"
            for (name, fields), n in counts.items()
        )


def end_state(cluster: Cluster) -> EndState:
    """Return the normalized current state of a cluster."""
    kinds = [r.type for r in RESOURCES if r.type not in UNCOMPARED and r.kind != "Lease"]
    objects = [obj for kind in kinds for obj in cluster.server.list(kind, "").items]
    return state_of(objects, cluster.namespace)


def state_of(objects: Iterable[Object], namespace: str) -> EndState:
    """Normalize objects. Names outside ``namespace`` are prefixed with their own namespace."""
    objects = list(_merge_slices(objects))
    wires = [encode(obj) for obj in objects]
    names = dict(_template_names(objects, wires))
    found = [
        (_label(obj, names, namespace), tuple(sorted(_flatten(_content(obj, wire, names)))))
        for obj, wire in zip(objects, wires, strict=True)
    ]
    return EndState(tuple(sorted(found)))


def _merge_slices(objects: Iterable[Object]) -> Iterator[Object]:
    """Merge each Service's EndpointSlices, because their number depends on event order."""
    slices: dict[tuple[Any, ...], EndpointSlice] = {}
    for obj in objects:
        if not isinstance(obj, EndpointSlice) or not obj.endpoints:
            yield obj
            continue
        key = obj.metadata.namespace, obj.metadata.generate_name, obj.ports
        first = slices.get(key)
        endpoints = (*first.endpoints, *obj.endpoints) if first is not None else obj.endpoints
        slices[key] = replace(first or obj, endpoints=endpoints)
    yield from slices.values()


# ---- names


def _template_names(
    objects: Iterable[Object], wires: Iterable[Mapping[str, Any]]
) -> Iterator[tuple[str, str]]:
    """Yield each name that ends with a template hash, and a stable name to replace it."""
    for obj, wire in zip(objects, wires, strict=True):
        name, value = obj.metadata.name, obj.metadata.labels.get(HASH, "")
        template = (wire.get("spec") or {}).get("template")
        if value and template and name.endswith(f"-{value}"):
            yield name, f"{name.removesuffix(value)}{_template_digest(template)}"


def _template_digest(template: Mapping[str, Any]) -> str:
    """Return a template's images and a checksum of its content."""
    images = ",".join(c["image"] for c in template["spec"]["containers"])
    text = json.dumps(_scrubbed(template), sort_keys=True)
    return f"<{images} {zlib.crc32(text.encode()) & 0xFFFF:04x}>"


def _label(obj: Object, names: Mapping[str, str], namespace: str) -> str:
    meta = obj.metadata
    where = f"{meta.namespace}/" if meta.namespace not in ("", namespace) else ""
    if meta.generate_name:
        prefix = meta.generate_name.removesuffix("-")
        return f"{obj.KIND} {where}{names.get(prefix, prefix)}-*"
    return f"{obj.KIND}/{where}{names.get(meta.name, meta.name)}"


# ---- content


def _scrubbed(value: Any) -> Any:
    """Return a document without the labels that the control plane generates."""
    if isinstance(value, Mapping):
        return {k: _scrubbed(v) for k, v in value.items() if k not in MADE_UP}
    if isinstance(value, list):
        return [_scrubbed(v) for v in value]
    return value


def _content(obj: Object, wire: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    meta = wire["metadata"]
    unlike = (LAST_APPLIED, TRIGGER_TIME)
    annotations = {k: v for k, v in meta.get("annotations", {}).items() if k not in unlike}
    out: dict[str, Any] = {
        "labels": _scrubbed(meta.get("labels", {})),
        "annotations": annotations,
        "finalizers": sorted(meta.get("finalizers", ())),
        "owners": [_owner(ref, names) for ref in meta.get("ownerReferences", ())],
        "deleting": "deletionTimestamp" in meta,
    }
    if isinstance(obj, Pod):
        return out | {
            "images": [c.image for c in obj.spec.containers],
            "scheduled": bool(obj.spec.node_name),
            "phase": obj.status.phase,
            "reason": obj.status.reason,
            "ready": is_ready(obj),
        }
    if isinstance(obj, EndpointSlice | Endpoints):
        return out | _endpoint_counts(obj)
    rest = {k: v for k, v in wire.items() if k not in ("apiVersion", "kind", "metadata", "status")}
    if "template" in rest.get("spec", {}):
        rest["spec"] = {**rest["spec"], "template": _template_digest(rest["spec"]["template"])}
    out |= _scrubbed(rest)
    if resource_of(obj).has_status:
        out["status"] = _status(wire.get("status") or {}, meta.get("generation", 0))
    return out


def _endpoint_counts(obj: EndpointSlice | Endpoints) -> dict[str, Any]:
    """Return the ports and the total and ready endpoint counts."""
    if isinstance(obj, EndpointSlice):
        conditions = [e.conditions for e in obj.endpoints]
        ready = sum(bool(c.ready) for c in conditions)
        return {"ports": [p.port for p in obj.ports], "endpoints": len(conditions), "ready": ready}
    found = [([p.port for p in s.ports], len(s.addresses)) for s in obj.subsets]
    return {"ports": [ports for ports, _ in found], "ready": sum(n for _, n in found)}


def _owner(ref: Mapping[str, Any], names: Mapping[str, str]) -> str:
    text = f"{ref['kind']}/{names.get(ref['name'], ref['name'])}"
    marks = [k for k in ("controller", "blockOwnerDeletion") if ref.get(k)]
    return " ".join([text, *marks])


def _status(status: Mapping[str, Any], generation: int) -> dict[str, Any]:
    out: dict[str, Any] = {}
    for key, value in status.items():
        if key == "collisionCount":
            continue
        if key == "observedGeneration":
            out["upToDate"] = value == generation
        elif key == "conditions":
            out[key] = {c["type"]: f"{c['status']} {c.get('reason', '')}".strip() for c in value}
        elif key == "active" and isinstance(value, list):
            out[key] = [ref["name"] for ref in value]
        elif key == "uncountedTerminatedPods":
            out[key] = {k: len(uids) for k, uids in value.items()}
        else:
            out[key] = key in TIMES or value
    return out


def _flatten(value: Any, path: str = "") -> Iterator[str]:
    """Yield ``path=value`` for each field, skipping zeros, empty strings and False."""
    if isinstance(value, Mapping):
        for key, inner in value.items():
            yield from _flatten(inner, f"{path}.{key}" if path else key)
    elif value is True:
        yield path
    elif value:
        text = json.dumps(value, sort_keys=True) if isinstance(value, list) else str(value)
        yield f"{path}={text}"


# ---- comparing


def differences(expected: EndState, found: EndState) -> list[str]:
    """Return one line for each difference between the expected and actual states."""
    missing, extra = Counter(expected.objects), Counter(found.objects)
    missing, extra = missing - extra, extra - missing
    out = []
    for name in dict.fromkeys(name for name, _ in sorted([*missing, *extra])):
        lost = [(fields, n) for (other, fields), n in missing.items() if other == name]
        new = [(fields, n) for (other, fields), n in extra.items() if other == name]
        if len(lost) == len(new) == 1 and lost[0][1] == new[0][1]:
            out.append(f"{_times(name, new[0][1])}: {_changed(lost[0][0], new[0][0])}")
            continue
        out += [f"{_times(name, n)} is missing: {' '.join(fields)}" for fields, n in lost]
        out += [f"{_times(name, n)} is unexpected: {' '.join(fields)}" for fields, n in new]
    return out


def _times(name: str, n: int) -> str:
    return f"{n} x {name}" if n > 1 else name


def _changed(old: tuple[str, ...], new: tuple[str, ...]) -> str:
    """Describe the fields that differ between two versions of an object."""
    before = {text.partition("=")[0]: text for text in old if text not in new}
    after = {text.partition("=")[0]: text for text in new if text not in old}
    out = []
    for path in dict.fromkeys([*before, *after]):
        if path not in after:
            out.append(f"without {before[path]}")
        elif path not in before:
            out.append(f"with {after[path]}")
        else:
            out.append(f"{after[path]}, not {before[path].partition('=')[2] or 'true'}")
    return "; ".join(out)

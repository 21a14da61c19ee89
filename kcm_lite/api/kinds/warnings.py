"""Warnings that the API server returns for accepted objects, mostly about pod templates.

See: kubernetes ``pkg/api/pod/warnings.go`` and the strategies below ``pkg/registry``.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.catalog import BUILT_IN, TEMPLATE_PATHS
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation.builtin.core.placement import PREFERRED, REQUIRED
from kcm_lite.api.validation.builtin.core.security import APPARMOR, SECCOMP
from kcm_lite.api.validation.builtin.core.services import TOPOLOGY_HINTS, TOPOLOGY_MODE
from kcm_lite.api.validation.builtin.networking import INGRESS_CLASS
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.meta import STANDARD_FINALIZERS

JSON = Mapping[str, Any]


NAMES_PODS = frozenset({"CronJob", "Deployment", "Job", "ReplicaSet", "ReplicationController"})

DEPRECATED_LABELS: Mapping[str, str] = {
    "beta.kubernetes.io/arch": 'deprecated since v1.14; use "kubernetes.io/arch" instead',
    "beta.kubernetes.io/os": 'deprecated since v1.14; use "kubernetes.io/os" instead',
    "failure-domain.beta.kubernetes.io/region": (
        'deprecated since v1.17; use "topology.kubernetes.io/region" instead'
    ),
    "failure-domain.beta.kubernetes.io/zone": (
        'deprecated since v1.17; use "topology.kubernetes.io/zone" instead'
    ),
    "beta.kubernetes.io/instance-type": (
        'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead'
    ),
    "node-role.kubernetes.io/master": 'use "node-role.kubernetes.io/control-plane" instead',
}
"""Deprecated node labels, with the warning for each."""

DEPRECATED_VOLUMES: Mapping[str, str] = {
    "photonPersistentDisk": "deprecated in v1.11, non-functional in v1.16+",
    "gitRepo": "deprecated in v1.11, and disabled by default in v1.33+",
    "scaleIO": "deprecated in v1.16, non-functional in v1.22+",
    "flocker": "deprecated in v1.22, non-functional in v1.25+",
    "storageos": "deprecated in v1.22, non-functional in v1.25+",
    "quobyte": "deprecated in v1.22, non-functional in v1.25+",
    "glusterfs": "deprecated in v1.25, non-functional in v1.26+",
    "cephfs": "deprecated in v1.28, non-functional in v1.31+",
    "rbd": "deprecated in v1.28, non-functional in v1.31+",
}
"""Types of volumes that no longer work."""

NULL_SELECTOR = "a null labelSelector results in matching no pod"
_TERM_SELECTORS = {REQUIRED: "labelSelector", PREFERRED: "podAffinityTerm.labelSelector"}


def warnings_for(obj: Object, old: Object | None) -> list[str]:
    """Return the warnings for a create or update request.

    Args:
        obj: The object after the write.
        old: The object before the write, or None for a new object.
    """
    if resource_of(obj).schema:
        return list(_about_finalizers(obj, old))
    if obj.KIND in _IGNORED_OR_DEPRECATED and (obj.API_VERSION, obj.KIND) in BUILT_IN:
        return list(_IGNORED_OR_DEPRECATED[obj.KIND](wire_form(obj), old is None))
    path, before = TEMPLATE_PATHS.get(obj.KIND), old.metadata.generation if old is not None else 0
    if path is None or (old is not None and (not path or before == obj.metadata.generation)):
        return []
    raw, prefix = wire_form(obj), f"{path}.".lstrip(".")
    found = list(_about_name(obj)) if old is None else []
    for field, about in (("metadata.annotations", _about_annotations), ("spec", _about_pod)):
        found += about(value_at(raw, prefix + field) or {}, prefix + field)
    return found


def _items(parent: JSON, at: str, field: str) -> list[tuple[str, JSON]]:
    """Return the items of a list with their paths, given the path of the list's parent."""
    return [(f"{at}.{field}[{i}]", item) for i, item in enumerate(value_at(parent, field) or ())]


def _about_finalizers(obj: Object, old: Object | None) -> Iterator[str]:
    """Warn about new finalizers on a custom resource whose names are not domain-qualified."""
    known = {*STANDARD_FINALIZERS, *(old.metadata.finalizers if old is not None else ())}
    for name in sorted({*obj.metadata.finalizers} - known):
        if "/" not in name:
            path = " including a path (/)" if "." in name else ""
            yield (
                f"metadata.finalizers: {quote(name)}: prefer a domain-qualified finalizer"
                f" name{path} to avoid accidental conflicts with other finalizer writers"
            )


def _about_name(obj: Object) -> Iterator[str]:
    where = "Pod names and hostnames" if obj.KIND in NAMES_PODS else "the Pod's hostname"
    if obj.KIND in (*NAMES_PODS, "Pod") and (detail := is_dns1123_label(obj.metadata.name)):
        yield (
            f"metadata.name: this is used in {where}, which can result in surprising behavior;"
            f" a DNS label is recommended: [{' '.join(detail)}]"
        )


def _about_annotations(annotations: JSON, at: str) -> Iterator[str]:
    for key in annotations:
        if key.partition("/")[0] in SECCOMP:
            yield f'{at}[{key}]: non-functional in v1.27+; use the "seccompProfile" field instead'
        elif key.partition("/")[0] == APPARMOR:
            yield f'{at}[{key}]: deprecated since v1.30; use the "appArmorProfile" field instead'
        elif key == "scheduler.alpha.kubernetes.io/critical-pod":
            advice = 'use the "priorityClassName" field instead'
            yield f"{at}[{key}]: non-functional in v1.16+; {advice}"


def _about_pod(spec: JSON, at: str) -> Iterator[str]:
    for term_at, term in _items(spec, at, f"affinity.nodeAffinity.{REQUIRED}.nodeSelectorTerms"):
        for here, expression in _items(term, term_at, "matchExpressions"):
            if (key := expression.get("key", "")) in DEPRECATED_LABELS:
                yield f"{here}.key: {key} is {DEPRECATED_LABELS[key]}"
    for key in spec.get("nodeSelector") or ():
        if key in DEPRECATED_LABELS:
            yield f"{at}.nodeSelector[{key}]: {DEPRECATED_LABELS[key]}"
    for here, spread in _items(spec, at, "topologySpreadConstraints"):
        if (key := spread.get("topologyKey", "")) in DEPRECATED_LABELS:
            yield f"{here}.topologyKey: {key} is {DEPRECATED_LABELS[key]}"
        if spread.get("labelSelector") is None:
            yield f"{here}.labelSelector: {NULL_SELECTOR}"
    for here, volume in _items(spec, at, "volumes"):
        for source, problem in DEPRECATED_VOLUMES.items():
            if source in volume:
                yield f"{here}.{source}: {problem}"
    yield from _about_secrets(spec.get("imagePullSecrets") or (), f"{at}.imagePullSecrets")
    ports = []
    for here, container in _items(spec, at, "initContainers") + _items(spec, at, "containers"):
        yield from _about_memory(container.get("resources") or {}, f"{here}.resources")
        yield from _about_variables(_items(container, here, "env"))
        ports += _items(container, here, "ports")
    yield from _about_ports(ports)
    for kind in ("podAffinity", "podAntiAffinity"):
        for terms, field in _TERM_SELECTORS.items():
            for here, term in _items(spec, at, f"affinity.{kind}.{terms}"):
                if value_at(term, field) is None:
                    yield f"{here}.{field}: {NULL_SELECTOR}"


def _about_secrets(secrets: Any, at: str) -> Iterator[str]:
    names = [secret.get("name") or "" for secret in secrets]
    for i, name in enumerate(names):
        if name in names[:i]:
            yield f"{at}[{i}].name: duplicate name {quote(name)}"
    for i, name in enumerate(names):
        if not name:
            yield f'{at}[{i}].name: invalid empty name ""'


def _about_memory(
    resources: JSON, at: str, names: tuple[str, ...] = ("memory", "ephemeral-storage")
) -> Iterator[str]:
    for name in names:
        for part in ("limits", "requests"):
            amount = (resources.get(part) or {}).get(name)
            if amount is not None and parse_quantity(amount).nanos % 10**9:
                yield (
                    f"{at}.{part}[{name}]: fractional byte value {quote(str(amount))} is invalid,"
                    " must be an integer"
                )


def _about_variables(env: list[tuple[str, JSON]]) -> Iterator[str]:
    names = set[str]()
    for at, variable in env:
        name, value = variable.get("name", ""), variable.get("value") or ""
        ref = f"$({name})"
        hides = variable.get("valueFrom") is not None or value == ref or ref not in value
        if name in names and hides:
            risk = "which may be dropped when using apply"
            yield f"{at}: hides previous definition of {quote(name)}, {risk}"
        names.add(name)


def _about_ports(ports: list[tuple[str, JSON]]) -> Iterator[str]:
    for i, (at, port) in enumerate(ports):
        same = (port.get("containerPort"), port.get("protocol"))
        host = port.get("hostIP", ""), port.get("hostPort", 0)
        for other_at, other in ports[:i]:
            if (other.get("containerPort"), other.get("protocol")) != same:
                continue
            other_host = other.get("hostIP", ""), other.get("hostPort", 0)
            if host == other_host:
                yield f"{at}: duplicate port definition with {other_at}"
            elif not host[1] or not other_host[1]:
                yield f"{at}: overlapping port definition with {other_at}"
            elif host[1] == other_host[1] and bool(host[0]) != bool(other_host[0]):
                yield f"{at}: dangerously ambiguous port definition with {other_at}"
    names = dict[str, str]()
    for at, port in ports:
        if (name := port.get("name")) and names.setdefault(name, at) != at:
            first = names[name]
            yield (
                f"{at}: duplicate port name {quote(name)} with {first}, services and probes that"
                f" select ports by name will use {first}"
            )


def _about_service(service: JSON, is_new: bool) -> Iterator[str]:
    spec = service["spec"]
    if TOPOLOGY_HINTS in service["metadata"].get("annotations", ()):
        yield f"annotation {TOPOLOGY_HINTS} is deprecated, please use {TOPOLOGY_MODE} instead"
    if spec.get("clusterIP") == "None":
        for field in ("loadBalancerIP", "externalIPs"):
            if field in spec:
                yield f"spec.{field} is ignored for headless services"
        if spec.get("sessionAffinity") != "None":
            yield "spec.SessionAffinity is ignored for headless services"
    if spec.get("type") == "ExternalName" and "externalIPs" in spec:
        yield 'spec.externalIPs is ignored when spec.type is "ExternalName"'
    elif "externalIPs" in spec and spec.get("clusterIP") != "None":
        yield "spec.externalIPs is deprecated and may no longer be implemented in some clusters"
    if spec.get("type") != "ExternalName" and "externalName" in spec:
        yield 'spec.externalName is ignored when spec.type is not "ExternalName"'


def _about_ingress(ingress: JSON, is_new: bool) -> Iterator[str]:
    annotated = INGRESS_CLASS in ingress["metadata"].get("annotations", ())
    if is_new and annotated and "ingressClassName" not in ingress["spec"]:
        advice = "please use 'spec.ingressClassName' instead"
        yield f"annotation {quote(INGRESS_CLASS)} is deprecated, {advice}"


def _about_claim(claim: JSON, is_new: bool) -> Iterator[str]:
    key = "volume.beta.kubernetes.io/storage-class"
    if key in claim["metadata"].get("annotations", ()):
        advice = 'use "storageClassName" attribute instead'
        yield f"metadata.annotations[{key}]: deprecated since v1.8; {advice}"
    yield from _about_memory(claim["spec"]["resources"], "spec.resources", ("storage",))


_IGNORED_OR_DEPRECATED = {
    "Ingress": _about_ingress,
    "PersistentVolumeClaim": _about_claim,
    "Service": _about_service,
}

"""Released names of `kcm_lite.sim` that the package no longer uses."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from kcm_lite.api._scheduling.taints import UNSCHEDULABLE, tolerated, untolerated
from kcm_lite.api.core import Namespace, PodSpec, Toleration
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.scheme import BY_KIND, Resource
from kcm_lite.apiserver._requests.quiet import quiet
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim._manifests.reading import Inert, decode_inert
from kcm_lite.sim._scheduler import filters
from kcm_lite.sim.apply import apply
from kcm_lite.sim.checks.invariants import RULES
from kcm_lite.sim.nodes.machines import Machine

CLOCKWORK = {name: RULES[name] for name in ("once", "bounds")}
NAMESPACES = {name: RULES[name] for name in ("emptied", "account")}
SETS = {name: RULES[name] for name in ("numbered", "in order", "one a node")}
NODES = {name: RULES[name] for name in ("vouched", "evicted", "forced", "noted")}
SERVICES = {name: RULES[name] for name in ("reachable", "within")}

CONVERGED_STATES = ("finished", "complete", "Complete", "deleted", "paused", "Suspended")

PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
IGNORED: dict[str, str] = {}

RETAINED = frozenset(
    {"spec.strategy", "spec.volumes", "spec.resourceClaims", "status.resourceClaimStatuses"}
)


def plural(pods: int) -> str:
    """Return "pod" or "pods" to match a count."""
    return "pod" if pods == 1 else "pods"


def removals(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``after`` with a null for every field that was removed since ``before``."""
    out = dict(after)
    for key, value in before.items():
        if key not in after:
            out[key] = None
        elif isinstance(value, Mapping) and isinstance(after[key], Mapping):
            out[key] = removals(value, after[key])
    return out


def simulated_kind(api_version: str, kind: str) -> Resource | None:
    """Return the resource of a manifest, or None if its kind has no class."""
    return BY_KIND.get((api_version, kind))


def is_simulated(resource: Resource) -> bool:
    """Return whether a kind is currently registered."""
    return simulated_kind(resource.api_version, resource.kind) is resource


def store(server: APIServer, inert: Inert) -> Object | None:
    """Apply a manifest without tracing. Return None if its kind is unknown or it is rejected."""
    with quiet(server), suppress(StatusError):
        if decoded := decode_inert(inert, server.kinds):
            if namespace := decoded[0].metadata.namespace:
                with suppress(AlreadyExists):
                    server.create(Namespace(metadata=ObjectMeta(name=namespace)))
            return apply(server, *decoded)
    return None


def takes(machine: Machine, tolerations: tuple[Toleration, ...]) -> bool:
    """Return whether a node accepts new pods with these tolerations."""
    if not machine.ready or machine.frozen:
        return False
    if machine.unschedulable and not tolerated(UNSCHEDULABLE, tolerations):
        return False
    return untolerated(machine.taints, tolerations) is None


def with_default_priority(spec: PodSpec) -> PodSpec:
    """Return the spec with the default priority for a cluster without PriorityClasses."""
    if spec.priority is not None:
        return spec
    return replace(spec, priority=0, preemption_policy="PreemptLowerPriority")


def unschedulable_message(
    obstacles: Iterable[filters.FilterFailure | None],
    *,
    conflict: bool = False,
    preempts: bool = True,
) -> str:
    """Return the kube-scheduler message for a pod that has no pods to preempt."""
    found = [obstacle for obstacle in obstacles if obstacle is not None]
    head = filters.unavailable(len(found), found, filters.NOT_NAMED)
    if conflict:
        head = f"0/{len(found)} nodes are available: {filters.TERMS_CONFLICT}."
    spared = [o._replace(reasons=(filters.NO_VICTIMS,)) for o in found if not o.final]
    tail = filters.unavailable(len(found), spared, filters.NOT_HELPFUL)
    return f"{head} preemption: {tail if preempts else filters.NEVER_PREEMPTS}"


CONTAINER_REFERENCES = {
    "envFrom[].configMapRef": ("ConfigMap", "name"),
    "env[].valueFrom.configMapKeyRef": ("ConfigMap", "name"),
    "envFrom[].secretRef": ("Secret", "name"),
    "env[].valueFrom.secretKeyRef": ("Secret", "name"),
}


REFERENCES = {
    **{f"containers[].{path}": to for path, to in CONTAINER_REFERENCES.items()},
    **{f"initContainers[].{path}": to for path, to in CONTAINER_REFERENCES.items()},
    "volumes[].configMap": ("ConfigMap", "name"),
    "volumes[].secret": ("Secret", "secretName"),
    "volumes[].projected.sources[].configMap": ("ConfigMap", "name"),
    "volumes[].projected.sources[].secret": ("Secret", "name"),
}

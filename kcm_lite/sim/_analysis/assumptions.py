"""Report the pod features that the simulator ignores or assumes will succeed.

The tables are keyed by field path in the pod spec, where ``[]`` matches every item of a list. They
list only fields that could change the outcome.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.api.scheduling._priority import SYSTEM_CLASSES
from kcm_lite.api.serial import to_wire
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.input.kinds import resource_named
from kcm_lite.sim.nodes._config import references
from kcm_lite.trace import ApiWrite

ASSUMED = {
    "containers[].readinessProbe": "probes succeed",
    "containers[].livenessProbe": "probes succeed",
    "containers[].startupProbe": "probes succeed",
    "volumes[].persistentVolumeClaim": "volume claims are bound",
    "volumes[].ephemeral": "volume claims are bound",
    "resourceClaims[]": "resource claims are allocated",
    "runtimeClassName": "runtime classes exist",
}
"""Features that are assumed to succeed."""


ADMISSION_REFERENCES = {
    "priorityClassName": ("PriorityClass", tuple(SYSTEM_CLASSES)),
    "serviceAccountName": ("ServiceAccount", ("default",)),
}
"""Objects that must exist for a pod to be admitted, as (kind, built-in names) pairs."""

CLUSTER_SCOPED = {"PriorityClass"}
"""The cluster-scoped kinds in `ADMISSION_REFERENCES`."""


def values_at(value: Any, path: str) -> Iterator[Any]:
    """Yield the non-empty values at a field path."""
    head, _, rest = path.partition(".")
    inner = value.get(head.removesuffix("[]")) if isinstance(value, Mapping) else None
    for item in (inner or ()) if head.endswith("[]") else [inner]:
        if item and rest:
            yield from values_at(item, rest)
        elif item:
            yield item


def assumptions_of(cluster: Cluster) -> dict[str, list[str]]:
    """Return the run's assumptions under the keys ``granted``, ``missing`` and ``ignored``."""
    kinds = (kind for kind, _ in ADMISSION_REFERENCES.values())
    there = {
        (resource.kind, obj.metadata.namespace, obj.metadata.name)
        for resource in map(resource_named, kinds)
        for obj in cluster.objects(resource.type, namespace="")
    }
    granted, missing, ignored = dict[str, None](), dict[str, None](), dict[str, None]()
    for pod in _one_pod_per_owner(cluster):
        namespace, spec = pod.metadata.namespace, to_wire(pod.spec)
        granted |= dict.fromkeys(t for path, t in ASSUMED.items() if any(values_at(spec, path)))
        scheduler = spec.get("schedulerName", "default-scheduler")
        if scheduler != "default-scheduler":
            ignored[f"the scheduler {scheduler} (its pods stay Pending)"] = None
        for field, (kind, usual) in ADMISSION_REFERENCES.items():
            name, home = spec.get(field), "" if kind in CLUSTER_SCOPED else namespace
            if name and name not in usual and (kind, home, name) not in there:
                missing[f"{kind}/{name}"] = None
        for ref in references(pod.spec):
            assumed = ref.required and cluster.kubelets.config.is_assumed(namespace, ref)
            if assumed and ref.name != "kube-root-ca.crt":  # every real namespace has that one
                missing[f"{ref.kind}/{ref.name}"] = None
    return {"granted": [*granted], "missing": [*missing], "ignored": [*ignored]}


def _one_pod_per_owner(cluster: Cluster) -> Iterator[Pod]:
    """Yield one pod per controller, and every standalone pod."""
    known = set()
    for pod in cluster.objects(Pod, namespace=""):
        ref = controller_of(pod)
        if (key := ref.uid if ref else pod.metadata.uid) not in known:
            known.add(key)
            yield pod


def assumption_lines(cluster: Cluster) -> list[str]:
    """Format the assumptions as a single line, or return an empty list if there are none."""
    lists, most = assumptions_of(cluster), 3
    granted, missing, ignored = lists["granted"], lists["missing"], lists["ignored"]
    if missing:
        more = ", ..." if len(missing) > most else ""
        verb = "exists" if len(missing) == 1 else "exist"
        granted = [*granted, f"{', '.join(missing[:most])}{more} {verb}"]
    parts = [f"assumed: {', '.join(granted)}"] if granted else []
    parts += [f"ignored: {', '.join(ignored)}"] if ignored else []
    return ["; ".join(parts)] if parts else []


# ---- volume attachment


SINGLE_NODE_MODES = {"ReadWriteOnce", "ReadWriteOncePod"}


def multi_attach_warnings(cluster: Cluster) -> list[str]:
    """Return a warning for each ReadWriteOnce PVC that several nodes used concurrently.

    Volume attachment is not simulated, so these pods start normally. In a real cluster, the second
    pod would wait for the first to release the volume.
    """
    alone = {
        (claim.metadata.namespace, claim.metadata.name)
        for claim in cluster.objects(PersistentVolumeClaim, namespace="")
        if {*claim.spec.access_modes} <= SINGLE_NODE_MODES
    }
    users: dict[tuple[str, str], dict[str, Pod]] = {key: {} for key in alone}
    found: dict[tuple[str, str], str] = {}
    for write in cluster.trace.of(ApiWrite, resource="pods") if alone else ():
        pod = write.new if write.new is not None else write.old
        if not isinstance(pod, Pod) or not pod.spec.node_name:
            continue
        for key in _claims_of(pod) & alone - found.keys():
            if write.new is None or is_pod_terminal(pod):
                users[key].pop(pod.metadata.uid, None)
                continue
            users[key][pod.metadata.uid] = pod
            if len({user.spec.node_name for user in users[key].values()}) > 1:
                found[key] = _multi_attach_warning(key[1], [*users[key].values()], write.t)
    return [found[key] for key in sorted(found)]


def _claims_of(pod: Pod) -> set[tuple[str, str]]:
    sources = (volume.get("persistentVolumeClaim") for volume in pod.spec.volumes)
    return {(pod.metadata.namespace, source["claimName"]) for source in sources if source}


def _multi_attach_warning(claim: str, pods: list[Pod], when: float) -> str:
    first, second = (f"{pod.metadata.name} on {pod.spec.node_name}" for pod in pods[-2:])
    line = (
        f"PVC {claim} is ReadWriteOnce, but {second} needs it at {stamp(when)} while {first} "
        "is using it; with most volume types, the new pod would be blocked (Multi-Attach error)"
    )
    owners = [ref for pod in pods if (ref := controller_of(pod)) is not None]
    if len({ref.uid for ref in owners if ref.kind == "ReplicaSet"}) > 1:
        line += "; use strategy: {type: Recreate} to terminate the old pod first"
    return line

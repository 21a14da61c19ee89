"""Prepare objects exported from a live cluster for use in a new cluster.

The output of ``kubectl get -o yaml`` includes fields that the new cluster must set itself, such as
resource versions, UIDs, status and node assignments. An owner reference is kept only if the owner
was also exported, because the garbage collector would otherwise delete the object.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api.apps import RECREATE, DaemonSet, Deployment, ReplicaSet
from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import Namespace, Node, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference, controller_of, replace
from kcm_lite.api.objects.storage import BIND_COMPLETED, with_annotations
from kcm_lite.api.validation.builtin.core.pods import MIRROR_POD
from kcm_lite.controllers.context import TODAY, Gates
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_terminal
from kcm_lite.sim.manifests.reading import LIVE_UID, Inert, Key, Loaded, key_of

FRESH: dict[str, Any] = {
    "uid": "",
    "resource_version": "",
    "generation": 0,
    "creation_timestamp": None,
    "deletion_timestamp": None,
    "deletion_grace_period_seconds": None,
    "managed_fields": (),
    "self_link": "",
}
_NO_TOPOLOGY = "the zones of exported volumes are ignored; to simulate them, export the nodes too"


def adapted(
    objects: Iterable[Loaded], nodes: Collection[str], gates: Gates = TODAY
) -> tuple[list[Loaded], list[str]]:
    """Strip server-set metadata, and sort namespaces first and owners before dependents.

    Args:
        objects: The loaded manifests.
        nodes: The node names in the new cluster. Pods on other nodes are rescheduled.
        gates: The behavior of the new cluster's controllers.

    Returns:
        The objects, and notes that describe what was removed.
    """
    manifests = list(objects)
    known = {key_of(o): o for o in manifests if not isinstance(o, Inert)}
    owners = {key for key, obj in known.items() if not _has_ended(obj)}
    lines: list[str] = []
    fresh: list[Loaded] = []
    skipped = Counter[str]()
    has_nodes = any(isinstance(o, Node) and o.metadata.uid for o in manifests)
    for obj in manifests:
        if isinstance(obj, Pod) and _has_ended(obj):
            skipped["finished pod" if is_pod_terminal(obj) else "terminating pod"] += 1
            continue
        if isinstance(obj, Pod) and is_static(obj) and obj.spec.node_name not in nodes:
            node = obj.spec.node_name
            lines.append(f"skipped static Pod/{obj.metadata.name}: node {node} is not simulated")
            continue
        if owners_of(obj):
            obj = _with_known_owners(obj, owners, lines)
        if not isinstance(obj, Inert):
            obj = replace(obj, metadata=replace(obj.metadata, **FRESH))
        if isinstance(obj, Pod) and obj.spec.node_name and obj.spec.node_name not in nodes:
            if not is_pod_terminal(obj):
                node = obj.spec.node_name
                lines.append(f"Pod/{obj.metadata.name}: its node {node} is not simulated")
            obj = replace(obj, spec=replace(obj.spec, node_name=""))
        fresh.append(_unbound(obj, lines, has_nodes=has_nodes))
    for noun, count in skipped.items():
        stall = _recreate_stall(known, gates) if noun == "finished pod" else ""
        lines.append(f"skipped {count} {noun}{'' if count == 1 else 's'}{stall}")
    fresh.sort(key=lambda o: (not isinstance(o, Namespace), _depth(o, known)))
    if _NO_TOPOLOGY in lines:
        lines = [*(line for line in lines if line != _NO_TOPOLOGY), _NO_TOPOLOGY]
    return fresh, lines


def _has_ended(obj: Object) -> bool:
    """Return whether an object is an exported pod that has finished or is terminating."""
    return isinstance(obj, Pod) and bool(obj.metadata.uid) and not is_pod_active(obj)


def _recreate_stall(known: Mapping[Key, Object], gates: Gates) -> str:
    """Say if a finished pod would keep its Deployment from noticing that the old pods are gone."""
    if gates.deployment.terminating_replicas:  # updating that count triggers the missing sync
        return ""
    pods = (obj for obj in known.values() if isinstance(obj, Pod))
    owners = {deployment_of(pod) for pod in pods if is_pod_terminal(pod)}
    for key, obj in known.items():
        if isinstance(obj, Deployment) and obj.spec.strategy.type == RECREATE and key[2:] in owners:
            return (
                f"; in this Kubernetes version, the real Recreate rollout of Deployment/{key[3]}"
                " can stall on a finished pod for minutes, so delete those pods first"
            )
    return ""


def deployment_of(pod: Pod) -> tuple[str, str]:
    """Return the namespace and name of a pod's Deployment, judging by its ReplicaSet's name."""
    ref = controller_of(pod)
    name = ref.name.rpartition("-")[0] if ref and ref.kind == ReplicaSet.KIND else ""
    return pod.metadata.namespace, name


def _unbound(obj: Loaded, lines: list[str], *, has_nodes: bool) -> Loaded:
    """Make a volume and its PVC refer to each other only by name, so that they are bound again."""
    if isinstance(obj, PersistentVolumeClaim) and BIND_COMPLETED in obj.metadata.annotations:
        return with_annotations(obj, {BIND_COMPLETED: None})
    if not isinstance(obj, Inert) or obj[:2] != ("v1", "PersistentVolume"):
        return obj
    spec, meta = dict(obj.raw.get("spec") or {}), dict(obj.raw["metadata"])
    if ref := spec.get("claimRef"):
        spec["claimRef"] = {k: v for k, v in ref.items() if k not in ("uid", "resourceVersion")}
    if meta.get("uid") and not has_nodes and spec.get("nodeAffinity") and "local" not in spec:
        del spec["nodeAffinity"]
        labels = (meta.get("labels") or {}).items()
        meta["labels"] = {k: v for k, v in labels if not k.endswith(("io/zone", "io/region"))}
        lines.append(_NO_TOPOLOGY)
    return obj._replace(raw={**obj.raw, "metadata": meta, "spec": spec})


def placed_pods(objects: Collection[Loaded]) -> Iterator[Pod]:
    """Yield the exported pods, each with the affinity that its node must satisfy.

    A DaemonSet replaces the node affinity in its pods with the name of their node, but deletes them
    unless that node matches its template.
    """
    templates = {o.metadata.uid: o.spec.template for o in objects if isinstance(o, DaemonSet)}
    for pod in objects:
        if not isinstance(pod, Pod) or not pod.metadata.uid:
            continue
        if (ref := controller_of(pod)) and ref.uid in templates:
            affinity = templates[ref.uid].spec.affinity
            pod = replace(pod, spec=replace(pod.spec, affinity=affinity))
        yield pod


def is_static(pod: Pod) -> bool:
    """Return whether a pod mirrors a file on its node, so that it cannot run on another node."""
    return MIRROR_POD in pod.metadata.annotations


def metadata_of(obj: Loaded) -> ObjectMeta:
    return convert(obj.raw["metadata"], ObjectMeta) if isinstance(obj, Inert) else obj.metadata


def owners_of(obj: Loaded) -> tuple[OwnerReference, ...]:
    return metadata_of(obj).owner_references


def _owner_key(ref: OwnerReference, obj: Loaded, known: Collection[Key]) -> Key | None:
    """Return the key of an owner that is among the known objects."""
    keys = ((ref.api_version, ref.kind, namespace, ref.name) for namespace in (key_of(obj)[2], ""))
    return next((key for key in keys if key in known), None)


def _with_known_owners(obj: Loaded, known: Collection[Key], lines: list[str]) -> Loaded:
    """Keep the references to known owners, and add a note to ``lines`` for each of the others."""
    _, kind, _, name = key_of(obj)
    kept = []
    for ref in owners_of(obj):
        if _owner_key(ref, obj, known) is not None:
            kept.append(replace(ref, uid=LIVE_UID))
        else:
            lines.append(f"{kind}/{name}: its owner {ref.kind}/{ref.name} is not simulated")
    if not isinstance(obj, Inert):
        return replace(obj, metadata=replace(obj.metadata, owner_references=tuple(kept)))
    meta = {**obj.raw["metadata"], "ownerReferences": [to_wire(ref) for ref in kept]}
    return obj._replace(raw={**obj.raw, "metadata": meta})


def _depth(obj: Loaded, known: dict[Key, Object], visited: tuple[Key, ...] = ()) -> int:
    """Return an object's depth in the ownership graph, stopping at cycles."""
    if key_of(obj) in visited:
        return 0
    keys = filter(None, (_owner_key(ref, obj, known) for ref in owners_of(obj)))
    return max((1 + _depth(known[key], known, (*visited, key_of(obj))) for key in keys), default=0)

"""Fit the output of ``kubectl get -o yaml`` into a cluster that has its own nodes and objects.

The rules for each object are those of ``kcm-lite simulate``, in `adapted` and `Restorer`.
"""

from __future__ import annotations

from collections import defaultdict

from kcm_lite.api.apps import DaemonSet, StatefulSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, replace
from kcm_lite.reconcile.podutil import is_pod_ready, is_pod_terminal
from kcm_lite.sim._library.item import Item
from kcm_lite.sim._manifests.exported import adapted, is_static, metadata_of, owners_of
from kcm_lite.sim._manifests.reading import Key, Loaded, key_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report._common.history import accepted_writes, is_owned_by, owner_uid
from kcm_lite.sim.report._common.wording import counted, first_names

_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def prepare(cluster: Cluster, items: list[Item], *, is_file: bool) -> tuple[list[Item], list[str]]:
    """Adapt the items that were exported, and return all items, with notes about the changes."""
    foreign = _foreign_uids(cluster, items)
    if is_file or _has_replaced_owner(cluster, items):
        return _adapt(cluster, items, foreign)

    def is_exported(item: Item) -> bool:
        return metadata_of(item.obj).uid in foreign and not _is_plain_update(cluster, item.obj)

    if not (exported := list(filter(is_exported, items))):
        return items, []
    exported, notes = _adapt(cluster, exported, foreign)
    by_key: dict[Key, list[Item]] = defaultdict(list)
    for item in exported:
        by_key[key_of(item.obj)].append(item)
    # The order stays, because an object can need an earlier one, and `Applied` lists them in it.
    prepared = [item for item in exported if item.is_implied]
    for item in items:
        prepared += by_key.pop(key_of(item.obj), []) if is_exported(item) else [item]
    return prepared, notes


def _foreign_uids(cluster: Cluster, items: list[Item]) -> set[str]:
    """Return the UIDs of the objects that another API server has stored."""
    candidates = []
    for item in items:
        meta = metadata_of(item.obj)
        if meta.uid and meta.resource_version and _stored_uid(cluster, item.obj) != meta.uid:
            candidates.append((key_of(item.obj)[1], meta))
    if not candidates:
        return set()
    # A program can rename or delete what it has read. Clusters with one seed share their UIDs.
    own = {(obj.KIND, obj.metadata.uid) for _, obj in accepted_writes(cluster.trace)}
    foreign = set()
    for kind, meta in candidates:
        has_own_owner = any((ref.kind, ref.uid) in own for ref in meta.owner_references)
        if (kind, meta.uid) not in own and not has_own_owner:
            foreign.add(meta.uid)
    return foreign


def _has_replaced_owner(cluster: Cluster, items: list[Item]) -> bool:
    """Return whether the objects include an owner that gets another UID, and its dependents."""
    objects = [item.obj for item in items if isinstance(item.obj, Object)]
    owners = {ref.uid for obj in objects for ref in obj.metadata.owner_references}
    return any(
        obj.metadata.uid in owners and _stored_uid(cluster, obj) != obj.metadata.uid
        for obj in objects
    )


def _is_plain_update(cluster: Cluster, obj: Loaded) -> bool:
    """Return whether an object exists, and has no owner, node or generated selector to adapt."""
    return bool(_stored_uid(cluster, obj)) and not owners_of(obj) and not isinstance(obj, Pod | Job)


def _stored(cluster: Cluster, obj: Loaded) -> Object | None:
    if not isinstance(obj, Object) or not obj.metadata.name:
        return None
    try:
        return cluster.server.get(type(obj), obj.metadata.namespace, obj.metadata.name)
    except NotFound:
        return None


def _stored_uid(cluster: Cluster, obj: Loaded) -> str:
    stored = _stored(cluster, obj)
    return stored.metadata.uid if stored else ""


def _adapt(cluster: Cluster, items: list[Item], foreign: set[str]) -> tuple[list[Item], list[str]]:
    # An item from a file has already been adapted, and has lost its UID.
    exported = {key_of(i.obj) for i in items if i.resumes or metadata_of(i.obj).uid in foreign}

    def is_resumed(obj: Loaded) -> bool:
        return key_of(obj) in exported and not _stored_uid(cluster, obj)

    # Unless they resume, these would replace their pods, whose revision hashes differ from ours.
    sets = (item.obj for item in items if isinstance(item.obj, StatefulSet | DaemonSet))
    managed = (obj for obj in sets if f"{obj.KIND.lower()}-controller" in cluster._controllers)
    owners = {obj.metadata.uid for obj in managed if obj.metadata.uid and not is_resumed(obj)}
    kept = [i.obj for i in items if not (isinstance(i.obj, Pod) and owner_uid(i.obj) in owners)]
    pods = [o for o in kept if isinstance(o, Pod) and is_resumed(o) and not is_pod_terminal(o)]
    nodes = {*cluster.machines.by_name, *(o.metadata.name for o in kept if isinstance(o, Node))}
    substitutes, added = _choose_nodes(cluster, pods, nodes)
    for i, obj in enumerate(kept):
        if isinstance(obj, Pod) and key_of(obj) in exported and obj.spec.node_name not in nodes:
            kept[i] = _moved(cluster, obj, substitutes)
    names = [node.metadata.name for node in added]
    objects, notes = adapted([*added, *kept], {*nodes, *names})
    notes += [f"the pods of node {old} run on {new}" for old, new in substitutes.items()]
    if names:
        notes.append(f"added the nodes of the exported pods: {first_names(names)}")
    if skipped := len(items) - len(kept):
        notes.append(f"skipped {counted(skipped, 'exported pod')}, which controllers recreate")
    if unready := [pod.metadata.name for pod in pods if pod.metadata.uid and not is_pod_ready(pod)]:
        notes.append(
            f"pods that were not ready start again: {first_names(unready)}; "
            "to make them fail, set the cluster's profile"
        )
    if not exported:
        notes.append("exported objects start without their status")
    locations = {key_of(item.obj): item.location for item in items if not item.is_implied}
    prepared = [
        Item(
            obj,
            location=locations.get(key_of(obj), ""),
            has_exported_owner=bool(owners_of(obj)),
            resumes=is_resumed(obj),
            is_implied=key_of(obj) not in locations,
        )
        for obj in objects
    ]
    return prepared, notes


def _choose_nodes(
    cluster: Cluster, pods: list[Pod], known: set[str]
) -> tuple[dict[str, str], list[Node]]:
    """Return the cluster's substitute for each unknown node that has one, and the nodes to add.

    Both are empty if the scheduler can place all of the pods.
    """
    by_node: dict[str, list[Pod]] = defaultdict(list)
    for pod in pods:
        if pod.spec.node_name and pod.spec.node_name not in known:
            by_node[pod.spec.node_name].append(pod)
    if all(_can_be_scheduled(cluster, pod) for group in by_node.values() for pod in group):
        return {}, []
    from kcm_lite.sim._loader.snapshot import nodes_of_pods  # most dumps need no loader

    used = {pod.spec.node_name for pod in pods}
    free = [name for name in cluster.machines.by_name if name not in used]
    substitutes = {}
    remaining: list[Pod] = []
    for name, group in by_node.items():
        suitable = (node for node in free if all(_can_move(cluster, pod, node) for pod in group))
        if substitute := next(suitable, None):
            substitutes[name] = substitute
            free.remove(substitute)
        else:
            remaining += group
    return substitutes, nodes_of_pods(
        remaining,
        least=0,
        namespace=cluster.namespace,
        shape=cluster._node_shape,
        _after=cluster.machines.last,
    )


def _can_be_scheduled(cluster: Cluster, pod: Pod) -> bool:
    rules = (pod.spec.affinity or {}).values()
    if is_owned_by(pod, DaemonSet) or any(rule and rule.get(_REQUIRED) for rule in rules):
        return False
    return any(_can_move(cluster, pod, node) for node in cluster.machines.by_name)


def _can_move(cluster: Cluster, pod: Pod, node: str) -> bool:
    labels = cluster.machines.by_name[node].labels
    return not is_static(pod) and pod.spec.node_selector.items() <= labels.items()


def _moved(cluster: Cluster, pod: Pod, substitutes: dict[str, str]) -> Pod:
    """Return a pod on its node's substitute, or on the node where it already runs."""
    stored = _stored(cluster, pod)
    if isinstance(stored, Pod):
        node = stored.spec.node_name
    else:
        node = substitutes.get(pod.spec.node_name, pod.spec.node_name)
    return replace(pod, spec=replace(pod.spec, node_name=node))

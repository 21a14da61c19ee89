"""Event handlers that enqueue DaemonSets.

See: upstream ``daemon_controller.go``.
"""

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.daemonset.placement import node_should_run
from kcm_lite.controllers.daemonset.types import DaemonSetController
from kcm_lite.reconcile.owners import (
    controlling_owner,
    enqueue_adopters,
    enqueue_affected,
    enqueue_owners,
)
from kcm_lite.reconcile.podutil import is_pod_ready

POD_NODE_INDEX = "daemonPodNode"


def index_by_node(pod: Pod) -> tuple[str, ...]:
    """Index a DaemonSet's pod under its node."""
    ref = controller_of(pod)
    return (pod.spec.node_name,) if ref is not None and ref.kind == DaemonSet.KIND else ()


def add_daemon_set(dsc: DaemonSetController, ds: DaemonSet, initial: bool = False) -> None:
    """Enqueue a new DaemonSet."""
    dsc.queue.add(object_key(ds))


def update_daemon_set(dsc: DaemonSetController, old: DaemonSet, cur: DaemonSet) -> None:
    """Enqueue an updated DaemonSet. A changed UID means that it was deleted and recreated."""
    if cur.metadata.uid != old.metadata.uid:
        delete_daemon_set(dsc, old)
    dsc.queue.add(object_key(cur))


def delete_daemon_set(dsc: DaemonSetController, obj: DaemonSet | Tombstone[DaemonSet]) -> None:
    """Clear a deleted DaemonSet's expectations, so that a recreated one cannot inherit them."""
    ds = last_state(obj)
    key = object_key(ds)
    dsc.consistency.clear(key, ds.metadata.uid)
    dsc.expectations.delete_expectations(key)
    dsc.queue.add(key)


# --- revisions ----------------------------------------------------------------------------------


def add_revision(dsc: DaemonSetController, obj: ControllerRevision, initial: bool = False) -> None:
    """If a new revision is an orphan, enqueue the DaemonSets that could adopt it."""
    if controller_of(obj) is None:
        enqueue_adopters(dsc.queue, dsc.sets, obj)


def update_revision(
    dsc: DaemonSetController, old: ControllerRevision, cur: ControllerRevision
) -> None:
    """Enqueue the DaemonSets that an updated revision affects."""
    if old.metadata.resource_version != cur.metadata.resource_version:
        enqueue_affected(dsc.queue, dsc.sets, old, cur)


def delete_revision(
    dsc: DaemonSetController, obj: ControllerRevision | Tombstone[ControllerRevision]
) -> None:
    """Enqueue the owner of a deleted revision, which may need to recreate it."""
    enqueue_owners(dsc.queue, dsc.sets, last_state(obj))


# --- pods ---------------------------------------------------------------------------------------


def add_pod(dsc: DaemonSetController, pod: Pod, initial: bool = False) -> None:
    """Observe a pod creation. After a controller restart, the pod may already be terminating."""
    if pod.metadata.deletion_timestamp is not None:
        delete_pod(dsc, pod)
        return
    if controller_of(pod) is None:
        enqueue_adopters(dsc.queue, dsc.sets, pod)
    elif (ds := controlling_owner(pod, dsc.sets)) is not None:
        key = object_key(ds)
        dsc.expectations.creation_observed(key)
        dsc.queue.add(key)


def update_pod(dsc: DaemonSetController, old: Pod, cur: Pod) -> None:
    """Enqueue the DaemonSets that a pod update affects.

    If the pod has just become ready, also schedule a sync for the time when it becomes available.
    """
    if old.metadata.resource_version == cur.metadata.resource_version:
        return  # a resync, not a change
    if cur.metadata.deletion_timestamp is not None:
        delete_pod(dsc, cur)  # do not wait for the kubelet
        return
    ds = enqueue_affected(dsc.queue, dsc.sets, old, cur)
    if ds is None or is_pod_ready(old) or not is_pod_ready(cur):
        return
    if (wait := ds.spec.min_ready_seconds) > 0:
        dsc.queue.add_after(object_key(ds), wait + 1)  # ready times are whole seconds


def delete_pod(dsc: DaemonSetController, obj: Pod | Tombstone[Pod]) -> None:
    """Observe a deleted or terminating pod and enqueue its DaemonSet. Orphans are ignored."""
    pod = last_state(obj)
    ds = controlling_owner(pod, dsc.sets)
    if ds is not None:
        key = object_key(ds)
        dsc.expectations.deletion_observed(key)
        dsc.queue.add(key)


# --- nodes --------------------------------------------------------------------------------------


def add_node(dsc: DaemonSetController, node: Node, initial: bool = False) -> None:
    """Enqueue a new node if any DaemonSet exists.

    Otherwise there is nothing to do, because a DaemonSet that is created later checks all nodes.
    """
    if len(dsc.sets.indexer):
        dsc.node_queue.add(node.metadata.name)


def update_node(dsc: DaemonSetController, old: Node, cur: Node) -> None:
    """Enqueue an updated node if its labels or taints changed."""
    labels, taints = cur.metadata.labels, cur.spec.taints
    if old.metadata.labels != labels or old.spec.taints != taints:
        add_node(dsc, cur)


async def sync_node(dsc: DaemonSetController, name: str) -> None:
    """Enqueue the DaemonSets that a node change affects."""
    node = dsc.nodes.indexer.get(name)
    if node is None:
        return
    pods = dsc.pods.indexer.by_index(POD_NODE_INDEX, name)
    owners = {(p.metadata.namespace, ref.name) for p in pods if (ref := controller_of(p))}
    for ds in dsc.sets.indexer.list():
        verdict = node_should_run(node, ds)
        misscheduled = not verdict.stay or ds.status.number_misscheduled > 0
        has_pod = (ds.metadata.namespace, ds.metadata.name) in owners
        if misscheduled if has_pod else verdict.run:
            dsc.queue.add(object_key(ds))

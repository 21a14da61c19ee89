# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""Event handlers, which map ReplicaSet and pod events to the keys that need a sync.

See: chapter *ReplicaSet in depth*; upstream ``pkg/controller/replicaset``.
"""

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import OwnerReference, controller_of, object_key
from kcm_lite.api.selectors import SelectorError
from kcm_lite.client.cache import NAMESPACE_INDEX, Tombstone, last_state
from kcm_lite.controllers.replicaset.types import ReplicaSetController, W
from kcm_lite.reconcile.owners import resolve_owner
from kcm_lite.reconcile.podutil import is_pod_ready


# %% book/kubernetes/09_replicaset_in_depth.ipynb#e44bfa8e
def add_rs(rsc: ReplicaSetController[W], rs: W, initial: bool = False) -> None:
    """Enqueue a new ReplicaSet."""
    rsc.queue.add(object_key(rs))


def update_rs(rsc: ReplicaSetController[W], old: W, cur: W) -> None:
    """Enqueue a changed ReplicaSet. A new UID means that it was deleted and recreated."""
    if cur.metadata.uid != old.metadata.uid:
        delete_rs(rsc, Tombstone(object_key(old), old))
    rsc.queue.add(object_key(cur))


def delete_rs(rsc: ReplicaSetController[W], obj: W | Tombstone[W]) -> None:
    """Clear a deleted ReplicaSet's expectations and recorded writes, and enqueue it."""
    rs = last_state(obj)
    key = object_key(rs)
    rsc.consistency.clear(key, rs.metadata.uid)
    rsc.expectations.delete_expectations(key)
    rsc.queue.add(key)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#a5341e7d
def resolve_controller_ref(
    rsc: ReplicaSetController[W], namespace: str, ref: OwnerReference
) -> W | None:
    """Return the ReplicaSet that has the reference's name and UID, or None."""
    return resolve_owner(rsc.sets, namespace, ref)


def get_pod_replica_sets(rsc: ReplicaSetController[W], pod: Pod) -> list[W]:
    """Return the ReplicaSets that could adopt a pod. An empty selector matches no pods."""
    meta, found = pod.metadata, []
    if not meta.labels:
        return []
    for rs in rsc.sets.indexer.by_index(NAMESPACE_INDEX, meta.namespace):
        try:
            selector = rsc.kind.selector(rs)
        except SelectorError:
            return []
        if not selector.empty and selector.matches(meta.labels):
            found.append(rs)
    return found


# %% book/kubernetes/09_replicaset_in_depth.ipynb#259612ec
def add_pod(rsc: ReplicaSetController[W], pod: Pod, initial: bool = False) -> None:
    """Observe a creation and enqueue the owner. After a restart, the pod may be terminating."""
    if pod.metadata.deletion_timestamp is not None:
        delete_pod(rsc, pod)
        return
    ref = controller_of(pod)
    if ref is None:
        for rs in get_pod_replica_sets(rsc, pod):
            rsc.queue.add(object_key(rs))
    elif (owner := resolve_controller_ref(rsc, pod.metadata.namespace, ref)) is not None:
        key = object_key(owner)
        rsc.expectations.creation_observed(key)
        rsc.queue.add(key)


def delete_pod(rsc: ReplicaSetController[W], obj: Pod | Tombstone[Pod]) -> None:
    """Observe a deletion and enqueue the owner. Orphans are ignored."""
    pod = last_state(obj)
    ref = controller_of(pod)
    if ref is None:
        return
    owner = resolve_controller_ref(rsc, pod.metadata.namespace, ref)
    if owner is not None:
        key = object_key(owner)
        rsc.expectations.deletion_observed(key, object_key(pod))
        rsc.queue.add(key)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#9db75323
def update_pod(rsc: ReplicaSetController[W], old: Pod, cur: Pod) -> None:
    """Enqueue the pod's owner, and any ReplicaSet affected by a change of labels or owner."""
    before, after = old.metadata, cur.metadata
    if before.resource_version == after.resource_version:
        return  # a periodic resync: nothing has changed
    if after.deletion_timestamp is not None:
        delete_pod(rsc, cur)  # do not wait for the kubelet
        if before.labels != after.labels:
            delete_pod(rsc, old)
        return
    old_ref = controller_of(old)
    ref = old_ref if before.owner_references is after.owner_references else controller_of(cur)
    if old_ref != ref and old_ref is not None:
        previous = resolve_controller_ref(rsc, before.namespace, old_ref)
        if previous is not None:
            rsc.queue.add(object_key(previous))
    if ref is not None:
        owner = resolve_controller_ref(rsc, after.namespace, ref)
        if owner is not None:
            _enqueue_owner(rsc, owner, old, cur)
    elif before.labels != after.labels or old_ref is not None:
        for rs in get_pod_replica_sets(rsc, cur):
            rsc.queue.add(object_key(rs))


def _enqueue_owner(rsc: ReplicaSetController[W], owner: W, old: Pod, cur: Pod) -> None:
    """Enqueue the owner now, and again when a newly ready pod becomes available."""
    key, wait = object_key(owner), owner.spec.min_ready_seconds
    rsc.queue.add(key)
    if wait > 0 and not is_pod_ready(old) and is_pod_ready(cur):
        margin = 0 if rsc.gates.next_availability_check else 1
        rsc.queue.add_after(key, wait + margin)

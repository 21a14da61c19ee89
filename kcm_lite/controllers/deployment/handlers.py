# Generated from book/kubernetes/14_deployment_status.ipynb by tools/tangle.py; edit it there.

"""Event handlers that map watch events to the Deployments that need a sync.

See: chapter *Deployment status and the progress deadline*; upstream ``pkg/controller/deployment``.
"""

from kcm_lite.api.apps import RECREATE, Deployment, ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import OwnerReference, controller_of, object_key
from kcm_lite.client.cache import CONTROLLER_UID_INDEX, Tombstone, key_of, last_state
from kcm_lite.controllers.deployment.types import DeploymentController
from kcm_lite.reconcile.owners import controlling_owner, potential_adopters, resolve_owner
from kcm_lite.reconcile.podutil import filter_pods_by_owner


# %% book/kubernetes/14_deployment_status.ipynb#2dc79b30
def add_deployment(dc: DeploymentController, d: Deployment, initial: bool = False) -> None:
    """Enqueue a new Deployment."""
    dc.queue.add(object_key(d))


def update_deployment(dc: DeploymentController, old: Deployment, cur: Deployment) -> None:
    """Enqueue an updated Deployment, regardless of what changed."""
    dc.queue.add(object_key(cur))


def delete_deployment(dc: DeploymentController, obj: Deployment | Tombstone[Deployment]) -> None:
    """Enqueue a deleted Deployment. The resulting sync is a no-op."""
    dc.queue.add(key_of(obj))


# %% book/kubernetes/14_deployment_status.ipynb#8ac7cc9f
def resolve_controller_ref(
    dc: DeploymentController, namespace: str, ref: OwnerReference | None
) -> Deployment | None:
    """Look up the Deployment that an owner reference names, and verify its UID."""
    return resolve_owner(dc.deployments, namespace, ref)


def get_deployments_for_replica_set(dc: DeploymentController, rs: ReplicaSet) -> list[Deployment]:
    """Return the Deployments that could adopt an orphan. An empty selector matches nothing."""
    return list(potential_adopters(rs, dc.deployments))


# %% book/kubernetes/14_deployment_status.ipynb#71c3326a
def add_replica_set(dc: DeploymentController, rs: ReplicaSet, initial: bool = False) -> None:
    """Enqueue the owner of a new ReplicaSet, or the Deployments that could adopt it."""
    ref = controller_of(rs)
    if rs.metadata.deletion_timestamp is not None:
        delete_replica_set(dc, rs)
    elif ref is None:
        for d in get_deployments_for_replica_set(dc, rs):
            dc.queue.add(object_key(d))
    elif (owner := resolve_controller_ref(dc, rs.metadata.namespace, ref)) is not None:
        dc.queue.add(object_key(owner))


def update_replica_set(dc: DeploymentController, old: ReplicaSet, cur: ReplicaSet) -> None:
    """Enqueue the ReplicaSet's owner, and any Deployment affected by a label or owner change."""
    before, after = old.metadata, cur.metadata
    if before.resource_version == after.resource_version:
        return  # a periodic resync
    old_ref, ref = controller_of(old), controller_of(cur)
    if old_ref != ref:
        delete_replica_set(dc, old)
    if ref is not None:
        owner = resolve_controller_ref(dc, after.namespace, ref)
        if owner is not None:
            dc.queue.add(object_key(owner))
    elif before.labels != after.labels or old_ref is not None:
        for d in get_deployments_for_replica_set(dc, cur):
            dc.queue.add(object_key(d))


def delete_replica_set(dc: DeploymentController, obj: ReplicaSet | Tombstone[ReplicaSet]) -> None:
    """Enqueue the owner of a ReplicaSet that was deleted, is being deleted or was released."""
    rs = last_state(obj)
    owner = resolve_controller_ref(dc, rs.metadata.namespace, controller_of(rs))
    if owner is not None:
        dc.queue.add(object_key(owner))


# %% book/kubernetes/14_deployment_status.ipynb#672b0c8e
def delete_pod(dc: DeploymentController, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue a Deployment that uses the Recreate strategy when its last pod is deleted."""
    rs = controlling_owner(last_state(obj), dc.sets)
    d = None if rs is None else controlling_owner(rs, dc.deployments)
    if d is None or d.spec.strategy.type != RECREATE:
        return
    sets = dc.sets.indexer.by_index(CONTROLLER_UID_INDEX, d.metadata.uid)
    if not any(filter_pods_by_owner(dc.pods.indexer, rs, orphans=False) for rs in sets):
        dc.queue.add(object_key(d))

# Generated from book/kubernetes/13_deployment_in_depth.ipynb by tools/tangle.py; edit it there.

"""The two Deployment strategies: RollingUpdate and Recreate.

See: chapter *Deployment in depth*; upstream ``rolling.go`` and ``recreate.go``.
"""

from collections.abc import Sequence

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.errors import StatusError
from kcm_lite.controllers.deployment.history import cleanup_deployment
from kcm_lite.controllers.deployment.limits import (
    active,
    deployment_complete,
    held_by,
    max_surge,
    new_rs_new_replicas,
    scale_down_steps,
    total,
    wanted,
)
from kcm_lite.controllers.deployment.sets import (
    get_all_replica_sets_and_sync_revision,
    scale_replica_set,
)
from kcm_lite.controllers.deployment.status import sync_rollout_status
from kcm_lite.controllers.deployment.templates import find_old_replica_sets
from kcm_lite.controllers.deployment.types import DeploymentController, SyncState, decide
from kcm_lite.reconcile.podutil import filter_pods_by_owner, is_pod_terminal


# %% book/kubernetes/13_deployment_in_depth.ipynb#a13e8ee3
async def rollout_rolling(dc: DeploymentController, view: SyncState) -> None:
    """Take one step of a rolling update: scale up if possible, otherwise scale down."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=True)
    assert new is not None  # guaranteed by create=True
    scaled = await reconcile_new_replica_set(dc, view, new, old)
    if not scaled:
        scaled = await reconcile_old_replica_sets(dc, view, new, active(old))
    if not scaled:  # the rollout has either finished, or is waiting for pods
        if deployment_complete(view.d, view.d.status):
            await cleanup_deployment(dc, view.d, old)
        else:
            _trace_hold(dc, view.d, old, new)
    await sync_rollout_status(dc, view, new, old)


# %% book/kubernetes/13_deployment_in_depth.ipynb#01ce33e8
async def reconcile_new_replica_set(
    dc: DeploymentController, view: SyncState, new: ReplicaSet, old: Sequence[ReplicaSet]
) -> bool:
    """Scale the new ReplicaSet as far as maxSurge allows, and report whether it changed."""
    d, current, desired = view.d, wanted(new), wanted(view.d)
    if current == desired:
        return False
    if current > desired:
        await scale_replica_set(dc, d, new, desired, "it exceeds the desired replica count")
        return True
    replicas = new_rs_new_replicas(d, [*old, new], new)
    why = f"{total([*old, new])} replicas in total, room for {replicas - current} more"
    why += f" within the limit of {desired + max_surge(d)}"
    await scale_replica_set(dc, d, new, replicas, why)
    return replicas != current


async def reconcile_old_replica_sets(
    dc: DeploymentController, view: SyncState, new: ReplicaSet, old: list[ReplicaSet]
) -> bool:
    """Scale the old ReplicaSets down safely. Return True if any changed and none failed."""
    scaled = False
    try:
        for i, replicas, why in scale_down_steps(view.d, old, new):
            old[i] = await scale_replica_set(dc, view.d, old[i], replicas, why)
            scaled = True
    except StatusError, OSError, ValueError:
        return False  # upstream also ignores the error: the next ReplicaSet event retries
    return scaled


# %% book/kubernetes/13_deployment_in_depth.ipynb#trace-hold
def _trace_hold(
    dc: DeploymentController, d: Deployment, old: Sequence[ReplicaSet], new: ReplicaSet
) -> None:
    """Record in the trace which limit blocks the rollout, if any does."""
    if dc.trace is not None and dc.trace.detail and (why := held_by(d, old, new)):
        decide(dc, d, "hold", d, why)


# %% book/kubernetes/13_deployment_in_depth.ipynb#34675376
async def rollout_recreate(dc: DeploymentController, view: SyncState) -> None:
    """Scale the old ReplicaSets to zero, wait for their pods to stop, then scale up the new one."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=False)
    active_old = active(old)
    await _scale_down_old(dc, view.d, active_old)
    if active_old:
        pass  # they have only just been scaled down
    elif old_pods_running(dc, view, new, old):
        left = sum(rs.status.replicas for rs in old)
        decide(dc, view.d, "hold", view.d, f"Recreate: waiting for old pods ({left} in status)")
    else:
        if new is None:
            new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=True)
        assert new is not None
        await _scale_up_new(dc, view.d, new)
        if deployment_complete(view.d, view.d.status):
            await cleanup_deployment(dc, view.d, old)
    await sync_rollout_status(dc, view, new, old)


async def _scale_down_old(dc: DeploymentController, d: Deployment, old: list[ReplicaSet]) -> None:
    for rs in old:
        await scale_replica_set(dc, d, rs, 0, "the strategy is Recreate")


async def _scale_up_new(dc: DeploymentController, d: Deployment, new: ReplicaSet) -> None:
    await scale_replica_set(dc, d, new, wanted(d), "the old pods are gone")


def old_pods_running(
    dc: DeploymentController, view: SyncState, new: ReplicaSet | None, old: Sequence[ReplicaSet]
) -> bool:
    """Report whether an old ReplicaSet has replicas, or a cached pod that has not finished."""
    if any(rs.status.replicas for rs in old):
        return True
    for rs in find_old_replica_sets(new, view.sets):  # the status omits terminating pods
        pods = filter_pods_by_owner(dc.pods.indexer, rs, orphans=False)
        if not all(is_pod_terminal(pod) for pod in pods):
            return True
    return False

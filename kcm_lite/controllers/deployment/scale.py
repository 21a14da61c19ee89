# Generated from book/kubernetes/15_revisions_and_scaling.ipynb by tools/tangle.py; edit it there.

"""Sync a scaled or paused Deployment without advancing its rollout.

See: chapter *Revisions and scaling*; upstream ``pkg/controller/deployment/sync.go``.
"""

from collections.abc import Sequence

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.meta import replace
from kcm_lite.controllers.deployment.history import cleanup_deployment, rollback_to
from kcm_lite.controllers.deployment.limits import (
    active,
    by_creation,
    is_rolling_update,
    max_surge,
    wanted,
)
from kcm_lite.controllers.deployment.proportions import (
    find_active_or_latest,
    is_saturated,
    proportional_sizes,
)
from kcm_lite.controllers.deployment.revisions import DESIRED_REPLICAS, number_of
from kcm_lite.controllers.deployment.sets import (
    get_all_replica_sets_and_sync_revision,
    scale_replica_set,
)
from kcm_lite.controllers.deployment.status import (
    PAUSED,
    PROGRESSING,
    RESUMED,
    TIMED_OUT,
    condition,
    find_condition,
    has_progress_deadline,
    sync_deployment_status,
    with_condition,
)
from kcm_lite.controllers.deployment.types import DeploymentController, SyncState


# %% book/kubernetes/15_revisions_and_scaling.ipynb#83dc9cd4
async def is_scaling_event(dc: DeploymentController, view: SyncState) -> bool:
    """Return whether an active ReplicaSet has an outdated ``desired-replicas`` annotation."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=False)
    sizes = [number_of(rs, DESIRED_REPLICAS) for rs in active(old if new is None else [*old, new])]
    return any(size is not None and size != wanted(view.d) for size in sizes)


async def sync(dc: DeploymentController, view: SyncState) -> None:
    """Scale the existing ReplicaSets, without creating one or evaluating progress."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=False)
    await scale(dc, view.d, new, old)
    if view.d.spec.paused and rollback_to(view.d) is None:
        await cleanup_deployment(dc, view.d, old)
    await sync_deployment_status(dc, view, new, old)


# %% book/kubernetes/15_revisions_and_scaling.ipynb#68d3fbb2
async def scale(
    dc: DeploymentController, d: Deployment, new: ReplicaSet | None, old: Sequence[ReplicaSet]
) -> None:
    """Scale the only active ReplicaSet to the full count, or scale several proportionally.

    If none is active, the latest one is scaled. If the new ReplicaSet is already fully available,
    the old ones are scaled to zero.

    Raises:
        StatusError: A write was rejected. The next sync completes the scaling.
    """
    only = find_active_or_latest(new, old)
    newest_first = by_creation(old)[::-1]
    if only is not None:
        if wanted(only) != wanted(d):
            await scale_replica_set(dc, d, only, wanted(d), "no other ReplicaSet is active")
    elif is_saturated(d, new):
        for rs in active(newest_first):
            await scale_replica_set(dc, d, rs, 0, "the new ReplicaSet is fully available")
    elif is_rolling_update(d):
        sets = active(newest_first if new is None else [*newest_first, new])
        share = f"its proportional share of {wanted(d) + max_surge(d)} replicas, including surge"
        for rs, size in proportional_sizes(d, sets):
            await scale_replica_set(dc, d, rs, size, share, force=True)


# %% book/kubernetes/15_revisions_and_scaling.ipynb#f19d1bec
async def check_paused_conditions(dc: DeploymentController, view: SyncState) -> None:
    """Record a pause or resume, so that paused time does not count toward the deadline."""
    d = view.d
    current = find_condition(d.status, PROGRESSING)
    if not has_progress_deadline(d) or (current is not None and current.reason == TIMED_OUT):
        return
    recorded = current is not None and current.reason == PAUSED
    if recorded == d.spec.paused:
        return
    reason, text = (PAUSED, "paused") if d.spec.paused else (RESUMED, "resumed")
    now, message = dc.clock.timestamp(), f"Deployment is {text}"
    change = condition(now, PROGRESSING, "Unknown", reason, message)
    view.d = replace(d, status=with_condition(d.status, change))
    await dc.client.update_status(view.d)

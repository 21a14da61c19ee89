# Generated from book/kubernetes/13_deployment_in_depth.ipynb by tools/tangle.py; edit it there.

"""The Deployment controller's sync, retries and wiring.

See: chapter *Deployment in depth*; upstream ``pkg/controller/deployment``.
"""

from contextlib import suppress
from functools import partial
from typing import Any

from kcm_lite.api.apps import RECREATE, ROLLING_UPDATE, Deployment, ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import LabelSelector, controller_of, object_key, replace
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.client.cache import CONTROLLER_UID_INDEX, index_by_controller_uid
from kcm_lite.client.informer import SharedInformer
from kcm_lite.controllers.deployment import handlers
from kcm_lite.controllers.deployment.history import rollback, rollback_to
from kcm_lite.controllers.deployment.limits import by_creation
from kcm_lite.controllers.deployment.rolling import rollout_recreate, rollout_rolling
from kcm_lite.controllers.deployment.scale import check_paused_conditions, is_scaling_event, sync
from kcm_lite.controllers.deployment.sets import get_all_replica_sets_and_sync_revision
from kcm_lite.controllers.deployment.status import sync_deployment_status
from kcm_lite.controllers.deployment.types import (
    AGENT,
    DeploymentController,
    DeploymentGates,
    SyncState,
    decide,
)
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import is_namespace_terminating
from kcm_lite.reconcile.podutil import POD_CONTROLLER_INDEX, index_by_pod_controller
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.worker import is_panic


# %% book/kubernetes/13_deployment_in_depth.ipynb#d3d730e4
async def sync_deployment(dc: DeploymentController, key: str) -> None:
    """Reconcile one Deployment: scale it, roll it back, or take a step of its rollout.

    Raises:
        ValueError: The selector or the strategy is invalid.
        Exception: An API call failed. The next sync resumes from the current state.
    """
    d = dc.deployments.indexer.get(key)
    if d is None:
        return
    if d.spec.selector == LabelSelector():
        await refuse_to_select_all(dc, d)
        return
    view = SyncState(d, await claim_replica_sets(dc, d))
    if d.metadata.deletion_timestamp is not None:
        await sync_status_only(dc, view)
        return
    await check_paused_conditions(dc, view)
    if d.spec.paused:
        decide(dc, d, "paused", d, "it may be scaled, but gets no new set")
        await sync(dc, view)
    elif (revision := rollback_to(view.d)) is not None:
        await rollback(dc, view, revision)
    elif await is_scaling_event(dc, view):
        await sync(dc, view)
    elif d.spec.strategy.type == RECREATE:
        await rollout_recreate(dc, view)
    elif d.spec.strategy.type == ROLLING_UPDATE:
        await rollout_rolling(dc, view)
    else:
        raise ValueError(f"unexpected deployment strategy type: {d.spec.strategy.type}")


# %% book/kubernetes/13_deployment_in_depth.ipynb#5a3399fd
async def claim_replica_sets(dc: DeploymentController, d: Deployment) -> list[ReplicaSet]:
    """Adopt and release ReplicaSets, and return those that the Deployment owns, oldest first."""
    try:
        selector = label_selector_as_selector(d.spec.selector)
    except SelectorError as error:
        raise ValueError(
            f"deployment {object_key(d)} has invalid label selector: {error}"
        ) from error

    async def patch(rs: ReplicaSet, body: dict[str, Any]) -> None:
        meta = rs.metadata
        await dc.client.patch(ReplicaSet, meta.namespace, meta.name, body, patch_type="strategic")
        what = "adopt" if controller_of(rs) is None else "release"
        decide(dc, d, what, rs, f"by the selector {selector}")

    async def can_adopt() -> None:
        await recheck_deletion_timestamp(dc.client, d)

    manager = ControllerRefManager(d, selector, can_adopt, patch)
    indexer = dc.sets.indexer
    sets = indexer.by_index(CONTROLLER_UID_INDEX, d.metadata.uid)
    orphans = indexer.by_index(ORPHAN_INDEX, d.metadata.namespace)
    return by_creation(await claim_objects(manager, [*sets, *orphans]))


# %% book/kubernetes/13_deployment_in_depth.ipynb#6532b11f
async def sync_status_only(dc: DeploymentController, view: SyncState) -> None:
    """Update the status of a Deployment that is being deleted, without scaling anything."""
    new, old = await get_all_replica_sets_and_sync_revision(dc, view, create=False)
    await sync_deployment_status(dc, view, new, old)


async def refuse_to_select_all(dc: DeploymentController, d: Deployment) -> None:
    """Record a warning about an empty selector, which validation normally rejects."""
    message = "This deployment is selecting all pods. A non-empty selector is required."
    dc.recorder.event(d, "Warning", "SelectingAll", message)
    if d.status.observed_generation < d.metadata.generation:
        status = replace(d.status, observed_generation=d.metadata.generation)
        with suppress(StatusError, OSError):
            await dc.client.update_status(replace(d, status=status))


# %% book/kubernetes/13_deployment_in_depth.ipynb#071b76f4
MAX_RETRIES = 15
"""How many times a failing key is retried before it is dropped until its next event."""


async def sync_or_give_up(dc: DeploymentController, key: str) -> None:
    """Sync a key, and raise only bugs and errors that should be retried."""
    try:
        await sync_deployment(dc, key)
    except Exception as error:
        if is_namespace_terminating(error):
            return
        if is_panic(error) or dc.queue.num_requeues(key) < MAX_RETRIES:
            raise
        d = dc.deployments.indexer.get(key)
        if d is not None:
            decide(dc, d, "give up", d, f"failed {MAX_RETRIES + 1} times in a row: {error}")


# %% book/kubernetes/13_deployment_in_depth.ipynb#41bcb7a7
def subscribe(
    dc: DeploymentController,
    deployments: SharedInformer[Deployment],
    sets: SharedInformer[ReplicaSet],
    pods: SharedInformer[Pod],
) -> None:
    """Register the controller's cache indexes and event handlers."""
    sets.add_indexers({CONTROLLER_UID_INDEX: index_by_controller_uid, ORPHAN_INDEX: index_orphans})
    pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
    deployments.add_event_handler(
        partial(handlers.add_deployment, dc),
        partial(handlers.update_deployment, dc),
        partial(handlers.delete_deployment, dc),
    )
    sets.add_event_handler(
        partial(handlers.add_replica_set, dc),
        partial(handlers.update_replica_set, dc),
        partial(handlers.delete_replica_set, dc),
    )
    pods.add_event_handler(on_delete=partial(handlers.delete_pod, dc))


# %% book/kubernetes/13_deployment_in_depth.ipynb#823d7e48
ORPHAN_INDEX = "orphan"
"""The name of the index that finds a namespace's orphaned ReplicaSets."""


def index_orphans(rs: ReplicaSet) -> tuple[str, ...]:
    """Index a ReplicaSet by its namespace if it has no controller."""
    return (rs.metadata.namespace,) if controller_of(rs) is None else ()


# %% book/kubernetes/13_deployment_in_depth.ipynb#38f99165
def build(context: ControllerContext) -> Run:
    """Build the Deployment controller."""
    loop = ControlLoop(context, AGENT)
    deployments, sets = loop.informer(Deployment), loop.informer(ReplicaSet)
    pods = loop.informer(Pod)
    dc = DeploymentController(
        client=loop.client,
        recorder=loop.recorder,
        deployments=deployments,
        sets=sets,
        pods=pods,
        queue=loop.queue,
        clock=loop.clock,
        gates=context.gates.of(DeploymentGates),
        trace=loop.trace,
    )
    subscribe(dc, deployments, sets, pods)
    workers = context.setting("concurrent-deployment-syncs", 5)
    loop.add_workers(partial(sync_or_give_up, dc), workers)
    return loop.run

"""The StatefulSet sync, which manages pods with stable names and persistent storage.

See: chapter *StatefulSet and DaemonSet*; upstream ``pkg/controller/statefulset``.
"""

from functools import partial
from typing import Any

from kcm_lite.api.apps import ControllerRevision, StatefulSet, StatefulSetStatus
from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.setup.gates import StatefulSetGates
from kcm_lite.controllers.statefulset.history import (
    adopt_orphan_revisions,
    get_revisions,
    truncate_history,
)
from kcm_lite.controllers.statefulset.identity import parent_and_ordinal
from kcm_lite.controllers.statefulset.recreate import recreate_replicas
from kcm_lite.controllers.statefulset.replicas import manage_replicas, max_unavailable
from kcm_lite.controllers.statefulset.status import (
    completed,
    plan_availability_check,
    update_status,
)
from kcm_lite.controllers.statefulset.tracker import ReplicaTracker, manage_tracked_replicas, track
from kcm_lite.controllers.statefulset.types import (
    AGENT,
    StatefulSetController,
    StatefulSetMetrics,
    decide,
    metric_labels,
)
from kcm_lite.reconcile.consistency import ConsistencyStore, note_write
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.owners import enqueue_adopters, enqueue_affected, enqueue_owners
from kcm_lite.reconcile.podcontrol import RealPodControl
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_pods_by_owner,
    index_by_pod_controller,
    is_pod_ready,
)
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.revisions import REVISION_OWNER_INDEX, in_order, index_by_owner, of_owner


async def sync_stateful_set(ssc: StatefulSetController, key: str) -> None:
    """Reconcile one StatefulSet.

    Raises:
        ConsistencyError: The caches do not reflect the last sync's writes, so this one is skipped.
        Exception: A reconcile step or the status update failed.
    """
    ssc.consistency.ensure_ready(key)
    sts = ssc.sets.indexer.get(key)
    if sts is None:
        ssc.consistency.clear(key)
        ssc._trackers.pop(key, None)
        return
    try:
        selector = label_selector_as_selector(sts.spec.selector)
    except SelectorError:
        return  # a retry would not help
    every = of_owner(ssc.revisions.indexer, sts)
    revisions = in_order(r for r in every if selector.matches(r.metadata.labels))
    await adopt_orphan_revisions(ssc, sts, revisions)
    tracker = track(ssc, sts, selector)
    pods = await claim_pods(ssc, sts, selector) if tracker is None else tracker.sample()
    now = ssc.clock.now()
    status = await update_stateful_set(ssc, sts, pods, revisions, tracker)
    plan_availability_check(ssc, sts, status, pods, now)


async def update_stateful_set(
    ssc: StatefulSetController,
    sts: StatefulSet,
    pods: list[Pod],
    revisions: list[ControllerRevision],
    tracker: ReplicaTracker | None = None,
) -> StatefulSetStatus:
    """Reconcile the revisions, pods, status and history, and return the new status.

    Args:
        tracker: If given, it knows all pods, and ``pods`` is only its sample.

    Raises:
        Exception: The first error. The status is written even if a pod operation failed.
    """
    state = await get_revisions(ssc, sts, revisions, ssc.clock.now())
    strategy = sts.spec.update_strategy.type
    if strategy == "Recreate":
        status, error = await recreate_replicas(ssc, state, pods)
    elif tracker is None:
        status, error = await manage_replicas(ssc, state, pods)
    else:
        status, error = await manage_tracked_replicas(ssc, state, tracker)
    if strategy == "RollingUpdate" or ssc.gates.any_strategy_completes:
        status = completed(sts, status)
    if ssc.metrics is not None:
        ssc.metrics.max_unavailable.with_labels(*metric_labels(sts)).set(max_unavailable(sts))
    try:
        await update_status(ssc, sts, status)
    except Exception as failure:
        error = error or failure
    await truncate_history(ssc, state, pods, revisions)
    if error is not None:
        raise error
    return status


async def claim_pods(ssc: StatefulSetController, sts: StatefulSet, selector: Selector) -> list[Pod]:
    """Adopt and release pods by name and selector, and return the owned pods."""
    every = filter_pods_by_owner(ssc.pods.indexer, sts, orphans=True)
    named, others = list[Pod](), list[Pod]()
    for pod in every:
        (named if parent_and_ordinal(pod)[0] == sts.metadata.name else others).append(pod)

    async def patch(pod: Pod, body: dict[str, Any]) -> None:
        what = "adopt" if controller_of(pod) is None else "release"
        why = f"{'matches' if what == 'adopt' else 'no longer matches'} the selector {selector}"
        if pod in others:
            why = "its name does not match the StatefulSet"
        await ssc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        decide(ssc, sts, what, pod, why)

    can_adopt = partial(recheck_deletion_timestamp, ssc.client, sts)
    nothing = label_selector_as_selector(None)  # labels cannot make up for a wrong name
    await claim_objects(ControllerRefManager(sts, nothing, can_adopt, patch), others)
    return await claim_objects(ControllerRefManager(sts, selector, can_adopt, patch), named)


# ---- event handlers and startup


def add_pod(ssc: StatefulSetController, pod: Pod, initial: bool = False) -> None:
    """Enqueue a new pod's StatefulSet, or the StatefulSets that could adopt the pod."""
    if pod.metadata.deletion_timestamp is not None or controller_of(pod) is not None:
        enqueue_owners(ssc.queue, ssc.sets, pod)
    else:
        enqueue_adopters(ssc.queue, ssc.sets, pod)


def delete_pod(ssc: StatefulSetController, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue a deleted pod's StatefulSet. Orphans are ignored."""
    enqueue_owners(ssc.queue, ssc.sets, last_state(obj))


def update_pod(ssc: StatefulSetController, old: Pod, cur: Pod) -> None:
    """Enqueue the StatefulSet of an updated pod.

    If the pod has just become ready, also schedule a sync for the time when it becomes available.
    """
    if old.metadata.resource_version == cur.metadata.resource_version:
        return  # a resync, not a change
    sts = enqueue_affected(ssc.queue, ssc.sets, old, cur)
    if sts and sts.spec.min_ready_seconds > 0 and not is_pod_ready(old) and is_pod_ready(cur):
        ssc.queue.add_after(object_key(sts), sts.spec.min_ready_seconds)


def build(context: ControllerContext) -> Run:
    """Build the StatefulSet controller."""
    loop, gates = ControlLoop(context, AGENT), context.gates.of(StatefulSetGates)
    sets, pods = loop.reconciles(StatefulSet), loop.informer(Pod)
    claims, revisions = loop.informer(PersistentVolumeClaim), loop.informer(ControllerRevision)
    caches = {
        "pods": lambda: pods.last_resource_version,
        "persistentvolumeclaims": lambda: claims.last_resource_version,
        "statefulsets.apps": lambda: sets.last_resource_version,
    }
    consistency = ConsistencyStore(caches if gates.stale_controller_consistency else {})
    ssc = StatefulSetController(
        client=loop.client,
        recorder=loop.recorder,
        pod_control=RealPodControl(loop.client, loop.recorder, partial(note_write, consistency)),
        sets=sets,
        pods=pods,
        claims=claims,
        revisions=revisions,
        queue=loop.queue,
        consistency=consistency,
        clock=loop.clock,
        gates=gates,
        trace=loop.trace,
    )
    if context.metrics is not None and gates.max_unavailable:
        ssc.metrics = StatefulSetMetrics(context.metrics)
    pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
    revisions.add_indexers({REVISION_OWNER_INDEX: index_by_owner})
    pods.add_event_handler(
        partial(add_pod, ssc),
        partial(update_pod, ssc),
        partial(delete_pod, ssc),
        owner=StatefulSet.KIND,
    )
    workers = context.setting("concurrent-statefulset-syncs", 5)
    loop.add_workers(partial(sync_stateful_set, ssc), workers)
    return loop.run

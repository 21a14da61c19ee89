"""The DaemonSet sync, which keeps one pod running on every eligible node.

See: chapter *StatefulSet and DaemonSet*; upstream ``pkg/controller/daemon``.
"""

from collections.abc import Collection
from functools import partial
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet, DaemonSetStatus
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import controller_of, object_key, replace
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.controllers.daemonset import handlers
from kcm_lite.controllers.daemonset.history import (
    claim_revisions,
    cleanup_history,
    construct_history,
)
from kcm_lite.controllers.daemonset.manage import manage, seniority
from kcm_lite.controllers.daemonset.placement import is_updated, node_should_run
from kcm_lite.controllers.daemonset.rolling import rolling_update
from kcm_lite.controllers.daemonset.tracker import (
    NodeTracker,
    counted_node,
    manage_tracked,
    roll_tracked,
    track,
)
from kcm_lite.controllers.daemonset.types import (
    AGENT,
    COMPONENT,
    DaemonSetController,
    PodsByNode,
    SyncState,
    decide,
)
from kcm_lite.controllers.setup.gates import DaemonSetGates
from kcm_lite.reconcile.consistency import ConsistencyStore, ensure_ready, note_write
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import RealPodControl
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_claimed_pods,
    filter_pods_by_owner,
    index_by_pod_controller,
    is_pod_available,
    is_pod_ready,
)
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.revisions import REVISION_LABEL, REVISION_OWNER_INDEX, index_by_owner
from kcm_lite.reconcile.trackers import with_counts


async def sync_daemon_set(dsc: DaemonSetController, key: str) -> None:
    """Reconcile one DaemonSet. While expectations are unmet, only update its status.

    Raises:
        ConsistencyError: The caches do not reflect the last sync's writes, so this one is skipped.
        Exception: A reconcile step or the status update failed.
    """
    ensure_ready(dsc.consistency, key, dsc.stale_syncs)
    ds = dsc.sets.indexer.get(key)
    if ds is None:
        dsc.expectations.delete_expectations(key)
        dsc.consistency.clear(key)
        dsc._trackers.pop(key, None)
        return
    if ds.metadata.deletion_timestamp is not None:
        return  # its revisions and pods may already have been deleted
    try:
        selector = label_selector_as_selector(ds.spec.selector)
    except SelectorError:
        return  # a retry would not help
    revisions = await claim_revisions(dsc, ds, selector)
    current, old = await construct_history(dsc, ds, revisions)
    digest = current.metadata.labels.get(REVISION_LABEL, current.metadata.name)
    tracker = track(dsc, ds, selector, digest)
    if tracker is None:
        state = SyncState(ds, dsc.nodes.indexer.list(), digest, await claim_pods(dsc, ds, selector))
    else:
        state = SyncState(ds, (), digest)
    may_act = dsc.expectations.satisfied_expectations(key)
    error: Exception | None = None
    if may_act:
        try:
            await update_daemon_set(dsc, state, selector, tracker)
            every = filter_pods_by_owner(dsc.pods.indexer, ds, orphans=False)
            await cleanup_history(dsc, ds, old, [*every, *state.adopted])
        except Exception as failure:
            error = failure
    try:
        pods = pods_by_node(dsc, ds, selector, state.adopted) if tracker is None else {}
        await update_status(dsc, state, pods, processed=may_act, tracker=tracker)
    except Exception as failure:
        error = error or failure
    if error is not None:
        raise error


async def update_daemon_set(
    dsc: DaemonSetController,
    view: SyncState,
    selector: Selector,
    tracker: NodeTracker | None = None,
) -> None:
    """Create and delete pods, then continue the rolling update if expectations are met.

    Args:
        tracker: If given, it supplies the nodes and pods.
    """
    ds, key = view.ds, object_key(view.ds)
    if tracker is None:
        await manage(dsc, view, pods_by_node(dsc, ds, selector, view.adopted))
    else:
        await manage_tracked(dsc, view, tracker)
    rolls = ds.spec.update_strategy.type == "RollingUpdate"
    if rolls and dsc.expectations.satisfied_expectations(key):
        if tracker is None:
            await rolling_update(dsc, view, pods_by_node(dsc, ds, selector, view.adopted))
        else:
            await roll_tracked(dsc, view, tracker)


async def claim_pods(dsc: DaemonSetController, ds: DaemonSet, selector: Selector) -> list[Pod]:
    """Adopt and release pods by selector, and return the newly adopted pods."""

    async def patch(pod: Pod, body: dict[str, Any]) -> None:
        what = "adopt" if controller_of(pod) is None else "release"
        why = "matches" if what == "adopt" else "no longer matches"
        await dsc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        decide(dsc, ds, what, f"Pod/{object_key(pod)}", f"{why} the selector {selector}")

    can_adopt = partial(recheck_deletion_timestamp, dsc.client, ds)
    every = filter_pods_by_owner(dsc.pods.indexer, ds, orphans=True)
    claimed = await claim_objects(ControllerRefManager(ds, selector, can_adopt, patch), every)
    return [pod for pod in claimed if controller_of(pod) is None]


def pods_by_node(
    dsc: DaemonSetController, ds: DaemonSet, selector: Selector, adopted: Collection[Pod] = ()
) -> PodsByNode:
    """Group a DaemonSet's cached pods by node, excluding finished pods that are being deleted.

    Args:
        adopted: Pods that count even while the cache still shows them as orphans.
    """
    every = filter_pods_by_owner(dsc.pods.indexer, ds, orphans=False)
    cached = (dsc.pods.indexer.get(object_key(pod)) for pod in adopted)
    pending = [pod for pod in cached if pod is not None and controller_of(pod) is None]
    found: PodsByNode = {}
    for pod in (*filter_claimed_pods(ds, selector, every), *pending):
        if node := counted_node(pod):
            found.setdefault(node, []).append(pod)
    return found


# ---- status

STATUS_UPDATE_RETRIES = 1

_COUNTS = (
    *("desired_number_scheduled", "current_number_scheduled", "number_misscheduled"),
    *("number_ready", "number_available", "updated_number_scheduled"),
)


def calculate_status(
    dsc: DaemonSetController, view: SyncState, pods: PodsByNode
) -> DaemonSetStatus:
    """Calculate the status. On a node with several pods, only the oldest counts."""
    ds, now = view.ds, dsc.clock.now()
    counts: dict[str, Any] = dict.fromkeys(_COUNTS, 0)
    for node in view.nodes:
        node_pods = pods.get(node.metadata.name)
        if not node_should_run(node, ds).run:
            counts["number_misscheduled"] += bool(node_pods)
            continue
        counts["desired_number_scheduled"] += 1
        if not node_pods:
            continue
        pod = node_pods[0] if len(node_pods) == 1 else min(node_pods, key=seniority)
        counts["current_number_scheduled"] += 1
        if is_pod_ready(pod):
            counts["number_ready"] += 1
            available = is_pod_available(pod, ds.spec.min_ready_seconds, now)
            counts["number_available"] += available
        counts["updated_number_scheduled"] += is_updated(pod, ds, view.digest)
    unavailable = counts["desired_number_scheduled"] - counts["number_available"]
    return replace(ds.status, number_unavailable=unavailable, **counts)


def _tracked_status(
    dsc: DaemonSetController, state: SyncState, tracker: NodeTracker
) -> DaemonSetStatus:
    """Return the result of `calculate_status` for all nodes."""
    tracker.read_pods()
    status = calculate_status(dsc, *tracker.unsettled(state))  # has the final `number_unavailable`
    for names in tracker.updated, tracker.outdated:
        if names:
            each = calculate_status(dsc, *tracker.only(state, names.values[:1]))
            status = with_counts(status, each, len(names), _COUNTS)
    return status


async def update_status(
    dsc: DaemonSetController,
    view: SyncState,
    pods: PodsByNode,
    *,
    processed: bool,
    tracker: NodeTracker | None = None,
) -> None:
    """Write the status if it changed. On failure, reread the DaemonSet and retry once.

    Args:
        processed: Whether this sync acted on the current spec.
        tracker: If given, it supplies the nodes and pods.

    Raises:
        StatusError: The fresh read or the second write failed.
    """
    ds = view.ds
    status = _tracked_status(dsc, view, tracker) if tracker else calculate_status(dsc, view, pods)
    generation, observed = ds.metadata.generation, ds.status.observed_generation
    if status != ds.status or observed < generation:
        live = ds
        for attempt in range(STATUS_UPDATE_RETRIES + 1):
            kept = generation if processed else live.status.observed_generation
            collisions = live.status.collision_count
            new = replace(status, observed_generation=kept, collision_count=collisions)
            try:
                stored = await dsc.client.update_status(replace(live, status=new))
                break
            except StatusError, OSError:
                if attempt == STATUS_UPDATE_RETRIES:
                    raise
                live = await dsc.client.get(DaemonSet, ds.metadata.namespace, ds.metadata.name)
        meta = stored.metadata
        dsc.consistency.wrote_at(object_key(ds), meta.uid, "daemonsets.apps", meta.resource_version)
    wait = ds.spec.min_ready_seconds
    if wait > 0 and status.number_ready != status.number_available:
        dsc.queue.add_after(object_key(ds), wait)


# ---- startup


def subscribe(dsc: DaemonSetController, informers: SharedInformerFactory) -> None:
    """Add the controller's cache indexes and event handlers."""
    dsc.pods.add_indexers(
        {
            POD_CONTROLLER_INDEX: index_by_pod_controller,
            handlers.POD_NODE_INDEX: handlers.index_by_node,
        }
    )
    dsc.revisions.add_indexers({REVISION_OWNER_INDEX: index_by_owner})
    informers.informer(DaemonSet).add_event_handler(
        partial(handlers.add_daemon_set, dsc),
        partial(handlers.update_daemon_set, dsc),
        partial(handlers.delete_daemon_set, dsc),
    )
    informers.informer(ControllerRevision).add_event_handler(
        partial(handlers.add_revision, dsc),
        partial(handlers.update_revision, dsc),
        partial(handlers.delete_revision, dsc),
    )
    informers.informer(Pod).add_event_handler(
        partial(handlers.add_pod, dsc),
        partial(handlers.update_pod, dsc),
        partial(handlers.delete_pod, dsc),
        owner=DaemonSet.KIND,
    )
    informers.informer(Node).add_event_handler(
        partial(handlers.add_node, dsc), partial(handlers.update_node, dsc)
    )


def build(context: ControllerContext) -> Run:
    """Build the DaemonSet controller."""
    loop = ControlLoop(context, AGENT, queue="daemonset", event_source=COMPONENT)
    sets, pods = loop.informer(DaemonSet), loop.informer(Pod)
    gates = context.gates.of(DaemonSetGates)
    caches = {
        "pods": lambda: pods.last_resource_version,
        "daemonsets.apps": lambda: sets.last_resource_version,
    }
    consistency = ConsistencyStore(caches if gates.stale_controller_consistency else {})
    dsc = DaemonSetController(
        client=loop.client,
        recorder=loop.recorder,
        pod_control=RealPodControl(loop.client, loop.recorder, partial(note_write, consistency)),
        sets=sets,
        pods=pods,
        nodes=loop.informer(Node),
        revisions=loop.informer(ControllerRevision),
        queue=loop.queue,
        node_queue=loop.new_queue("daemonset-node-updates"),
        expectations=ControllerExpectations(loop.clock, trace=loop.trace, controller=AGENT),
        consistency=consistency,
        clock=loop.clock,
        trace=loop.trace,
    )
    dsc._gates = gates
    if context.metrics is not None:
        dsc.stale_syncs = context.metrics.counter(
            "daemonset_controller_stale_sync_skips_total",
            "DaemonSet syncs that were put off because a cache was behind.",
            ("group", "resource"),
        )
    subscribe(dsc, context.informers)
    workers = context.setting("concurrent-daemonset-syncs", 2)
    loop.add_workers(partial(sync_daemon_set, dsc), workers)
    loop.add_workers(partial(handlers.sync_node, dsc), workers, queue=dsc.node_queue)
    return loop.run

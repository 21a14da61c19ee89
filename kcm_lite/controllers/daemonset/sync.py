"""The DaemonSet sync, which keeps one pod running on every eligible node.

See: chapter *StatefulSet and DaemonSet*; upstream ``pkg/controller/daemon``.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import partial
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.daemonset import handlers
from kcm_lite.controllers.daemonset.history import (
    claim_revisions,
    cleanup_history,
    construct_history,
)
from kcm_lite.controllers.daemonset.manage import manage
from kcm_lite.controllers.daemonset.placement import target_node
from kcm_lite.controllers.daemonset.rolling import rolling_update
from kcm_lite.controllers.daemonset.status import update_status
from kcm_lite.controllers.daemonset.types import (
    AGENT,
    COMPONENT,
    TODAY,
    DaemonSetController,
    DaemonSetGates,
    PodsByNode,
    SyncState,
    decide,
)
from kcm_lite.reconcile.consistency import ConsistencyStore, ensure_ready, note_write
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.podcontrol import RealPodControl
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_claimed_pods,
    filter_pods_by_owner,
    index_by_pod_controller,
    is_pod_terminal,
)
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.revisions import REVISION_LABEL, REVISION_OWNER_INDEX, index_by_owner
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace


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
    view = SyncState(ds, dsc.nodes.indexer.list(), digest, await claim_pods(dsc, ds, selector))
    may_act = dsc.expectations.satisfied_expectations(key)
    error: Exception | None = None
    if may_act:
        try:
            await update_daemon_set(dsc, view, selector)
            every = filter_pods_by_owner(dsc.pods.indexer, ds, orphans=False)
            await cleanup_history(dsc, ds, old, [*every, *view.adopted])
        except Exception as failure:
            error = failure
    try:
        pods = pods_by_node(dsc, ds, selector, view.adopted)
        await update_status(dsc, view, pods, processed=may_act)
    except Exception as failure:
        error = error or failure
    if error is not None:
        raise error


async def update_daemon_set(dsc: DaemonSetController, view: SyncState, selector: Selector) -> None:
    """Create and delete pods, then continue the rolling update if expectations are met."""
    ds, key = view.ds, object_key(view.ds)
    await manage(dsc, view, pods_by_node(dsc, ds, selector, view.adopted))
    rolls = ds.spec.update_strategy.type == "RollingUpdate"
    if rolls and dsc.expectations.satisfied_expectations(key):
        await rolling_update(dsc, view, pods_by_node(dsc, ds, selector, view.adopted))


async def claim_pods(dsc: DaemonSetController, ds: DaemonSet, selector: Selector) -> list[Pod]:
    """Adopt and release pods by selector, and return the newly adopted pods."""

    async def patch(pod: Pod, body: dict[str, Any]) -> None:
        what = "adopt" if controller_of(pod) is None else "release"
        why = "matches" if what == "adopt" else "no longer matches"
        await dsc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        decide(dsc, ds, what, f"Pod/{object_key(pod)}", f"{why} the selector {selector}")

    async def can_adopt() -> None:
        await recheck_deletion_timestamp(dsc.client, ds)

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
        gone = is_pod_terminal(pod) and pod.metadata.deletion_timestamp is not None
        if not gone and (node := target_node(pod)):
            found.setdefault(node, []).append(pod)
    return found


def new_daemon_set_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    gates: DaemonSetGates = TODAY,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> DaemonSetController:
    """Build the controller and add its event handlers. ``run`` starts it."""
    sets, pods = informers.informer(DaemonSet), informers.informer(Pod)
    caches = {
        "pods": lambda: pods.last_resource_version,
        "daemonsets.apps": lambda: sets.last_resource_version,
    }
    consistency = ConsistencyStore(caches if gates.stale_controller_consistency else {})
    recorder = EventRecorder(client, clock, COMPONENT)

    def queue(name: str) -> RateLimitingQueue[str]:
        told = queue_metrics(metrics, name, clock)
        return RateLimitingQueue(name, clock=clock, trace=trace, metrics=told)

    dsc = DaemonSetController(
        client=client,
        recorder=recorder,
        pod_control=RealPodControl(client, recorder, partial(note_write, consistency)),
        sets=sets,
        pods=pods,
        nodes=informers.informer(Node),
        revisions=informers.informer(ControllerRevision),
        queue=queue("daemonset"),
        node_queue=queue("daemonset-node-updates"),
        expectations=ControllerExpectations(clock, trace=trace, controller=AGENT),
        consistency=consistency,
        clock=clock,
        trace=trace,
    )
    if metrics is not None:
        dsc.stale_syncs = metrics.counter(
            "daemonset_controller_stale_sync_skips_total",
            "DaemonSet syncs that were put off because a cache was behind.",
            ("group", "resource"),
        )
    subscribe(dsc, informers)
    return dsc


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


async def run(dsc: DaemonSetController, workers: int = 2) -> None:
    """Start ``workers`` workers for each queue once the caches have synced."""
    for cache in (dsc.sets, dsc.pods, dsc.nodes, dsc.revisions):
        await cache.processor.synced.wait()
    for queue, sync in ((dsc.queue, sync_daemon_set), (dsc.node_queue, handlers.sync_node)):
        start_workers(
            queue, partial(sync, dsc), workers, clock=dsc.clock, trace=dsc.trace, controller=AGENT
        )

"""The StatefulSet sync, which manages pods with stable names and persistent storage.

See: chapter *StatefulSet and DaemonSet*; upstream ``pkg/controller/statefulset``.
"""

from __future__ import annotations

from functools import partial
from typing import Any

from kcm_lite.api.apps import ControllerRevision, StatefulSet, StatefulSetStatus
from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.api.selectors import Selector, SelectorError, label_selector_as_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.statefulset import handlers
from kcm_lite.controllers.statefulset.history import (
    adopt_orphan_revisions,
    get_revisions,
    truncate_history,
)
from kcm_lite.controllers.statefulset.identity import parent_and_ordinal
from kcm_lite.controllers.statefulset.replicas import manage_replicas, max_unavailable
from kcm_lite.controllers.statefulset.status import (
    completed,
    plan_availability_check,
    update_status,
)
from kcm_lite.controllers.statefulset.types import (
    AGENT,
    TODAY,
    StatefulSetController,
    StatefulSetGates,
    StatefulSetMetrics,
    decide,
    metric_labels,
)
from kcm_lite.reconcile.consistency import ConsistencyStore, note_write
from kcm_lite.reconcile.podcontrol import RealPodControl
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_pods_by_owner,
    index_by_pod_controller,
)
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.revisions import REVISION_OWNER_INDEX, in_order, index_by_owner, of_owner
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace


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
        return
    try:
        selector = label_selector_as_selector(sts.spec.selector)
    except SelectorError:
        return  # a retry would not help
    every = of_owner(ssc.revisions.indexer, sts)
    revisions = in_order(r for r in every if selector.matches(r.metadata.labels))
    await adopt_orphan_revisions(ssc, sts, revisions)
    pods = await claim_pods(ssc, sts, selector)
    now = ssc.clock.now()
    status = await update_stateful_set(ssc, sts, pods, revisions)
    plan_availability_check(ssc, sts, status, pods, now)


async def update_stateful_set(
    ssc: StatefulSetController,
    sts: StatefulSet,
    pods: list[Pod],
    revisions: list[ControllerRevision],
) -> StatefulSetStatus:
    """Reconcile the revisions, pods, status and history, and return the new status.

    Raises:
        Exception: The first error. The status is written even if a pod operation failed.
    """
    view = await get_revisions(ssc, sts, revisions, ssc.clock.now())
    status, error = await manage_replicas(ssc, view, pods)
    status = completed(sts, status)
    if ssc.metrics is not None:
        ssc.metrics.max_unavailable.with_labels(*metric_labels(sts)).set(max_unavailable(sts))
    try:
        await update_status(ssc, sts, status)
    except Exception as failure:
        error = error or failure
    await truncate_history(ssc, view, pods, revisions)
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
        why = "matches" if what == "adopt" else "no longer matches"
        await ssc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        why = (
            "its name does not match the StatefulSet"
            if pod in others
            else f"{why} the selector {selector}"
        )
        decide(ssc, sts, what, pod, why)

    async def can_adopt() -> None:
        await recheck_deletion_timestamp(ssc.client, sts)

    nothing = label_selector_as_selector(None)  # labels cannot make up for a wrong name
    await claim_objects(ControllerRefManager(sts, nothing, can_adopt, patch), others)
    manager = ControllerRefManager(sts, selector, can_adopt, patch)
    claimed: list[Pod] = await claim_objects(manager, named)
    return claimed


def new_stateful_set_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    gates: StatefulSetGates = TODAY,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> StatefulSetController:
    """Build the controller and add its event handlers. ``run`` starts it."""
    sets, pods = informers.informer(StatefulSet), informers.informer(Pod)
    claims = informers.informer(PersistentVolumeClaim)
    revisions = informers.informer(ControllerRevision)
    caches = {
        "pods": lambda: pods.last_resource_version,
        "persistentvolumeclaims": lambda: claims.last_resource_version,
        "statefulsets.apps": lambda: sets.last_resource_version,
    }
    consistency = ConsistencyStore(caches if gates.stale_controller_consistency else {})
    told = queue_metrics(metrics, "statefulset", clock)
    recorder = EventRecorder(client, clock, AGENT)
    ssc = StatefulSetController(
        client=client,
        recorder=recorder,
        pod_control=RealPodControl(client, recorder, partial(note_write, consistency)),
        sets=sets,
        pods=pods,
        claims=claims,
        revisions=revisions,
        queue=RateLimitingQueue("statefulset", clock=clock, trace=trace, metrics=told),
        consistency=consistency,
        clock=clock,
        gates=gates,
        trace=trace,
    )
    if metrics is not None and gates.max_unavailable:
        ssc.metrics = StatefulSetMetrics(metrics)
    pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
    revisions.add_indexers({REVISION_OWNER_INDEX: index_by_owner})
    changed = partial(handlers.set_changed, ssc)
    sets.add_event_handler(
        lambda obj, initial: changed(obj), lambda old, cur: changed(cur), changed
    )
    pods.add_event_handler(
        partial(handlers.add_pod, ssc),
        partial(handlers.update_pod, ssc),
        partial(handlers.delete_pod, ssc),
        owner=StatefulSet.KIND,
    )
    return ssc


async def run(ssc: StatefulSetController, workers: int = 5) -> None:
    """Start ``workers`` workers once the caches have synced."""
    for cache in (ssc.sets, ssc.pods, ssc.claims, ssc.revisions):
        await cache.processor.synced.wait()
    start_workers(
        ssc.queue,
        partial(sync_stateful_set, ssc),
        workers,
        clock=ssc.clock,
        trace=ssc.trace,
        controller=AGENT,
    )

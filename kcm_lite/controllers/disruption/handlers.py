"""The disruption controller's event handlers and startup."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.apps import Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.kinds import Kinds
from kcm_lite.api.meta import object_key
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.client.cache import last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.disruption.sync import (
    matches,
    stale_condition,
    sync,
    sync_stale_pod,
    time_left,
)
from kcm_lite.controllers.disruption.types import AGENT, QUEUE, DisruptionController, forget, remind
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace


def new_disruption_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    trace: Trace | None = None,
    metrics: Registry | None = None,
    kinds: Kinds | None = None,
) -> DisruptionController:
    """Build the controller and add its event handlers. ``run`` starts it."""

    def queue(name: str) -> RateLimitingQueue[str]:
        told = queue_metrics(metrics, name, clock)
        return RateLimitingQueue(name, clock=clock, trace=trace, metrics=told)

    budgets, pods = informers.informer(PodDisruptionBudget), informers.informer(Pod)
    dc = DisruptionController(
        client,
        budgets,
        pods,
        informers.informer(ReplicationController),
        informers.informer(ReplicaSet),
        informers.informer(Deployment),
        clock,
        EventRecorder(client, clock, "controllermanager"),
        queue(QUEUE),
        queue("stale_pod_disruption"),
        trace,
        stateful_sets=informers.informer(StatefulSet),
        kinds=kinds or Kinds(),
    )
    budgets.add_event_handler(
        lambda pdb, initial: dc.queue.add(object_key(pdb)),
        lambda old, pdb: dc.queue.add(object_key(pdb)),
    )
    pods.add_event_handler(
        lambda pod, initial: wake_budget(dc, pod),
        lambda old, pod: wake_budget(dc, pod),
        lambda gone: wake_budget(dc, last_state(gone)),
        needs=budgets.indexer,
    )
    pods.add_event_handler(
        lambda pod, initial: look_for_mark(dc, pod), lambda old, pod: look_for_mark(dc, pod)
    )
    return dc


def look_for_mark(dc: DisruptionController, pod: Pod) -> None:
    """Schedule or cancel the cleanup of a pod's DisruptionTarget condition."""
    if (mark := stale_condition(pod)) is not None:
        remind(dc, dc.stale, object_key(pod), time_left(dc, mark))
    elif dc.reminders:
        forget(dc, dc.stale, object_key(pod))


def wake_budget(dc: DisruptionController, pod: Pod) -> None:
    """Enqueue the PDB that selects a pod. If several do, use the first."""
    found = [p for p in dc.budgets.lister().list(pod.metadata.namespace) if matches(p, pod)]
    if len(found) > 1:
        meta, name = pod.metadata, found[0].metadata.name
        text = f'Pod "{meta.namespace}"/"{meta.name}" matches multiple PodDisruptionBudgets.'
        text += f'  Chose "{name}" arbitrarily.'
        dc.recorder.event(pod, "Warning", "MultiplePodDisruptionBudgets", text)
    for pdb in found[:1]:
        dc.queue.add(object_key(pdb))


async def run(dc: DisruptionController) -> None:
    """Start the workers once the caches have synced."""
    for cache in (dc.pods, dc.budgets, dc.controllers, dc.sets, dc.deployments, dc.stateful_sets):
        await cache.processor.synced.wait()
    start = partial(start_workers, clock=dc.clock, trace=dc.trace, controller=AGENT)
    start(dc.queue, partial(sync, dc), 1)
    start(dc.stale, partial(sync_stale_pod, dc), 1)

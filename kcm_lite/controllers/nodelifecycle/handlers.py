"""The node lifecycle controller's event handlers and startup."""

from __future__ import annotations

import asyncio
from functools import partial

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES
from kcm_lite.controllers.nodelifecycle.sync import in_trouble, monitor_node_health, process_pod
from kcm_lite.controllers.nodelifecycle.taints import (
    do_no_execute_tainting_pass,
    no_schedule_taints,
    process_node,
    stale_labels,
)
from kcm_lite.controllers.nodelifecycle.types import (
    AGENT,
    QUEUE,
    NodeLifecycleController,
    Settings,
)
from kcm_lite.reconcile.podstatus import NODE_NAME_INDEX, index_by_node_name
from kcm_lite.reconcile.ticks import Ticks
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Trace

NODE_WORKERS, POD_WORKERS = 8, 4
EVICTION_PERIOD = 0.1
"""Seconds between passes over the eviction queues."""

SHORTEST_PERIOD = 0.01
"""Used instead of a monitor period of 0, with which upstream checks nodes in a busy loop."""


def new_node_lifecycle_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    settings: Settings,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> NodeLifecycleController:
    """Build the controller and add its event handlers. ``run`` starts it."""

    def queue(name: str) -> RateLimitingQueue[str]:
        told = queue_metrics(metrics, name, clock)
        return RateLimitingQueue(name, clock=clock, trace=trace, metrics=told)

    nc = NodeLifecycleController(
        client,
        informers.informer(Node),
        informers.informer(Pod),
        informers.informer(Lease),
        clock,
        EventRecorder(client, clock, AGENT),
        queue(QUEUE),
        queue(f"{QUEUE}_pods"),
        settings,
        Ticks(clock, max(settings.monitor_period, SHORTEST_PERIOD)),
        trace,
    )
    nc.pods.add_indexers({NODE_NAME_INDEX: index_by_node_name})
    informers.informer(Node).add_event_handler(
        lambda node, initial: on_node(nc, node),
        lambda old, node: on_node(nc, node),
        lambda gone: on_node_gone(nc, gone),
    )
    informers.informer(Lease).add_event_handler(
        lambda lease, initial: on_lease(nc, lease), lambda old, lease: on_lease(nc, lease)
    )
    informers.informer(Pod).add_event_handler(
        lambda pod, initial: on_pod(nc, None, pod), partial(on_pod, nc)
    )
    return nc


def on_node(nc: NodeLifecycleController, node: Node) -> None:
    """Schedule a health check; enqueue the node if its NoSchedule taints or labels are stale."""
    nc.ticks.wake()
    missing, stale = no_schedule_taints(node)
    if missing or stale or stale_labels(node):
        nc.queue.add(node.metadata.name)


def on_node_gone(nc: NodeLifecycleController, gone: Node | Tombstone[Node]) -> None:
    """Handle a deleted node."""
    nc.to_retry.discard(last_state(gone).metadata.name)
    nc.ticks.wake()


def on_lease(nc: NodeLifecycleController, lease: Lease) -> None:
    """Schedule a health check when a node's Lease is renewed."""
    if lease.metadata.namespace == NODE_LEASES:
        nc.ticks.wake()


def on_pod(nc: NodeLifecycleController, old: Pod | None, pod: Pod) -> None:
    """Enqueue a pod that was just bound to a node that is not ready."""
    node = pod.spec.node_name
    if node and (old is None or old.spec.node_name != node) and in_trouble(nc, pod):
        nc.pod_queue.add(object_key(pod))


async def run(nc: NodeLifecycleController) -> None:
    """Start the workers and the two loops once the caches have synced."""
    for cache in (nc.leases, nc.nodes, nc.pods):
        await cache.processor.synced.wait()
    start = partial(start_workers, clock=nc.clock, trace=nc.trace, controller=AGENT)
    start(nc.queue, partial(process_node, nc), NODE_WORKERS)
    start(nc.pod_queue, partial(process_pod, nc), POD_WORKERS)
    nc.clock.spawn(run_evictors(nc), name=f"{AGENT}/evictors")
    nc.clock.spawn(run_monitor(nc), name=f"{AGENT}/monitor")


async def run_monitor(nc: NodeLifecycleController) -> None:
    """Check all nodes every ``monitor_period``, unless nothing can have changed."""
    while True:
        await monitor_node_health(nc)
        await nc.ticks.next()


async def run_evictors(nc: NodeLifecycleController) -> None:
    """Add NoExecute taints to queued nodes, at each zone's eviction rate."""
    more = asyncio.Event()
    nc.wake_evictors = more.set
    while True:
        await do_no_execute_tainting_pass(nc)
        if any(evictor.can_move for evictor in nc.evictors.values()):
            await nc.clock.sleep(EVICTION_PERIOD)
        else:
            await more.wait()
            more.clear()

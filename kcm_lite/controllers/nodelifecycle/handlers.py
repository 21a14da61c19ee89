"""The node lifecycle controller's event handlers and startup."""

import asyncio
from functools import partial

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.nodelifecycle.health import NODE_LEASES
from kcm_lite.controllers.nodelifecycle.leasecheck import LEASES
from kcm_lite.controllers.nodelifecycle.sync import (
    is_on_unready_node,
    monitor_node_health,
    process_pod,
)
from kcm_lite.controllers.nodelifecycle.taints import (
    do_no_execute_tainting_pass,
    no_schedule_taints,
    process_node,
    stale_labels,
)
from kcm_lite.controllers.nodelifecycle.types import AGENT, QUEUE, NodeLifecycleController, Settings
from kcm_lite.controllers.setup.gates import NodeLifecycleGates
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podstatus import NODE_NAME_INDEX, index_by_node_name
from kcm_lite.reconcile.ticks import Ticks

NODE_WORKERS, POD_WORKERS = 8, 4
EVICTION_PERIOD = 0.1
"""Seconds between passes over the eviction queues."""

SHORTEST_PERIOD = 0.01
"""Used instead of a monitor period of 0, with which upstream checks nodes in a busy loop."""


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
    if node and (old is None or old.spec.node_name != node) and is_on_unready_node(nc, pod):
        nc.pod_queue.add(object_key(pod))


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


FLAGS = {
    "node-monitor-period": "monitor_period",
    "node-startup-grace-period": "startup_grace_period",
    "node-monitor-grace-period": "monitor_grace_period",
    "node-eviction-rate": "eviction_rate",
    "secondary-node-eviction-rate": "secondary_eviction_rate",
    "large-cluster-size-threshold": "large_cluster_size",
    "unhealthy-zone-threshold": "unhealthy_zone_threshold",
}
"""Maps the controller's flags to the fields of ``Settings``."""


def build(context: ControllerContext) -> Run:
    """Build the node lifecycle controller."""
    given, gates = context.settings, context.gates.of(NodeLifecycleGates)
    values = {field: given[flag] for flag, field in FLAGS.items() if flag in given}
    values.setdefault("monitor_grace_period", gates.monitor_grace_period)
    settings = Settings(**values)
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    nodes, pods, leases = loop.informer(Node), loop.informer(Pod), loop.informer(Lease)
    nc = NodeLifecycleController(
        client=loop.client,
        nodes=nodes,
        pods=pods,
        leases=leases,
        clock=loop.clock,
        recorder=loop.recorder,
        queue=loop.queue,
        pod_queue=loop.new_queue(f"{QUEUE}_pods"),
        settings=settings,
        ticks=Ticks(loop.clock, max(settings.monitor_period, SHORTEST_PERIOD)),
        trace=loop.trace,
    )
    if gates.live_lease_check:
        nc._consistency = ConsistencyStore({LEASES: lambda: leases.last_resource_version})
    pods.add_indexers({NODE_NAME_INDEX: index_by_node_name})
    nodes.add_event_handler(
        lambda node, initial: on_node(nc, node),
        lambda old, node: on_node(nc, node),
        partial(on_node_gone, nc),
    )
    leases.add_event_handler(
        lambda lease, initial: on_lease(nc, lease), lambda old, lease: on_lease(nc, lease)
    )
    pods.add_event_handler(lambda pod, initial: on_pod(nc, None, pod), partial(on_pod, nc))
    loop.add_workers(partial(process_node, nc), NODE_WORKERS)
    loop.add_workers(partial(process_pod, nc), POD_WORKERS, queue=nc.pod_queue)
    loop.on_start(partial(run_evictors, nc))
    loop.on_start(partial(run_monitor, nc))
    return loop.run

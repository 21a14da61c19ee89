"""Monitor node health, taint unhealthy nodes and mark their pods as not ready.

Start with `monitor_node_health`. See: chapter *When a node dies*; upstream
``pkg/controller/nodelifecycle``.
"""

import asyncio
from contextlib import suppress

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import Condition, ObjectMeta, replace
from kcm_lite.controllers.nodelifecycle.health import Observed, try_update_node_health
from kcm_lite.controllers.nodelifecycle.leasecheck import UnconfirmedLeaseError
from kcm_lite.controllers.nodelifecycle.taints import (
    has_taint,
    mark_node_as_reachable,
    mark_node_for_tainting,
    swapped,
)
from kcm_lite.controllers.nodelifecycle.types import (
    AGENT,
    NOT_READY_TAINT,
    UNREACHABLE_TAINT,
    NodeLifecycleController,
    node_condition,
    zone_of,
)
from kcm_lite.controllers.nodelifecycle.zones import add_evictor_for_new_zone, handle_disruption
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.podstatus import NODE_NAME_INDEX, update_pod_condition
from kcm_lite.reconcile.podutil import pod_ready_condition

WORKERS = 8
TRIES, PAUSE = 5, 0.02  # retries for node status updates
EXCLUDED = "node.kubernetes.io/exclude-disruption"
"""The label that excludes a node from its zone's health calculation."""


async def monitor_node_health(nc: NodeLifecycleController) -> None:
    """Check the health of all nodes concurrently, then update the state of each zone."""
    nodes = nc.nodes.indexer.list()
    await classify_nodes(nc, nodes)
    ready: dict[str, list[Condition | None]] = {}
    left = iter(nodes)

    async def work() -> None:
        for node in left:
            await update_node(nc, node, ready)

    await asyncio.gather(*[work() for _ in range(min(WORKERS, len(nodes)))])
    await handle_disruption(nc, ready, nodes)


async def classify_nodes(nc: NodeLifecycleController, nodes: list[Node]) -> None:
    """Record added and removed nodes."""
    names = {node.metadata.name for node in nodes}
    for node in nodes:
        name = node.metadata.name
        new = name not in nc.known
        add_evictor_for_new_zone(nc, node)
        if new:
            record_node_event(nc, node, "RegisteredNode", f"Registered Node {name} in Controller")
            nc.known[name] = node
            with suppress(StatusError, OSError):
                await mark_node_as_reachable(nc, node)
    for name in [name for name in nc.known if name not in names]:
        gone = nc.known.pop(name)
        record_node_event(nc, gone, "RemovingNode", f"Removing Node {name} from Controller")


async def update_node(
    nc: NodeLifecycleController, node: Node, ready: dict[str, list[Condition | None]]
) -> None:
    """Check one node. If it is unhealthy, queue it for tainting and mark its pods not ready.

    After a restart, the controller marks the pods again, because it cannot know whether the
    previous process did.
    """
    first_check = node.metadata.name not in nc.health
    try:
        observed = await _observed(nc, node)
    except StatusError, OSError, UnconfirmedLeaseError:
        nc.ticks.wake()  # skipped this time: no pods are evicted
        return
    node, before, now = observed
    name = node.metadata.name
    if EXCLUDED not in node.metadata.labels:
        ready.setdefault(zone_of(node), []).append(now)
    if now is None:
        return
    await process_taint_based_eviction(nc, node, now)
    if now.status != "True" and before == "True":
        record_status_change(nc, node, "NodeNotReady")
    elif before == "True" or not (first_check or name in nc.to_retry):
        nc.to_retry.discard(name)
        return
    if await mark_pods_not_ready(nc, nc.pods.indexer.by_index(NODE_NAME_INDEX, name)):
        nc.to_retry.discard(name)
    else:
        nc.to_retry.add(name)
        nc.ticks.wake()


async def _observed(nc: NodeLifecycleController, node: Node) -> Observed:
    """Check a node's health. If the status update fails, reread the node and retry."""
    for _ in range(TRIES):
        try:
            return await try_update_node_health(nc, node)
        except StatusError, OSError:
            node = await nc.client.get(Node, "", node.metadata.name)
            await nc.clock.sleep(PAUSE)
    raise TimeoutError(f"the status of node {node.metadata.name} cannot be written")


async def process_taint_based_eviction(
    nc: NodeLifecycleController, node: Node, ready: Condition
) -> None:
    """Queue an unhealthy node for a NoExecute taint, or remove the taint from a healthy node.

    If a tainted node changes between not ready and unreachable, its taint is swapped immediately.
    """
    if ready.status == "True":
        try:
            await mark_node_as_reachable(nc, node)
        except StatusError, OSError:
            nc.ticks.wake()
        return
    pair = NOT_READY_TAINT, UNREACHABLE_TAINT
    desired, other = pair if ready.status == "False" else pair[::-1]
    if has_taint(node, other):
        if not await swapped(nc, node, [desired], [other]):
            nc.ticks.wake()
    else:
        mark_node_for_tainting(nc, node, desired)


# ---- pods


async def mark_pods_not_ready(nc: NodeLifecycleController, pods: list[Pod]) -> bool:
    """Set the pods' Ready condition to False, and return whether all updates succeeded."""
    done = True
    for pod in pods:
        found = pod_ready_condition(pod)
        if found is None:
            continue
        down = replace(found, status="False")
        status = update_pod_condition(pod.status, down, nc.clock.timestamp())
        if status is pod.status:
            continue
        try:
            await nc.client.update_status(replace(pod, status=status))
        except NotFound:
            continue
        except StatusError, OSError:
            done = False
        nc.recorder.event(pod, "Warning", "NodeNotReady", "Node is not ready")
    return done


async def process_pod(nc: NodeLifecycleController, key: str) -> None:
    """Mark a pod as not ready if its node is not ready.

    Raises:
        ConnectionError: The pod's status could not be updated.
    """
    pod = nc.pods.indexer.get(key)
    if pod is not None and is_on_unready_node(nc, pod) and not await mark_pods_not_ready(nc, [pod]):
        raise ConnectionError(f"pod {key} cannot be marked")


def is_on_unready_node(nc: NodeLifecycleController, pod: Pod) -> bool:
    """Whether a pod's node was not ready at the last health check."""
    health = nc.health.get(pod.spec.node_name)
    ready = node_condition(health.status, "Ready") if health else None
    return ready is not None and ready.status != "True"


# ---- events


def record_node_event(nc: NodeLifecycleController, node: Node, reason: str, what: str) -> None:
    """Record an event for a node."""
    nc.recorder.event(
        _reference(node), "Normal", reason, f"Node {node.metadata.name} event: {what}"
    )


def record_status_change(nc: NodeLifecycleController, node: Node, status: str) -> None:
    """Record an event and a trace entry for a node that stopped sending heartbeats."""
    name = node.metadata.name
    nc.recorder.event(_reference(node), "Normal", status, f"Node {name} status is now: {status}")
    silence = nc.clock.time() - nc.health[name].probe
    reason = f"no heartbeat for {silence:.0f} s"
    record_decision(nc, AGENT, name, "unknown", reason)


def _reference(node: Node) -> Node:
    """Return a minimal Node to use as an event's involved object."""
    meta = node.metadata
    return Node(metadata=ObjectMeta(name=meta.name, uid=meta.uid))

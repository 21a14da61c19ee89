# Generated from book/kubernetes/24_when_a_node_dies.ipynb by tools/tangle.py; edit it there.

"""Monitor node heartbeats, which are status updates and Lease renewals.

See: chapter *When a node dies*; upstream ``tryUpdateNodeHealth``.
"""

from datetime import datetime
from typing import NamedTuple

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Node
from kcm_lite.api.meta import Condition, replace
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.controllers.nodelifecycle.leasecheck import confirm_lease
from kcm_lite.controllers.nodelifecycle.types import NodeHealth, NodeLifecycleController

# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-leases
NODE_LEASES = "kube-node-lease"
"""The namespace that contains node Leases."""

RENEWED_EVERY = "kcm-lite/renewed-every"
"""A simulator annotation that makes a Lease count as renewed at the given interval in seconds.

It applies for as long as it is present, and saves 43 million writes per day with 5,000 nodes.
"""


def node_lease(nc: NodeLifecycleController, name: str) -> Lease | None:
    """Return the lease of a node, if it has one."""
    return nc.leases.indexer.get(f"{NODE_LEASES}/{name}")


def _is_auto_renewed(lease: Lease | None) -> bool:
    """Whether a Lease has the simulator's automatic renewal annotation."""
    return lease is not None and RENEWED_EVERY in lease.metadata.annotations


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-probe
def probe_of_lease(
    nc: NodeLifecycleController, lease: Lease | None, saved: Lease | None
) -> float | None:
    """Return the time at which a new Lease renewal was observed, or None if there is none."""
    if lease is None:
        return None
    now, renewed = nc.clock.time(), lease.spec.renew_time
    if _is_auto_renewed(lease):
        return now
    # Automatic renewal just stopped, so assume that the last renewal was observed on time.
    if _is_auto_renewed(saved) and renewed is not None:
        age = (nc.clock.now() - renewed).total_seconds()
        return nc.ticks.at_or_after(now - age)
    if saved is None:
        return now
    previous = saved.spec.renew_time
    return now if renewed is not None and (previous is None or previous < renewed) else None


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-conditions
_KUBELET_CONDITIONS = ("Ready", "MemoryPressure", "DiskPressure", "PIDPressure")
"""The conditions that become Unknown when a kubelet stops sending heartbeats."""


class Observed(NamedTuple):
    """The result of a node health check.

    Attributes:
        node: The node after the check.
        before: The last reported status of the Ready condition, or Unknown if there was none.
        ready: The Ready condition after the check, or None if the node has none yet.
    """

    node: Node
    before: str
    ready: Condition | None


def _observe_status(
    nc: NodeLifecycleController, node: Node, ready: Condition | None, before: NodeHealth | None
) -> NodeHealth:
    """Return a node's health record, updated from its current status.

    A new status report counts as a heartbeat, as does the first report that this controller
    observes. For a node that has never reported its status, the creation time is used.
    """
    now = nc.clock.time()
    if ready is None:
        if before is not None:
            return NodeHealth(node.status, before.probe, before.lease)
        created = node.metadata.creation_timestamp or nc.clock.now()
        return NodeHealth(node.status, now - (nc.clock.now() - created).total_seconds())
    saved = find_condition(before.status.conditions, "Ready") if before else None
    if before is None or saved is None or saved.last_heartbeat_time != ready.last_heartbeat_time:
        return NodeHealth(node.status, now)
    return before


def _with_unknown_conditions(node: Node, now: datetime) -> Node:
    """Return a copy of a node with its kubelet-reported conditions set to Unknown."""
    conditions = {c.type: c for c in node.status.conditions}
    for condition_type in _KUBELET_CONDITIONS:
        condition = conditions.get(condition_type)
        if condition is None:
            conditions[condition_type] = Condition(
                type=condition_type,
                status="Unknown",
                reason="NodeStatusNeverUpdated",
                message="Kubelet never posted node status.",
                last_heartbeat_time=node.metadata.creation_timestamp,
                last_transition_time=now,
            )
        elif condition.status != "Unknown":
            conditions[condition_type] = replace(
                condition,
                status="Unknown",
                reason="NodeStatusUnknown",
                message="Kubelet stopped posting node status.",
                last_transition_time=now,
            )
    return replace(node, status=replace(node.status, conditions=tuple(conditions.values())))


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-health
async def try_update_node_health(nc: NodeLifecycleController, node: Node) -> Observed:
    """Check a node's heartbeats, and set its conditions to Unknown after the grace period.

    Raises:
        StatusError: The API server rejected the status update.
        OSError: The API server is unreachable.
        UnconfirmedLeaseError: The Lease cache may be stale.
    """
    now, name = nc.clock.time(), node.metadata.name
    ready, lease = find_condition(node.status.conditions, "Ready"), node_lease(nc, name)
    previous = nc.health.get(name)
    health = nc.health[name] = _observe_status(nc, node, ready, previous)
    renewed = probe_of_lease(nc, lease, previous.lease if previous else None)
    if renewed is not None:
        health.lease, health.probe = lease, renewed
    grace = nc.settings.monitor_grace_period if ready else nc.settings.startup_grace_period
    status = ready.status if ready else "Unknown"
    deadline = health.probe + grace
    await confirm_lease(nc, NODE_LEASES, name, expired=now > deadline)
    if now <= deadline:
        if not _is_auto_renewed(lease):
            # Checks are skipped while nothing changes, so request one for just after the deadline.
            nc.ticks.wake(deadline + 1e-6)
        return Observed(node, status, ready)
    node = _with_unknown_conditions(node, nc.clock.timestamp())
    new_ready = find_condition(node.status.conditions, "Ready")
    if new_ready != ready:
        await nc.client.update_status(node)
        # Keep the probe time, because the controller's own write is not a heartbeat.
        nc.health[name] = NodeHealth(node.status, health.probe, lease)
    return Observed(node, status, new_ready)

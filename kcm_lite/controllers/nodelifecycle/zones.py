# Generated from book/kubernetes/24_when_a_node_dies.ipynb by tools/tangle.py; edit it there.

"""Compute each zone's health and set its eviction rate.

If every node in every zone stops sending heartbeats, a network failure is more likely than a
failure of all the nodes.

See: chapter *When a node dies*; upstream ``ComputeZoneState`` and ``handleDisruption``.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress

from kcm_lite.api.core import Node
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Condition
from kcm_lite.controllers.nodelifecycle.evictor import RateLimitedTimedQueue
from kcm_lite.controllers.nodelifecycle.taints import mark_node_as_reachable
from kcm_lite.controllers.nodelifecycle.types import AGENT, NodeLifecycleController, zone_of
from kcm_lite.reconcile.decisions import record_decision

# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-zones
INITIAL, NORMAL = "Initial", "Normal"
FULL_DISRUPTION, PARTIAL_DISRUPTION = "FullDisruption", "PartialDisruption"


def compute_zone_state(ready: Iterable[Condition | None], threshold: float) -> tuple[int, str]:
    """Return how many nodes of a zone are not ready, and the state of the zone.

    Args:
        ready: The Ready condition of each node.
        threshold: The fraction of unready nodes that counts as a partial disruption. At least three
            nodes must be unready.
    """
    is_ready = [c is not None and c.status == "True" for c in ready]
    not_ready = is_ready.count(False)
    if not_ready and not_ready == len(is_ready):
        return not_ready, FULL_DISRUPTION
    if not_ready > 2 and not_ready / len(is_ready) >= threshold:
        return not_ready, PARTIAL_DISRUPTION
    return not_ready, NORMAL


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-evictor
def add_evictor_for_new_zone(nc: NodeLifecycleController, node: Node) -> None:
    """Create the eviction queue for a node's zone if the zone is new."""
    zone = zone_of(node)
    if zone not in nc.zones:
        nc.zones[zone] = INITIAL
        nc.evictors[zone] = RateLimitedTimedQueue(nc.settings.eviction_rate, nc.clock)


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-rate
def eviction_rate(nc: NodeLifecycleController, size: int, state: str) -> float:
    """Return a zone's eviction rate, in nodes per second.

    A fully disrupted zone uses the normal rate, so that its pods are recreated in other zones.
    """
    if state != PARTIAL_DISRUPTION:
        return nc.settings.eviction_rate
    large = size > nc.settings.large_cluster_size
    return nc.settings.secondary_eviction_rate if large else 0.0


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-record
Conditions = Mapping[str, Sequence[Condition | None]]
"""The Ready condition of each node, by zone. None represents a node that has never reported."""


def _describe_rate(ready: Sequence[Condition | None], rate: float) -> str:
    not_ready = sum(c is None or c.status != "True" for c in ready)
    description = (
        f"evicting pods from one node every {1 / rate:g} s"
        if rate > 0
        else "evictions are suspended"
    )
    return f"{not_ready} of {len(ready)} nodes in its zone are not ready: {description}"


def _record_disruption(nc: NodeLifecycleController, nodes: Iterable[Node], reason: str) -> None:
    for node in nodes:
        record_decision(nc, AGENT, node.metadata.name, "disruption", reason)


# %% book/kubernetes/24_when_a_node_dies.ipynb#nd-disruption
async def handle_disruption(
    nc: NodeLifecycleController, ready: Conditions, nodes: Sequence[Node]
) -> None:
    """Set each zone's eviction rate, and stop evictions if no node in any zone is ready.

    In that case, the controller manager itself has probably lost connectivity.
    """
    threshold = nc.settings.unhealthy_zone_threshold
    states = {
        zone: compute_zone_state(conditions, threshold)[1] for zone, conditions in ready.items()
    }
    for zone in states:
        nc.zones.setdefault(zone, INITIAL)
    for zone in [zone for zone in nc.zones if zone not in states]:
        del nc.zones[zone]
    all_down = all(state == FULL_DISRUPTION for state in states.values())
    was_all_down = all(state == FULL_DISRUPTION for state in nc.zones.values())
    if all_down and was_all_down:
        return
    if all_down:
        _record_disruption(nc, nodes, "no node is ready: evictions are suspended")
        # Removing the NoExecute taints cancels the evictions that are already scheduled.
        for node in nodes:
            with suppress(StatusError, OSError):
                await mark_node_as_reachable(nc, node)
        for zone in nc.zones:
            nc.evictors[zone].swap_limiter(0.0)
            nc.zones[zone] = FULL_DISRUPTION
        return
    if was_all_down:
        _record_disruption(nc, nodes, "some nodes are ready again: all grace periods restart")
        # Kubelets reconnect one by one, so the slower ones need time to report.
        now = nc.clock.time()
        for node in nodes:
            nc.health[node.metadata.name].probe = now
    for zone, state in states.items():
        if was_all_down or nc.zones[zone] != state:
            rate = eviction_rate(nc, len(ready[zone]), state)
            nc.evictors[zone].swap_limiter(rate)
            if PARTIAL_DISRUPTION in (state, nc.zones[zone]):
                zone_nodes = (node for node in nodes if zone_of(node) == zone)
                _record_disruption(nc, zone_nodes, _describe_rate(ready[zone], rate))
            nc.zones[zone] = state
    nc.wake_evictors()

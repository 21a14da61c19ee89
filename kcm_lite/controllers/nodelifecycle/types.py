"""What the node lifecycle controller is: its settings, its state, the words that it uses."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Node, NodeStatus, Pod, Taint
from kcm_lite.api.meta import Condition
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.nodelifecycle.evictor import RateLimitedTimedQueue
from kcm_lite.reconcile.ticks import Ticks
from kcm_lite.trace import Trace

AGENT = "node-controller"
QUEUE = "node_lifecycle_controller"

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"

NOT_READY_TAINT = Taint(key=NOT_READY, effect="NoExecute")
UNREACHABLE_TAINT = Taint(key=UNREACHABLE, effect="NoExecute")

TAINTS_BY_CONDITION: Mapping[tuple[str, str], str] = {
    ("Ready", "False"): NOT_READY,
    ("Ready", "Unknown"): UNREACHABLE,
    ("MemoryPressure", "True"): "node.kubernetes.io/memory-pressure",
    ("DiskPressure", "True"): "node.kubernetes.io/disk-pressure",
    ("NetworkUnavailable", "True"): "node.kubernetes.io/network-unavailable",
    ("PIDPressure", "True"): "node.kubernetes.io/pid-pressure",
}
"""The taint that a condition of a node stands for, by its type and status."""


@dataclass(frozen=True, slots=True)
class Settings:
    """What flags decide; times in seconds, rates in nodes a second.

    Attributes:
        monitor_period: How often all nodes are looked at.
        startup_grace_period: For how long a node may be silent before its first word.
        monitor_grace_period: And afterwards.
        eviction_rate: How fast nodes of a zone are emptied.
        secondary_eviction_rate: And if too many of a large zone are in trouble.
        large_cluster_size: How many nodes a large zone has at most without being large.
        unhealthy_zone_threshold: Which share of a zone's nodes is too many.
    """

    monitor_period: float = 5.0
    startup_grace_period: float = 60.0
    monitor_grace_period: float = 50.0
    eviction_rate: float = 0.1
    secondary_eviction_rate: float = 0.01
    large_cluster_size: int = 50
    unhealthy_zone_threshold: float = 0.55


@dataclass(slots=True, eq=False)
class NodeHealth:
    """What was last heard of a node.

    Attributes:
        status: As it was when the node was last looked at.
        probe: The second at which a sign of life was last seen, by the controller's own clock.
        lease: The lease with the latest renewal that was seen.
    """

    status: NodeStatus
    probe: float
    lease: Lease | None = None


@dataclass(slots=True, eq=False)
class NodeLifecycleController:
    """The fields of the controller; its functions take it first.

    Attributes:
        known: The nodes that were there when all were last looked at.
        health: What was last heard of each node.
        zones: The state of each zone.
        evictors: By zone, the nodes that are to be emptied.
        to_retry: Nodes whose pods could not all be marked.
        ticks: When all nodes are looked at.
        wake_evictors: Called when all nodes were looked at: some may have to be emptied.
    """

    client: Client
    nodes: Cache[Node]
    pods: Cache[Pod]
    leases: Cache[Lease]
    clock: Clock
    recorder: EventRecorder
    queue: RateLimitingQueue[str]
    pod_queue: RateLimitingQueue[str]
    settings: Settings
    ticks: Ticks
    trace: Trace | None = None
    known: dict[str, Node] = field(default_factory=dict)
    health: dict[str, NodeHealth] = field(default_factory=dict)
    zones: dict[str, str] = field(default_factory=dict)
    evictors: dict[str, RateLimitedTimedQueue] = field(default_factory=dict)
    to_retry: set[str] = field(default_factory=set)
    wake_evictors: Callable[[], None] = lambda: None


def node_condition(status: NodeStatus, type: str) -> Condition | None:
    """Return a condition of a node; None if it has none of this type."""
    for condition in status.conditions:
        if condition.type == type:
            return condition
    return None


def zone_of(node: Node) -> str:
    """Return the zone of a node, together with its region; empty if it says neither."""
    labels = node.metadata.labels
    old, new = "failure-domain.beta.kubernetes.io/", "topology.kubernetes.io/"  # the old one wins
    region = labels.get(old + "region", labels.get(new + "region", ""))
    zone = labels.get(old + "zone", labels.get(new + "zone", ""))
    return f"{region}:\0:{zone}" if region or zone else ""

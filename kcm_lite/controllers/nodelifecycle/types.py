"""The node lifecycle controller's settings, state and taint keys."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import Node, NodeStatus, Pod, Taint
from kcm_lite.api.meta import Condition
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.nodelifecycle.evictor import RateLimitedTimedQueue
from kcm_lite.reconcile.consistency import ConsistencyStore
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
"""The taint key for each node condition type and status."""


@dataclass(frozen=True, slots=True)
class Settings:
    """Settings from flags. Durations are in seconds, and rates are in nodes per second.

    Attributes:
        monitor_period: The interval between node health checks.
        startup_grace_period: How long a new node may take to report its status.
        monitor_grace_period: How long a running node may go without a heartbeat.
        eviction_rate: The rate at which a zone's nodes are tainted for eviction.
        secondary_eviction_rate: The reduced rate for a large, unhealthy zone.
        large_cluster_size: A zone with more nodes than this counts as large.
        unhealthy_zone_threshold: The fraction of unready nodes that makes a zone unhealthy.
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
    """The last observed health of a node.

    Attributes:
        status: The node's status at the last check.
        probe: When the last heartbeat was observed, on the controller's own clock.
        lease: The Lease as of its last observed renewal.
    """

    status: NodeStatus
    probe: float
    lease: Lease | None = None


@dataclass(slots=True, eq=False)
class NodeLifecycleController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        known: The nodes that existed at the last health check.
        health: The last observed health of each node.
        zones: The state of each zone.
        evictors: The queue of nodes awaiting a NoExecute taint, by zone.
        to_retry: Nodes with pods that could not be marked as not ready.
        ticks: Schedules the health checks.
        wake_evictors: Called after a health check to process the eviction queues.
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
    _consistency: ConsistencyStore | None = None  # set if expired Leases must be confirmed


def node_condition(status: NodeStatus, type: str) -> Condition | None:
    """Return a condition of a node; None if it has none of this type."""
    return find_condition(status.conditions, type)


def zone_of(node: Node) -> str:
    """Return a node's region and zone as one key, or an empty string if it has neither label."""
    labels = node.metadata.labels
    old, new = "failure-domain.beta.kubernetes.io/", "topology.kubernetes.io/"  # the old one wins
    region = labels.get(old + "region", labels.get(new + "region", ""))
    zone = labels.get(old + "zone", labels.get(new + "zone", ""))
    return f"{region}:\0:{zone}" if region or zone else ""

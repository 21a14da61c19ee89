# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""The ReplicaSet controller's state, feature gates, metrics and supported kinds.

See: chapter *ReplicaSet in depth*; upstream ``ReplicaSetController`` in
``pkg/controller/replicaset``.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.selectors import Selector, label_selector_as_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Registry, exponential_buckets
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.expectations import UIDTrackingControllerExpectations
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.reconcile.podtally import PodState, PodTally
from kcm_lite.trace import Trace


# %% book/kubernetes/09_replicaset_in_depth.ipynb#82411b8d
@dataclass(frozen=True, slots=True)
class ReplicaSetGates:
    """Behavior that differs between releases. The defaults match v1.36.

    Attributes:
        pod_deletion_cost: Scale-down considers the deletion cost annotation (PodDeletionCost).
        logarithmic_scale_down: Scale-down compares pod ages on a log2 scale (LogarithmicScaleDown).
        terminating_replicas: The status counts terminating pods
            (DeploymentReplicaSetTerminatingReplicas).
        stale_controller_consistency: Syncs are skipped until the caches contain the controller's
            own writes (StaleControllerConsistencyReplicaSet).
        next_availability_check: Requeue for when the next pod becomes available. Otherwise,
            requeue after minReadySeconds, and only if every pod is ready.
        sidecar_restarts: Scale-down also considers the restarts of sidecar containers.
    """

    pod_deletion_cost: bool = True
    logarithmic_scale_down: bool = True
    terminating_replicas: bool = True
    stale_controller_consistency: bool = True
    next_availability_check: bool = True
    sidecar_restarts: bool = True


TODAY = ReplicaSetGates()  # v1.36
RELEASE_1_22 = ReplicaSetGates(
    terminating_replicas=False,
    stale_controller_consistency=False,
    next_availability_check=False,
    sidecar_restarts=False,
)

# %% book/kubernetes/09_replicaset_in_depth.ipynb#16c110da
Workload = ReplicaSet | ReplicationController
W = TypeVar("W", ReplicaSet, ReplicationController)


@dataclass(frozen=True, slots=True)
class WorkloadKind(Generic[W]):
    """The differences between ReplicaSets and ReplicationControllers.

    Attributes:
        type: ReplicaSet or ReplicationController.
        agent: The controller's user agent and event source.
        queue: The name of the work queue.
        selector: Returns an object's pod selector, or raises ``SelectorError``.
        terminating_replicas: Whether the status has a ``terminatingReplicas`` field.
        consistency: Whether the kind supports the stale-cache check.
    """

    type: type[W]
    agent: str
    queue: str
    selector: Callable[[W], Selector]
    terminating_replicas: bool
    consistency: bool


REPLICA_SET = WorkloadKind(
    type=ReplicaSet,
    agent="replicaset-controller",
    queue="replicaset",
    selector=lambda rs: label_selector_as_selector(rs.spec.selector),
    terminating_replicas=True,
    consistency=True,
)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#cba906ba
class ReplicaSetMetrics:
    """The controller's metrics. The work queue registers its own."""

    def __init__(self, registry: Registry) -> None:
        self.age_ratio = registry.histogram(
            "replicaset_controller_sorting_deletion_age_ratio",
            "The ratio of chosen deleted pod's ages to the current youngest pod's age (at the "
            "time). Should be <2. The intent of this metric is to measure the rough efficacy of "
            "the LogarithmicScaleDown feature gate's effect on the sorting (and deletion) of pods "
            "when a replicaset scales down. This only considers Ready pods when calculating and "
            "reporting.",
            bounds=exponential_buckets(0.25, 2, 6),
        ).with_labels()
        self.stale_syncs = registry.counter(
            "replicaset_controller_stale_sync_skips_total",
            "Total number of ReplicaSet syncs skipped due to a stale watch cache.",
            ("group", "resource"),
        )


# %% book/kubernetes/09_replicaset_in_depth.ipynb#8c58037f
BURST_REPLICAS = 500


@dataclass(slots=True, eq=False)
class ReplicaSetController(Generic[W]):
    """The controller's state, which its functions take as their first argument.

    Attributes:
        kind: Whether it manages ReplicaSets or ReplicationControllers.
        client: Used for status updates and for reads that bypass the cache.
        pod_control: Creates, patches and deletes pods.
        sets: The informer cache of ReplicaSets or ReplicationControllers.
        pods: The informer cache of all pods.
        tally: The number of pods in each state, by owner.
        queue: The keys that need a sync.
        expectations: The creations and deletions that have not been observed yet.
        consistency: The resource versions that the caches must reach before the next sync.
        burst_replicas: The maximum number of pods that one sync creates or deletes.
        metrics: The controller's metrics, or None to record none.
    """

    kind: WorkloadKind[W]
    client: Client
    pod_control: PodControl
    sets: Cache[W]
    pods: Cache[Pod]
    tally: PodTally
    queue: RateLimitingQueue[str]
    expectations: UIDTrackingControllerExpectations
    consistency: ConsistencyStore
    clock: Clock
    burst_replicas: int = BURST_REPLICAS
    gates: ReplicaSetGates = TODAY
    trace: Trace | None = None
    metrics: ReplicaSetMetrics | None = None


# %% book/kubernetes/09_replicaset_in_depth.ipynb#bdd1769a
@dataclass(frozen=True, slots=True)
class Found:
    """A ReplicaSet's pods, as observed by one sync.

    Attributes:
        states: The number of pods in each state, excluding finished pods.
        pods: The active pods, or None if the counts came from the tally.
    """

    states: Mapping[PodState, int]
    pods: list[Pod] | None = None

    def count(self, phase: str) -> int:
        """Return the number of pods in a phase, ACTIVE or TERMINATING."""
        return sum(n for state, n in self.states.items() if state.phase == phase)


def decide(
    rsc: ReplicaSetController[W], key: str, what: str, subject: str, reason: str, data: Any = None
) -> None:
    """Record a decision and its reason in the trace."""
    record_decision(rsc, rsc.kind.agent, key, what, reason, subject, data)

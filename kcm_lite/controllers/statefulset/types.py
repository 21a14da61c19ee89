"""The StatefulSet controller's metrics and state.

See: upstream ``StatefulSetController``.
"""

from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from kcm_lite.api.apps import ControllerRevision, StatefulSet
from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Registry
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import STATEFUL_SET, StatefulSetGates
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.trace import Trace

AGENT = "statefulset-controller"


class StatefulSetMetrics:
    """The gauges that the MaxUnavailableStatefulSet feature gate enables."""

    def __init__(self, registry: Registry) -> None:
        prefix = "statefulset_controller_statefulset"
        labels = ("statefulset_namespace", "statefulset_name", "pod_management_policy")
        self.max_unavailable = registry.gauge(
            f"{prefix}_max_unavailable", "Pods that an update may take down at a time.", labels
        )
        self.unavailable = registry.gauge(
            f"{prefix}_unavailable_replicas", "Pods of the set that are not available.", labels
        )


def metric_labels(sts: StatefulSet) -> tuple[str, str, str]:
    """Return the label values for a StatefulSet's gauges."""
    return sts.metadata.namespace, sts.metadata.name, sts.spec.pod_management_policy


@dataclass(slots=True, eq=False)
class StatefulSetController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        client: The API client for uncached reads and all writes.
        pod_control: Adopts and releases pods.
        queue: The keys of StatefulSets that need a sync.
        consistency: Tracks recent writes to detect stale caches.
    """

    client: Client
    recorder: EventRecorder
    pod_control: PodControl
    sets: Cache[StatefulSet]
    pods: Cache[Pod]
    claims: Cache[PersistentVolumeClaim]
    revisions: Cache[ControllerRevision]
    queue: RateLimitingQueue[str]
    consistency: ConsistencyStore
    clock: Clock
    gates: StatefulSetGates = STATEFUL_SET
    trace: Trace | None = None
    metrics: StatefulSetMetrics | None = None
    # The `ReplicaTracker` for each key. Its module imports this one.
    _trackers: dict[str, Any] = field(default_factory=dict, init=False, repr=False)


@dataclass(frozen=True, slots=True)
class SyncState:
    """The working state of a single sync.

    Attributes:
        sts: The StatefulSet.
        current: The revision that pods are being updated from.
        update: The revision that pods are being updated to. Equals ``current`` outside a rollout.
        collisions: The number of revision name collisions.
        now: The start time of the sync, used to evaluate pod availability.
    """

    sts: StatefulSet
    current: ControllerRevision
    update: ControllerRevision
    collisions: int
    now: datetime


def decide(ssc: StatefulSetController, sts: StatefulSet, what: str, obj: Object, why: str) -> None:
    """Record a decision about ``obj`` and its reason in the trace."""
    record_decision(ssc, AGENT, object_key(sts), what, why, f"{obj.KIND}/{object_key(obj)}")


def wrote(ssc: StatefulSetController, sts: StatefulSet, resource: str, obj: Object) -> None:
    """Remember a write, so that the next sync waits until the cache has seen it."""
    meta, version = sts.metadata, obj.metadata.resource_version
    ssc.consistency.wrote_at(object_key(sts), meta.uid, resource, version)

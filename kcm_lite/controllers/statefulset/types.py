"""What a StatefulSet controller is: its gates, its fields, and what one of its syncs works on.

See: upstream ``StatefulSetController``.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from kcm_lite.api.apps import ControllerRevision, StatefulSet
from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Registry
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.trace import Decision, Trace

AGENT = "statefulset-controller"


@dataclass(frozen=True, slots=True)
class StatefulSetGates:
    """What can be switched; by default as in v1.36.

    Attributes:
        max_unavailable: An update may take several pods at a time (MaxUnavailableStatefulSet).
        stale_controller_consistency: A sync waits until the caches have seen the last one's writes
            (StaleControllerConsistencyStatefulSet).
        semantic_revisions: A revision that only lacks newer defaults still counts as the template
            (StatefulSetSemanticRevisionComparison).
    """

    max_unavailable: bool = False
    stale_controller_consistency: bool = True
    semantic_revisions: bool = True


TODAY = StatefulSetGates()  # as v1.36 has it
RELEASE_1_22 = StatefulSetGates(stale_controller_consistency=False)


class StatefulSetMetrics:
    """The gauges that come with the gate MaxUnavailableStatefulSet."""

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
    """Return the label values of a set's gauges."""
    return sts.metadata.namespace, sts.metadata.name, sts.spec.pod_management_policy


@dataclass(slots=True, eq=False)
class StatefulSetController:
    """The fields of the controller; its functions take it first.

    Attributes:
        client: For all that it reads live and writes.
        recorder: For events.
        pod_control: Adopts and releases pods.
        sets, pods, claims, revisions: The caches.
        queue: The keys of the sets that need a sync.
        consistency: What the last syncs wrote.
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
    gates: StatefulSetGates = TODAY
    trace: Trace | None = None
    metrics: StatefulSetMetrics | None = None


@dataclass(frozen=True, slots=True)
class View:
    """What one sync works on.

    Attributes:
        sts: The set.
        current: The revision that its pods come from.
        update: The revision that they go to; the same when nothing is under way.
        collisions: How often the name of a new revision was taken.
        now: When the sync began: what a pod's availability is judged by.
    """

    sts: StatefulSet
    current: ControllerRevision
    update: ControllerRevision
    collisions: int
    now: datetime


def decide(ssc: StatefulSetController, sts: StatefulSet, what: str, obj: Object, why: str) -> None:
    """Put a choice about ``obj`` and its reason into the trace."""
    if ssc.trace is not None and ssc.trace.detail:
        subject = f"{obj.KIND}/{object_key(obj)}"
        ssc.trace.write(Decision(ssc.clock.time(), AGENT, object_key(sts), what, subject, why))


def wrote(ssc: StatefulSetController, sts: StatefulSet, resource: str, obj: Object) -> None:
    """Remember a write, so that the next sync waits until the cache has seen it."""
    meta, version = sts.metadata, obj.metadata.resource_version
    ssc.consistency.wrote_at(object_key(sts), meta.uid, resource, version)

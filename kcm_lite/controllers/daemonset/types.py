"""What a DaemonSet controller is: its gates and its fields.

See: upstream ``DaemonSetsController``.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Counter, Family
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.daemonset.backoff import Backoff
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.trace import Decision, Trace

AGENT = "daemon-set-controller"
COMPONENT = "daemonset-controller"
"""What events call the controller."""

BURST_REPLICAS = 250
"""So many pods are created, and so many deleted, in one sync."""

PodsByNode = dict[str, list[Pod]]
"""The pods of a DaemonSet by the node that they are on, or are meant for."""


@dataclass(frozen=True, slots=True)
class DaemonSetGates:
    """What can be switched; by default as in v1.36.

    Attributes:
        stale_controller_consistency: A sync waits until the caches have seen the last one's writes
            (StaleControllerConsistencyDaemonSet).
    """

    stale_controller_consistency: bool = True


TODAY = DaemonSetGates()  # as v1.36 has it
RELEASE_1_22 = DaemonSetGates(stale_controller_consistency=False)


@dataclass(slots=True, eq=False)
class DaemonSetController:
    """The fields of the controller; its functions take it first.

    Attributes:
        client: For all that it reads live and writes.
        recorder: For events.
        pod_control: Creates and deletes pods.
        sets, pods, nodes, revisions: The caches.
        queue: The keys of DaemonSets that need a sync.
        node_queue: The names of nodes that have changed.
        expectations: What was done and not yet seen.
        consistency: What the last syncs wrote.
        backoff: How long failed pods stay.
        stale_syncs: Counts the syncs that had to wait for a cache.
    """

    client: Client
    recorder: EventRecorder
    pod_control: PodControl
    sets: Cache[DaemonSet]
    pods: Cache[Pod]
    nodes: Cache[Node]
    revisions: Cache[ControllerRevision]
    queue: RateLimitingQueue[str]
    node_queue: RateLimitingQueue[str]
    expectations: ControllerExpectations
    consistency: ConsistencyStore
    clock: Clock
    backoff: Backoff = field(default_factory=Backoff)
    trace: Trace | None = None
    stale_syncs: Family[Counter] | None = None


@dataclass(frozen=True, slots=True)
class View:
    """What one sync works on.

    Attributes:
        ds: The DaemonSet.
        nodes: All nodes.
        digest: What pods of the newest template are labelled with.
        adopted: The pods that this sync has adopted.
    """

    ds: DaemonSet
    nodes: Sequence[Node]
    digest: str
    adopted: Sequence[Pod] = ()


def decide(dsc: DaemonSetController, ds: DaemonSet, what: str, subject: str, why: str) -> None:
    """Put a choice about ``Kind/name`` and its reason into the trace."""
    if dsc.trace is not None and dsc.trace.detail:
        dsc.trace.write(Decision(dsc.clock.time(), AGENT, object_key(ds), what, subject, why))

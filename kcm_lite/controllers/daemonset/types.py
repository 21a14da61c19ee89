"""The DaemonSet controller's state.

See: upstream ``DaemonSetsController``.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from kcm_lite.api.apps import ControllerRevision, DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.metrics import Counter, Family
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import DAEMON_SET, DaemonSetGates
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.trace import Trace

AGENT = "daemon-set-controller"
COMPONENT = "daemonset-controller"
"""The source component in the controller's events."""

BURST_REPLICAS = 250
"""The maximum number of pod creations, and of pod deletions, in one sync."""

PodsByNode = dict[str, list[Pod]]
"""A DaemonSet's pods, grouped by the node that they are bound to or target."""


FIRST, LONGEST = 1.0, 900.0
"""The initial and maximum delay before a failed pod is replaced, in seconds."""


class Backoff:
    """Tracks the current delay and its start time for each node (``flowcontrol.Backoff``)."""

    __slots__ = ("_entries",)

    def __init__(self) -> None:
        self._entries: dict[str, tuple[float, datetime]] = {}  # oldest first

    def waiting(self, key: str, now: datetime) -> float:
        """Return the current backoff delay, or 0 if the delay has already elapsed."""
        delay, since = self._entries.get(key, (0.0, now))
        return delay if now - since < timedelta(seconds=delay) else 0.0

    def next(self, key: str, now: datetime) -> float:
        """Start and return the next delay, which is twice the previous one, up to the maximum.

        Entries expire after twice the maximum delay without a failure.
        """
        quiet = now - timedelta(seconds=2 * LONGEST)
        while self._entries:
            oldest = next(iter(self._entries))
            if self._entries[oldest][1] >= quiet:
                break
            del self._entries[oldest]
        before = self._entries.pop(key, None)
        delay = FIRST if before is None else min(2 * before[0], LONGEST)
        self._entries[key] = delay, now
        return delay


@dataclass(slots=True, eq=False)
class DaemonSetController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        client: The API client for uncached reads and all writes.
        pod_control: Creates and deletes pods.
        queue: The keys of DaemonSets that need a sync.
        node_queue: The names of nodes that have changed.
        expectations: Pod creations and deletions that have not been observed yet.
        consistency: Tracks recent writes to detect stale caches.
        backoff: The delays for replacing failed pods.
        stale_syncs: Counts the syncs that were skipped because of a stale cache.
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
    _gates: DaemonSetGates = field(default=DAEMON_SET, init=False, repr=False)
    # The `NodeTracker` for each key. Its module imports this one.
    _trackers: dict[str, Any] = field(default_factory=dict, init=False, repr=False)


@dataclass(frozen=True, slots=True)
class SyncState:
    """The working state of a single sync.

    Attributes:
        ds: The DaemonSet.
        nodes: All nodes.
        digest: The revision hash of the current template.
        adopted: The pods that this sync has adopted.
    """

    ds: DaemonSet
    nodes: Sequence[Node]
    digest: str
    adopted: Sequence[Pod] = ()


def decide(dsc: DaemonSetController, ds: DaemonSet, what: str, subject: str, why: str) -> None:
    """Record a decision about ``Kind/name`` and its reason in the trace."""
    record_decision(dsc, AGENT, object_key(ds), what, why, subject)

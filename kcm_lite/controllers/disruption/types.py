"""The disruption controller's state and delayed requeues."""

from __future__ import annotations

from asyncio import TimerHandle
from dataclasses import dataclass, field

from kcm_lite.api.apps import Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.kinds import Kinds
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.trace import Trace

AGENT = "disruption-controller"
QUEUE = "disruption"


@dataclass(slots=True, eq=False)
class DisruptionController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        queue: The keys of PDBs that need a sync.
        stale: The keys of pods whose DisruptionTarget condition may be stale.
        reminders: The timers for delayed requeues, by queue name and key.
    """

    client: Client
    budgets: Cache[PodDisruptionBudget]
    pods: Cache[Pod]
    controllers: Cache[ReplicationController]
    sets: Cache[ReplicaSet]
    deployments: Cache[Deployment]
    clock: Clock
    recorder: EventRecorder
    queue: RateLimitingQueue[str]
    stale: RateLimitingQueue[str]
    trace: Trace | None = None
    reminders: dict[tuple[str, str], TimerHandle] = field(default_factory=dict)
    stateful_sets: Cache[StatefulSet] = field(default_factory=lambda: Cache(StatefulSet))
    kinds: Kinds = field(default_factory=Kinds)


def remind(dc: DisruptionController, queue: RateLimitingQueue[str], key: str, after: float) -> None:
    """Requeue a key after a delay, unless a requeue is already scheduled."""
    if (queue.name, key) not in dc.reminders:

        def add() -> None:
            del dc.reminders[queue.name, key]
            queue.add(key)

        dc.reminders[queue.name, key] = dc.clock.call_later(after, add)


def forget(dc: DisruptionController, queue: RateLimitingQueue[str], key: str) -> None:
    """Cancel a delayed requeue that is no longer needed."""
    if (timer := dc.reminders.pop((queue.name, key), None)) is not None:
        timer.cancel()

"""The HPA controller's settings and state.

See: chapter *Autoscaling*; upstream ``HorizontalController``.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler, Scale
from kcm_lite.api.core import Pod
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import object_key
from kcm_lite.api.selectors import Selector, label_selector_as_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.resourcemetrics import MetricsClient
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.horizontalpodautoscaler.calculator import StartUp, Tolerances
from kcm_lite.controllers.setup.gates import AUTOSCALER, AutoscalerGates
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.trace import Trace

AGENT = "horizontal-pod-autoscaler"


START_UP = StartUp()


@dataclass(frozen=True, slots=True)
class Settings:
    """Settings from the controller manager's flags. Durations are in seconds.

    Attributes:
        sync_period: The interval between syncs of an HPA.
        downscale_stabilization: The scale-down stabilization window.
        tolerance: How far the ratio of a metric to its target can be from 1 without scaling.
        start_up: The periods during which a new pod's CPU usage may be ignored.
    """

    sync_period: float = 15.0
    downscale_stabilization: float = 300.0
    tolerance: float = 0.1
    start_up: StartUp = START_UP


DEFAULT = Settings()


class Sample(NamedTuple):
    """A timestamped replica count: either a recommendation or the size of a scale event."""

    t: float
    pods: int


@dataclass(slots=True)
class Memory:
    """The in-memory history of one HPA. It is lost when the controller restarts.

    Attributes:
        recommendations: The recommended replica counts, before any limits were applied.
        ups: The scale-up events.
        downs: The scale-down events.
        selector: The target's pod selector, or None if it is not known yet.
    """

    recommendations: list[Sample] = field(default_factory=list)
    ups: list[Sample] = field(default_factory=list)
    downs: list[Sample] = field(default_factory=list)
    selector: Selector | None = None


@dataclass(slots=True, eq=False)
class HorizontalController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        client: The API client for scale subresources and status updates.
        queue: The keys of HPAs. Each key is requeued after the sync period.
        memory: The history of each HPA, by key.
        kinds: The possible target kinds, including custom resources.
    """

    client: Client
    recorder: EventRecorder
    metrics: MetricsClient
    autoscalers: Cache[HorizontalPodAutoscaler]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    clock: Clock
    settings: Settings = DEFAULT
    gates: AutoscalerGates = AUTOSCALER
    trace: Trace | None = None
    memory: dict[str, Memory] = field(default_factory=dict)
    kinds: Kinds = field(default_factory=Kinds)
    _consistency: ConsistencyStore = field(default_factory=lambda: ConsistencyStore({}))


NOTHING = label_selector_as_selector(None)


@dataclass(slots=True)
class SyncState:
    """The working state of a single sync.

    Attributes:
        hpa: The HPA, including this sync's status changes.
        scale: The target's scale subresource.
        tolerances: How far a metric can be from its target without causing scaling.
        selector: The target's pod selector.
        pods: The selected pods.
    """

    hpa: HorizontalPodAutoscaler
    scale: Scale
    tolerances: Tolerances
    selector: Selector = NOTHING
    pods: list[Pod] = field(default_factory=list)


def decide(hc: HorizontalController, hpa: HorizontalPodAutoscaler, what: str, reason: str) -> None:
    """Record a decision and its reason in the trace."""
    key = object_key(hpa)
    record_decision(hc, AGENT, key, what, reason, f"{hpa.KIND}/{key}")

"""What the autoscaler is, what it remembers, and what one of its syncs works on.

See: chapter *Autoscaling*; upstream ``HorizontalController``.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler, Scale
from kcm_lite.api.core import Pod
from kcm_lite.api.kinds import Kinds
from kcm_lite.api.meta import object_key
from kcm_lite.api.selectors import Selector, label_selector_as_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.resourcemetrics import MetricsClient
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.horizontalpodautoscaler.calculator import StartUp, Tolerances
from kcm_lite.trace import Decision, Trace

AGENT = "horizontal-pod-autoscaler"


@dataclass(frozen=True, slots=True)
class AutoscalerGates:
    """What changed over the releases; by default as in v1.36.

    Attributes:
        configurable_tolerance: An autoscaler may have a tolerance of its own for each direction
            (HPAConfigurableTolerance).
    """

    configurable_tolerance: bool = True


TODAY = AutoscalerGates()
RELEASE_1_22 = AutoscalerGates(configurable_tolerance=False)


START_UP = StartUp()


@dataclass(frozen=True, slots=True)
class Settings:
    """What the flags of the manager say; times in seconds.

    Attributes:
        sync_period: Between two looks at an autoscaler.
        downscale_stabilization: How long the highest recommendation keeps the pods.
        tolerance: How far the ratio of a metric to its target may be from 1.
        start_up: How long the CPU of a new pod does not count.
    """

    sync_period: float = 15.0
    downscale_stabilization: float = 300.0
    tolerance: float = 0.1
    start_up: StartUp = START_UP


DEFAULT = Settings()


class Sample(NamedTuple):
    """A number at a time: pods that a metric asked for, or that came or went."""

    t: float
    pods: int


@dataclass(slots=True)
class Memory:
    """What the controller remembers of an autoscaler; a new process begins without.

    Attributes:
        recommendations: How many pods the metrics asked for, before any limit.
        ups: How many pods it added, and when.
        downs: How many it took away.
        selector: Which pods it scales; None until it has found out.
    """

    recommendations: list[Sample] = field(default_factory=list)
    ups: list[Sample] = field(default_factory=list)
    downs: list[Sample] = field(default_factory=list)
    selector: Selector | None = None


@dataclass(slots=True, eq=False)
class HorizontalController:
    """The fields of the controller; its functions take it first.

    Attributes:
        client: For scales and the status.
        metrics: Where it learns what the pods have to do.
        autoscalers: The cache of the autoscalers.
        pods: The cache of all pods.
        queue: The keys of the autoscalers; each comes back after the sync period.
        memory: What is remembered, by key.
        kinds: Those that a target may be of, custom resources included.
    """

    client: Client
    recorder: EventRecorder
    metrics: MetricsClient
    autoscalers: Cache[HorizontalPodAutoscaler]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    clock: Clock
    settings: Settings = DEFAULT
    gates: AutoscalerGates = TODAY
    trace: Trace | None = None
    memory: dict[str, Memory] = field(default_factory=dict)
    kinds: Kinds = field(default_factory=Kinds)


NOTHING = label_selector_as_selector(None)


@dataclass(slots=True)
class View:
    """What one sync works on.

    Attributes:
        hpa: The autoscaler, with what this sync has changed in its status.
        scale: The replicas of its target.
        tolerances: How far a metric may be from its target.
        selector: Which pods are the target's.
        pods: These pods.
    """

    hpa: HorizontalPodAutoscaler
    scale: Scale
    tolerances: Tolerances
    selector: Selector = NOTHING
    pods: list[Pod] = field(default_factory=list)


def decide(hc: HorizontalController, hpa: HorizontalPodAutoscaler, what: str, reason: str) -> None:
    """Put a choice and its reason into the trace."""
    if hc.trace is not None and hc.trace.detail:
        key, kind = object_key(hpa), hpa.KIND
        hc.trace.write(Decision(hc.clock.time(), AGENT, key, what, f"{kind}/{key}", reason))

"""Vectors of autoscalers: how many pods a metric asks for, and how fast that may change."""

import asyncio
import re
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, cast

from kcm_lite.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    MetricSpec,
    Scale,
    ScaleSpec,
    ScaleStatus,
)
from kcm_lite.api.codec.serial import convert, decode
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.selectors import parse_selector
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.resourcemetrics import MetricsClient, MetricsError, PodMetric
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.horizontalpodautoscaler.behavior import (
    Bounds,
    normalize,
    note_scaling,
    within_rules,
)
from kcm_lite.controllers.horizontalpodautoscaler.calculator import Tolerances
from kcm_lite.controllers.horizontalpodautoscaler.metrics import MetricFailure, milli, propose
from kcm_lite.controllers.horizontalpodautoscaler.types import (
    HorizontalController,
    Memory,
    SyncState,
)
from tests.fidelity.recorded_functions._fakes import JSON, NOW, Queue, Recorder


class Metrics:
    """Answers every question with what a case says."""

    def __init__(self, given: JSON) -> None:
        self.given = given

    def _answer(self, value: Any) -> Any:
        if self.given["metrics_error"] is not None:
            raise MetricsError(self.given["metrics_error"])
        return value

    async def resource(self, *rest: Any) -> Mapping[str, PodMetric]:
        found = {
            name: PodMetric(m["value"], NOW + timedelta(seconds=m["timestamp"]), m["window"])
            for name, m in self.given["pod_metrics"].items()
        }
        return cast(Mapping[str, PodMetric], self._answer(found))

    pods = resource

    async def object(self, *rest: Any) -> int:
        return int(self._answer(self.given["object_value"]))

    async def external(self, *rest: Any) -> list[int]:
        return list(self._answer(self.given["external_values"]))


def metric_of(given: JSON) -> JSON:
    """The metric of a spec that leads to the function that was recorded."""
    method, target = given["method"], given["target"]
    named, resource = {"name": "m", "selector": {}}, {"name": given["resource"]}
    per_pod = {"type": "AverageValue", "averageValue": f"{target}m"}
    total = {"type": "Value", "value": f"{target}m"}
    percent = {"type": "Utilization", "averageUtilization": target}
    about = {"describedObject": {"kind": "Service", "name": "o"}}
    return {
        "resource": {"type": "Resource", "resource": {**resource, "target": percent}},
        "raw_resource": {"type": "Resource", "resource": {**resource, "target": per_pod}},
        "pods_metric": {"type": "Pods", "pods": {"metric": named, "target": per_pod}},
        "object": {"type": "Object", "object": {**about, "metric": named, "target": total}},
        "object_per_pod": {
            "type": "Object",
            "object": {**about, "metric": named, "target": per_pod},
        },
        "external": {"type": "External", "external": {"metric": named, "target": total}},
        "external_per_pod": {"type": "External", "external": {"metric": named, "target": per_pod}},
    }[method]


def replica_calculator(given: JSON) -> JSON:
    """How many pods one metric asks for."""
    clock, replicas = VirtualClock(NOW), given["current_replicas"]
    hc = HorizontalController(
        client=cast(Client, None),
        recorder=cast(EventRecorder, Recorder()),
        metrics=cast(MetricsClient, Metrics(given)),
        autoscalers=Cache(HorizontalPodAutoscaler),
        pods=Cache(Pod),
        queue=Queue("hpa", clock),
        clock=clock,
    )
    view = SyncState(
        HorizontalPodAutoscaler(metadata=ObjectMeta(namespace="ns", name="h")),
        Scale(spec=ScaleSpec(replicas=replicas), status=ScaleStatus(replicas=replicas)),
        Tolerances(given["tolerance_down"], given["tolerance_up"]),
        parse_selector("app=x"),
        [decode(pod, Pod) for pod in given["pods"] or ()],
    )
    try:
        found = asyncio.run(propose(hc, view, convert(metric_of(given), MetricSpec)))
    except MetricFailure as failure:
        text = str(failure)  # upstream's calculator knows nothing of what its caller adds
        return {"error": re.sub(r"^failed to get \S+ (usage|utilization): ", "", text)}
    part = next(
        p
        for name in ("resource", "pods", "object", "external")
        if (p := getattr(found.status, name)) is not None
    )
    now = part.current
    amount = milli(now.average_value if now.value is None else now.value)
    out: JSON = {"error": None, "replicas": found.replicas, "usage": amount}
    if given["method"] == "resource":
        out |= {"usage": 0, "raw": amount, "utilization": now.average_utilization}
    return out


def convert_with_rules(given: JSON) -> JSON:
    """The rules from before there was a behaviour."""
    bounds = Bounds(given["current"], given["min"], given["max"])
    replicas, (reason, message) = within_rules(bounds, given["desired"])
    return {"replicas": replicas, "reason": reason, "message": message}


def normalize_trace(given: JSON) -> JSON:
    """What becomes of one recommendation after the other."""
    hpa, memory, now = given["hpa"], Memory(), 0.0
    raw = hpa["behavior"]
    behavior = None if raw is None else convert(raw, HorizontalPodAutoscalerBehavior)
    current, steps = given["initial_replicas"], []
    for step in given["steps"]:
        now += step["sleep"]
        bounds = Bounds(current, hpa["min_replicas"], hpa["max_replicas"])
        window = given["downscale_stabilization"]
        found = normalize(memory, behavior, bounds, step["desired"], now, window)
        able = {"type": "AbleToScale", "status": "True", "reason": found.stabilized[0]}
        limited = {"type": "ScalingLimited", "status": str(found.is_limited)}
        limited["reason"] = found.limited[0]
        steps.append(
            {"current": current, "replicas": found.replicas, "conditions": [able, limited]}
        )
        if found.replicas != current:
            note_scaling(memory, behavior, current, found.replicas, now)
        current = found.replicas
    return {"steps": steps}


ADAPTERS = {
    "hpa_convert_with_rules": convert_with_rules,
    "hpa_normalize_trace": normalize_trace,
    "hpa_replica_calculator": replica_calculator,
}

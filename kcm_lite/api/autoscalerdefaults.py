"""HorizontalPodAutoscaler (HPA) defaults, and conversion from ``autoscaling/v1``.

See: kubernetes ``pkg/apis/autoscaling/v2/defaults.go`` and ``v1/conversion.go``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    HPAScalingPolicy,
    HPAScalingRules,
    MetricSpec,
    MetricTarget,
    ResourceMetricSource,
)
from kcm_lite.api.meta import replace

OLD_VERSION = "autoscaling/v1"
CPU_UTILIZATION = 80
"""The default target CPU utilization, as a percentage of the pods' CPU requests."""

SCALE_UP = HPAScalingRules(
    stabilization_window_seconds=0,
    select_policy="Max",
    policies=(
        HPAScalingPolicy(type="Pods", value=4, period_seconds=15),
        HPAScalingPolicy(type="Percent", value=100, period_seconds=15),
    ),
)
SCALE_DOWN = HPAScalingRules(  # the default stabilization window comes from a controller flag
    select_policy="Max",
    policies=(HPAScalingPolicy(type="Percent", value=100, period_seconds=15),),
)


def default_autoscaler(hpa: HorizontalPodAutoscaler) -> HorizontalPodAutoscaler:
    """Default ``minReplicas`` to 1 and the metric to CPU, and complete a partial ``behavior``."""
    spec = hpa.spec
    changes: dict[str, Any] = {}
    if spec.min_replicas is None:
        changes["min_replicas"] = 1
    if not spec.metrics:
        target = MetricTarget(type="Utilization", average_utilization=CPU_UTILIZATION)
        cpu = ResourceMetricSource(name="cpu", target=target)
        changes["metrics"] = (MetricSpec(type="Resource", resource=cpu),)
    if spec.behavior is not None:
        behavior = HorizontalPodAutoscalerBehavior(
            scale_up=_filled(spec.behavior.scale_up, SCALE_UP),
            scale_down=_filled(spec.behavior.scale_down, SCALE_DOWN),
        )
        if behavior != spec.behavior:
            changes["behavior"] = behavior
    return replace(hpa, spec=replace(spec, **changes)) if changes else hpa


def _filled(rules: HPAScalingRules | None, default: HPAScalingRules) -> HPAScalingRules:
    if rules is None:
        return default
    given = ((name, getattr(rules, name)) for name in rules.__struct_fields__)
    return replace(default, **{name: value for name, value in given if value is not None})


def from_old_version(raw: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert an ``autoscaling/v1`` HPA manifest to ``v2``. Return other manifests unchanged."""
    if (raw.get("apiVersion"), raw.get("kind")) != (OLD_VERSION, HorizontalPodAutoscaler.KIND):
        return raw
    out = {**raw, "apiVersion": HorizontalPodAutoscaler.API_VERSION}
    out.pop("status", None)
    if isinstance(spec := raw.get("spec"), Mapping):
        out["spec"] = spec = dict(spec)
        if (percent := spec.pop("targetCPUUtilizationPercentage", None)) is not None:
            target = {"type": "Utilization", "averageUtilization": percent}
            spec["metrics"] = [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]
    return out

"""Validate a HorizontalPodAutoscaler (HPA): replica limits, target, metrics and scaling rules.

See: kubernetes ``pkg/apis/autoscaling/validation``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kcm_lite.api._kinds.defaults import default_autoscaler
from kcm_lite.api._kinds.gates import is_enabled
from kcm_lite.api._kinds.strategy import raise_generation
from kcm_lite.api._rules.core.resources import validate_container_resource_name
from kcm_lite.api._rules.formats import validate_enum, validate_required
from kcm_lite.api.autoscaling import (
    CrossVersionObjectReference,
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerStatus,
    HPAScalingPolicy,
    HPAScalingRules,
    MetricIdentifier,
    MetricSpec,
    MetricTarget,
)
from kcm_lite.api.meta import replace
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.content import is_dns1123_label, is_path_segment
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import NEGATIVE, nonnegative, validate_meta, validate_meta_update

LONGEST_PERIOD, LONGEST_WINDOW = 1800, 3600
SOURCES = {
    "ContainerResource": "container_resource",
    "External": "external",
    "Object": "object",
    "Pods": "pods",
    "Resource": "resource",
}
"""The source field for each metric type."""

ORDER = ("Object", "External", "Pods", "Resource", "ContainerResource")


def validate_autoscaler(hpa: HorizontalPodAutoscaler) -> Causes:
    """Check a new HPA."""
    return validate_meta(hpa.metadata) + _validate_spec(hpa, None)


def validate_autoscaler_update(
    new: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler
) -> Causes:
    """Check an HPA update."""
    return validate_meta_update(new.metadata, old.metadata) + _validate_spec(new, old)


def validate_autoscaler_status_update(
    new: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler
) -> Causes:
    """Check an HPA status update."""
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += nonnegative(new.status.current_replicas, "status.currentReplicas")
    return causes + nonnegative(new.status.desired_replicas, "status.desiredReplicas")


def _validate_spec(hpa: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler | None) -> Causes:
    spec, causes = hpa.spec, list[Any]()
    minimum, maximum = spec.min_replicas, spec.max_replicas
    was_zero = old is not None and old.spec.min_replicas == 0
    lowest = 0 if was_zero or is_enabled("HPAScaleToZero") else 1
    if minimum is not None and minimum < lowest:
        detail = f"must be greater than or equal to {lowest}"
        causes.append(invalid("spec.minReplicas", minimum, detail))
    if maximum == 0:
        causes.append(required("spec.maxReplicas", "must be set and greater than 0"))
    elif maximum < 0:
        causes.append(invalid("spec.maxReplicas", maximum, "must be greater than or equal to 1"))
    if minimum is not None and maximum < minimum:
        detail = "must be greater than or equal to `minReplicas`"
        causes.append(invalid("spec.maxReplicas", maximum, detail))
    target = spec.scale_target_ref
    grouped = target.kind != "ReplicationController"
    if old is not None:
        before = old.spec.scale_target_ref
        grouped &= (before.api_version, before.kind) != (target.api_version, target.kind)
    causes += _validate_reference(target, "spec.scaleTargetRef", grouped=grouped)
    causes += each(spec.metrics, _validate_metric, "spec.metrics")
    if minimum == 0 and not {"Object", "External"} & {metric.type for metric in spec.metrics}:
        detail = "must specify at least one Object or External metric to support scaling to zero"
        causes.append(forbidden("spec.metrics", f"{detail} replicas"))
    if spec.behavior is not None:
        causes += _validate_rules(spec.behavior.scale_up, "spec.behavior.scaleUp")
        causes += _validate_rules(spec.behavior.scale_down, "spec.behavior.scaleDown")
    return causes


def _validate_reference(
    ref: CrossVersionObjectReference, path: str, *, grouped: bool = False
) -> Causes:
    causes = validate_required(ref.kind, is_path_segment, f"{path}.kind")
    causes += validate_required(ref.name, is_path_segment, f"{path}.name")
    if ref.api_version.count("/") > 1:
        detail = f"unexpected GroupVersion string: {ref.api_version}"
        causes.append(invalid(f"{path}.apiVersion", ref.api_version, detail))
    elif grouped and not ref.api_version.rpartition("/")[0]:
        detail = "apiVersion must specify API group"
        causes.append(invalid(f"{path}.apiVersion", ref.api_version, detail))
    return causes


# --- metrics ------------------------------------------------------------------------------------


def _validate_metric(metric: MetricSpec, path: str) -> Causes:
    """Check a metric, which must set only the source that matches its type."""
    causes: Causes = []
    if not metric.type:
        causes.append(required(f"{path}.type", "must specify a metric source type"))
    if metric.type not in SOURCES:
        causes.append(not_supported(f"{path}.type", metric.type, SOURCES))
    sources = [kind for kind in ORDER if getattr(metric, SOURCES[kind]) is not None]
    if sources:
        source = getattr(metric, SOURCES[sources[0]])
        causes += CHECKS[sources[0]](source, f"{path}.{_wire(sources[0])}")
    if metric.type not in SOURCES:
        causes.append(not_supported(f"{path}.type", metric.type, SOURCES))
    elif metric.type not in sources:
        detail = "must populate information for the given metric source"
        causes.append(required(f"{path}.{_wire(metric.type)}", detail))
    if len(sources) != 1:
        detail = "must populate the given metric source only"
        others = (kind for kind in sources if kind != metric.type)
        causes += [forbidden(f"{path}.{_wire(kind)}", detail) for kind in others]
    return causes


def _wire(kind: str) -> str:
    return kind[0].lower() + kind[1:]


def _validate_identifier(metric: MetricIdentifier, path: str) -> Causes:
    missing = "must specify a metric name"
    return validate_required(metric.name, is_path_segment, f"{path}.name", missing)


def _validate_target(target: MetricTarget, path: str) -> Causes:
    causes: Causes = []
    if not target.type:
        causes.append(required(f"{path}.type", "must specify a metric target type"))
    if target.type not in ("Utilization", "Value", "AverageValue"):
        detail = "must be either Utilization, Value, or AverageValue"
        causes.append(invalid(f"{path}.type", target.type, detail))
    for name, amount in (("value", target.value), ("averageValue", target.average_value)):
        if amount is not None and parse_quantity(amount).nanos <= 0:
            causes.append(invalid(f"{path}.{name}", amount, "must be positive"))
    percent = target.average_utilization
    if percent is not None and percent < 1:
        causes.append(invalid(f"{path}.averageUtilization", percent, "must be greater than 0"))
    return causes


def _validate_object(source: Any, path: str) -> Causes:
    causes = _validate_reference(source.described_object, f"{path}.describedObject")
    causes += _validate_identifier(source.metric, f"{path}.metric")
    causes += _validate_target(source.target, f"{path}.target")
    if source.target.value is None and source.target.average_value is None:
        detail = "must set either a target value or averageValue"
        causes.append(required(f"{path}.target.averageValue", detail))
    return causes


def _validate_external(source: Any, path: str) -> Causes:
    causes = _validate_identifier(source.metric, f"{path}.metric")
    causes += _validate_target(source.target, f"{path}.target")
    both = (source.target.value, source.target.average_value)
    if both == (None, None):
        detail = "must set either a target value for metric or a per-pod target"
        causes.append(required(f"{path}.target.averageValue", detail))
    if None not in both:
        detail = "may not set both a target value for metric and a per-pod target"
        causes.append(forbidden(f"{path}.target.value", detail))
    return causes


def _validate_pods(source: Any, path: str) -> Causes:
    causes = _validate_identifier(source.metric, f"{path}.metric")
    causes += _validate_target(source.target, f"{path}.target")
    if source.target.average_value is None:
        detail = "must specify a positive target averageValue"
        causes.append(required(f"{path}.target.averageValue", detail))
    return causes


def _validate_resource(source: Any, path: str) -> Causes:
    causes: Causes = []
    if not source.name:
        causes.append(required(f"{path}.name", "must specify a resource name"))
    if (container := getattr(source, "container", None)) is not None:
        if source.name:
            causes += validate_container_resource_name(source.name, f"{path}.name")
        missing = "must specify a container"
        causes += validate_required(container, is_dns1123_label, f"{path}.container", missing)
    causes += _validate_target(source.target, f"{path}.target")
    both = (source.target.average_utilization, source.target.average_value)
    if both == (None, None):
        detail = "must set either a target raw value or a target utilization"
        causes.append(required(f"{path}.target.averageUtilization", detail))
    if None not in both:
        detail = "may not set both a target raw value and a target utilization"
        causes.append(forbidden(f"{path}.target.averageValue", detail))
    return causes


CHECKS: dict[str, Callable[[Any, str], Causes]] = {
    "Object": _validate_object,
    "External": _validate_external,
    "Pods": _validate_pods,
    "Resource": _validate_resource,
    "ContainerResource": _validate_resource,
}


# --- rules --------------------------------------------------------------------------------------


def _validate_rules(rules: HPAScalingRules | None, path: str) -> Causes:
    if rules is None:
        return []
    causes: Causes = []
    where, window = f"{path}.stabilizationWindowSeconds", rules.stabilization_window_seconds
    if window is not None and window < 0:
        causes.append(invalid(where, window, "must be greater than or equal to zero"))
    if window is not None and window > LONGEST_WINDOW:
        causes.append(invalid(where, window, f"must be less than or equal to {LONGEST_WINDOW}"))
    causes += validate_enum(rules.select_policy, ("Disabled", "Max", "Min"), f"{path}.selectPolicy")
    if not rules.policies:
        causes.append(required(f"{path}.policies", "must specify at least one Policy"))
    causes += each(rules.policies or (), _validate_policy, f"{path}.policies")
    if rules.tolerance is not None and parse_quantity(rules.tolerance).nanos < 0:
        causes.append(invalid(f"{path}.tolerance", rules.tolerance, NEGATIVE))
    return causes


def _validate_policy(policy: HPAScalingPolicy, path: str) -> Causes:
    causes = validate_enum(policy.type, ("Percent", "Pods"), f"{path}.type")
    for name, number in (("value", policy.value), ("periodSeconds", policy.period_seconds)):
        if number <= 0:
            causes.append(invalid(f"{path}.{name}", number, "must be greater than zero"))
    if policy.period_seconds > LONGEST_PERIOD:
        detail = f"must be less than or equal to {LONGEST_PERIOD}"
        causes.append(invalid(f"{path}.periodSeconds", policy.period_seconds, detail))
    return causes


def _prepare_for_create(hpa: HorizontalPodAutoscaler) -> HorizontalPodAutoscaler:
    meta = replace(hpa.metadata, generation=1) if is_enabled("HPAGeneration") else hpa.metadata
    return replace(hpa, metadata=meta, status=HorizontalPodAutoscalerStatus())


def _prepare_for_update(
    new: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler
) -> HorizontalPodAutoscaler:
    new = replace(new, status=old.status)
    return raise_generation(new, old) if is_enabled("HPAGeneration") else new


HORIZONTAL_POD_AUTOSCALER = Rules[HorizontalPodAutoscaler](
    default=default_autoscaler,
    prepare_for_create=_prepare_for_create,
    prepare_for_update=_prepare_for_update,
    validate=validate_autoscaler,
    validate_update=validate_autoscaler_update,
    validate_status_update=validate_autoscaler_status_update,
)

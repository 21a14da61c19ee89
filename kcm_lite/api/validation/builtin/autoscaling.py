"""Validate a HorizontalPodAutoscaler (HPA): replica limits, target, metrics and scaling rules.

See: kubernetes ``pkg/apis/autoscaling/validation``.
"""

from functools import partial

from kcm_lite.api.autoscaling import (
    CrossVersionObjectReference,
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerStatus,
    MetricSpec,
    MetricTarget,
)
from kcm_lite.api.kinds.defaults import default_autoscaler
from kcm_lite.api.kinds.gates import gated, is_enabled
from kcm_lite.api.kinds.strategy import raise_generation
from kcm_lite.api.meta import replace
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.core.resources import validate_container_resource_name
from kcm_lite.api.validation.builtin.notation import (
    GREATER_THAN_0,
    LABEL,
    NONNEGATIVE_AMOUNT,
    POSITIVE,
    Errors,
    Rule,
    at_most,
    check,
    enum,
    must,
    require,
    set_fields,
    text,
    when,
)
from kcm_lite.api.validation.content import is_path_segment
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import nonnegative, validate_meta, validate_meta_update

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
    return [*validate_meta(hpa.metadata), *_validate_spec(hpa, None)]


def validate_autoscaler_update(
    new: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler
) -> Causes:
    """Check an HPA update."""
    return [*validate_meta_update(new.metadata, old.metadata), *_validate_spec(new, old)]


def validate_autoscaler_status_update(
    new: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler
) -> Causes:
    """Check an HPA status update."""
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += nonnegative(new.status.current_replicas, "status.currentReplicas")
    return causes + nonnegative(new.status.desired_replicas, "status.desiredReplicas")


def _validate_spec(hpa: HorizontalPodAutoscaler, old: HorizontalPodAutoscaler | None) -> Errors:
    spec, minimum, maximum = hpa.spec, hpa.spec.min_replicas, hpa.spec.max_replicas
    was_zero = old is not None and old.spec.min_replicas == 0
    lowest = 0 if was_zero or is_enabled("HPAScaleToZero") else 1
    if minimum is not None and minimum < lowest:
        cause = invalid("spec.minReplicas", minimum, f"must be greater than or equal to {lowest}")
        yield gated(cause, "HPAScaleToZero") if minimum == 0 else cause
    if maximum == 0:
        yield required("spec.maxReplicas", "must be set and greater than 0")
    elif maximum < 0:
        yield invalid("spec.maxReplicas", maximum, "must be greater than or equal to 1")
    if minimum is not None and maximum < minimum:
        yield invalid("spec.maxReplicas", maximum, "must be greater than or equal to `minReplicas`")
    target = spec.scale_target_ref
    grouped = target.kind != "ReplicationController"
    if old is not None:
        before = old.spec.scale_target_ref
        grouped &= (before.api_version, before.kind) != (target.api_version, target.kind)
    yield from _validate_reference(target, "spec.scaleTargetRef", grouped=grouped)
    yield from each(spec.metrics, _validate_metric, "spec.metrics")
    if minimum == 0 and not {"Object", "External"} & {metric.type for metric in spec.metrics}:
        detail = "must specify at least one Object or External metric to support scaling to zero"
        yield forbidden("spec.metrics", f"{detail} replicas")
    yield from check({"scaleUp": _SCALING, "scaleDown": _SCALING}, spec.behavior, "spec.behavior")


def _validate_reference(
    ref: CrossVersionObjectReference, path: str, grouped: bool = False
) -> Errors:
    yield from check({"kind!": _SEGMENT, "name!": _SEGMENT}, ref, path)
    version, path = ref.api_version, f"{path}.apiVersion"
    if version.count("/") > 1:
        yield invalid(path, version, f"unexpected GroupVersion string: {version}")
    elif grouped and not version.rpartition("/")[0]:
        yield invalid(path, version, "apiVersion must specify API group")


# --- metrics ------------------------------------------------------------------------------------


def _validate_metric(metric: MetricSpec, path: str) -> Errors:
    """Check a metric, which must set only the source that matches its type."""
    if not metric.type:
        yield required(f"{path}.type", "must specify a metric source type")
    if metric.type not in SOURCES:
        yield not_supported(f"{path}.type", metric.type, SOURCES)
    sources = [kind for kind in ORDER if getattr(metric, SOURCES[kind]) is not None]
    if sources:
        source = getattr(metric, SOURCES[sources[0]])
        yield from CHECKS[sources[0]](source, f"{path}.{_wire(sources[0])}")
    if metric.type not in SOURCES:
        yield not_supported(f"{path}.type", metric.type, SOURCES)
    elif metric.type not in sources:
        detail = "must populate information for the given metric source"
        yield required(f"{path}.{_wire(metric.type)}", detail)
    for kind in sources:
        if len(sources) > 1 and kind != metric.type:
            yield forbidden(f"{path}.{_wire(kind)}", "must populate the given metric source only")


def _wire(kind: str) -> str:
    return kind[0].lower() + kind[1:]


def _target(first: str, second: str, one: str, other: str) -> Rule:
    """Require exactly one of two target fields, which messages call ``one`` and ``other``."""

    def rule(target: MetricTarget, path: str) -> Errors:
        if not (found := set_fields(target, (first, second))):
            yield required(f"{path}.{first}", f"must set either {one} or {other}")
        elif len(found) == 2:
            yield forbidden(f"{path}.{second}", f"may not set both {one} and {other}")

    return _TARGET, rule


_SEGMENT = text(is_path_segment)
_POSITIVE_AMOUNT = must(lambda amount: parse_quantity(amount).nanos > 0, "must be positive")
_TARGET: Rule = {
    "type": (
        require("must specify a metric target type"),
        must(
            lambda kind: kind in ("Utilization", "Value", "AverageValue"),
            "must be either Utilization, Value, or AverageValue",
        ),
    ),
    "value": _POSITIVE_AMOUNT,
    "averageValue": _POSITIVE_AMOUNT,
    "averageUtilization": GREATER_THAN_0,
}
_METRIC: Rule = {"name": require("must specify a metric name", _SEGMENT)}
_ANY_VALUE = when(
    lambda target: target.value is None,
    {"averageValue": require("must set either a target value or averageValue")},
)
_AVERAGE: Rule = {"averageValue": require("must specify a positive target averageValue")}
_EXTERNAL_TARGET = _target("averageValue", "value", "a target value for metric", "a per-pod target")
_RESOURCE_TARGET = _target(
    "averageUtilization", "averageValue", "a target raw value", "a target utilization"
)
_SOURCE_RULES: dict[str, Rule] = {
    "Object": {
        "describedObject": _validate_reference,
        "metric": _METRIC,
        "target": (_TARGET, _ANY_VALUE),
    },
    "External": {"metric": _METRIC, "target": _EXTERNAL_TARGET},
    "Pods": {"metric": _METRIC, "target": (_TARGET, _AVERAGE)},
    "Resource": {"name": require("must specify a resource name"), "target": _RESOURCE_TARGET},
    "ContainerResource": {
        "name": require("must specify a resource name", validate_container_resource_name),
        "container": require("must specify a container", LABEL),
        "target": _RESOURCE_TARGET,
    },
}
CHECKS = {kind: partial(check, rule) for kind, rule in _SOURCE_RULES.items()}


# --- rules --------------------------------------------------------------------------------------


_POLICY: Rule = {
    "type": enum("Percent", "Pods"),
    "value": POSITIVE,
    "periodSeconds": (POSITIVE, at_most(LONGEST_PERIOD)),
}
_SCALING: Rule = {
    "stabilizationWindowSeconds": (
        must(lambda seconds: seconds >= 0, "must be greater than or equal to zero"),
        at_most(LONGEST_WINDOW),
    ),
    "selectPolicy": enum("Disabled", "Max", "Min"),
    "policies": require("must specify at least one Policy", [_POLICY]),
    "tolerance": NONNEGATIVE_AMOUNT,
}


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

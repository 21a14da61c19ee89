"""Fetch an HPA's metrics and compute the replica count that each one recommends.

See: chapter *Autoscaling*; upstream ``computeReplicasForMetric`` and what it calls.
"""

from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from kcm_lite.api.autoscaling import (
    MetricSpec,
    MetricStatus,
    MetricTarget,
    MetricValueStatus,
    NamedMetricStatus,
    ObjectMetricStatus,
    ResourceMetricStatus,
)
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.selectors import label_selector_as_selector, selector_text
from kcm_lite.client.resourcemetrics import PodMetric
from kcm_lite.controllers.horizontalpodautoscaler.calculator import (
    MAX_INT64,
    NO_PODS,
    Usage,
    average_of,
    group_pods,
    replicas_for,
    replicas_for_share,
    replicas_for_total,
    requests_of,
    utilization_of,
)
from kcm_lite.controllers.horizontalpodautoscaler.types import HorizontalController, SyncState


class Proposal(NamedTuple):
    """A metric's recommended replica count, its name in events, and its current status."""

    replicas: int
    name: str
    status: MetricStatus


class MetricFailure(ValueError):
    """A metric could not produce a recommendation. The chained exception gives the cause.

    Attributes:
        reason: The reason to use in the condition and the event.
    """

    def __init__(self, reason: str, text: str) -> None:
        super().__init__(text)
        self.reason = reason


async def propose(hc: HorizontalController, view: SyncState, metric: MetricSpec) -> Proposal:
    """Return the recommendation for one metric.

    Raises:
        MetricFailure: The metric is unavailable or cannot be applied to the pods.
    """
    source = SOURCES[metric.type]
    try:
        return await source.compute(hc, view, metric)
    except ValueError as error:
        raise MetricFailure(f"FailedGet{metric.type}Metric", str(error)) from error


def failure_text(metric: MetricSpec, failure: MetricFailure) -> str:
    """Format a failure for the FailedComputeMetricsReplicas event."""
    what = [f"{SOURCES[metric.type].title(metric)} value"]
    if metric.external is not None:
        name, shared = metric.external.metric.name, metric.external.target.average_value is not None
        what.append(f"{name} external metric" if shared else f"external metric {name}")
    elif metric.object is not None:
        target = metric.object.target
        if target.type == "AverageValue" and target.average_value is not None:
            what.append(f"{metric.object.metric.name} object metric")
    return "".join(f"failed to get {part}: " for part in what) + str(failure)


@contextmanager
def _error_prefix(prefix: str) -> Iterator[None]:
    """Put ``prefix`` in front of the message of a ``ValueError``."""
    try:
        yield
    except ValueError as error:
        raise ValueError(f"{prefix}{error}") from error


def milli(amount: str | int | float | None) -> int:
    """Convert a quantity to milli-units."""
    return parse_quantity(amount or 0).milli_value()


def quantity(thousandths: int, style: str = "decimal") -> str:
    """Format a value in milli-units as a quantity string."""
    return str(Quantity(thousandths * 10**6, style))


# ---- per-pod metrics


async def _resource(hc: HorizontalController, state: SyncState, metric: MetricSpec) -> Proposal:
    """Evaluate a CPU or memory metric for whole pods or for one container in each."""
    source = metric.resource or metric.container_resource
    assert source is not None
    name, target, container = source.name, source.target, getattr(source, "container", "")
    what = "utilization" if target.average_value is None else "usage"
    with _error_prefix(f"failed to get {name} {what}: "):
        with _error_prefix(f"unable to get metrics for resource {name}: "):
            namespace = state.hpa.metadata.namespace
            found = await hc.metrics.resource(name, namespace, state.selector, container)
        replicas, usage = _of_pods(hc, state, found, target, name, container)
    current = MetricValueStatus(
        average_value=quantity(usage.average, "binary" if name == "memory" else "decimal"),
        average_utilization=usage.utilization if what == "utilization" else None,
    )
    status = ResourceMetricStatus(name=name, current=current, container=container)
    if metric.resource is not None:
        metric_status = MetricStatus(type=metric.type, resource=status)
    else:
        metric_status = MetricStatus(type=metric.type, container_resource=status)
    kind = f"{name} container resource" if container else f"{name} resource"
    if what == "usage":
        return Proposal(replicas, f"{name} resource", metric_status)
    return Proposal(replicas, f"{kind} utilization (percentage of request)", metric_status)


def _of_pods(
    hc: HorizontalController,
    state: SyncState,
    metrics: Mapping[str, PodMetric],
    target: MetricTarget,
    resource: str = "",
    container: str = "",
) -> tuple[int, Usage]:
    """Return the desired replica count and current usage for a per-pod metric."""
    if not state.pods:
        raise ValueError(NO_PODS)
    start_up, replicas = hc.settings.start_up, state.scale.spec.replicas
    groups = group_pods(state.pods, metrics, resource, hc.clock.now(), start_up)
    calculate = partial(replicas_for, replicas, metrics, groups, state.tolerances)
    if target.average_value is not None:
        desired = milli(target.average_value)
        return calculate(lambda amounts: average_of(amounts, desired), lambda name: desired)
    percent, requests = target.average_utilization or 0, dict[str, int]()

    def utilization(amounts: Mapping[str, int]) -> Usage:
        requests.update(requests or requests_of(state.pods, resource, container))
        return utilization_of(amounts, requests, percent)

    return calculate(utilization, lambda name: requests[name] * max(100, percent) // 100)


async def _pods(hc: HorizontalController, state: SyncState, metric: MetricSpec) -> Proposal:
    """Evaluate a custom per-pod metric."""
    source = metric.pods
    assert source is not None
    name, labels = source.metric.name, label_selector_as_selector(source.metric.selector)
    with _error_prefix(f"unable to get metric {name}: "):
        found = await hc.metrics.pods(name, state.hpa.metadata.namespace, state.selector, labels)
    replicas, usage = _of_pods(hc, state, found, source.target)
    current = MetricValueStatus(average_value=quantity(usage.average))
    status = NamedMetricStatus(metric=source.metric, current=current)
    return Proposal(replicas, f"pods metric {name}", MetricStatus(type=metric.type, pods=status))


# ---- object and external metrics


async def _object(hc: HorizontalController, state: SyncState, metric: MetricSpec) -> Proposal:
    """Evaluate a metric that describes a single object."""
    source = metric.object
    assert source is not None
    name, ref, where = source.metric.name, source.described_object, state.hpa.metadata.namespace
    labels = label_selector_as_selector(source.metric.selector)
    target, shared = source.target, source.target.type == "AverageValue"
    # Validation does not ensure that the value for the target's type is set.
    if {"Value": target.value, "AverageValue": target.average_value}.get(target.type) is None:
        lack = "neither a value target nor an average value target was set"
        raise ValueError(f"invalid object metric source: {lack}")
    prefix = f"unable to get metric {name}: {ref.kind} on {where} {ref.name}/"
    if hc.gates.fixed_object_error:
        prefix = f"unable to get metric {name} on {ref.kind} {where}/{ref.name}: "
    with _error_prefix(prefix):
        total = await hc.metrics.object(name, where, ref, labels)
    replicas, current = _of_total(state, total, target, shared=shared)
    status = ObjectMetricStatus(metric=source.metric, current=current, described_object=ref)
    kind = "external" if shared else ref.kind  # matches upstream's wording
    title = f"{name}({selector_text(source.metric.selector)})" if shared else name
    return Proposal(replicas, f"{kind} metric {title}", MetricStatus(type="Object", object=status))


async def _external(hc: HorizontalController, state: SyncState, metric: MetricSpec) -> Proposal:
    """Evaluate an external metric, summing its values if there are several."""
    source = metric.external
    assert source is not None
    name, where = source.metric.name, state.hpa.metadata.namespace
    selector = selector_text(source.metric.selector)
    with _error_prefix(f"unable to get external metric {where}/{name}/{selector}: "):
        labels = label_selector_as_selector(source.metric.selector)
        values = await hc.metrics.external(name, where, labels)
    shared = source.target.average_value is not None
    replicas, current = _of_total(state, min(sum(values), MAX_INT64), source.target, shared=shared)
    status = NamedMetricStatus(metric=source.metric, current=current)
    metric_status = MetricStatus(type=metric.type, external=status)
    return Proposal(replicas, f"external metric {name}({selector})", metric_status)


def _of_total(
    state: SyncState, total: int, target: MetricTarget, *, shared: bool
) -> tuple[int, MetricValueStatus]:
    """Return the replica count for an ``AverageValue`` (``shared``) or ``Value`` target."""
    if shared:
        desired, current = milli(target.average_value), state.scale.status.replicas
        replicas, share = replicas_for_share(current, total, desired, state.tolerances)
        return replicas, MetricValueStatus(average_value=quantity(share))
    current, desired = state.scale.spec.replicas, milli(target.value)
    replicas = replicas_for_total(current, total, desired, state.tolerances, state.pods)
    return replicas, MetricValueStatus(value=quantity(total))


class Source(NamedTuple):
    """A type of metric.

    Attributes:
        compute: Computes the metric's recommendation.
        title: Returns the metric's name for error messages.
    """

    compute: Callable[[HorizontalController, SyncState, MetricSpec], Awaitable[Proposal]]
    title: Callable[[Any], str]


SOURCES = {
    "ContainerResource": Source(
        _resource, lambda m: f"{m.container_resource.container} container metric"
    ),
    "External": Source(_external, lambda m: f"{m.external.metric.name} external metric"),
    "Object": Source(_object, lambda m: "object metric"),
    "Pods": Source(_pods, lambda m: "pods metric"),
    "Resource": Source(_resource, lambda m: f"{m.resource.name} resource metric"),
}

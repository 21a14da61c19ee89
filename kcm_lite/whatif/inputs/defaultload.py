"""The default load for HorizontalPodAutoscalers (HPAs) whose scenario defines none."""

from collections.abc import Iterable, Sequence
from typing import Any

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler, MetricSpec, MetricTarget
from kcm_lite.api.core import LimitRange, Pod
from kcm_lite.api.kinds.defaults import default_autoscaler, default_limit_range, default_pod
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.plugins.limitranger import with_defaults
from kcm_lite.controllers.horizontalpodautoscaler.calculator import requests_of
from kcm_lite.controllers.horizontalpodautoscaler.metrics import milli
from kcm_lite.sim.nodes.load import Load


def assumed_load(
    objects: Iterable[object], given: Sequence[Load]
) -> tuple[tuple[Load, ...], tuple[str, ...]]:
    """Return default loads for HPAs that have none, and notes that describe them.

    Each metric is assumed to be on target at the manifest's replica count, so the HPA has no reason
    to scale.
    """
    known = {(load.metric, load.target or load.object, load.namespace) for load in given}
    typed = [o for o in objects if isinstance(o, Object)]
    targets = {
        (o.metadata.namespace, o.KIND, o.metadata.name): o
        for o in typed
        if resource_of(o).has_scale
    }
    ranges = [default_limit_range(o) for o in typed if isinstance(o, LimitRange)]
    loads, lines = [], []
    for hpa in typed:
        if not isinstance(hpa, HorizontalPodAutoscaler):
            continue
        hpa = default_autoscaler(hpa)  # the server will fill in the metric, too
        ref, namespace = hpa.spec.scale_target_ref, hpa.metadata.namespace
        workload: Any = targets.get((namespace, ref.kind, ref.name))
        limit_ranges = [found for found in ranges if found.metadata.namespace == namespace]
        found = []
        for metric in hpa.spec.metrics if workload is not None else ():
            load = replace(_at_target(metric, hpa, workload, limit_ranges), namespace=namespace)
            source = load.metric, load.target or load.object
            if not known & {(*source, ""), (*source, namespace)}:
                found.append(load)
        if names := ", ".join(load.metric for load in found if load.at(0)):
            lines.append(
                f"HorizontalPodAutoscaler/{hpa.metadata.name}: no load is defined, so the "
                f"simulation keeps {names} on target at the initial replica count; "
                "to change this, set load in a scenario"
            )
        loads += found
    return tuple(loads), tuple(lines)


def _at_target(
    metric: MetricSpec, hpa: HorizontalPodAutoscaler, workload: Any, ranges: Sequence[LimitRange]
) -> Load:
    """Return the load that puts a metric on target; zero if the pods lack resource requests."""
    pods = 1 if workload.spec.replicas is None else workload.spec.replicas
    pods = max(pods, hpa.spec.min_replicas or 0)
    where = hpa.spec.scale_target_ref.kind, hpa.spec.scale_target_ref.name
    if (resource := metric.resource or metric.container_resource) is not None:
        container, target = getattr(resource, "container", ""), resource.target
        if target.average_value is not None:
            each = milli(target.average_value)
        else:
            try:
                pod = with_defaults(default_pod(Pod(spec=workload.spec.template.spec)), ranges)
                (requested,) = requests_of([pod], resource.name, container).values()
            except ValueError:
                requested = 0  # the HPA reports the missing request itself
            each = requested * (target.average_utilization or 0) // 100
        total = ((0.0, pods * each),)
        return Load(metric=resource.name, total=total, target=where, container=container)
    if metric.pods is not None:
        total = ((0.0, pods * milli(metric.pods.target.average_value)),)
        return Load(metric=metric.pods.metric.name, total=total, target=where)
    if metric.object is not None:
        ref = metric.object.described_object
        total = ((0.0, _total_at_target(metric.object.target, pods)),)
        return Load(metric=metric.object.metric.name, total=total, object=(ref.kind, ref.name))
    assert metric.external is not None
    total = ((0.0, _total_at_target(metric.external.target, pods)),)
    return Load(metric=metric.external.metric.name, total=total)


def _total_at_target(target: MetricTarget, pods: int) -> int:
    """Return the value that puts an Object or External metric on target."""
    if target.average_value is not None:
        return pods * milli(target.average_value)
    return milli(target.value)

# Generated from book/kubernetes/23_autoscaling.ipynb by tools/tangle.py; edit it there.

"""Calculate the desired replica count from a metric.

The desired count is the one that brings the load per pod to its target. For pods that lack metrics
or are not ready, the calculation assumes the values that cause the least scaling. All values are in
milli-units. See: chapter *Autoscaling*; upstream
``pkg/controller/podautoscaler/replica_calculator.go``.
"""

import math
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheduling.resources import pod_requests
from kcm_lite.client.resourcemetrics import PodMetric
from kcm_lite.reconcile.podutil import is_pod_ready, pod_ready_condition


# %% book/kubernetes/23_autoscaling.ipynb#hpa-requests
class Usage(NamedTuple):
    """Pod usage as a ratio to the target, as a percentage of requests, and as an average."""

    ratio: float
    utilization: int
    average: int


def requests_of(pods: Iterable[Pod], resource: str, container: str = "") -> dict[str, int]:
    """Return each pod's request for a resource, optionally for only one container.

    Raises:
        ValueError: A container has no request for the resource, or the named container is missing.
    """
    return {pod.metadata.name: _pod_request(pod, resource, container) for pod in pods}


def _pod_request(pod: Pod, resource: str, container: str) -> int:
    name, spec = pod.metadata.name, pod.spec
    pod_level = spec.extra.get("resources") if not container else None
    if pod_level and pod_level.get("requests"):
        if resource not in pod_requests(spec):
            raise ValueError(f"missing pod-level request for {resource} in Pod {name}")
        return pod_requests(spec)[resource].milli_value()
    sidecars = (c for c in spec.init_containers if c.restart_policy == "Always")
    containers = [c for c in (*spec.containers, *sidecars) if container in ("", c.name)]
    if not containers:
        raise ValueError(f"container {container} not found in Pod {name}")
    total = 0
    for each in containers:
        if resource not in each.resources.requests:
            missing = f"missing request for {resource} in container {each.name} of Pod {name}"
            raise ValueError(missing)
        total += parse_quantity(each.resources.requests[resource]).milli_value()
    return total


# %% book/kubernetes/23_autoscaling.ipynb#hpa-utilization
def utilization_of(amounts: Mapping[str, int], requests: Mapping[str, int], target: int) -> Usage:
    """Compute usage as a percentage of requests, and compare it with the target percentage."""
    names = [name for name in amounts if name in requests]
    used, requested = (sum(values[name] for name in names) for values in (amounts, requests))
    if requested == 0:
        raise ValueError("no metrics returned matched known pods")
    # Upstream truncates to a whole percentage, so 55.9% is within the tolerance of a 50% target.
    percent = used * 100 // requested
    return Usage(percent / target, percent, used // len(names))


def average_of(amounts: Mapping[str, int], target: int) -> Usage:
    """Compute the average value per pod, and compare it with the target."""
    average = sum(amounts.values()) // len(amounts)
    return Usage(average / target, 0, average)


# %% book/kubernetes/23_autoscaling.ipynb#hpa-groups
MAX_INT32, MAX_INT64 = 2**31 - 1, 2**63 - 1


def int32(value: float) -> int:
    """Convert to int32 as Go does on amd64, where out-of-range values become the minimum."""
    return int(value) if -(2**31) <= value <= MAX_INT32 else -(2**31)


class Groups(NamedTuple):
    """Pods grouped by whether their metrics are usable. Terminating or failed pods are ignored."""

    ready: int
    unready: frozenset[str]
    missing: frozenset[str]
    ignored: frozenset[str]


# %% book/kubernetes/23_autoscaling.ipynb#hpa-replicas-for
class Tolerances(NamedTuple):
    """How far the usage ratio can be from 1 without causing scaling. The bounds are inclusive."""

    down: float = 0.1
    up: float = 0.1

    def has(self, ratio: float) -> bool:
        """Whether a usage ratio is within the tolerance."""
        return 1.0 - self.down <= ratio <= 1.0 + self.up


def replicas_for(
    current: int,
    metrics: Mapping[str, PodMetric],
    groups: Groups,
    tolerances: Tolerances,
    usage_of: Callable[[Mapping[str, int]], Usage],
    full: Callable[[str], int],
) -> tuple[int, Usage]:
    """Return the desired replica count for a per-pod metric, and the current usage.

    Args:
        current: The target's current ``spec.replicas``.
        metrics: The samples, by pod name.
        groups: The pods, as classified by `group_pods`.
        tolerances: The range of usage ratios that does not cause scaling.
        usage_of: Computes usage relative to the target from per-pod values.
        full: Returns the usage to assume for a pod without metrics when scaling down.

    Raises:
        ValueError: No pod has a usable metric.
    """
    excluded = groups.ignored | groups.unready
    values = {name: m.value for name, m in metrics.items() if name not in excluded}
    if not values:
        raise ValueError("did not receive metrics for targeted pods (pods might be unready)")
    usage = usage_of(values)
    # Unready pods will soon take some of the load, which matters only for a scale-up.
    unready = groups.unready if usage.ratio > 1.0 else frozenset()
    if not unready and not groups.missing:
        if tolerances.has(usage.ratio):
            return current, usage
        return int32(math.ceil(usage.ratio * groups.ready)), usage
    # Fill the gaps with the values that cause the least scaling, and calculate again.
    if usage.ratio < 1.0:
        values |= {name: full(name) for name in groups.missing}
    elif usage.ratio > 1.0:
        values |= dict.fromkeys((*groups.missing, *unready), 0)
    ratio = usage_of(values).ratio
    desired = int32(math.ceil(ratio * len(values)))
    reverses = (usage.ratio < 1.0 < ratio) or (usage.ratio > 1.0 > ratio)
    # The number of pods can differ from spec.replicas, for example during a rolling update.
    contradicts = (ratio < 1.0 and desired > current) or (ratio > 1.0 and desired < current)
    return (current if tolerances.has(ratio) or reverses or contradicts else desired), usage


# %% book/kubernetes/23_autoscaling.ipynb#hpa-startup
class StartUp(NamedTuple):
    """The periods after a pod starts during which its CPU usage is unreliable, in seconds.

    Attributes:
        cpu_initialization: During this period, a sample counts only if the pod was ready for the
            sample's whole window.
        initial_readiness: A pod that became unready during this period counts as never ready.
    """

    cpu_initialization: float = 300.0
    initial_readiness: float = 30.0


def _is_starting(pod: Pod, metric: PodMetric, now: datetime, start_up: StartUp) -> bool:
    """Whether a pod's CPU sample may reflect startup instead of real load."""
    ready, started = pod_ready_condition(pod), pod.status.start_time
    if ready is None or started is None:
        return True
    transition = ready.last_transition_time
    if transition is None:  # treated as a transition in the distant past
        return ready.status == "False"
    if now - started < timedelta(seconds=start_up.cpu_initialization):
        window = timedelta(seconds=metric.window)
        return ready.status == "False" or metric.timestamp - transition < window
    # A pod that became unready later may be overloaded, so its usage does count.
    never_ready = transition - started < timedelta(seconds=start_up.initial_readiness)
    return ready.status == "False" and never_ready


# %% book/kubernetes/23_autoscaling.ipynb#hpa-group-pods
def group_pods(
    pods: Iterable[Pod],
    metrics: Mapping[str, PodMetric],
    resource: str,
    now: datetime,
    start_up: StartUp,
) -> Groups:
    """Classify pods as ready, unready, missing metrics or ignored."""
    ready, unready, missing, ignored = 0, set[str](), set[str](), set[str]()
    for pod in pods:
        name = pod.metadata.name
        if pod.metadata.deletion_timestamp is not None or pod.status.phase == "Failed":
            ignored.add(name)
        elif pod.status.phase == "Pending":
            unready.add(name)
        elif name not in metrics:
            missing.add(name)
        elif resource == "cpu" and _is_starting(pod, metrics[name], now, start_up):
            unready.add(name)
        else:
            ready += 1
    return Groups(ready, frozenset(unready), frozenset(missing), frozenset(ignored))


# %% book/kubernetes/23_autoscaling.ipynb#hpa-total
NO_PODS = "no pods returned by selector while calculating replica count"


def replicas_for_total(
    current: int, total: int, target: int, tolerances: Tolerances, pods: list[Pod]
) -> int:
    """Return the desired replica count for a ``Value`` target, based on the ready pods."""
    ratio = total / target
    if current == 0:
        return math.ceil(ratio)
    if tolerances.has(ratio):
        return current
    if not pods:
        raise ValueError(f"unable to calculate ready pods: {NO_PODS}")
    ready = sum(pod.status.phase == "Running" and is_pod_ready(pod) for pod in pods)
    return min(math.ceil(ratio * ready), MAX_INT32)


# %% book/kubernetes/23_autoscaling.ipynb#hpa-share
def replicas_for_share(
    current: int, total: int, target: int, tolerances: Tolerances
) -> tuple[int, int]:
    """Return the desired replica count for an ``AverageValue`` target, and the value per pod."""
    if current > 0 and tolerances.has(total / (target * current)):
        desired = current
    else:
        desired = min(math.ceil(total / target), MAX_INT32)
    average = MAX_INT64 if total >= MAX_INT64 else math.ceil(total / current) if current else total
    return desired, average

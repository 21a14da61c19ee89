"""How many pods a metric asks for.

The rule is: so many that each has as much to do as it should. Pods without a metric, and pods that
are not ready, are taken for what changes least. Amounts are in thousandths.
See: chapter *Autoscaling*; upstream ``pkg/controller/podautoscaler/replica_calculator.go``.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheduling.resources import pod_requests
from kcm_lite.client.resourcemetrics import PodMetric
from kcm_lite.reconcile.podutil import is_pod_ready, pod_ready_condition

MAX_INT32, MAX_INT64 = 2**31 - 1, 2**63 - 1
NO_PODS = "no pods returned by selector while calculating replica count"


def int32(value: float) -> int:
    """Cut a number to Go's int32, as amd64 does: what does not fit is the smallest one."""
    return int(value) if -(2**31) <= value <= MAX_INT32 else -(2**31)


class Tolerances(NamedTuple):
    """How far a ratio may be from 1 without consequence; the limits themselves still are."""

    down: float = 0.1
    up: float = 0.1

    def has(self, ratio: float) -> bool:
        """Whether a ratio is close enough."""
        return 1.0 - self.down <= ratio <= 1.0 + self.up


class StartUp(NamedTuple):
    """How long the CPU that a new pod uses says little about its load, in seconds.

    Attributes:
        cpu_initialization: A sample counts only if the pod was ready all the while.
        initial_readiness: A pod that became unready so early was never ready.
    """

    cpu_initialization: float = 300.0
    initial_readiness: float = 30.0


class Usage(NamedTuple):
    """What some pods use: in relation to the target, in percent of requests, on average."""

    ratio: float
    utilization: int
    average: int


class Groups(NamedTuple):
    """Pods by what their metrics are worth; those that are going or have failed are in none."""

    ready: int
    unready: frozenset[str]
    missing: frozenset[str]
    ignored: frozenset[str]


def group_pods(
    pods: Iterable[Pod],
    metrics: Mapping[str, PodMetric],
    resource: str,
    now: datetime,
    start_up: StartUp,
) -> Groups:
    """Sort pods by what their metrics are worth."""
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


def _is_starting(pod: Pod, metric: PodMetric, now: datetime, start_up: StartUp) -> bool:
    """Whether the CPU that a pod uses may be that of its start."""
    ready, started = pod_ready_condition(pod), pod.status.start_time
    if ready is None or started is None:
        return True
    since = ready.last_transition_time
    if since is None:  # counts as long ago
        return ready.status == "False"
    if now - started < timedelta(seconds=start_up.cpu_initialization):
        window = timedelta(seconds=metric.window)
        return ready.status == "False" or metric.timestamp - since < window
    early = since - started < timedelta(seconds=start_up.initial_readiness)
    return ready.status == "False" and early


def replicas_for(
    current: int,
    metrics: Mapping[str, PodMetric],
    groups: Groups,
    tolerances: Tolerances,
    usage_of: Callable[[Mapping[str, int]], Usage],
    full: Callable[[str], int],
) -> tuple[int, Usage]:
    """Return how many pods a metric of the pods asks for, and what they use now.

    Args:
        current: How many there are to be now.
        metrics: By pod.
        groups: What they are worth.
        tolerances: What changes nothing.
        usage_of: Relates the amounts of some pods to the target.
        full: What a pod without a metric is taken to use when the others have too little to do.

    Raises:
        ValueError: No pod has a metric that counts.
    """
    left_out = groups.ignored | groups.unready
    amounts = {name: m.value for name, m in metrics.items() if name not in left_out}
    if not amounts:
        raise ValueError("did not receive metrics for targeted pods (pods might be unready)")
    usage = usage_of(amounts)
    unready = groups.unready if usage.ratio > 1.0 else frozenset()
    if not unready and not groups.missing:
        if tolerances.has(usage.ratio):
            return current, usage
        return int32(math.ceil(usage.ratio * groups.ready)), usage
    if usage.ratio < 1.0:
        amounts |= {name: full(name) for name in groups.missing}
    elif usage.ratio > 1.0:
        amounts |= dict.fromkeys((*groups.missing, *unready), 0)
    ratio = usage_of(amounts).ratio
    wanted = int32(math.ceil(ratio * len(amounts)))
    turned = (usage.ratio < 1.0 < ratio) or (usage.ratio > 1.0 > ratio)
    against = (ratio < 1.0 and wanted > current) or (ratio > 1.0 and wanted < current)
    return (current if tolerances.has(ratio) or turned or against else wanted), usage


# --- metrics of pods ----------------------------------------------------------------------------


def utilization_of(amounts: Mapping[str, int], requests: Mapping[str, int], target: int) -> Usage:
    """Relate what pods use to what they request; the target is a percentage."""
    known = [name for name in amounts if name in requests]
    used, requested = (sum(of[name] for name in known) for of in (amounts, requests))
    if requested == 0:
        raise ValueError("no metrics returned matched known pods")
    percent = used * 100 // requested
    return Usage(percent / target, percent, used // len(known))


def average_of(amounts: Mapping[str, int], target: int) -> Usage:
    """Relate the average of pods to a target."""
    average = sum(amounts.values()) // len(amounts)
    return Usage(average / target, 0, average)


def requests_of(pods: Iterable[Pod], resource: str, container: str = "") -> dict[str, int]:
    """Return by pod how much of a resource it, or one container of it, requests.

    Raises:
        ValueError: A container requests none, or a pod has no container of that name.
    """
    return {pod.metadata.name: _request(pod, resource, container) for pod in pods}


def _request(pod: Pod, resource: str, container: str) -> int:
    name, spec = pod.metadata.name, pod.spec
    whole = spec.extra.get("resources") if not container else None
    if whole and whole.get("requests"):  # those of the pod as a whole
        if resource not in pod_requests(spec):
            raise ValueError(f"missing pod-level request for {resource} in Pod {name}")
        return pod_requests(spec)[resource].milli_value()
    sidecars = (c for c in spec.init_containers if c.restart_policy == "Always")
    counted = [c for c in (*spec.containers, *sidecars) if container in ("", c.name)]
    if not counted:
        raise ValueError(f"container {container} not found in Pod {name}")
    total = 0
    for part in counted:
        if resource not in part.resources.requests:
            missing = f"missing request for {resource} in container {part.name} of Pod {name}"
            raise ValueError(missing)
        total += parse_quantity(part.resources.requests[resource]).milli_value()
    return total


# --- other metrics ------------------------------------------------------------------------------


def replicas_for_total(
    current: int, total: int, target: int, tolerances: Tolerances, pods: list[Pod]
) -> int:
    """Return how many pods a value asks for that should be ``target`` with the pods that run."""
    ratio = total / target
    if current == 0:
        return math.ceil(ratio)
    if tolerances.has(ratio):
        return current
    if not pods:
        raise ValueError(f"unable to calculate ready pods: {NO_PODS}")
    ready = sum(pod.status.phase == "Running" and is_pod_ready(pod) for pod in pods)
    return min(math.ceil(ratio * ready), MAX_INT32)


def replicas_for_share(
    current: int, total: int, target: int, tolerances: Tolerances
) -> tuple[int, int]:
    """Return how many pods a value asks for that they share, and the share of each now."""
    if current > 0 and tolerances.has(total / (target * current)):
        wanted = current
    else:
        wanted = min(math.ceil(total / target), MAX_INT32)
    share = MAX_INT64 if total >= MAX_INT64 else math.ceil(total / current) if current else total
    return wanted, share

"""Choose the node and the lower-priority pods to preempt for a pod that fits nowhere.

See: the scheduler's plugin ``DefaultPreemption``.
"""

import math
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.selectors import label_selector_as_selector
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.scheduler.filters import (
    NEVER_PREEMPTS,
    NO_VICTIMS,
    FilterFailure,
    first_failure,
    topology_counts,
)
from kcm_lite.sim.scheduler.occupancy import Occupancy
from kcm_lite.sim.scheduler.podinfo import Demands, PodInfo

PREEMPTED = "PreemptionByScheduler"
STILL_TERMINATING = "not eligible due to a terminating pod on the nominated node."
NOTHING_TO_PREEMPT = FilterFailure((NO_VICTIMS,), True)

MIN_CANDIDATES, MIN_CANDIDATE_PERCENT = 100, 10
"""The search stops once it has found this many nodes, and this percentage of all nodes."""


class Preemption(NamedTuple):
    """A way to make room for a pod.

    Attributes:
        node: The node's name.
        victims: The pods to delete, the most important first.
        violations: The number of victims whose deletion violates a PodDisruptionBudget.
    """

    node: str
    victims: list[PodInfo]
    violations: int


def ineligible(occupancy: Occupancy, pod: Pod, failures: Mapping[str, FilterFailure]) -> str:
    """Return why a pod must not preempt others now, or an empty string if it may."""
    if pod.spec.preemption_policy == "Never":
        return NEVER_PREEMPTS
    node = pod.status.nominated_node_name
    if node in failures and not failures[node].final:
        for info in _lower(occupancy, node, pod):
            target = find_condition(info.pod.status.conditions, "DisruptionTarget")
            preempted = target and (target.status, target.reason) == ("True", PREEMPTED)
            if preempted and info.pod.metadata.deletion_timestamp is not None:
                return STILL_TERMINATING
    return ""


def find_preemption(
    occupancy: Occupancy,
    pod: Pod,
    demands: Demands,
    nodes: Sequence[Machine],
    budgets: Sequence[PodDisruptionBudget],
) -> Preemption | list[FilterFailure]:
    """Return the least disruptive preemption on one of the nodes, or why each node has none."""
    topology_counts(occupancy, pod, demands)  # creates the tallies
    enough = max(MIN_CANDIDATES, len(nodes) * MIN_CANDIDATE_PERCENT // 100)
    found: list[Preemption] = []
    failures: list[FilterFailure] = []
    for machine in nodes:
        result = _select_victims(occupancy, pod, demands, machine, budgets)
        if isinstance(result, FilterFailure):
            failures.append(result)
            continue
        found.append(result)
        if len(found) >= enough and not all(each.violations for each in found):
            break
    return min(found, key=_cost) if found else failures


def _select_victims(
    occupancy: Occupancy,
    pod: Pod,
    demands: Demands,
    machine: Machine,
    budgets: Sequence[PodDisruptionBudget],
) -> Preemption | FilterFailure:
    """Remove all lower-priority pods from a node, and put back as many as still leave room."""
    node = machine.name
    lower = sorted(_lower(occupancy, node, pod), key=_importance)
    if not lower:
        return NOTHING_TO_PREEMPT
    protected, victims = _protected(lower, budgets), []
    with ExitStack() as changes:
        changes.enter_context(occupancy.supposing(node, lower, -1))
        if failure := first_failure(occupancy, machine, pod, demands):
            return failure
        for info in sorted(lower, key=lambda info: info not in protected):
            with ExitStack() as attempt:
                attempt.enter_context(occupancy.supposing(node, [info], 1))
                if first_failure(occupancy, machine, pod, demands):
                    victims.append(info)
                else:
                    changes.push(attempt.pop_all())
    return Preemption(node, sorted(victims, key=_importance), len(protected.intersection(victims)))


def _lower(occupancy: Occupancy, node: str, pod: Pod) -> list[PodInfo]:
    priority = pod.spec.priority or 0
    return [
        info for info in occupancy.places[node].pods.values() if info.demands.priority < priority
    ]


def _protected(pods: Sequence[PodInfo], budgets: Sequence[PodDisruptionBudget]) -> set[PodInfo]:
    """Return the pods that would exceed a budget if all of them were deleted in order."""
    found: set[PodInfo] = set()
    for budget in budgets:
        selector, status = label_selector_as_selector(budget.spec.selector), budget.status
        covered = [
            info
            for info in (() if selector.empty else pods)
            if (meta := info.pod.metadata).namespace == budget.metadata.namespace
            and meta.labels
            and selector.matches(meta.labels)
            and meta.name not in status.disrupted_pods
        ]
        found.update(covered[max(status.disruptions_allowed, 0) :])
    return found


def _started(info: PodInfo) -> float:
    time = info.pod.status.start_time
    return time.timestamp() if time else math.inf


def _importance(info: PodInfo) -> tuple[int, float, int]:
    """Sort pods by descending priority, and then the longest-running first."""
    return -info.demands.priority, _started(info), info.index


def _cost(preemption: Preemption) -> tuple[int, int, int, int, float]:
    """Rank by budget violations, the victims' priorities, their number and their youth."""
    first, victims = preemption.victims[0], preemption.victims
    # The offset makes every priority positive, so that one more victim is never an advantage.
    total = sum(info.demands.priority + 2**31 for info in victims)
    return preemption.violations, first.demands.priority, total, len(victims), -_started(first)

"""Score the feasible nodes for a pod, as kube-scheduler's default profile does.

Each plugin gives a node 0 to 100 points, and the weighted sum decides. ImageLocality is omitted,
because simulated nodes report no images.
See: the scheduler's plugins ``TaintToleration``, ``NodeAffinity``, ``NodeResourcesFit``,
``NodeResourcesBalancedAllocation``, ``PodTopologySpread`` and ``InterPodAffinity``.
"""

import math
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

import msgspec

from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.scheduling.interpodaffinity import preferred_terms
from kcm_lite.api.scheduling.nodeaffinity import preferred_weight
from kcm_lite.api.scheduling.taints import count_prefer_no_schedule
from kcm_lite.api.scheduling.topologyspread import Spread, spread_constraints
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.scheduler.occupancy import Occupancy, Tally
from kcm_lite.sim.scheduler.podinfo import Demands, NodeUsage
from kcm_lite.sim.scheduler.siblings import Siblings
from kcm_lite.sim.storage.scheduling import ZONE

MAX_SCORE = 100
TAINT_WEIGHT, NODE_AFFINITY_WEIGHT, SPREAD_WEIGHT, POD_AFFINITY_WEIGHT = 3, 2, 2, 2

HOSTNAME = "kubernetes.io/hostname"
DEFAULT_SKEWS = {HOSTNAME: 3, ZONE: 5}
"""The ``maxSkew`` of the constraints that apply to pods without any of their own."""


class Preferences(NamedTuple):
    """The pod counts that a pod's scores depend on.

    Attributes:
        spread: Each ``ScheduleAnyway`` constraint and its counts.
        explicit: Whether the pod declares these constraints. If so, a node that lacks one of their
            topology keys gets no points.
        affinity: The counts and the weight of each inter-pod preference, of this pod or about it.
    """

    spread: tuple[tuple[Spread, Tally], ...]
    explicit: bool
    affinity: tuple[tuple[Tally, int], ...]

    def tallies(self) -> tuple[Tally, ...]:
        """Return all the counts."""
        return (*(tally for _, tally in self.spread), *(tally for tally, _ in self.affinity))


def preferences_of(occupancy: Occupancy, siblings: Siblings | None, pod: Pod) -> Preferences:
    """Collect the counts for a pod's soft constraints and for those of existing pods."""
    soft, keys = spread_constraints(pod, "ScheduleAnyway"), tuple[str, ...]()
    if explicit := bool(pod.spec.extra.get("topologySpreadConstraints")):
        keys = tuple(spread.topology_key for spread in soft)
    elif siblings is not None and not (selector := siblings.selector(pod)).empty:
        soft = tuple(Spread(key, selector, skew) for key, skew in DEFAULT_SKEWS.items())
    own = [(occupancy.matching((t,), t.topology_key), w) for t, w in preferred_terms(pod)]
    return Preferences(
        tuple((spread, occupancy.spreading(spread, pod, keys)) for spread in soft),
        explicit,
        (*own, *occupancy.attracting(pod)),
    )


class Candidate(msgspec.Struct, eq=False):
    """One or more feasible nodes that are certain to get the same score.

    Attributes:
        node: The name of any one of the nodes.
        positions: The position of each node in the round-robin order, ascending.
        traits: The result of `node_traits`.
        resources: The result of `resource_score`.
    """

    node: str
    positions: list[int]
    traits: tuple[int, int]
    resources: int


def node_traits(machine: Machine, spec: PodSpec) -> tuple[int, int]:
    """Return a node's untolerated PreferNoSchedule taints, and its weight in the node affinity."""
    taints = count_prefer_no_schedule(machine.taints, spec.tolerations) if machine.taints else 0
    return taints, preferred_weight(spec, machine.name, machine.labels) if spec.affinity else 0


def resource_score(machine: Machine, usage: NodeUsage, demands: Demands) -> int:
    """Return the points for free CPU and memory, plus those for using them in equal measure."""
    allocatable, asked, (cpu, memory) = machine.allocatable, demands.asked, demands.scored
    sizes = allocatable.get("cpu", 0), allocatable.get("memory", 0)
    points = _least_allocated(sizes, (usage.cpu + cpu, usage.memory + memory))
    if "cpu" in asked or "memory" in asked:
        before = usage.taken.get("cpu", 0), usage.taken.get("memory", 0)
        after = before[0] + asked.get("cpu", 0), before[1] + asked.get("memory", 0)
        points += (
            MAX_SCORE // 2
            + (MAX_SCORE // 2 + _balance(sizes, after) - _balance(sizes, before)) // 2
        )
    return points


@lru_cache(maxsize=4096)  # most nodes have the same size, and many have the same usage
def _least_allocated(sizes: tuple[int, int], used: tuple[int, int]) -> int:
    free = [
        max(size - n, 0) * MAX_SCORE // size for size, n in zip(sizes, used, strict=True) if size
    ]
    return sum(free) // len(free) if free else 0


@lru_cache(maxsize=4096)
def _balance(sizes: tuple[int, int], used: tuple[int, int]) -> int:
    if not all(sizes):
        return MAX_SCORE
    cpu, memory = (min(n / size, 1) for size, n in zip(sizes, used, strict=True))
    return int((1 - abs(cpu - memory) / 2) * MAX_SCORE)


def unbeaten(one: Candidate, candidates: Sequence[Candidate], preferences: Preferences) -> bool:
    """Return whether it is obvious, without `scores`, that no candidate beats this one."""
    if preferences.affinity:
        return False
    for other in candidates:
        if other is one:
            continue
        if other.resources > one.resources or other.traits != one.traits:
            return False
        for _, tally in preferences.spread:
            here, there = tally.domains.get(one.node), tally.domains.get(other.node)
            if here != there and (
                here is None or there is None or tally.counts[here] > tally.counts[there]
            ):
                return False
    return True


def scores(candidates: Sequence[Candidate], preferences: Preferences) -> list[int]:
    """Return each candidate's score. Points that every node would get are left out."""
    totals = [candidate.resources for candidate in candidates]
    traits = [candidate.traits for candidate in candidates]
    if traits.count(traits[0]) < len(traits):
        max_taints, max_weight = (max(max(column), 1) for column in zip(*traits, strict=True))
        for i, (taints, weight) in enumerate(traits):
            totals[i] += TAINT_WEIGHT * (MAX_SCORE - MAX_SCORE * taints // max_taints)
            totals[i] += NODE_AFFINITY_WEIGHT * (MAX_SCORE * weight // max_weight)
    if preferences.spread:
        _add_spread(totals, candidates, preferences)
    if preferences.affinity:
        _add_pod_affinity(totals, candidates, preferences)
    return totals


def _add_spread(
    totals: list[int], candidates: Sequence[Candidate], preferences: Preferences
) -> None:
    """Favor nodes whose domains have few matching pods. Finer topologies have more weight."""
    rated = list(enumerate(candidates))
    if preferences.explicit:
        labelled = preferences.spread[0][1].domains
        rated = [(i, candidate) for i, candidate in rated if candidate.node in labelled]
    skews = [0.0] * len(rated)
    for spread, tally in preferences.spread:
        domains = [tally.domains.get(candidate.node) for _, candidate in rated]
        if tally.per_node:
            # Each node is a domain. For other keys than the hostname, unlabeled nodes share one.
            every = spread.topology_key == HOSTNAME
            sizes = [len(c.positions) for _, c in rated if every or c.node in tally.domains]
            size = sum(sizes) + (len(sizes) < len(rated))
        else:
            size = len(set(domains))
        weight = math.log(size + 2)
        for n, domain in enumerate(domains):
            if domain is not None:
                skews[n] += tally.counts[domain] * weight + (spread.max_skew - 1)
    rounded = [int(value + 0.5) for value in skews]
    if rounded:
        least, most = min(rounded), max(rounded)
        for (i, _), value in zip(rated, rounded, strict=True):
            totals[i] += SPREAD_WEIGHT * (
                MAX_SCORE * (most + least - value) // most if most else MAX_SCORE
            )


def _add_pod_affinity(
    totals: list[int], candidates: Sequence[Candidate], preferences: Preferences
) -> None:
    """Favor nodes near the pods that attract this pod, and away from those that repel it."""
    weights = [
        sum(weight * (tally.near(candidate.node) or 0) for tally, weight in preferences.affinity)
        for candidate in candidates
    ]
    least, most = min(weights), max(weights)
    if least < most:
        for i, value in enumerate(weights):
            totals[i] += POD_AFFINITY_WEIGHT * int(MAX_SCORE * ((value - least) / (most - least)))

"""Choose a node for a pod: filter the nodes, score them, and fall back on preemption.

Upstream chooses randomly among the nodes with the highest score. Here they take turns, so that runs
are reproducible.
"""

from bisect import bisect_left
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.sim.nodes.machines import Machine, Machines
from kcm_lite.sim.scheduler.filters import (
    NO_CLAIMS,
    NO_NODES,
    NO_STATE,
    NOT_HELPFUL,
    NOT_NAMED,
    TERMS_CONFLICT,
    FilterFailure,
    filter_by_node,
    first_failure,
    topology_counts,
    unavailable,
)
from kcm_lite.sim.scheduler.occupancy import Occupancy
from kcm_lite.sim.scheduler.podinfo import Demands, demands_of
from kcm_lite.sim.scheduler.preemption import (
    NOTHING_TO_PREEMPT,
    Preemption,
    find_preemption,
    ineligible,
)
from kcm_lite.sim.scheduler.ranking import Ranking
from kcm_lite.sim.scheduler.scoring import Candidate, Preferences, preferences_of, scores, unbeaten
from kcm_lite.sim.scheduler.siblings import Siblings

MAX_TEMPLATES = 4096
"""The number of pod templates whose feasible nodes are cached. The oldest is dropped."""

MAX_RANKINGS = 128
"""The number of kinds of pods for which nodes stay grouped. The least recently used is dropped."""


class Diagnosis(NamedTuple):
    """What to do about a pod that fits nowhere.

    Attributes:
        summary: Why the pod fits no node.
        reasons: The filters' separate reasons, without their node counts.
        details: What upstream's message adds after the summary, mostly about preemption.
        nominated: The pod's ``nominatedNodeName`` from now on.
        preemption: The pods to preempt, if any.
    """

    summary: str
    reasons: frozenset[str] = frozenset()
    details: str = ""
    nominated: str = ""
    preemption: Preemption | None = None

    @property
    def message(self) -> str:
        """The text for the PodScheduled condition and the FailedScheduling Event."""
        return f"{self.summary} {self.details}".rstrip()


class Scheduler:
    """Chooses nodes for pods. It makes no requests.

    Args:
        siblings: The source of selectors for default spreading.
        budgets: Returns the cluster's PodDisruptionBudgets.

    Attributes:
        turn: The round-robin position for breaking ties. Forced placements do not advance it.
    """

    def __init__(
        self,
        machines: Machines,
        occupancy: Occupancy | None = None,
        siblings: Siblings | None = None,
        budgets: Callable[[], Sequence[PodDisruptionBudget]] = tuple,
    ) -> None:
        self.machines = machines
        self.occupancy = occupancy or Occupancy(machines)
        self.turn = 0
        self._siblings, self._budgets = siblings, budgets
        self._version = -1
        self._feasible: dict[bytes, list[Machine]] = {}
        self._rankings: dict[Hashable, Ranking] = {}
        self._last: tuple[object, tuple[Preferences, Ranking]] | None = None
        self._diagnoses: dict[Hashable, Diagnosis] = {}  # by `_equivalence_key`
        self._since = (-1, -1)  # the cluster state for which those diagnoses are valid

    def pick(self, pod: Pod, forced: int | None, demands: Demands | None = None) -> str | None:
        """Return the name of the node for a pod, or None if no node is feasible.

        Args:
            pod: The unbound pod.
            forced: A node number from the profile, starting at 1. It bypasses all filters.
            demands: The pod's scheduling requirements, if already computed.
        """
        nodes = self.machines.by_name
        if forced is not None:
            name = self.machines.named(forced)
            return name if name in nodes else None
        demands, occupancy = demands or demands_of(pod.spec), self.occupancy
        volumes = demands.volumes
        if volumes.problem if volumes else self._diagnoses and self._cached(pod):
            return None
        occupancy.refresh()
        nominated = nodes.get(pod.status.nominated_node_name)
        if nominated and not first_failure(occupancy, nominated, pod, demands):
            return nominated.name
        if demands.names is not None:
            return self._pick_named(pod, demands)
        preferences, ranking = self._prepare(pod, demands)
        candidates = ranking.candidates()
        if demands.neighbours or occupancy.repelled or occupancy.nominated or volumes:
            candidates = [
                c for c in candidates if not first_failure(occupancy, nodes[c.node], pod, demands)
            ]
        if not candidates:
            return None
        count = len(ranking.nodes)
        start = self.turn % count
        first = ranking.group_at(start)
        if first is None or first not in candidates or not unbeaten(first, candidates, preferences):
            self.turn += _distance(_best(candidates, preferences), start, count)
        self.turn += 1
        return ranking.nodes[(self.turn - 1) % count].name

    def _pick_named(self, pod: Pod, demands: Demands) -> str | None:
        """Choose among the nodes that a pod names. A DaemonSet's pod names only one."""
        occupancy = self.occupancy
        fit = [m for m in self._eligible(demands) if not first_failure(occupancy, m, pod, demands)]
        if len(fit) < 2:
            return fit[0].name if fit else None
        preferences = preferences_of(occupancy, self._siblings, pod)
        candidates = Ranking(occupancy, fit, pod.spec, preferences.tallies()).candidates()
        return fit[_distance(_best(candidates, preferences), 0, len(fit))].name

    def _prepare(self, pod: Pod, demands: Demands) -> tuple[Preferences, Ranking]:
        """Return a pod's preferences and groups of nodes, which are usually the previous pod's."""
        occupancy, meta = self.occupancy, pod.metadata
        versions = occupancy.epoch, self._siblings and self._siblings.version
        signature = demands, meta.namespace, meta.labels, meta.owner_references, versions
        if self._last is None or self._last[0] != signature:
            feasible = self._feasible_nodes(demands)
            preferences = preferences_of(occupancy, self._siblings, pod)
            counts = topology_counts(occupancy, pod, demands)
            tallies = preferences.tallies() + (counts.tallies() if counts else ())
            only = None if demands.volumes is None else demands.volumes.nodes
            asked = demands.asked.items()
            key = demands.group, only, *asked, demands.scored, demands.ports, tallies
            if (ranking := self._rankings.pop(key, None)) is None:
                feasible = feasible if only is None else [m for m in feasible if m.name in only]
                ranking = Ranking(occupancy, feasible, pod.spec, tallies)
            self._rankings[key] = ranking
            if len(self._rankings) > MAX_RANKINGS:
                del self._rankings[next(iter(self._rankings))]
            self._last = signature, (preferences, ranking)
        return self._last[1]

    def _feasible_nodes(self, demands: Demands) -> list[Machine]:
        """Return the nodes that are feasible regardless of other pods, cached per template."""
        if self._version != self.machines.version:
            self._version = self.machines.version
            self._feasible.clear()
            self._rankings.clear()
        found = self._feasible.get(demands.group)
        if found is None:
            if len(self._feasible) >= MAX_TEMPLATES:
                del self._feasible[next(iter(self._feasible))]
            nodes = self.machines.by_name.values()
            found = self._feasible[demands.group] = [
                m for m in nodes if not filter_by_node(m, demands)
            ]
        return found

    def _eligible(self, demands: Demands) -> Iterable[Machine]:
        nodes = self.machines.by_name
        if demands.names is None:
            return nodes.values()
        return [nodes[name] for name in demands.names if name in nodes]

    # ---- pods that fit nowhere

    def diagnose(self, pod: Pod, forced: int | None, demands: Demands | None = None) -> Diagnosis:
        """Explain why `pick` could not place a pod, and look for pods to preempt."""
        count = len(self.machines.by_name)
        if forced is not None:
            gone = forced <= self.machines.last
            detail = ", which no longer exists" if gone else f" of {count}"
            return Diagnosis(f"the profile demands node {forced}{detail}")
        if not count:
            return Diagnosis(NO_NODES)
        if demands is not None and demands.volumes:  # a cached diagnosis could be out of date
            return self._diagnose(pod, demands)
        found = self._cached(pod) or self._diagnose(pod, demands_of(pod.spec))
        if not found.nominated and not pod.status.nominated_node_name:
            self._diagnoses[_equivalence_key(pod)] = found
        return found

    def _diagnose(self, pod: Pod, demands: Demands) -> Diagnosis:
        occupancy, nodes = self.occupancy, self.machines.by_name
        occupancy.refresh()
        headline = f"0/{len(nodes)} nodes are available:"
        if demands.volumes and (why := demands.volumes.problem) and demands.names != ():
            return Diagnosis(f"{headline} {why}.", frozenset({why}), NO_STATE)
        eligible = self._eligible(demands)  # checking all nodes would make a DaemonSet quadratic
        results = {m.name: first_failure(occupancy, m, pod, demands) for m in eligible}
        failures = {name: failure for name, failure in results.items() if failure}
        reasons = frozenset(reason for failure in failures.values() for reason in failure.reasons)
        summary = unavailable(len(nodes), failures.values(), NOT_NAMED)
        if demands.names == ():
            summary = f"{headline} {TERMS_CONFLICT}."
        prefix = f"{NO_CLAIMS}, preemption:"
        if why := ineligible(occupancy, pod, failures):
            return Diagnosis(summary, reasons, f"{prefix} {why}", pod.status.nominated_node_name)
        helpful = [nodes[name] for name, failure in failures.items() if not failure.final]
        found: Preemption | list[FilterFailure] = [NOTHING_TO_PREEMPT] * len(helpful)
        in_use = (priority for priority, pods in occupancy.priorities.items() if pods)
        if any(priority < demands.priority for priority in in_use):
            found = find_preemption(occupancy, pod, demands, helpful, self._budgets())
        if isinstance(found, Preemption):
            return Diagnosis(summary, reasons, "", found.node, found)
        why = unavailable(len(nodes), found, NOT_HELPFUL)
        return Diagnosis(summary, reasons, f"{prefix} {why}")

    def _cached(self, pod: Pod) -> Diagnosis | None:
        """Return the cached diagnosis for an equivalent pod, if it is still valid."""
        state = self.machines.version, self.occupancy.state
        if self._since != state:
            self._since = state
            self._diagnoses.clear()
        if not self._diagnoses or pod.status.nominated_node_name:
            return None
        return self._diagnoses.get(_equivalence_key(pod))


def _equivalence_key(pod: Pod) -> Hashable:
    """Return a key that is equal for pods that fit the same nodes."""
    meta = pod.metadata
    return demands_of(pod.spec), meta.namespace, tuple(sorted(meta.labels.items()))


def _best(candidates: list[Candidate], preferences: Preferences) -> list[Candidate]:
    """Return the candidates with the highest score."""
    if len(candidates) == 1:
        return candidates
    totals = scores(candidates, preferences)
    top = max(totals)
    return [candidate for candidate, total in zip(candidates, totals, strict=True) if total == top]


def _distance(candidates: list[Candidate], start: int, count: int) -> int:
    """Return the number of steps from ``start`` to the next candidate, in a circle of nodes."""
    nearest = count
    for candidate in candidates:
        positions = candidate.positions
        following = positions[bisect_left(positions, start) % len(positions)]
        nearest = min(nearest, (following - start) % count)
    return nearest

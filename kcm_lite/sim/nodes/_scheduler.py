"""Assign pods to feasible nodes in round-robin order.

Filtering follows the kube-scheduler filter plugins, with the same order and messages. There is no
scoring or preemption, so scheduling preferences are ignored.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.scheduling.hostports import collide
from kcm_lite.api.scheduling.interpodaffinity import PodTerm, pod_terms
from kcm_lite.api.scheduling.nodeaffinity import meets
from kcm_lite.api.scheduling.resources import insufficient
from kcm_lite.api.scheduling.taints import UNSCHEDULABLE, tolerated, untolerated
from kcm_lite.api.scheduling.topologyspread import Spread, spreads
from kcm_lite.sim.nodes.demands import Demands, demands_of
from kcm_lite.sim.nodes.machines import Machine, Machines
from kcm_lite.sim.nodes.occupancy import Occupancy, Tally

CORDONED = "node(s) were unschedulable"
TAINTED = "node(s) had untolerated taint(s)"
NODE_AFFINITY_MISMATCH = "node(s) didn't match Pod's node affinity/selector"
NOT_NAMED = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
PORTS_TAKEN = "node(s) didn't have free ports for the requested pod ports"
NO_NODES = "no nodes available to schedule pods"


class FilterFailure(NamedTuple):
    """The reasons why a pod does not fit a node.

    Attributes:
        reasons: The kube-scheduler messages.
        final: Whether the pod would still not fit if other pods were removed.
    """

    reasons: tuple[str, ...]
    final: bool


class Scheduler:
    """A round-robin scheduler.

    Attributes:
        occupancy: The pods on each node.
        turn: The round-robin position. Forced placements do not advance it.
    """

    def __init__(self, machines: Machines, occupancy: Occupancy | None = None) -> None:
        self.machines = machines
        self.occupancy = occupancy or Occupancy(machines)
        self.turn = 0
        self._version = -1
        self._fit: dict[bytes, list[Machine]] = {}
        self._hopeless: dict[
            tuple[object, ...], str
        ] = {}  # failure messages, keyed by `_equivalence_key`
        self._since = (-1, -1)  # the cluster state for which those messages are valid

    def pick(self, pod: Pod, forced: int | None, demands: Demands | None = None) -> str | None:
        """Return the name of the node for a pod, or None if no node is feasible.

        Args:
            pod: The unbound pod.
            forced: A node number from the profile, starting at 1. It bypasses all filters.
            demands: The pod's scheduling requirements, if already computed.
        """
        if forced is not None:
            names = list(self.machines.by_name)
            return names[forced - 1] if forced <= len(names) else None
        if self._hopeless and self._known(pod):
            return None
        demands, occupancy = demands or demands_of(pod.spec), self.occupancy
        occupancy.refresh()
        neighbours = None
        if demands.neighbours or occupancy.repelled:
            neighbours = topology_counts(occupancy, pod, demands)
        if demands.names is not None:
            named = (self.machines.by_name.get(name) for name in demands.names)
            for machine in named:
                if machine and not _first_failure(occupancy, machine, demands, neighbours):
                    return machine.name
            return None
        fit = self._suited(demands)
        count = len(fit)
        for position in range(self.turn, self.turn + count):
            machine = fit[position % count]
            if not _filter_by_pods(occupancy, machine, demands, neighbours):
                self.turn = position + 1
                return machine.name
        return None

    def why_none(self, pod: Pod, forced: int | None) -> str:
        """Return the scheduler's message for a pod that `pick` could not place."""
        nodes = self.machines.by_name
        if forced is not None:
            return f"the profile demands node {forced} of {len(nodes)}"
        if not nodes:
            return NO_NODES
        if why := self._known(pod):
            return why
        demands = demands_of(pod.spec)
        why = self._hopeless[_equivalence_key(pod)] = unschedulable_message(
            self.obstacles(pod).values(),
            conflict=demands.names == (),
            preempts=pod.spec.preemption_policy != "Never",
        )
        return why

    def obstacles(self, pod: Pod) -> dict[str, FilterFailure | None]:
        """Return the reasons why a pod does not fit each node, by node name."""
        demands = demands_of(pod.spec)
        self.occupancy.refresh()
        neighbours = topology_counts(self.occupancy, pod, demands)
        return {
            machine.name: _first_failure(self.occupancy, machine, demands, neighbours)
            if demands.names is None or machine.name in demands.names
            else FilterFailure((NOT_NAMED,), True)
            for machine in self.machines.by_name.values()
        }

    def _known(self, pod: Pod) -> str:
        """Return the cached failure message for an equivalent pod, if it is still valid."""
        state = self.machines.version, self.occupancy.state
        if self._since != state:
            self._since = state
            self._hopeless.clear()
        return self._hopeless.get(_equivalence_key(pod), "") if self._hopeless else ""

    def _suited(self, demands: Demands) -> list[Machine]:
        """Return the nodes that are feasible regardless of other pods, cached per template."""
        if self._version != self.machines.version:
            self._version = self.machines.version
            self._fit.clear()
        found = self._fit.get(demands.group)
        if found is None:
            nodes = self.machines.by_name.values()
            found = self._fit[demands.group] = [m for m in nodes if not _filter_by_node(m, demands)]
        return found


def _equivalence_key(pod: Pod) -> tuple[object, ...]:
    """Return a key that is equal for pods that fit the same nodes."""
    meta = pod.metadata
    return demands_of(pod.spec), meta.namespace, tuple(sorted(meta.labels.items()))


def _filter_by_node(machine: Machine, demands: Demands) -> str:
    """Return why a pod does not fit a node regardless of other pods, or an empty string."""
    if machine.unschedulable and not tolerated(UNSCHEDULABLE, demands.tolerations):
        return CORDONED
    if demands.names is None and (not machine.ready or machine.frozen):
        return TAINTED  # by the node lifecycle controller
    if machine.taints and untolerated(machine.taints, demands.tolerations) is not None:
        return TAINTED
    if demands.labels is not None and not meets(demands.labels, machine.name, machine.labels):
        return NODE_AFFINITY_MISMATCH
    return ""


def _filter_by_pods(
    occupancy: Occupancy, machine: Machine, demands: Demands, neighbours: TopologyCounts | None
) -> FilterFailure | None:
    """Run the filters that depend on other pods: ports, resources, affinity and spread."""
    place, has = occupancy.place(machine.name), machine.allocatable
    if demands.ports and collide(demands.ports, place.ports):
        return FilterFailure((PORTS_TAKEN,), False)
    short = list(insufficient(demands.asked, has, place.taken)) if demands.asked else ()
    full = "pods" not in has or len(place.pods) >= has["pods"]
    if short or full:
        reasons = (*(["Too many pods"] if full else []), *(f"Insufficient {n}" for n in short))
        return FilterFailure(reasons, any(demands.asked[name] > has.get(name, 0) for name in short))
    found = filter_by_topology(neighbours, machine.name, machine.labels) if neighbours else None
    return FilterFailure((found[0],), found[1]) if found else None


def _first_failure(
    occupancy: Occupancy, machine: Machine, demands: Demands, neighbours: TopologyCounts | None
) -> FilterFailure | None:
    """Return all the reasons from the first filter that rejects a node."""
    if reason := _filter_by_node(machine, demands):
        return FilterFailure((reason,), True)
    return _filter_by_pods(occupancy, machine, demands, neighbours)


# ---- messages


def unschedulable_message(
    obstacles: Iterable[FilterFailure | None], *, conflict: bool = False, preempts: bool = True
) -> str:
    """Return the kube-scheduler message for an unschedulable pod.

    Args:
        obstacles: The filter result for each node.
        conflict: Whether the pod's affinity terms conflict, so that no node was evaluated.
        preempts: Whether the pod is allowed to preempt others.
    """
    found = [obstacle for obstacle in obstacles if obstacle is not None]
    head = f"0/{len(found)} nodes are available:"
    reasons = (
        "pod affinity terms conflict" if conflict else _counted(r for o in found for r in o.reasons)
    )
    tail = "not eligible due to preemptionPolicy=Never."
    if preempts:
        tail = f"{head} {_counted(_victims(found))}."
    return f"{head} {reasons}. preemption: {tail}"


def _victims(obstacles: Iterable[FilterFailure]) -> Iterator[str]:
    for obstacle in obstacles:
        yield (
            "Preemption is not helpful for scheduling"
            if obstacle.final
            else "No preemption victims found for incoming pod"
        )


def _counted(reasons: Iterable[str]) -> str:
    return ", ".join(sorted(f"{count} {reason}" for reason, count in Counter(reasons).items()))


# ---- inter-pod affinity and topology spread


POD_AFFINITY_MISMATCH = "node(s) didn't match pod affinity rules"
ANTI_AFFINITY_MISMATCH = "node(s) didn't match pod anti-affinity rules"
EXISTING_ANTI_AFFINITY = "node(s) didn't satisfy existing pods anti-affinity rules"
SPREAD_MISMATCH = "node(s) didn't match pod topology spread constraints"
SPREAD_LABEL_MISSING = f"{SPREAD_MISMATCH} (missing required label)"


class TopologyCounts(NamedTuple):
    """The pod counts per topology domain that the scheduler uses to filter nodes for a pod.

    Attributes:
        spread: Each spread constraint, its pod counts and whether it selects this pod.
        near: For each affinity term, the counts of the pods that match all terms.
        alone: Whether this pod is the first to match its own affinity terms.
        apart: For each anti-affinity term, the counts of the matching pods.
        repelling: The counts of the existing pods whose anti-affinity matches this pod.
    """

    spread: list[tuple[Spread, Tally, bool]]
    near: list[Tally]
    alone: bool
    apart: list[Tally]
    repelling: list[Tally]


def topology_counts(occupancy: Occupancy, pod: Pod, demands: Demands) -> TopologyCounts | None:
    """Count the existing pods that affect where a pod can be scheduled.

    Return None if no inter-pod affinity, anti-affinity or topology spread constraint applies.
    """
    repelling = occupancy.repelling(pod)
    if not demands.neighbours:
        return TopologyCounts([], [], False, [], repelling) if repelling else None
    terms = pod_terms(pod)
    near = [_matching(occupancy, terms.near, term.topology_key) for term in terms.near]
    labels = occupancy.namespaces.get(pod.metadata.namespace, {})
    alone = not any(t.total for t in near) and all(t.matches(pod, labels) for t in terms.near)
    apart = [_matching(occupancy, (term,), term.topology_key) for term in terms.apart]
    return TopologyCounts(_spread(occupancy, pod, demands), near, alone, apart, repelling)


def _matching(occupancy: Occupancy, terms: tuple[PodTerm, ...], key: str) -> Tally:
    """Count the pods that match all terms, per topology domain."""

    def wants(pod: Pod) -> bool:
        labels = occupancy.namespaces.get(pod.metadata.namespace, {})
        return all(term.matches(pod, labels) for term in terms)

    return occupancy.tally((terms, key), wants, partial(occupancy.domains, key))


def _spread(occupancy: Occupancy, pod: Pod, demands: Demands) -> list[tuple[Spread, Tally, bool]]:
    every, namespace = spreads(pod), pod.metadata.namespace
    keys = tuple(spread.topology_key for spread in every)

    def domains(spread: Spread) -> Mapping[str, str]:
        return {
            m.name: m.labels[spread.topology_key]
            for m in occupancy.machines.by_name.values()
            if all(key in m.labels for key in keys)
            and spread.includes(pod.spec, m.name, m.labels, m.taints)
        }

    return [
        (
            spread,
            occupancy.tally(
                (spread, namespace, keys, demands.group),
                partial(spread.counts, namespace=namespace),
                partial(domains, spread),
            ),
            spread.selector.matches(pod.metadata.labels),
        )
        for spread in every
    ]


def filter_by_topology(
    found: TopologyCounts, node: str, labels: Mapping[str, str]
) -> tuple[str, bool] | None:
    """Return the reason why a pod does not fit a node, or None if it fits.

    The reason is paired with a flag that is True if removing the node's pods would not help.
    """
    for spread, tally, own in found.spread:
        if spread.topology_key not in labels:
            return SPREAD_LABEL_MISSING, True
        here = tally.counts.get(labels[spread.topology_key], 0)
        if not spread.allows(here, tally.least, len(tally.counts), own):
            return SPREAD_MISMATCH, False
    counts = [tally.near(node) for tally in found.near]
    if None in counts or (not all(counts) and not found.alone):
        return POD_AFFINITY_MISMATCH, True
    if any(tally.near(node) for tally in found.apart):
        return ANTI_AFFINITY_MISMATCH, False
    if any(tally.near(node) for tally in found.repelling):
        return EXISTING_ANTI_AFFINITY, False
    return None

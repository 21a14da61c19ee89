"""Scheduler filters for inter-pod affinity, anti-affinity and topology spread constraints."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.scheduling.interpodaffinity import PodTerm, pod_terms
from kcm_lite.api.scheduling.topologyspread import Spread, spreads
from kcm_lite.sim.nodes.demands import Demands
from kcm_lite.sim.nodes.occupancy import Occupancy, Tally

NOT_NEAR = "node(s) didn't match pod affinity rules"
NOT_APART = "node(s) didn't match pod anti-affinity rules"
REPELLED = "node(s) didn't satisfy existing pods anti-affinity rules"
UNEVEN = "node(s) didn't match pod topology spread constraints"
NO_DOMAIN = f"{UNEVEN} (missing required label)"


class Neighbours(NamedTuple):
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


def neighbours_of(occupancy: Occupancy, pod: Pod, demands: Demands) -> Neighbours | None:
    """Count the existing pods that affect where a pod can be scheduled.

    Return None if no inter-pod affinity, anti-affinity or topology spread constraint applies.
    """
    repelling = occupancy.repelling(pod)
    if not demands.neighbours:
        return Neighbours([], [], False, [], repelling) if repelling else None
    terms = pod_terms(pod)
    near = [_matching(occupancy, terms.near, term.topology_key) for term in terms.near]
    labels = occupancy.namespaces.get(pod.metadata.namespace, {})
    alone = not any(t.total for t in near) and all(t.matches(pod, labels) for t in terms.near)
    apart = [_matching(occupancy, (term,), term.topology_key) for term in terms.apart]
    return Neighbours(_spread(occupancy, pod, demands), near, alone, apart, repelling)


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


def objection(found: Neighbours, node: str, labels: Mapping[str, str]) -> tuple[str, bool] | None:
    """Return the reason why a pod does not fit a node, or None if it fits.

    The reason is paired with a flag that is True if removing the node's pods would not help.
    """
    for spread, tally, own in found.spread:
        if spread.topology_key not in labels:
            return NO_DOMAIN, True
        here = tally.counts.get(labels[spread.topology_key], 0)
        if not spread.allows(here, tally.least, len(tally.counts), own):
            return UNEVEN, False
    counts = [tally.near(node) for tally in found.near]
    if None in counts or (not all(counts) and not found.alone):
        return NOT_NEAR, True
    if any(tally.near(node) for tally in found.apart):
        return NOT_APART, False
    if any(tally.near(node) for tally in found.repelling):
        return REPELLED, False
    return None

"""Decide whether a pod fits a node.

The filters follow the kube-scheduler filter plugins, with the same order and messages.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.api.scheduling.hostports import collide
from kcm_lite.api.scheduling.interpodaffinity import pod_terms
from kcm_lite.api.scheduling.nodeaffinity import meets
from kcm_lite.api.scheduling.resources import insufficient
from kcm_lite.api.scheduling.taints import UNSCHEDULABLE, tolerated, untolerated
from kcm_lite.api.scheduling.topologyspread import Spread, spreads
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.scheduler.occupancy import Occupancy, Tally
from kcm_lite.sim.scheduler.podinfo import Demands
from kcm_lite.sim.storage.scheduling import VolumeDemands

CORDONED = "node(s) were unschedulable"
TAINTED = "node(s) had untolerated taint(s)"
NODE_AFFINITY_MISMATCH = "node(s) didn't match Pod's node affinity/selector"
NOT_NAMED = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
PORTS_TAKEN = "node(s) didn't have free ports for the requested pod ports"
CLAIM_IN_USE = (
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already "
    "in-use by another pod"
)
VOLUME_AFFINITY_MISMATCH = "node(s) didn't match PersistentVolume's node affinity"
NO_VOLUMES = "node(s) didn't find available persistent volumes to bind"
VOLUME_ZONE_MISMATCH = "node(s) had no available volume zone"
NO_NODES = "no nodes available to schedule pods"


class FilterFailure(NamedTuple):
    """The reasons why a pod does not fit a node.

    Attributes:
        reasons: The kube-scheduler messages.
        final: Whether the pod would still not fit if other pods were removed.
    """

    reasons: tuple[str, ...]
    final: bool


def first_failure(
    occupancy: Occupancy, machine: Machine, pod: Pod, demands: Demands
) -> FilterFailure | None:
    """Return all the reasons from the first filter that rejects a node.

    The pod must fit both with and without the pods that are nominated for the node, unless they
    have a lower priority. They need their room, but they may never arrive to satisfy an affinity.
    """
    if reason := filter_by_node(machine, demands):
        return FilterFailure((reason,), True)
    if nominated := occupancy.nominated.get(machine.name):
        ahead = [
            info
            for uid, info in nominated.items()
            if info.demands.priority >= demands.priority and uid != pod.metadata.uid
        ]
        topology_counts(occupancy, pod, demands)  # creates the tallies
        with occupancy.supposing(machine.name, ahead, 1):
            if failure := _filter_by_pods(occupancy, machine, pod, demands):
                return failure
    return _filter_by_pods(occupancy, machine, pod, demands)


def filter_by_node(machine: Machine, demands: Demands) -> str:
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


def filter_by_capacity(
    occupancy: Occupancy, machine: Machine, demands: Demands
) -> FilterFailure | None:
    """Run the filters that depend only on the node's own pods: ports and resources."""
    usage, allocatable = occupancy.places[machine.name], machine.allocatable
    if demands.ports and collide(demands.ports, usage.ports):
        return FilterFailure((PORTS_TAKEN,), False)
    short = list(insufficient(demands.asked, allocatable, usage.taken)) if demands.asked else ()
    full = "pods" not in allocatable or usage.count >= allocatable["pods"]
    if short or full:
        reasons = (*(["Too many pods"] if full else []), *(f"Insufficient {n}" for n in short))
        return FilterFailure(
            reasons, any(demands.asked[name] > allocatable.get(name, 0) for name in short)
        )
    return None


def _filter_by_volumes(
    occupancy: Occupancy, node: str, volumes: VolumeDemands
) -> FilterFailure | None:
    if any(key in occupancy.claims for key in volumes.exclusive):
        return FilterFailure((CLAIM_IN_USE,), False)
    if volumes.nodes is None or node in volumes.nodes:
        return None
    binding = {VOLUME_AFFINITY_MISMATCH: volumes.affinity, NO_VOLUMES: volumes.bindable}
    reasons = [why for why, nodes in binding.items() if nodes is not None and node not in nodes]
    return FilterFailure(tuple(reasons) or (VOLUME_ZONE_MISMATCH,), True)


def _filter_by_pods(
    occupancy: Occupancy, machine: Machine, pod: Pod, demands: Demands
) -> FilterFailure | None:
    """Run the filters that depend on other pods: ports, resources, volumes, affinity, spread."""
    if failure := filter_by_capacity(occupancy, machine, demands):
        return failure
    volumes = demands.volumes
    if volumes and (failure := _filter_by_volumes(occupancy, machine.name, volumes)):
        return failure
    counts = topology_counts(occupancy, pod, demands)
    found = filter_by_topology(counts, machine.name, machine.labels) if counts else None
    return FilterFailure((found[0],), found[1]) if found else None


# ---- messages

NOT_HELPFUL = "Preemption is not helpful for scheduling"
NO_VICTIMS = "No preemption victims found for incoming pod"
NEVER_PREEMPTS = "not eligible due to preemptionPolicy=Never."
NO_CLAIMS = "no new claims to deallocate"  # from the plugin that runs before preemption
NO_STATE = "not found"  # from the same plugin, if a PVC stopped the attempt before its first step
TERMS_CONFLICT = "pod affinity terms conflict"


def unavailable(nodes: int, failures: Collection[FilterFailure], otherwise: str) -> str:
    """Return the kube-scheduler message for a set of rejected nodes.

    Args:
        nodes: The number of nodes in the cluster.
        failures: The result for each node that was evaluated.
        otherwise: The reason for the remaining nodes.
    """
    counts = Counter(reason for failure in failures for reason in failure.reasons)
    counts[otherwise] += nodes - len(failures)
    listed = ", ".join(sorted(f"{count} {reason}" for reason, count in counts.items() if count))
    return f"0/{nodes} nodes are available: {listed}."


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

    def tallies(self) -> tuple[Tally, ...]:
        """Return all the counts."""
        return (*(tally for _, tally, _ in self.spread), *self.near, *self.apart, *self.repelling)


def topology_counts(occupancy: Occupancy, pod: Pod, demands: Demands) -> TopologyCounts | None:
    """Count the existing pods that affect where a pod can be scheduled.

    Return None if no inter-pod affinity, anti-affinity or topology spread constraint applies.
    """
    repelling = occupancy.repelling(pod)
    if not demands.neighbours:
        return TopologyCounts([], [], False, [], repelling) if repelling else None
    terms, hard = pod_terms(pod), spreads(pod)
    if not (terms.near or terms.apart or hard or repelling):
        return None
    near = [occupancy.matching(terms.near, term.topology_key) for term in terms.near]
    labels = occupancy.namespaces.get(pod.metadata.namespace, {})
    alone = not any(t.total for t in near) and all(t.matches(pod, labels) for t in terms.near)
    apart = [occupancy.matching((term,), term.topology_key) for term in terms.apart]
    keys = tuple(each.topology_key for each in hard)
    spread = [
        (each, occupancy.spreading(each, pod, keys), each.selector.matches(pod.metadata.labels))
        for each in hard
    ]
    return TopologyCounts(spread, near, alone, apart, repelling)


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

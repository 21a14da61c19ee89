"""Assign pods to feasible nodes in round-robin order.

Filtering follows the kube-scheduler filter plugins, with the same order and messages. There is no
scoring or preemption, so scheduling preferences are ignored.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kcm_lite.api.core import Pod, Toleration
from kcm_lite.api.scheduling.hostports import collide
from kcm_lite.api.scheduling.nodeaffinity import meets
from kcm_lite.api.scheduling.resources import insufficient
from kcm_lite.api.scheduling.taints import UNSCHEDULABLE, tolerated, untolerated
from kcm_lite.sim.nodes.demands import Demands, demands_of
from kcm_lite.sim.nodes.machines import Machine, Machines
from kcm_lite.sim.nodes.neighbours import Neighbours, neighbours_of, objection
from kcm_lite.sim.nodes.occupancy import Occupancy

CORDONED = "node(s) were unschedulable"
TAINTED = "node(s) had untolerated taint(s)"
UNSUITED = "node(s) didn't match Pod's node affinity/selector"
NOT_NAMED = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
PORTS_TAKEN = "node(s) didn't have free ports for the requested pod ports"
NO_NODES = "no nodes available to schedule pods"


class Obstacle(NamedTuple):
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
        self._hopeless: dict[tuple[object, ...], str] = {}  # failure messages, keyed by `_sort`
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
            neighbours = neighbours_of(occupancy, pod, demands)
        if demands.names is not None:
            named = (self.machines.by_name.get(name) for name in demands.names)
            for machine in named:
                if machine and not _obstacle(occupancy, machine, demands, neighbours):
                    return machine.name
            return None
        fit = self._suited(demands)
        count = len(fit)
        for position in range(self.turn, self.turn + count):
            machine = fit[position % count]
            if not _crowded(occupancy, machine, demands, neighbours):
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
        why = self._hopeless[_sort(pod)] = message(
            self.obstacles(pod).values(),
            conflict=demands.names == (),
            preempts=pod.spec.preemption_policy != "Never",
        )
        return why

    def obstacles(self, pod: Pod) -> dict[str, Obstacle | None]:
        """Return the reasons why a pod does not fit each node, by node name."""
        demands = demands_of(pod.spec)
        self.occupancy.refresh()
        neighbours = neighbours_of(self.occupancy, pod, demands)
        return {
            machine.name: _obstacle(self.occupancy, machine, demands, neighbours)
            if demands.names is None or machine.name in demands.names
            else Obstacle((NOT_NAMED,), True)
            for machine in self.machines.by_name.values()
        }

    def _known(self, pod: Pod) -> str:
        """Return the cached failure message for an equivalent pod, if it is still valid."""
        state = self.machines.version, self.occupancy.state
        if self._since != state:
            self._since = state
            self._hopeless.clear()
        return self._hopeless.get(_sort(pod), "") if self._hopeless else ""

    def _suited(self, demands: Demands) -> list[Machine]:
        """Return the nodes that are feasible regardless of other pods, cached per template."""
        if self._version != self.machines.version:
            self._version = self.machines.version
            self._fit.clear()
        found = self._fit.get(demands.group)
        if found is None:
            nodes = self.machines.by_name.values()
            found = self._fit[demands.group] = [m for m in nodes if not _unsuited(m, demands)]
        return found


def _sort(pod: Pod) -> tuple[object, ...]:
    """Return a key that is equal for pods that fit the same nodes."""
    meta = pod.metadata
    return demands_of(pod.spec), meta.namespace, tuple(sorted(meta.labels.items()))


def takes(machine: Machine, tolerations: tuple[Toleration, ...]) -> bool:
    """Return whether a node accepts new pods with these tolerations."""
    if not machine.ready or machine.frozen:
        return False
    if machine.unschedulable and not tolerated(UNSCHEDULABLE, tolerations):
        return False
    return untolerated(machine.taints, tolerations) is None


def _unsuited(machine: Machine, demands: Demands) -> str:
    """Return why a pod does not fit a node regardless of other pods, or an empty string."""
    if machine.unschedulable and not tolerated(UNSCHEDULABLE, demands.tolerations):
        return CORDONED
    if demands.names is None and (not machine.ready or machine.frozen):
        return TAINTED  # by the node lifecycle controller
    if machine.taints and untolerated(machine.taints, demands.tolerations) is not None:
        return TAINTED
    if demands.labels is not None and not meets(demands.labels, machine.name, machine.labels):
        return UNSUITED
    return ""


def _crowded(
    occupancy: Occupancy, machine: Machine, demands: Demands, neighbours: Neighbours | None
) -> Obstacle | None:
    """Run the filters that depend on other pods: ports, resources, affinity and spread."""
    place, has = occupancy.place(machine.name), machine.allocatable
    if demands.ports and collide(demands.ports, place.ports):
        return Obstacle((PORTS_TAKEN,), False)
    short = list(insufficient(demands.asked, has, place.taken)) if demands.asked else ()
    full = "pods" not in has or len(place.pods) >= has["pods"]
    if short or full:
        reasons = (*(["Too many pods"] if full else []), *(f"Insufficient {n}" for n in short))
        return Obstacle(reasons, any(demands.asked[name] > has.get(name, 0) for name in short))
    found = objection(neighbours, machine.name, machine.labels) if neighbours else None
    return Obstacle((found[0],), found[1]) if found else None


def _obstacle(
    occupancy: Occupancy, machine: Machine, demands: Demands, neighbours: Neighbours | None
) -> Obstacle | None:
    """Return all the reasons from the first filter that rejects a node."""
    if reason := _unsuited(machine, demands):
        return Obstacle((reason,), True)
    return _crowded(occupancy, machine, demands, neighbours)


# ---- messages


def message(
    obstacles: Iterable[Obstacle | None], *, conflict: bool = False, preempts: bool = True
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


def _victims(obstacles: Iterable[Obstacle]) -> Iterator[str]:
    for obstacle in obstacles:
        yield (
            "Preemption is not helpful for scheduling"
            if obstacle.final
            else "No preemption victims found for incoming pod"
        )


def _counted(reasons: Iterable[str]) -> str:
    return ", ".join(sorted(f"{count} {reason}" for reason, count in Counter(reasons).items()))

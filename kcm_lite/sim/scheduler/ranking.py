"""Group the nodes that are interchangeable for a pod, so that each group is scored only once.

Thousands of nodes usually form a few groups. Binding a pod moves only its node to another group, so
the cost per pod does not depend on the size of the cluster.
"""

from bisect import bisect_left, insort
from collections.abc import Hashable, Iterable, Sequence

from kcm_lite.api.core import PodSpec
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.scheduler.filters import filter_by_capacity
from kcm_lite.sim.scheduler.occupancy import Occupancy, Tally
from kcm_lite.sim.scheduler.podinfo import demands_of
from kcm_lite.sim.scheduler.scoring import Candidate, node_traits, resource_score


class Ranking:
    """The nodes that have room for one kind of pod, in groups.

    The nodes of a group have the same traits and resource score. For each tally, they are either in
    the same domain, or each is its own domain and their counts are equal. So a group's nodes pass
    or fail the remaining filters together, and get the same score.

    Args:
        occupancy: The pods on each node.
        nodes: The nodes that suit the pod regardless of other pods, in round-robin order.
        spec: The spec of any of the pods.
        tallies: All the counts that the pod's filters and scores read.
    """

    def __init__(
        self,
        occupancy: Occupancy,
        nodes: Sequence[Machine],
        spec: PodSpec,
        tallies: Sequence[Tally],
    ) -> None:
        self.nodes = nodes
        self._occupancy, self._demands = occupancy, demands_of(spec)
        self._per_node = [tally for tally in tallies if tally.per_node]
        shared = [tally.domains for tally in tallies if not tally.per_node]
        self._positions = {machine.name: position for position, machine in enumerate(nodes)}
        self._traits = [node_traits(machine, spec) for machine in nodes]
        fixed = zip(self._traits, *(map(each.get, self._positions) for each in shared), strict=True)
        numbers: dict[Hashable, int] = {}
        self._kinds = [numbers.setdefault(key, len(numbers)) for key in fixed]
        self._keys: list[Hashable] = [None] * len(nodes)  # each node's group, if it has room
        self._groups: dict[Hashable, Candidate] = {}
        self._cached: dict[Hashable, int | None] = {}  # results of `_resources`
        self._state = occupancy.state
        self._regroup(self._positions)

    def candidates(self) -> list[Candidate]:
        """Return the current groups."""
        changed = self._occupancy.changed_since(self._state)
        self._state = self._occupancy.state
        if changed is None or len(changed) > len(self.nodes):
            self._regroup(self._positions)
        else:
            self._regroup(changed)
        return list(self._groups.values())

    def group_at(self, position: int) -> Candidate | None:
        """Return the group of a node, or None if the node has no room."""
        return self._groups.get(self._keys[position])

    def _resources(self, machine: Machine) -> int | None:
        """Return a node's resource score, or None if it has no room. Similar nodes share it."""
        occupancy, demands, known = self._occupancy, self._demands, self._cached
        usage = occupancy.places[machine.name]
        size, ports = id(machine.allocatable), usage.ports if demands.ports else ()
        key = size, usage.count, usage.cpu, usage.memory, *usage.taken.items(), *ports
        if key not in known:
            if len(known) > len(self.nodes):
                known.clear()
            full = filter_by_capacity(occupancy, machine, demands)
            known[key] = None if full else resource_score(machine, usage, demands)
        return known[key]

    def _regroup(self, names: Iterable[str]) -> None:
        occupancy, groups = self._occupancy, self._groups
        for name in names:
            position = self._positions.get(name)
            if position is None:
                continue
            machine, kind = self.nodes[position], self._kinds[position]
            key: tuple[object, ...] | None = None
            if (resources := self._resources(machine)) is not None:
                # Reservations differ from node to node, so such a node is a group by itself.
                key = (name if name in occupancy.nominated else kind, resources)
                for tally in self._per_node:
                    key += (tally.near(name),)
            before = self._keys[position]
            if key == before:
                continue
            self._keys[position] = key
            if before is not None:
                left = groups[before]
                del left.positions[bisect_left(left.positions, position)]
                if left.positions:
                    left.node = self.nodes[left.positions[0]].name
                else:
                    del groups[before]
            if resources is not None:
                if (group := groups.get(key)) is None:
                    groups[key] = Candidate(name, [position], self._traits[position], resources)
                else:
                    insort(group.positions, position)

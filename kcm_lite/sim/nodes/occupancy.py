"""Track the pods on each node, and count matching pods per topology domain.

Both are updated incrementally, because recounting for every pod would take hours in a large
cluster.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.interpodaffinity import PodTerm, pod_terms
from kcm_lite.api.selectors import Labels
from kcm_lite.sim.nodes._podstatus import NodeUsage, PodState
from kcm_lite.sim.nodes.machines import Machines

MOST_TALLIES = 1000
"""The limit on cached counts. With more distinct selectors than this, recounting is cheaper."""


class Tally:
    """The number of matching pods in each topology domain.

    Attributes:
        wants: Returns whether a pod matches.
        domains: The domain of each eligible node.
        counts: The number of pods per domain, including empty domains.
        total: The number of pods in all domains.
    """

    __slots__ = ("_levels", "counts", "domains", "total", "wants")

    def __init__(self, wants: Callable[[Pod], bool], domains: Mapping[str, str]) -> None:
        self.wants, self.domains = wants, domains
        self.counts: dict[str, int] = dict.fromkeys(domains.values(), 0)
        self.total = 0
        self._levels = Counter({0: len(self.counts)})  # number of domains with each pod count

    def shift(self, node: str, by: int) -> None:
        """Adjust the pod count of a node's topology domain by the given amount."""
        domain = self.domains.get(node)
        if domain is not None:
            before = self.counts[domain]
            self.counts[domain] = before + by
            self.total += by
            self._levels[before] -= 1
            if not self._levels[before]:
                del self._levels[before]
            self._levels[before + by] += 1

    @property
    def least(self) -> int:
        """The lowest pod count in any topology domain."""
        return min(self._levels, default=0)

    def near(self, node: str) -> int | None:
        """Return the pod count of a node's topology domain, or None if the node has no domain."""
        domain = self.domains.get(node)
        return None if domain is None else self.counts[domain]


class Occupancy:
    """The pods on every node, with cached counts per topology domain.

    Attributes:
        state: Incremented on every change that can affect an unscheduled pod.
        repelled: For each anti-affinity term, the counts of the pods that declare it.
    """

    def __init__(self, machines: Machines) -> None:
        self.machines = machines
        self.places: dict[str, NodeUsage] = {}
        self.state = 0
        self.namespaces: dict[str, Labels] = {}
        self._tallies: dict[Hashable, Tally] = {}
        self._repelling: dict[str, tuple[str, tuple[PodTerm, ...]]] = {}  # by uid: node and terms
        self.repelled: dict[PodTerm, Tally] = {}
        self._version = -1

    def on_namespace(self, event: WatchEvent) -> None:
        """Handle a namespace watch event, because affinity terms can select namespaces by label."""
        namespace = event.object
        assert isinstance(namespace, Namespace)
        self.namespaces[namespace.metadata.name] = namespace.metadata.labels
        self._version = -1

    def place(self, node: str) -> NodeUsage:
        """Return the pods and resource usage of a node, which does not have to exist."""
        found = self.places.get(node)
        if found is None:
            found = self.places[node] = NodeUsage()
        return found

    def add(self, seen: PodState) -> None:
        """Count a pod on its node."""
        pod, demands = seen.pod, seen.demands
        node, uid = pod.spec.node_name, pod.metadata.uid
        seen.place = place = self.place(node)
        place.pods[uid] = seen
        self.state += 1
        if demands.asked:
            for name, amount in demands.asked.items():
                place.taken[name] = place.taken.get(name, 0) + amount
        if demands.ports:
            place.ports += demands.ports
        if demands.neighbours and (apart := pod_terms(pod).apart):
            self._repelling[uid] = node, apart
            self._repel(node, apart, 1)
        if self._tallies:
            self._count(pod, 1)

    def remove(self, seen: PodState, pod: Pod) -> None:
        """Remove a pod from the counts. ``pod`` must be the version that was counted."""
        place, demands, uid = seen.place, seen.demands, pod.metadata.uid
        assert place is not None
        seen.place = None
        del place.pods[uid]
        self.state += 1
        for name, amount in demands.asked.items():
            place.taken[name] -= amount
        for port in demands.ports:
            place.ports.remove(port)
        if uid in self._repelling:
            self._repel(*self._repelling.pop(uid), -1)
        if self._tallies:
            self._count(pod, -1)

    def change(self, old: Pod, new: Pod) -> bool:
        """Handle an update to a bound pod, and return whether it can affect scheduling."""
        was, now = old.metadata, new.metadata
        if (was.labels, was.deletion_timestamp) == (now.labels, now.deletion_timestamp):
            return False
        self.state += 1
        if self._tallies:
            self._count(old, -1)
            self._count(new, 1)
        return True

    def _count(self, pod: Pod, by: int) -> None:
        for tally in self._tallies.values():
            if tally.wants(pod):
                tally.shift(pod.spec.node_name, by)

    # ---- tallies

    def refresh(self) -> None:
        """Invalidate the cached counts if nodes or namespaces have changed."""
        if self._version != self.machines.version:
            self._version = self.machines.version
            self._tallies.clear()
            self.repelled.clear()
            for node, terms in self._repelling.values():
                self._repel(node, terms, 1)

    def tally(
        self, key: Hashable, wants: Callable[[Pod], bool], nodes: Callable[[], Mapping[str, str]]
    ) -> Tally:
        """Return the cached counts for a key, computing them on first use.

        Args:
            key: Identifies the pod selector and the topology.
            wants: Returns whether a pod matches.
            nodes: Returns the domain of each eligible node.
        """
        found = self._tallies.get(key)
        if found is None:
            if len(self._tallies) >= MOST_TALLIES:
                self._tallies.clear()
            found = self._tallies[key] = Tally(wants, nodes())
            for node in found.domains:
                if node in self.places:
                    for seen in self.places[node].pods.values():
                        if wants(seen.pod):
                            found.shift(node, 1)
        return found

    def domains(self, key: str) -> dict[str, str]:
        """Return a label's value for each node that has the label."""
        return {m.name: m.labels[key] for m in self.machines.by_name.values() if key in m.labels}

    def _repel(self, node: str, terms: Iterable[PodTerm], by: int) -> None:
        """Update the counts for a pod's anti-affinity terms."""
        if self._version != self.machines.version:
            return  # `refresh` recounts them before they are next used
        for term in terms:
            found = self.repelled.get(term)
            if found is None:
                found = Tally(lambda pod: False, self.domains(term.topology_key))
                self.repelled[term] = found
            found.shift(node, by)
            if not found.total:
                del self.repelled[term]

    def repelling(self, pod: Pod) -> list[Tally]:
        """Return the counts of the existing pods whose anti-affinity matches this pod."""
        if not self.repelled:
            return []
        labels = self.namespaces.get(pod.metadata.namespace, {})
        return [tally for term, tally in self.repelled.items() if term.matches(pod, labels)]

"""Which pods are on which machine, and how many of a sort are near each other.

Both are kept up to date pod by pod: a scheduler that counted anew for each pod would take hours
for a large cluster.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.interpodaffinity import PodTerm, pod_terms
from kcm_lite.api.selectors import Labels
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.nodes.podstatus import Place, Seen

MOST_TALLIES = 1000
"""More are not kept: with pods that all ask about different others, counting anew is cheaper."""


class Tally:
    """How many pods of a sort there are in each domain: nodes with one value of a label.

    Attributes:
        wants: Whether a pod is of the sort.
        domains: The domain of each node that counts.
        counts: Pods by domain, the empty domains included.
        total: Pods in all domains.
    """

    __slots__ = ("_levels", "counts", "domains", "total", "wants")

    def __init__(self, wants: Callable[[Pod], bool], domains: Mapping[str, str]) -> None:
        self.wants, self.domains = wants, domains
        self.counts: dict[str, int] = dict.fromkeys(domains.values(), 0)
        self.total = 0
        self._levels = Counter({0: len(self.counts)})  # how many domains have so many pods

    def shift(self, node: str, by: int) -> None:
        """Count one pod more, or less, on a node."""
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
        """Pods in the emptiest domain."""
        return min(self._levels, default=0)

    def near(self, node: str) -> int | None:
        """Return how many there are in a node's domain; None if it belongs to none."""
        domain = self.domains.get(node)
        return None if domain is None else self.counts[domain]


class Occupancy:
    """All places, and the tallies that somebody asked for.

    Attributes:
        state: Rises with every change that may matter to a pod without a node.
        repelled: For each term of anti-affinity, the pods that have it.
    """

    def __init__(self, machines: Machines) -> None:
        self.machines = machines
        self.places: dict[str, Place] = {}
        self.state = 0
        self.namespaces: dict[str, Labels] = {}
        self._tallies: dict[Hashable, Tally] = {}
        self._repelling: dict[str, tuple[str, tuple[PodTerm, ...]]] = {}  # by uid: node and terms
        self.repelled: dict[PodTerm, Tally] = {}
        self._version = -1

    def on_namespace(self, event: WatchEvent) -> None:
        """Take in a watch event of a Namespace: terms may select by their labels."""
        namespace = event.object
        assert isinstance(namespace, Namespace)
        self.namespaces[namespace.metadata.name] = namespace.metadata.labels
        self._version = -1

    def place(self, node: str) -> Place:
        """Return what is on a node, which need not exist."""
        found = self.places.get(node)
        if found is None:
            found = self.places[node] = Place()
        return found

    def add(self, seen: Seen) -> None:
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

    def remove(self, seen: Seen, pod: Pod) -> None:
        """Count a pod no longer; ``pod`` is what was counted."""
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
        """Take in that a pod on a node has changed; return whether that may matter to others."""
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
        """Forget what was counted by labels that have changed since."""
        if self._version != self.machines.version:
            self._version = self.machines.version
            self._tallies.clear()
            self.repelled.clear()
            for node, terms in self._repelling.values():
                self._repel(node, terms, 1)

    def tally(
        self, key: Hashable, wants: Callable[[Pod], bool], nodes: Callable[[], Mapping[str, str]]
    ) -> Tally:
        """Return the tally of a key; the first time all pods are counted.

        Args:
            key: Stands for the sort of pods and the domains.
            wants: Whether a pod is of the sort.
            nodes: Returns the domain of each node that counts.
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
        """Return the value that a label has on each node, if it is there."""
        return {m.name: m.labels[key] for m in self.machines.by_name.values() if key in m.labels}

    def _repel(self, node: str, terms: Iterable[PodTerm], by: int) -> None:
        """Count a pod that wants others to stay away."""
        if self._version != self.machines.version:
            return  # all of them are counted anew before anybody asks
        for term in terms:
            found = self.repelled.get(term)
            if found is None:
                found = Tally(lambda pod: False, self.domains(term.topology_key))
                self.repelled[term] = found
            found.shift(node, by)
            if not found.total:
                del self.repelled[term]

    def repelling(self, pod: Pod) -> list[Tally]:
        """Return where the pods are that want this one to stay away."""
        if not self.repelled:
            return []
        labels = self.namespaces.get(pod.metadata.namespace, {})
        return [tally for term, tally in self.repelled.items() if term.matches(pod, labels)]

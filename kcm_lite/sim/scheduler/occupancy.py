"""Track the pods on each node, and count matching pods per topology domain.

Both are updated incrementally, because recounting for every pod would take hours in a large
cluster.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.objects.storage import claims_of
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.interpodaffinity import PodTerm, pod_terms, preferred_terms
from kcm_lite.api.scheduling.topologyspread import Spread
from kcm_lite.api.selectors import Labels, Selector
from kcm_lite.client.labelindex import required_labels
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.scheduler.podinfo import NodeUsage, PodInfo, demands_of

type Label = tuple[str, str]

MAX_TALLIES = 1000
"""The limit on cached counts. With more distinct selectors than this, recounting is cheaper."""

MAX_LOG_LENGTH = 20_000
"""The limit on logged changes. A reader that is further behind looks at every node instead."""

ANY_POD = Selector(())

HARD_AFFINITY_WEIGHT = 1
"""How strongly a pod attracts the pods that its required affinity selects."""


class Tally:
    """The number of matching pods in each topology domain.

    Attributes:
        wants: Returns whether a pod matches.
        domains: The domain of each eligible node.
        counts: The number of pods per domain, including empty domains.
        total: The number of pods in all domains.
        per_node: Whether no two nodes share a domain.
    """

    __slots__ = ("_levels", "counts", "domains", "per_node", "total", "wants")

    def __init__(self, wants: Callable[[Pod], bool], domains: Mapping[str, str]) -> None:
        self.wants, self.domains = wants, domains
        self.counts: dict[str, int] = dict.fromkeys(domains.values(), 0)
        self.total = 0
        self.per_node = len(self.counts) == len(domains)
        self._levels = {0: len(self.counts)}  # number of domains with each pod count

    def shift(self, node: str, by: int) -> None:
        """Adjust the pod count of a node's topology domain by the given amount."""
        domain = self.domains.get(node)
        if domain is not None:
            before, levels = self.counts[domain], self._levels
            after = self.counts[domain] = before + by
            self.total += by
            if levels[before] == 1:
                del levels[before]
            else:
                levels[before] -= 1
            levels[after] = levels.get(after, 0) + 1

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
        epoch: Incremented when a `Tally` is discarded, or a bound pod brings a new affinity term.
        repelled: For each anti-affinity term, the counts of the pods that declare it.
        nominated: The pods that are waiting for room on each node, by node name and UID.
        priorities: For each priority that has occurred, the number of bound pods that have it.
        claims: The number of bound pods that use each PVC, by key.
    """

    def __init__(self, machines: Machines) -> None:
        self.machines = machines
        self.places: dict[str, NodeUsage] = defaultdict(NodeUsage)
        self.state = self.epoch = 0
        self.namespaces: dict[str, Labels] = {}
        self.repelled: dict[PodTerm, Tally] = {}
        self.nominated: dict[str, dict[str, PodInfo]] = {}
        self.priorities: dict[int, int] = defaultdict(int)
        self.claims: dict[str, int] = {}
        self._nominations: dict[str, str] = {}  # the node, by uid
        self._weighted: dict[tuple[PodTerm, int], Tally] = {}  # like `repelled`, for preferences
        self._declaring: dict[PodInfo, None] = {}  # the pods that can have affinity terms
        self._tallies: dict[Hashable, Tally] = {}
        self._domains: dict[Hashable, dict[str, str]] = {}
        self._indexed_keys: set[str] = set()  # the label keys that selectors have required
        self._pods_by_label: dict[Label, dict[PodInfo, None]] = defaultdict(dict)
        self._tallies_by_label: dict[Label | None, list[Tally]] = {}  # None if they require none
        # The tallies of the last active and the last terminating pod. The next is usually alike.
        self._last_match: dict[bool, tuple[object, list[Tally]]] = {}
        self._log: list[str] = []  # the node of each of the latest changes
        self._version = -1

    def on_namespace(self, event: WatchEvent) -> None:
        """Handle a namespace watch event, because affinity terms can select namespaces by label."""
        namespace = event.object
        assert isinstance(namespace, Namespace)
        self.namespaces[namespace.metadata.name] = namespace.metadata.labels
        if event.type == "DELETED":
            del self.namespaces[namespace.metadata.name]
        self._version, self._last_match = -1, {}

    def place(self, node: str) -> NodeUsage:
        """Return the pods and resource usage of a node, which does not have to exist."""
        return self.places[node]

    def add(self, seen: PodInfo) -> None:
        """Count a pod on its node."""
        pod, node = seen.pod, seen.pod.spec.node_name
        seen.place = usage = self.places[node]
        usage.pods[pod.metadata.uid] = seen
        self.priorities[seen.demands.priority] += 1
        if seen.demands.neighbours:
            self._declaring[seen] = None
        self._index(seen, pod)
        self._shift(node, seen, pod, 1)
        self._changed(node)

    def remove(self, seen: PodInfo, pod: Pod) -> None:
        """Remove a pod from the counts. ``pod`` must be the version that was counted."""
        assert seen.place is not None
        del seen.place.pods[pod.metadata.uid]
        seen.place = None
        self.priorities[seen.demands.priority] -= 1
        self._declaring.pop(seen, None)
        self._shift(pod.spec.node_name, seen, pod, -1)
        self._unindex(seen, pod)
        self._changed(pod.spec.node_name)

    def change(self, old: Pod, new: Pod) -> bool:
        """Handle an update to a bound pod, and return whether it can affect scheduling."""
        before, now, node = old.metadata, new.metadata, new.spec.node_name
        if (before.labels, before.deletion_timestamp) == (now.labels, now.deletion_timestamp):
            return False
        info = self.places[node].pods[now.uid]
        self._count(node, info, old, -1)
        if before.labels != now.labels:
            self._unindex(info, old)
            self._index(info, new)
        self._count(node, info, new, 1)
        self._changed(node)
        return True

    def nominate(self, info: PodInfo, node: str) -> bool:
        """Reserve room for a pod on a node, or on none. Return whether another node is released."""
        uid = info.pod.metadata.uid
        before = self._nominations.get(uid, "")
        if before == node:
            return False
        if before:
            del self._nominations[uid], self.nominated[before][uid]
            if not self.nominated[before]:
                del self.nominated[before]
            self._changed(before)
        if node:
            self._nominations[uid] = node
            self.nominated.setdefault(node, {})[uid] = info
            self._changed(node)
        return bool(before)

    @contextmanager
    def supposing(self, node: str, pods: Sequence[PodInfo], by: int) -> Iterator[None]:
        """Temporarily count pods on a node (``by=1``), or discount pods that are on it (-1).

        The tallies that are read inside the block must already exist.
        """
        for info in pods:
            self._shift(node, info, info.pod, by)
        try:
            yield
        finally:
            for info in pods:
                self._shift(node, info, info.pod, -by)

    def _shift(self, node: str, info: PodInfo, pod: Pod, by: int) -> None:
        """Add a pod to the usage of a node and to the tallies, or subtract it."""
        usage, demands = self.places[node], info.demands
        cpu, memory = demands.scored
        usage.count += by
        usage.cpu += by * cpu
        usage.memory += by * memory
        if demands.asked:
            for name, amount in demands.asked.items():
                usage.taken[name] = usage.taken.get(name, 0) + by * amount
        for port in demands.ports:
            (usage.ports.append if by > 0 else usage.ports.remove)(port)
        if demands.claims:
            for key in claims_of(pod):
                if count := self.claims.pop(key, 0) + by:
                    self.claims[key] = count
        self._count(node, info, pod, by)

    def _count(self, node: str, info: PodInfo, pod: Pod, by: int) -> None:
        """Add a pod to the tallies, or subtract it."""
        if info.demands.neighbours:
            self._declare(node, pod, by)
        meta = pod.metadata
        active, key = meta.deletion_timestamp is None, (meta.labels, meta.namespace)
        last = self._last_match.get(active)
        if last is None or last[0] != key:
            last = self._last_match[active] = key, self._tallies_of(pod)
        for tally in last[1]:
            tally.shift(node, by)

    def _tallies_of(self, pod: Pod) -> list[Tally]:
        """Return the tallies that count a pod."""
        groups = map(self._tallies_by_label.get, (None, *pod.metadata.labels.items()))
        return [tally for group in groups for tally in group or () if tally.wants(pod)]

    # ---- the log of changes

    def _changed(self, node: str) -> None:
        self.state += 1
        self._log.append(node)
        if len(self._log) > MAX_LOG_LENGTH:
            del self._log[: MAX_LOG_LENGTH // 2]

    def changed_since(self, state: int) -> list[str] | None:
        """Return the node of each change since a `state`, or None if it is too long ago."""
        start = len(self._log) - (self.state - state)
        return self._log[start:] if start >= 0 else None

    # ---- the index by label, which keeps the cost per pod independent of other workloads

    def _index(self, info: PodInfo, pod: Pod) -> None:
        for label in pod.metadata.labels.items():
            if label[0] in self._indexed_keys:
                self._pods_by_label[label][info] = None

    def _unindex(self, info: PodInfo, pod: Pod) -> None:
        for label in pod.metadata.labels.items():
            if pods := self._pods_by_label.get(label):
                del pods[info]
                if not pods:
                    del self._pods_by_label[label]

    def _bound(self) -> Iterator[PodInfo]:
        return (info for usage in self.places.values() for info in usage.pods.values())

    def _rarest_label(self, selector: Selector) -> Label | None:
        """Return the least used of the labels that a selector requires, and index them all."""
        required = required_labels(selector)
        if not required.keys() <= self._indexed_keys:
            self._indexed_keys.update(required)
            for info in self._bound():
                self._index(info, info.pod)
        return min(required.items(), key=self._use_of, default=None)

    def _use_of(self, label: Label) -> tuple[int, int]:
        return len(self._tallies_by_label.get(label, ())), len(self._pods_by_label.get(label, ()))

    # ---- tallies

    def refresh(self) -> None:
        """Discard the cached counts if nodes or namespaces have changed, or there are too many."""
        if self._version == self.machines.version and len(self._tallies) < MAX_TALLIES:
            return
        self._version = self.machines.version
        self.epoch += 1
        self._tallies, self._tallies_by_label, self._last_match = {}, {}, {}
        self._domains, self.repelled, self._weighted = {}, {}, {}
        for info in self._declaring:
            self._declare(info.pod.spec.node_name, info.pod, 1)

    def tally(
        self,
        key: Hashable,
        wants: Callable[[Pod], bool],
        nodes: Callable[[], Mapping[str, str]],
        selector: Selector = ANY_POD,
    ) -> Tally:
        """Return the cached counts for a key, computing them on first use.

        Args:
            key: Identifies the pod selector and the topology.
            wants: Returns whether a pod matches, by its labels, namespace and whether it is
                terminating.
            nodes: Returns the domain of each eligible node.
            selector: A selector that every matching pod satisfies.
        """
        found = self._tallies.get(key)
        if found is None:
            found = self._tallies[key] = Tally(wants, nodes())
            label, self._last_match = self._rarest_label(selector), {}
            self._tallies_by_label.setdefault(label, []).append(found)
            for info in self._pods_by_label.get(label, ()) if label else self._bound():
                if wants(info.pod):
                    found.shift(info.pod.spec.node_name, 1)
        return found

    def matching(self, terms: tuple[PodTerm, ...], key: str) -> Tally:
        """Count the pods that match all terms, per topology domain."""

        def wants(pod: Pod) -> bool:
            labels = self.namespaces.get(pod.metadata.namespace, {})
            return all(term.matches(pod, labels) for term in terms)

        return self.tally((terms, key), wants, partial(self.domains, key), terms[0].selector)

    def spreading(self, spread: Spread, pod: Pod, keys: tuple[str, ...]) -> Tally:
        """Count the pods for one of a pod's spread constraints, on nodes that have all ``keys``."""
        namespace, label = pod.metadata.namespace, spread.topology_key
        topology = label, keys, spread.by_affinity, spread.by_taints, demands_of(pod.spec).group

        def domains() -> Mapping[str, str]:
            if topology not in self._domains:
                self._domains[topology] = {
                    m.name: m.labels[label]
                    for m in self.machines.by_name.values()
                    if all(key in m.labels for key in (label, *keys))
                    and spread.includes(pod.spec, m.name, m.labels, m.taints)
                }
            return self._domains[topology]

        def wants(other: Pod) -> bool:
            return spread.counts(other, namespace)

        return self.tally((spread.selector, namespace, topology), wants, domains, spread.selector)

    def domains(self, key: str) -> dict[str, str]:
        """Return a label's value for each node that has the label."""
        if key not in self._domains:
            nodes = self.machines.by_name.values()
            self._domains[key] = {m.name: m.labels[key] for m in nodes if key in m.labels}
        return self._domains[key]

    # ---- the affinity terms of bound pods

    def _declare(self, node: str, pod: Pod, by: int) -> None:
        """Update the counts for a pod's affinity and anti-affinity terms."""
        if self._version != self.machines.version:
            return  # `refresh` recounts them before they are next used
        terms = pod_terms(pod)
        for term in terms.apart:
            self._count_term(self.repelled, term, term.topology_key, node, by)
        required = [(term, HARD_AFFINITY_WEIGHT) for term in terms.near]
        for weighted in (*required, *preferred_terms(pod)):
            self._count_term(self._weighted, weighted, weighted[0].topology_key, node, by)

    def _count_term[K](
        self, tallies: dict[K, Tally], key: K, label: str, node: str, by: int
    ) -> None:
        if node not in self.domains(label):
            return
        if key not in tallies:
            tallies[key] = Tally(lambda pod: False, self.domains(label))
            self.epoch += 1
        tallies[key].shift(node, by)
        if not tallies[key].total:
            del tallies[key]
            self.epoch += 1

    def repelling(self, pod: Pod) -> list[Tally]:
        """Return the counts of the existing pods whose anti-affinity matches this pod."""
        if not self.repelled:
            return []
        labels = self.namespaces.get(pod.metadata.namespace, {})
        return [tally for term, tally in self.repelled.items() if term.matches(pod, labels)]

    def attracting(self, pod: Pod) -> list[tuple[Tally, int]]:
        """Return the counts and weights of the existing pods' preferences that match this pod."""
        labels = self.namespaces.get(pod.metadata.namespace, {})
        weighted = self._weighted.items()
        return [(tally, weight) for (term, weight), tally in weighted if term.matches(pod, labels)]

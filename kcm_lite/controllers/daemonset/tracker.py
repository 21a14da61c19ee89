"""Track which nodes need a DaemonSet's attention, so that a sync can skip the others.

A node is *settled* if it should run a pod and has exactly one, which is available, or if it should
run none and has none. It stays settled until it or one of its pods changes.
"""

from collections.abc import Iterable

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import object_key
from kcm_lite.api.selectors import Selector
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.client.feed import Feed
from kcm_lite.controllers.daemonset.manage import manage, surge_count
from kcm_lite.controllers.daemonset.placement import is_updated, node_should_run, target_node
from kcm_lite.controllers.daemonset.rolling import rolling_update, unavailable_count
from kcm_lite.controllers.daemonset.types import DaemonSetController, PodsByNode, SyncState
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_available, is_pod_terminal
from kcm_lite.reconcile.refmanager import Claim, classify
from kcm_lite.reconcile.trackers import (
    Projection,
    SortedGroups,
    SortedValues,
    adoptable_pods,
    owned_pods,
    should_track,
)


def counted_node(pod: Pod) -> str:
    """Return the name of the node that a pod counts for, or an empty string if there is none."""
    gone = is_pod_terminal(pod) and pod.metadata.deletion_timestamp is not None
    return "" if gone else target_node(pod)


class NodeTracker:
    """The nodes and pods of a DaemonSet with one spec and revision.

    Attributes:
        updated, outdated: The names of the settled nodes with a new or an old pod, in pod order.
        excluded: The names of the settled nodes without a pod, in node order.
        eligible: The number of nodes that should run a pod.
    """

    def __init__(
        self, dsc: DaemonSetController, ds: DaemonSet, selector: Selector, digest: str
    ) -> None:
        self._dsc, self._ds, self._selector, self._digest = dsc, ds, selector, digest
        self._nodes = Projection(
            Feed(dsc.nodes.indexer, NAMESPACE_INDEX, ""),
            lambda node, rank: (rank, node, node_should_run(node, ds).run),
        )
        self._pods = Projection(owned_pods(dsc.pods.indexer, ds), self._placed)
        self._orphans = adoptable_pods(dsc.pods.indexer, ds, selector)
        self._by_node = SortedGroups[Pod]()
        self._settled: dict[str, tuple[SortedValues[str], int]] = {}
        self._unsettled: set[str] = set()
        self.updated, self.outdated = SortedValues[str](), SortedValues[str]()
        self.excluded = SortedValues[str]()
        self.eligible, self._now = 0, dsc.clock.now()

    def _placed(self, pod: Pod, rank: int) -> tuple[str | None, int, Pod]:
        """Return the node that a pod counts for, or None instead if the pod must be released."""
        mine = classify(self._ds, self._selector, pod) is Claim.MINE
        return counted_node(pod) if mine else None, rank, pod

    def is_for(self, ds: DaemonSet, digest: str) -> bool:
        """Whether the tracked results are still valid for this DaemonSet."""
        was, meta = self._ds.metadata, ds.metadata
        before = was.uid, was.annotations, self._ds.spec, self._digest
        return before == (meta.uid, meta.annotations, ds.spec, digest)

    def start_sync(self) -> bool:
        """Catch up with the caches, and return False if the sync must examine everything.

        A sync keeps the nodes that it started with, but reads the pods again before each step.
        """
        removed, added = self._nodes.update()
        for sign, nodes in (-1, removed), (1, added):
            for _, node, run in nodes:
                self.eligible += sign * run
                self._unsettle(node.metadata.name)
        self.read_pods()
        self._orphans.update()
        all_nodes = len(self._nodes.values) == len(self._dsc.nodes.indexer)
        return all_nodes and None not in self._by_node and not self._orphans.values

    def read_pods(self) -> None:
        """Catch up with the pod cache and the clock."""
        removed, added = self._pods.update()
        for name, rank, _ in removed:
            self._by_node.remove(name, rank)
        for name, rank, pod in added:
            self._by_node.add(name, rank, pod)
        for name, _, _ in (*removed, *added):
            if name:
                self._unsettle(name)
        before, self._now = self._now, self._dsc.clock.now()
        if self._now < before:  # the clock was set back, so pods may be unavailable again
            for name in [*self._settled]:
                self._unsettle(name)
        self._unsettled = {name for name in self._unsettled if not self._settle(name)}

    def _unsettle(self, name: str) -> None:
        self._unsettled.add(name)
        if name in self._settled:
            names, rank = self._settled.pop(name)
            names.remove(rank)

    def _settle(self, name: str) -> bool:
        """Record a node as settled if it is, and return whether syncs can skip it."""
        node_pods = self._by_node.get(name)
        if name not in self._nodes.values:
            return node_pods is None
        rank, _, run = self._nodes.values[name]
        if node_pods is None and not run:
            names = self.excluded
        elif node_pods is not None and run and len(node_pods) == 1:
            rank, pod = node_pods.keys[0], node_pods.values[0]
            wait = self._ds.spec.min_ready_seconds
            if not (is_pod_active(pod) and is_pod_available(pod, wait, self._now)):
                return False
            names = self.updated if is_updated(pod, self._ds, self._digest) else self.outdated
        else:
            return False
        names.add(rank, name)
        self._settled[name] = names, rank
        return True

    def unsettled(self, state: SyncState, more: Iterable[str] = ()) -> tuple[SyncState, PodsByNode]:
        """Return the sync's state and pods for only the unsettled nodes, and any ``more``."""
        return self.only(state, [*self._unsettled, *more])

    def only(self, state: SyncState, names: list[str]) -> tuple[SyncState, PodsByNode]:
        """Return the sync's state and pods for only these nodes, in the order of the caches."""
        known, by_node = self._nodes.values, self._by_node
        nodes: list[Node] = [node for _, node, _ in sorted(known[n] for n in names if n in known)]
        occupied = sorted((by_node[name].keys[0], name) for name in names if name in by_node)
        pods = {name: [*by_node[name].values] for _, name in occupied}
        return SyncState(state.ds, nodes, state.digest), pods


def track(
    dsc: DaemonSetController, ds: DaemonSet, selector: Selector, digest: str
) -> NodeTracker | None:
    """Return an up-to-date tracker, or None if this sync must examine every node and pod."""
    if not should_track("daemonset", len(dsc.nodes.indexer)):
        return None
    tracker: NodeTracker | None = dsc._trackers.get(object_key(ds))
    if tracker is None or not tracker.is_for(ds, digest):
        tracker = dsc._trackers[object_key(ds)] = NodeTracker(dsc, ds, selector, digest)
    return tracker if tracker.start_sync() else None


async def manage_tracked(dsc: DaemonSetController, state: SyncState, tracker: NodeTracker) -> None:
    """Do what `manage` does, without visiting the settled nodes."""
    examples = tracker.excluded.values[:3]  # those that the placement decision names
    fit, unfit = len(tracker.updated) + len(tracker.outdated), len(tracker.excluded) - len(examples)
    await manage(dsc, *tracker.unsettled(state, examples), (fit, unfit))


async def roll_tracked(dsc: DaemonSetController, state: SyncState, tracker: NodeTracker) -> None:
    """Do what `rolling_update` does, visiting only the settled nodes that could be next."""
    tracker.read_pods()
    limit = surge_count(state.ds, tracker.eligible) or unavailable_count(state.ds, tracker.eligible)
    following = tracker.outdated.values[: limit or 1]
    omitted = len(tracker.updated) + len(tracker.outdated) - len(following)
    await rolling_update(dsc, *tracker.unsettled(state, following), omitted)

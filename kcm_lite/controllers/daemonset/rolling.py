# Generated from book/kubernetes/21_statefulset_daemonset.ipynb by tools/tangle.py; edit it there.

"""DaemonSet rolling updates: replace old pods within ``maxUnavailable`` or ``maxSurge``.

Without surge, the controller deletes an old pod and creates its replacement in a later sync. With
surge, it creates the new pod first.

See: chapter *StatefulSet and DaemonSet*; upstream ``pkg/controller/daemon/update.go``.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.intstr import get_scaled_value_from_int_or_percent
from kcm_lite.controllers.daemonset.manage import surge_count, sync_nodes
from kcm_lite.controllers.daemonset.placement import is_updated, node_should_run
from kcm_lite.controllers.daemonset.types import DaemonSetController, PodsByNode, SyncState, decide
from kcm_lite.reconcile.podutil import is_pod_available


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-place
class NodePods(NamedTuple):
    """A node's pods during a rolling update.

    Attributes:
        name: The node's name.
        new: The pod from the current template.
        old: The pod from an older template.
        clear: Whether the node has at most one new and one old pod.
    """

    name: str
    new: Pod | None
    old: Pod | None
    clear: bool


def classify_node_pods(name: str, pods: Sequence[Pod], ds: DaemonSet, digest: str) -> NodePods:
    """Classify a node's non-terminating pods as new or old."""
    new: list[Pod] = []
    old: list[Pod] = []
    for pod in pods:
        if pod.metadata.deletion_timestamp is None:
            (new if is_updated(pod, ds, digest) else old).append(pod)
    clear = len(new) <= 1 and len(old) <= 1
    if not clear:
        return NodePods(name, None, None, clear)
    return NodePods(name, new[0] if new else None, old[0] if old else None, clear)


def unavailable_count(ds: DaemonSet, nodes: int) -> int:
    """Resolve ``maxUnavailable`` to the number of nodes that may lack an available pod."""
    rolling = ds.spec.update_strategy.rolling_update
    if rolling is None:
        return 0
    return get_scaled_value_from_int_or_percent(rolling.max_unavailable, nodes, True)


def _record_update(dsc: DaemonSetController, view: SyncState, pod: str, why: str) -> None:
    """Record why an old pod is deleted."""
    decide(dsc, view.ds, "update", f"Pod/{view.ds.metadata.namespace}/{pod}", why)


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-without-surge
def without_surge(
    dsc: DaemonSetController, view: SyncState, places: Sequence[NodePods], limit: int
) -> list[str]:
    """Return the old pods to delete: all unavailable ones, plus others up to the limit."""
    min_ready, now = view.ds.spec.min_ready_seconds, dsc.clock.now()
    unavailable, broken, candidates = 0, list[str](), list[str]()
    for node in places:
        if node.old is None or node.new is not None:
            # A node with no pod or with several counts as unavailable until `manage` fixes it.
            new_pod = node.new if node.old is None else None
            unavailable += new_pod is None or not is_pod_available(new_pod, min_ready, now)
        elif not is_pod_available(node.old, min_ready, now):
            broken.append(node.old.metadata.name)
            unavailable += 1
        else:
            candidates.append(node.old.metadata.name)
    budget = max(0, limit - unavailable)
    for name in broken:
        _record_update(dsc, view, name, "it is outdated and already unavailable")
    for name in candidates[:budget]:
        reason = f"it is outdated; {unavailable} unavailable, maxUnavailable is {limit}"
        _record_update(dsc, view, name, reason)
    return broken + candidates[:budget]


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-with-surge
def with_surge(
    dsc: DaemonSetController,
    view: SyncState,
    places: Sequence[NodePods],
    nodes: dict[str, Node],
    limit: int,
    wanted: int,
) -> tuple[list[str], list[str]]:
    """Return the old pods to delete and the nodes on which to create a surge pod.

    Raises:
        RuntimeError: An old pod's node is gone; the update waits until that pod is collected.
    """
    min_ready, now = view.ds.spec.min_ready_seconds, dsc.clock.now()

    def available(pod: Pod | None) -> bool:
        return pod is not None and is_pod_available(pod, min_ready, now)

    to_delete, ineligible = list[str](), list[str]()
    urgent, candidates = list[str](), list[str]()
    surging, num_available = 0, 0
    for node in places:
        if not node.clear:
            surging += 1
            continue
        num_available += available(node.old or node.new)
        if node.old is None:
            continue
        name = node.old.metadata.name
        if node.new is not None:
            if available(node.new):
                _record_update(dsc, view, name, "its successor is available")
                to_delete.append(name)
            else:
                surging += 1
        elif node.name not in nodes:
            missing = f'node "{node.name}" not found'
            raise RuntimeError(f'couldn\'t get node for nodeName "{node.name}": {missing}')
        elif not node_should_run(nodes[node.name], view.ds).run:
            (ineligible if available(node.old) else to_delete).append(name)
        else:
            # A node whose old pod is already down gets its new pod regardless of the limit.
            (candidates if available(node.old) else urgent).append(node.name)
    # These pods get no successor, so they keep serving until enough other pods are available.
    to_delete += ineligible[: max(0, num_available - wanted)]
    return to_delete, urgent + candidates[: max(0, limit - surging)]


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-rolling-update
async def rolling_update(
    dsc: DaemonSetController, view: SyncState, pods: PodsByNode, omitted: int = 0
) -> None:
    """Perform the next step of a rolling update.

    Args:
        omitted: The number of nodes with an available pod that the tracker has left out.

    Raises:
        ValueError: A limit is neither a number nor a percentage.
        Exception: A pod could not be created or deleted.
    """
    ds, nodes = view.ds, {node.metadata.name: node for node in view.nodes}
    eligible = [name for name, node in nodes.items() if node_should_run(node, ds).run]
    total = len(eligible) + omitted
    max_surge, max_unavailable = surge_count(ds, total), unavailable_count(ds, total)
    if total and not max_surge and not max_unavailable:
        max_unavailable = 1  # otherwise the update could never start
    names = dict.fromkeys([*pods, *eligible])
    node_pods = [classify_node_pods(name, pods.get(name, ()), ds, view.digest) for name in names]
    if max_surge:
        to_delete, to_create = with_surge(dsc, view, node_pods, nodes, max_surge, len(eligible))
    else:
        to_delete, to_create = without_surge(dsc, view, node_pods, max_unavailable), []
    await sync_nodes(dsc, view, to_delete, to_create)

"""DaemonSet rolling updates: replace old pods within ``maxUnavailable`` or ``maxSurge``.

Without surge, the controller deletes an old pod and creates its replacement in a later sync. With
surge, it creates the new pod first. See: upstream ``pkg/controller/daemon/update.go``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.intstr import get_scaled_value_from_int_or_percent
from kcm_lite.controllers.daemonset.manage import surge_count, sync_nodes
from kcm_lite.controllers.daemonset.placement import is_updated, node_should_run
from kcm_lite.controllers.daemonset.types import DaemonSetController, PodsByNode, View, decide
from kcm_lite.reconcile.podutil import is_pod_available


class Place(NamedTuple):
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


def place_of(name: str, pods: Sequence[Pod], ds: DaemonSet, digest: str) -> Place:
    """Classify a node's non-terminating pods as new or old."""
    new: list[Pod] = []
    old: list[Pod] = []
    for pod in pods:
        if pod.metadata.deletion_timestamp is None:
            (new if is_updated(pod, ds, digest) else old).append(pod)
    clear = len(new) <= 1 and len(old) <= 1
    if not clear:
        return Place(name, None, None, clear)
    return Place(name, new[0] if new else None, old[0] if old else None, clear)


async def rolling_update(dsc: DaemonSetController, view: View, pods: PodsByNode) -> None:
    """Perform the next step of a rolling update.

    Raises:
        ValueError: A limit is neither a number nor a percentage.
        Exception: A pod could not be created or deleted.
    """
    ds, nodes = view.ds, {node.metadata.name: node for node in view.nodes}
    wanted = [name for name, node in nodes.items() if node_should_run(node, ds).run]
    surge, away = surge_count(ds, len(wanted)), unavailable_count(ds, len(wanted))
    if wanted and not surge and not away:
        away = 1
    names = dict.fromkeys([*pods, *wanted])
    places = [place_of(name, pods.get(name, ()), ds, view.digest) for name in names]
    if surge:
        leaving, needing = with_surge(dsc, view, places, nodes, surge, len(wanted))
    else:
        leaving, needing = without_surge(dsc, view, places, away), []
    await sync_nodes(dsc, view, leaving, needing)


def unavailable_count(ds: DaemonSet, nodes: int) -> int:
    """Resolve ``maxUnavailable`` to the number of nodes that may lack an available pod."""
    rolling = ds.spec.update_strategy.rolling_update
    if rolling is None:
        return 0
    return get_scaled_value_from_int_or_percent(rolling.max_unavailable, nodes, True)


def without_surge(
    dsc: DaemonSetController, view: View, places: Sequence[Place], limit: int
) -> list[str]:
    """Return the old pods to delete: all unavailable ones, plus others up to the limit."""
    wait, now = view.ds.spec.min_ready_seconds, dsc.clock.now()
    away, broken, candidates = 0, list[str](), list[str]()
    for place in places:
        if place.old is None or place.new is not None:
            alone = place.new if place.old is None else None
            away += alone is None or not is_pod_available(alone, wait, now)
        elif not is_pod_available(place.old, wait, now):
            broken.append(place.old.metadata.name)
            away += 1
        else:
            candidates.append(place.old.metadata.name)
    room = max(0, limit - away)
    for name in broken:
        tell(dsc, view, name, "it is outdated and already unavailable")
    for name in candidates[:room]:
        tell(dsc, view, name, f"it is outdated; {away} unavailable, maxUnavailable is {limit}")
    return broken + candidates[:room]


def with_surge(
    dsc: DaemonSetController,
    view: View,
    places: Sequence[Place],
    nodes: dict[str, Node],
    limit: int,
    wanted: int,
) -> tuple[list[str], list[str]]:
    """Return the old pods to delete and the nodes on which to create a surge pod.

    Raises:
        RuntimeError: An old pod's node is gone; the update waits until that pod is collected.
    """
    wait, now = view.ds.spec.min_ready_seconds, dsc.clock.now()

    def available(pod: Pod | None) -> bool:
        return pod is not None and is_pod_available(pod, wait, now)

    leaving, unwanted = list[str](), list[str]()
    at_once, candidates = list[str](), list[str]()
    both, working = 0, 0
    for place in places:
        if not place.clear:
            both += 1
            continue
        working += available(place.old or place.new)
        if place.old is None:
            continue
        name = place.old.metadata.name
        if place.new is not None:
            if available(place.new):
                tell(dsc, view, name, "its successor is available")
                leaving.append(name)
            else:
                both += 1
        elif place.name not in nodes:
            missing = f'node "{place.name}" not found'
            raise RuntimeError(f'couldn\'t get node for nodeName "{place.name}": {missing}')
        elif not node_should_run(nodes[place.name], view.ds).run:
            (unwanted if available(place.old) else leaving).append(name)
        else:
            (candidates if available(place.old) else at_once).append(place.name)
    leaving += unwanted[: max(0, working - wanted)]
    return leaving, at_once + candidates[: max(0, limit - both)]


def tell(dsc: DaemonSetController, view: View, pod: str, why: str) -> None:
    """Record why an old pod is deleted."""
    decide(dsc, view.ds, "update", f"Pod/{view.ds.metadata.namespace}/{pod}", why)

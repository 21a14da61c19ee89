"""Recreate the nodes of pods exported from a live cluster, to preserve their placement."""

from __future__ import annotations

from collections.abc import Iterable

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object, controller_of, replace
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.input.manifests import Inert
from kcm_lite.sim.nodes.machines import node_object, own_labels
from kcm_lite.sim.nodes.shape import NodeShape


def nodes_of_pods(
    objects: Iterable[Object | Inert], *, least: int, namespace: str, shape: NodeShape
) -> list[Node]:
    """Return a Node for each node name that the exported pods refer to.

    Args:
        objects: The loaded manifests.
        least: The minimum node count. Ignored if DaemonSet pods already identify every node.
        namespace: Used in the node labels.
        shape: The resources, labels and taints of each node.
    """
    pods = [obj for obj in objects if isinstance(obj, Pod) and obj.metadata.uid]
    names = list(dict.fromkeys(pod.spec.node_name for pod in pods if pod.spec.node_name))
    everywhere = any(
        (ref := controller_of(pod)) is not None and ref.kind == DaemonSet.KIND for pod in pods
    )
    if not names:
        return []
    out = []
    for number in range(1, max(len(names), 0 if everywhere else least) + 1):
        node = node_object(number, scenario=namespace, now=START, shape=shape)
        meta = node.metadata
        if number <= len(names):
            name = names[number - 1]
            meta = replace(meta, name=name, labels={**meta.labels, **own_labels(name)})
        out.append(replace(node, metadata=meta))
    return out

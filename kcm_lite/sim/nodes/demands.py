"""A pod's scheduling requirements, computed once per pod template."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from kcm_lite.api.core import PodSpec, Toleration
from kcm_lite.api.memo import by_identity
from kcm_lite.api.scheduling.hostports import HostPort, host_ports
from kcm_lite.api.scheduling.nodeaffinity import NodeDemands, named_nodes, node_demands
from kcm_lite.api.scheduling.resources import _scored_amounts, requested_amounts


class Demands(msgspec.Struct, frozen=True, eq=False):
    """The scheduling requirements in a pod spec.

    Attributes:
        group: A cache key shared by pods with the same tolerations, node selector and node
            affinity.
        tolerations: The pod's tolerations.
        labels: Requirements on the node's labels and name, if any.
        names: The only eligible nodes, if the pod selects nodes by name.
        asked: Resource requests, in millicores for CPU and whole units otherwise.
        ports: The pod's host ports.
        neighbours: Whether the pod has inter-pod affinity, anti-affinity or spread constraints.
        scored: The CPU and memory that the pod counts for when nodes are scored.
        priority: The pod's priority.
    """

    group: bytes
    tolerations: tuple[Toleration, ...]
    labels: NodeDemands | None
    names: tuple[str, ...] | None
    asked: Mapping[str, int]
    ports: tuple[HostPort, ...]
    neighbours: bool
    scored: tuple[int, int] = (0, 0)
    priority: int = 0


@by_identity
def demands_of(spec: PodSpec) -> Demands:
    """Return the scheduling requirements of a pod spec."""
    affinity, spreads = spec.affinity or {}, spec.extra.get("topologySpreadConstraints")
    node = affinity.get("nodeAffinity")
    return Demands(
        msgspec.json.encode((spec.tolerations, spec.node_selector, node)),
        spec.tolerations,
        node_demands(spec),
        named_nodes(spec),
        requested_amounts(spec),
        host_ports(spec),
        bool(spreads or affinity.get("podAffinity") or affinity.get("podAntiAffinity")),
        _scored_amounts(spec),
        spec.priority or 0,
    )


NOTHING = demands_of(PodSpec())
"""The requirements of an unconstrained pod."""

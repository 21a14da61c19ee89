"""A pod's scheduling requirements, computed once per pod template."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import msgspec

from kcm_lite.api._objects.memo import by_identity
from kcm_lite.api._scheduling.hostports import HostPort, host_ports
from kcm_lite.api._scheduling.nodeaffinity import NodeDemands, named_nodes, node_demands
from kcm_lite.api._scheduling.resources import requested_amounts, scored_amounts
from kcm_lite.api.core import PodSpec, Toleration


class _VolumeDemands(NamedTuple):
    """What the current state of a pod's PVCs requires. In place of a set, None allows all nodes.

    Attributes:
        problem: Why the pod cannot run on any node, if that is the case.
        exclusive: The keys of the PVCs that no other pod may be using.
        affinity: The nodes that satisfy the node affinity of the bound volumes.
        bindable: The nodes on which the unbound PVCs can get volumes.
        zones: The nodes that match the zone labels of the bound volumes.
        nodes: The nodes that are in all three sets.
    """

    problem: str
    exclusive: tuple[str, ...]
    affinity: frozenset[str] | None
    bindable: frozenset[str] | None
    zones: frozenset[str] | None
    nodes: frozenset[str] | None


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
        claims: Whether the pod uses PVCs.
        volumes: What those PVCs require. The scheduler sets it in a copy, for one attempt.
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
    claims: bool = False
    volumes: _VolumeDemands | None = None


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
        scored_amounts(spec),
        spec.priority or 0,
        bool(spec.volumes) and any(map(_is_claim, spec.volumes)),
    )


def _is_claim(volume: Mapping[str, object]) -> bool:
    return "persistentVolumeClaim" in volume or "ephemeral" in volume


NOTHING = demands_of(PodSpec())
"""The requirements of an unconstrained pod."""

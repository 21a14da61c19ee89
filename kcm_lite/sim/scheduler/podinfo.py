"""What the scheduler knows about a pod, its requirements and the pods on a node."""

from collections.abc import Mapping
from typing import Protocol

import msgspec

from kcm_lite.api.core import Pod, PodSpec, Toleration
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.scheduling.hostports import HostPort, host_ports
from kcm_lite.api.scheduling.nodeaffinity import NodeDemands, named_nodes, node_demands
from kcm_lite.api.scheduling.resources import requested_amounts, scored_amounts
from kcm_lite.sim.nodes.profile import Behaviour
from kcm_lite.sim.storage.scheduling import VolumeDemands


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
    volumes: VolumeDemands | None = None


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
        any("persistentVolumeClaim" in v or "ephemeral" in v for v in spec.volumes),
    )


NOTHING = demands_of(PodSpec())
"""The requirements of an unconstrained pod."""


class PodInfo(Protocol):
    """The scheduler's part of the record that it shares with the kubelets.

    Attributes:
        pod: The latest observed version.
        index: The pod's position in creation order, starting at 1.
        place: The node on which the pod is counted.
    """

    pod: Pod
    index: int
    behaviour: Behaviour
    demands: Demands
    place: NodeUsage | None


class NodeUsage(msgspec.Struct, eq=False):
    """The pods on a node and the resources that they use.

    Everything but ``pods`` includes the pods that `Occupancy.supposing` adds or removes.

    Attributes:
        pods: The unfinished pods, by UID.
        taken: The sum of their resource requests.
        ports: The host ports that they use.
        count: The number of pods.
        cpu: The millicores that the pods count for in scoring.
        memory: The bytes that the pods count for in scoring.
    """

    pods: dict[str, PodInfo] = {}
    taken: dict[str, int] = {}
    ports: list[HostPort] = []
    count: int = 0
    cpu: int = 0
    memory: int = 0

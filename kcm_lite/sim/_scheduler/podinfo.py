"""What the scheduler knows about a pod and about the pods on a node."""

from __future__ import annotations

from typing import Protocol

from kcm_lite.api._scheduling.hostports import HostPort
from kcm_lite.api.core import Pod
from kcm_lite.sim.nodes.demands import Demands
from kcm_lite.sim.nodes.profile import Behaviour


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


class NodeUsage:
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

    __slots__ = ("count", "cpu", "memory", "pods", "ports", "taken")

    def __init__(self) -> None:
        self.pods: dict[str, PodInfo] = {}
        self.taken: dict[str, int] = {}
        self.ports: list[HostPort] = []
        self.count = self.cpu = self.memory = 0

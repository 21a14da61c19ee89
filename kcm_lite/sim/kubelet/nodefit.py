"""Check that a pod which bypassed the scheduler fits its node, as the kubelet does.

See: upstream ``pkg/kubelet/lifecycle/predicate.go``.
"""

from kcm_lite.api.scheduling.hostports import collide
from kcm_lite.api.scheduling.nodeaffinity import meets
from kcm_lite.api.scheduling.priority import HIGHEST
from kcm_lite.api.scheduling.resources import insufficient
from kcm_lite.sim.kubelet.podstatus import PodState
from kcm_lite.sim.nodes.machines import Machine
from kcm_lite.sim.scheduler.filters import NODE_AFFINITY_MISMATCH
from kcm_lite.sim.scheduler.podinfo import PodInfo

NODE_AFFINITY, OUT_OF = "NodeAffinity", "OutOf"
NODE_PORTS = "NodePorts"
_PORT_TAKEN = "node(s) didn't have free ports for the requested pod ports"


def depends_on_other_pods(reason: str) -> bool:
    """Return whether the reason for a rejection can end when another pod leaves the node."""
    return reason.startswith((OUT_OF, NODE_PORTS))


def port_conflict(state: PodState) -> tuple[str, str] | None:
    """Return the reason and message if a new pod needs a host port that is in use."""
    ports = state.demands.ports
    for other in state.place.pods.values() if ports and state.place else ():
        if other is not state and not _is_rejected(other) and collide(ports, other.demands.ports):
            return NODE_PORTS, f"Predicate {NODE_PORTS} failed: {_PORT_TAKEN}"
    return None


def misfit(state: PodState, machine: Machine) -> tuple[str, str] | None:
    """Return the reason and message if a node lacks a new pod's resources or labels."""
    demands, usage, allocatable = state.demands, state.place, machine.allocatable
    # The kubelet evicts others for a critical pod, and ignores a resource that it does not have.
    if usage is not None and demands.priority <= HIGHEST:
        for name, amount in {"pods": 1, **demands.asked}.items():
            total = usage.count if name == "pods" else usage.taken.get(name, 0)
            if not amount or total <= allocatable.get(name, total):
                continue
            used = sum(_request(p, name) for p in usage.pods.values() if p is not state)
            if any(insufficient({name: amount}, allocatable, {name: used})):
                amounts = f"requested: {amount}, used: {used}, capacity: {allocatable[name]}"
                return OUT_OF + name, f"Node didn't have enough resource: {name}, {amounts}"
    if demands.labels is not None and not meets(demands.labels, machine.name, machine.labels):
        return NODE_AFFINITY, f"Predicate {NODE_AFFINITY} failed: {NODE_AFFINITY_MISMATCH}"
    return None


def _is_rejected(pod: PodInfo) -> bool:
    """Return whether a pod is on its node only because it has not been marked as failed yet."""
    return isinstance(pod, PodState) and pod.rejection is not None


def _request(pod: PodInfo, name: str) -> int:
    if _is_rejected(pod):
        return 0
    return 1 if name == "pods" else pod.demands.asked.get(name, 0)

"""Check that a pod which bypassed the scheduler fits its node, as the kubelet does.

See: upstream ``pkg/kubelet/lifecycle/predicate.go``.
"""

from __future__ import annotations

from kcm_lite.api._scheduling.nodeaffinity import meets
from kcm_lite.api._scheduling.priority import HIGHEST
from kcm_lite.api._scheduling.resources import insufficient
from kcm_lite.sim._kubelet.podstatus import PodState
from kcm_lite.sim._scheduler.filters import NODE_AFFINITY_MISMATCH
from kcm_lite.sim._scheduler.podinfo import PodInfo
from kcm_lite.sim.nodes.machines import Machine

NODE_AFFINITY, OUT_OF = "NodeAffinity", "OutOf"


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


def _request(pod: PodInfo, name: str) -> int:
    if isinstance(pod, PodState) and pod.rejection:  # it has not been marked as failed yet
        return 0
    return 1 if name == "pods" else pod.demands.asked.get(name, 0)

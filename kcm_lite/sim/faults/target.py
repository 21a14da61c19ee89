"""How faults and scenario actions access a cluster, and select and disrupt its pods."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Protocol

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.api.request import Request
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.context import Gates
from kcm_lite.sim.faults.process import ManagerProcess
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.sim.kubelet.kubelet import Kubelets
from kcm_lite.sim.kubelet.podstatus import PodState
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.trace import Trace


class FaultTarget(Protocol):
    """The components of a `kcm_lite.sim.engine.engine.Engine` that faults use."""

    namespace: str
    clock: VirtualClock
    trace: Trace
    server: APIServer
    machines: Machines
    kubelets: Kubelets
    transport: FaultyWire
    manager: ManagerProcess
    gates: Gates

    @property
    def now(self) -> float:
        """Seconds since the start."""


CHAOS = "chaos"
"""The user agent with which ``podChaos`` deletes and evicts pods."""


def matching_pods(
    cluster: FaultTarget, selector: Mapping[str, str], namespace: str = ""
) -> Iterator[PodState]:
    """Yield the pods with these labels in creation order, by default in the cluster's namespace."""
    where = namespace or cluster.namespace
    for state in cluster.kubelets.pods.values():
        meta = state.pod.metadata
        if meta.namespace == where and selector.items() <= meta.labels.items():
            yield state


def running_pods(
    cluster: FaultTarget, selector: Mapping[str, str], namespace: str = ""
) -> Iterator[PodState]:
    """Yield the matching pods that are running and not terminating."""
    for state in matching_pods(cluster, selector, namespace):
        if state.started is not None and not state.done and not state.deleting:
            yield state


def evict(
    cluster: FaultTarget, seen: PodState, agent: str = "user", options: DeleteOptions | None = None
) -> None:
    """Evict a pod.

    Raises:
        StatusError: The eviction is rejected, for example because of a PodDisruptionBudget.
    """
    meta = seen.pod.metadata
    cluster.server.handle(
        Request(
            verb="create",
            type=Pod,
            namespace=meta.namespace,
            name=meta.name,
            subresource="eviction",
            agent=agent,
            options=options,
        )
    )


def disrupt_pod(cluster: FaultTarget, seen: PodState, effect: str) -> None:
    """Apply a ``podChaos`` effect to a pod."""
    meta = seen.pod.metadata
    match effect:
        case "fail":
            cluster.kubelets.set_phase(seen, "Failed", reason="Chaos")
        case "notReady":
            cluster.kubelets.set_ready(seen, False)
        case "delete":
            cluster.server.delete(Pod, meta.namespace, meta.name, agent=CHAOS)
        case _:
            with suppress(StatusError):
                evict(cluster, seen, CHAOS)

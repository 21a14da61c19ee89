"""The interface through which faults access a cluster."""

from __future__ import annotations

from typing import Protocol

from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock
from kcm_lite.sim.faults.process import ManagerProcess
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.sim.nodes.kubelet import Kubelets
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.trace import Trace


class Parts(Protocol):
    """The components of a `kcm_lite.sim.cluster.Cluster` that faults use."""

    namespace: str
    clock: VirtualClock
    trace: Trace
    server: APIServer
    machines: Machines
    kubelets: Kubelets
    transport: FaultyWire
    manager: ManagerProcess

    @property
    def now(self) -> float:
        """Seconds since the start."""

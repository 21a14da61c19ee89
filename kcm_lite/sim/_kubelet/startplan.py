"""What follows from a pod's spec and settings when it starts, computed once per pod template."""

from __future__ import annotations

from math import inf
from typing import NamedTuple

from kcm_lite.api.core import PodSpec
from kcm_lite.sim._kubelet import probes
from kcm_lite.sim._kubelet.config import Reference, references
from kcm_lite.sim._kubelet.containers import (
    ScheduledExit,
    exit_of,
    init_exit_of,
    is_scripted,
    is_sidecar,
    scheduled_exits,
)
from kcm_lite.sim.nodes.profile import Behaviour, Exit


class StartPlan(NamedTuple):
    """The lifecycle of a pod whose containers start together. Times count from that start."""

    spec: PodSpec
    behaviour: Behaviour
    needs_runtime: bool
    references: tuple[Reference, ...]
    ready_after: float
    exits: list[ScheduledExit]

    @classmethod
    def of(cls, spec: PodSpec, behaviour: Behaviour, version: int) -> StartPlan:
        """Compute a pod's plan under a version of the scenario format."""
        individually = needs_runtime(spec, behaviour, version)
        ready, exits = pod_ready_time(spec, behaviour), scheduled_exits(spec, behaviour, 0.0)
        return cls(spec, behaviour, individually, references(spec), ready, exits)

    def is_for(self, spec: PodSpec, behaviour: Behaviour) -> bool:
        """Return whether another pod has the same plan. Pods of one template share these parts."""
        own = self.spec
        return (
            spec.containers is own.containers
            and spec.init_containers is own.init_containers
            and spec.volumes is own.volumes
            and spec.restart_policy == own.restart_policy
            and (behaviour is self.behaviour or behaviour == self.behaviour)
        )


def pod_ready_time(spec: PodSpec, behaviour: Behaviour) -> float:
    """Return the seconds until a pod that has just started is ready, which can be infinite."""
    if behaviour.never_ready:
        return inf
    responds, bare = behaviour.ready_after, behaviour.bare_ready_after
    return probes.slowest_ready_time(spec.containers, responds, bare)


def needs_runtime(spec: PodSpec, behaviour: Behaviour, version: int) -> bool:
    """Return whether any container has to wait, takes time to initialize, or restarts."""
    if behaviour.never_pull or probes.fatal_probe(spec, behaviour.ready_after):
        return True
    for container in spec.init_containers:
        instant = None if is_sidecar(container) else Exit(after=0.0)
        if init_exit_of(container, behaviour) != instant or probes.has_probes(container):
            return True
    for container in spec.containers:
        end, policy = exit_of(container, behaviour), container.restart_policy or spec.restart_policy
        restarts = end and (policy == "Always" or (policy == "OnFailure" and end.code))
        if restarts and (version > 1 or not is_scripted(container, behaviour)):
            return True
    return False

"""Released names of the simulated kubelets that the package no longer uses."""

from typing import NamedTuple

from kcm_lite.api.core import PodSpec
from kcm_lite.sim._kubelet.containers import exit_of
from kcm_lite.sim._kubelet.probes import ready_time
from kcm_lite.sim.nodes.profile import Behaviour, Exit


class Ending(NamedTuple):
    """A group of containers that exit together. Groups sort by exit time."""

    due: float
    names: tuple[str, ...]
    exit: Exit


def endings(spec: PodSpec, behaviour: Behaviour, start: float) -> list[Ending]:
    """Return the scheduled exits of a pod's containers, given their start time."""
    together: dict[Exit, list[str]] = {}
    for container in spec.containers:
        if (end := exit_of(container, behaviour, spec, 1)) is not None:
            together.setdefault(end, []).append(container.name)
    return sorted(Ending(start + end.after, tuple(names), end) for end, names in together.items())


def ready_delay(spec: PodSpec, alone: float) -> float:
    """Return the seconds until a pod is ready, if its application responds after ``alone``."""
    return max((ready_time(c, alone, alone) for c in spec.containers), default=alone)

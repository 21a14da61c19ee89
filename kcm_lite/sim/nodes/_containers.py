"""Determine whether and when each container of a pod exits."""

from __future__ import annotations

import re
from typing import NamedTuple

from kcm_lite.api.core import Container, PodSpec
from kcm_lite.sim.nodes.profile import Behaviour, Exit

SIDECAR_NAME = re.compile(
    r"(?:^|[^a-z])(?:proxy|sidecar|envoy|agent|exporter|collector|tunnel|daprd|fluentd?|filebeat|"
    r"promtail|vector|shipper)(?:[^a-z]|$)"
)
"""Matches the names of typical sidecars, which run until they are terminated."""


class ScheduledExit(NamedTuple):
    """A group of containers that exit together. Groups sort by exit time."""

    due: float
    names: tuple[str, ...]
    exit: Exit


def scheduled_exits(spec: PodSpec, behaviour: Behaviour, start: float) -> list[ScheduledExit]:
    """Return the scheduled exits of a pod's containers, given their start time."""
    together: dict[Exit, list[str]] = {}
    for container in spec.containers:
        end = behaviour.exits.get(container.name, behaviour.exit)
        if end is not None:
            together.setdefault(end, []).append(container.name)
    return sorted(
        ScheduledExit(start + end.after, tuple(names), end) for end, names in together.items()
    )


def is_sidecar(container: Container) -> bool:
    """Return whether an init container is a native sidecar, which runs alongside the others."""
    return container.restart_policy == "Always"


def helpers(spec: PodSpec) -> tuple[str, ...]:
    """Return the containers that look like sidecars, based on their names or images.

    If every container looks like a sidecar, the result is empty.
    """
    found = tuple(c.name for c in spec.containers if _looks_like_sidecar(c))
    return found if len(found) < len(spec.containers) else ()


def _looks_like_sidecar(container: Container) -> bool:
    image = container.image.rpartition("/")[2].partition(":")[0]
    return any(SIDECAR_NAME.search(text.lower()) for text in (container.name, image))

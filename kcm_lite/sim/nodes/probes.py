"""Probes: when they find a pod ready, and which of them never lets it get there.

See: upstream ``pkg/kubelet/prober`` (worker.go).
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from kcm_lite.api.core import Container, PodSpec
from kcm_lite.api.memo import by_identity

PERIOD = 10  # seconds between two probes, unless the probe says otherwise
WAYS = ("exec", "grpc", "httpGet", "tcpSocket")  # in which a probe can ask


def ready_delay(spec: PodSpec, alone: float) -> float:
    """Return the seconds from the start until a pod is ready.

    Args:
        spec: Whose probes count.
        alone: After how many seconds the program can answer.
    """
    return _slowest(spec.containers, alone)


@by_identity  # pods of one template share their containers, on whichever node they are
def _slowest(containers: tuple[Container, ...], alone: float) -> float:
    return max((_probed(c.extra, alone) for c in containers), default=alone)


def _probed(container: Mapping[str, Any], alone: float) -> float:
    """Return when the probes of a container have found it ready."""
    started = container.get("startupProbe")
    if started is not None:
        alone = _found(started, alone)
    probe = container.get("readinessProbe")
    if probe is None:
        return alone
    if started is not None and alone >= _number(probe, "initialDelaySeconds", 0):
        return alone + _repeats(probe)  # the kubelet asks at once when the container has started
    return _found(probe, alone)


def _found(probe: Mapping[str, Any], when: float) -> float:
    """Return when a probe succeeds that could from ``when`` on: it asks only every period."""
    period = _period(probe)
    earliest = max(when, _number(probe, "initialDelaySeconds", 0))
    return math.ceil(earliest / period) * period + _repeats(probe)


def _repeats(probe: Mapping[str, Any]) -> float:
    """Return how long further successes take, if one is not enough."""
    period = _period(probe)
    return max(_number(probe, "successThreshold", 1) - 1, 0) * period


def _number(probe: Mapping[str, Any], key: str, default: int) -> int:
    value = probe.get(key)
    return value if isinstance(value, int) else default


def _period(probe: Mapping[str, Any]) -> int:
    return _number(probe, "periodSeconds", PERIOD) or PERIOD


@by_identity
def impatience(spec: PodSpec, alone: float) -> str:
    """Say which probe ends a container before its program can answer, each time anew; or nothing.

    A liveness probe does so only if it asks the same as the readiness probe: of another one nobody
    knows when it succeeds.

    Args:
        spec: Whose probes count.
        alone: After how many seconds the program can answer.
    """
    for container in spec.containers:
        startup, liveness = (
            container.extra.get(f"{kind}Probe") for kind in ("startup", "liveness")
        )
        name, probe = ("startup", startup) if startup else ("liveness", liveness)
        if not probe or (not startup and not _same(probe, container.extra.get("readinessProbe"))):
            continue
        patience = (_number(probe, "failureThreshold", 3) or 3) * _period(probe)
        patience += _number(probe, "initialDelaySeconds", 0)
        if alone > patience:
            return (
                f"the {name} probe of {container.name} gives up after {patience} s, "
                f"and it answers after {alone:g} s"
            )
    return ""


def _same(probe: Mapping[str, Any], other: Mapping[str, Any] | None) -> bool:
    """Whether two probes ask the same."""
    return other is not None and all(probe.get(way) == other.get(way) for way in WAYS)

"""Compute when a pod's probes succeed, and detect probes that keep it from becoming ready.

See: upstream ``pkg/kubelet/prober`` (worker.go).
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from kcm_lite.api.core import Container, PodSpec
from kcm_lite.api.memo import by_identity

PERIOD = 10  # the default periodSeconds
PROBE_HANDLERS = ("exec", "grpc", "httpGet", "tcpSocket")  # probe handlers


def ready_delay(spec: PodSpec, alone: float) -> float:
    """Return the seconds from a pod's start until it becomes ready.

    Args:
        spec: The pod spec that defines the probes.
        alone: Seconds until the application can respond to probes.
    """
    return _slowest(spec.containers, alone)


@by_identity  # pods of one template share their containers, even across nodes
def _slowest(containers: tuple[Container, ...], alone: float) -> float:
    return max((_container_ready_time(c.extra, alone) for c in containers), default=alone)


def _container_ready_time(container: Mapping[str, Any], alone: float) -> float:
    """Return the time at which a container passes its startup and readiness probes."""
    started = container.get("startupProbe")
    if started is not None:
        alone = _probe_pass_time(started, alone)
    probe = container.get("readinessProbe")
    if probe is None:
        return alone
    if started is not None and alone >= _number(probe, "initialDelaySeconds", 0):
        return alone + _success_threshold_delay(
            probe
        )  # readiness is probed as soon as the startup probe passes
    return _probe_pass_time(probe, alone)


def _probe_pass_time(probe: Mapping[str, Any], when: float) -> float:
    """Return when a periodic probe passes, if the application responds from ``when`` on."""
    period = _period(probe)
    earliest = max(when, _number(probe, "initialDelaySeconds", 0))
    return math.ceil(earliest / period) * period + _success_threshold_delay(probe)


def _success_threshold_delay(probe: Mapping[str, Any]) -> float:
    """Return the extra time needed to reach ``successThreshold``."""
    period = _period(probe)
    return max(_number(probe, "successThreshold", 1) - 1, 0) * period


def _number(probe: Mapping[str, Any], key: str, default: int) -> int:
    value = probe.get(key)
    return value if isinstance(value, int) else default


def _period(probe: Mapping[str, Any]) -> int:
    return _number(probe, "periodSeconds", PERIOD) or PERIOD


@by_identity
def fatal_probe(spec: PodSpec, alone: float) -> str:
    """Describe a probe that always kills its container during startup, or return an empty string.

    A liveness probe is considered only if it has the same handler as the readiness probe, because
    there is no way to know when a different handler would succeed.

    Args:
        spec: The pod spec that defines the probes.
        alone: Seconds until the application can respond to probes.
    """
    for container in spec.containers:
        startup, liveness = (
            container.extra.get(f"{kind}Probe") for kind in ("startup", "liveness")
        )
        name, probe = ("startup", startup) if startup else ("liveness", liveness)
        if not probe or (
            not startup and not _same_handler(probe, container.extra.get("readinessProbe"))
        ):
            continue
        patience = (_number(probe, "failureThreshold", 3) or 3) * _period(probe)
        patience += _number(probe, "initialDelaySeconds", 0)
        if alone > patience:
            return (
                f"the {name} probe of {container.name} gives up after {patience} s, "
                f"but the container needs {alone:g} s to respond"
            )
    return ""


def _same_handler(probe: Mapping[str, Any], other: Mapping[str, Any] | None) -> bool:
    """Return whether two probes have the same handler."""
    return other is not None and all(probe.get(way) == other.get(way) for way in PROBE_HANDLERS)

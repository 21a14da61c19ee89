"""Validate probes and lifecycle hooks.

See: kubernetes ``pkg/apis/core/validation`` (``validateProbe``, ``validateLifecycle``).
"""

from __future__ import annotations

import re

from kcm_lite.api.core import Handler, HTTPGetAction, Lifecycle, Parts, Probe
from kcm_lite.api.validation.content import is_valid_port_name, is_valid_port_num, regex_message
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import NEGATIVE, all_invalid

SCHEMES = ("HTTP", "HTTPS")
_HEADER, _HEADER_MESSAGE = (
    "[-A-Za-z0-9]+",
    "a valid HTTP header must consist of alphanumeric characters or '-'",
)


def validate_port(port: int | str, path: str) -> Causes:
    """Check a port number or port name."""
    rule = is_valid_port_name(port) if isinstance(port, str) else is_valid_port_num(port)
    return all_invalid(path, port, rule)


def _validate_http(action: HTTPGetAction, path: str) -> Causes:
    causes = validate_port(action.port, f"{path}.port")
    scheme = action.scheme or "HTTP"
    if scheme not in SCHEMES:
        causes.append(not_supported(f"{path}.scheme", scheme, SCHEMES))
    for header in action.http_headers:
        if not re.fullmatch(_HEADER, header.name):
            detail = regex_message(_HEADER_MESSAGE, _HEADER, "X-Header-Name")
            causes.append(invalid(f"{path}.httpHeaders", header.name, detail))
    return causes


def validate_handler(handler: Handler, grace: int | None, path: str) -> Causes:
    """Check a probe or hook handler, which must specify exactly one action."""
    found: list[tuple[str, Causes]] = []
    if handler.exec is not None:
        command = [] if handler.exec.command else [required(f"{path}.exec.command")]
        found.append(("exec", command))
    if handler.http_get is not None:
        found.append(("httpGet", _validate_http(handler.http_get, f"{path}.httpGet")))
    for action, name in ((handler.tcp_socket, "tcpSocket"), (handler.grpc, "grpc")):
        if action is not None:
            found.append((name, validate_port(action.port, f"{path}.{name}.port")))
    if handler.sleep is not None:
        seconds, wrong = handler.sleep.seconds, Causes()
        if grace is not None and not 0 <= seconds <= grace:
            detail = f"must be non-negative and less than terminationGracePeriodSeconds ({grace})"
            wrong.append(invalid(f"{path}.sleep", seconds, detail))
        found.append(("sleep", wrong))
    if not found:
        return [required(path, "must specify a handler type")]
    more = [
        forbidden(f"{path}.{name}", "may not specify more than 1 handler type")
        for name, _ in found[1:]
    ]
    return found[0][1] + more


def _validate_probe(probe: Probe, grace: int | None, path: str) -> Causes:
    causes = validate_handler(probe, grace, path)
    for value, field in (
        (probe.initial_delay_seconds, "initialDelaySeconds"),
        (probe.timeout_seconds, "timeoutSeconds"),
        (probe.period_seconds, "periodSeconds"),
        (probe.success_threshold, "successThreshold"),
        (probe.failure_threshold, "failureThreshold"),
    ):
        if value < 0:
            causes.append(invalid(f"{path}.{field}", value, NEGATIVE))
    own = probe.termination_grace_period_seconds
    if own is not None and own <= 0:
        detail = "must be greater than 0"
        causes.append(invalid(f"{path}.terminationGracePeriodSeconds", own, detail))
    return causes


def _validate_lifecycle(lifecycle: Lifecycle, grace: int | None, path: str) -> Causes:
    causes: Causes = []
    for hook, name in ((lifecycle.post_start, "postStart"), (lifecycle.pre_stop, "preStop")):
        if hook is not None:
            causes += validate_handler(hook, grace, f"{path}.{name}")
    return causes


def validate_probes(parts: Parts, grace: int | None, path: str) -> Causes:
    """Check the lifecycle hooks and probes of an app container or sidecar.

    Args:
        grace: The pod's termination grace period in seconds.
    """
    causes: Causes = []
    if parts.lifecycle is not None:
        causes += _validate_lifecycle(parts.lifecycle, grace, f"{path}.lifecycle")
    for probe, name in _probes(parts):
        if probe is None:
            continue
        causes += _validate_probe(probe, grace, f"{path}.{name}")
        if name == "readinessProbe":
            own = probe.termination_grace_period_seconds
            if own is not None:
                where = f"{path}.{name}.terminationGracePeriodSeconds"
                causes.append(invalid(where, own, "must not be set for readinessProbes"))
        elif probe.success_threshold not in (0, 1):  # 0 defaults to 1
            where = f"{path}.{name}.successThreshold"
            causes.append(invalid(where, probe.success_threshold, "must be 1"))
    return causes


def refuse_probes(parts: Parts, path: str) -> Causes:
    """Reject lifecycle hooks and probes on an init container that is not a sidecar."""
    detail = "may not be set for init containers without restartPolicy=Always"
    found = ((parts.lifecycle, "lifecycle"), *_probes(parts))
    return [forbidden(f"{path}.{name}", detail) for part, name in found if part is not None]


def _probes(parts: Parts) -> tuple[tuple[Probe | None, str], ...]:
    return (
        (parts.liveness_probe, "livenessProbe"),
        (parts.readiness_probe, "readinessProbe"),
        (parts.startup_probe, "startupProbe"),
    )

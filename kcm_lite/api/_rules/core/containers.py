"""Validate the containers in pods and pod templates, with their probes and lifecycle hooks.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

import re

from kcm_lite.api._codec.scalars import DecodeError
from kcm_lite.api._codec.serial import convert
from kcm_lite.api._rules.core.env import validate_divisor, validate_env, validate_env_from
from kcm_lite.api._rules.core.resources import validate_requirements, whole_pages
from kcm_lite.api._rules.core.security import (
    WINDOWS_OPTIONS,
    validate_container_security,
    validate_ids,
)
from kcm_lite.api._rules.core.volumes import NO_VOLUMES, Volumes, validate_mounts
from kcm_lite.api._rules.formats import (
    PROTOCOLS,
    validate_enum,
    validate_first_use,
    validate_port,
    validate_required,
)
from kcm_lite.api._rules.notation import LABEL, Rule, enum, needs, unique, when
from kcm_lite.api.core import (
    Container,
    ContainerPort,
    Handler,
    HTTPGetAction,
    Lifecycle,
    Parts,
    PodSpec,
    Probe,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_valid_port_name, regex_message
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    forbidden,
    invalid,
    one_of,
    required,
)
from kcm_lite.api.validation.meta import all_invalid, nonnegative

PULL_POLICIES = ("Always", "IfNotPresent", "Never")
MESSAGE_POLICIES = ("File", "FallbackToLogsOnError")
RESTART_POLICIES = ("Always", "Never", "OnFailure")


def validate_ports(ports: tuple[ContainerPort, ...], path: str) -> Causes:
    """Check the ports of one container."""
    causes: Causes = []
    names: set[str] = set()
    for i, port in enumerate(ports):
        at = f"{path}[{i}]"
        if port.name:
            messages = is_valid_port_name(port.name)
            causes += all_invalid(f"{at}.name", port.name, messages)
            if not messages and port.name in names:
                causes.append(duplicate(f"{at}.name", port.name))
            names.add(port.name)
        if port.container_port == 0:
            causes.append(required(f"{at}.containerPort"))
        else:
            causes += validate_port(port.container_port, f"{at}.containerPort")
        if port.host_port != 0:
            causes += validate_port(port.host_port, f"{at}.hostPort")
        causes += one_of(port.protocol, PROTOCOLS, f"{at}.protocol")
    return causes


def validate_container(container: Container, parts: Parts, volumes: Volumes, path: str) -> Causes:
    """Check the fields that app, init and ephemeral containers have in common."""
    causes = validate_required(container.name, is_dns1123_label, f"{path}.name")
    if not container.image:
        causes.append(required(f"{path}.image"))
    policy = container.termination_message_policy
    causes += one_of(policy, MESSAGE_POLICIES, f"{path}.terminationMessagePolicy")
    causes += validate_ports(container.ports, f"{path}.ports")
    causes += each(parts.env, validate_env, f"{path}.env")
    causes += validate_env_from(parts.env_from, f"{path}.envFrom")
    context = container.extra.get("securityContext") or {}
    causes += validate_mounts(parts, volumes, context.get("privileged") is True, path)
    causes += one_of(container.image_pull_policy, PULL_POLICIES, f"{path}.imagePullPolicy")
    causes += validate_requirements(container.resources, f"{path}.resources")
    if context:
        causes += validate_ids(context, f"{path}.securityContext")
        causes += validate_container_security(context, f"{path}.securityContext")
    return causes


def _host_port_conflicts(containers: tuple[Container, ...], path: str) -> Causes:
    causes: Causes = []
    taken: set[str] = set()
    for i, container in enumerate(containers):
        for j, port in enumerate(container.ports):
            if port.host_port != 0:
                name = f"{port.protocol}/{port.host_ip}/{port.host_port}"
                causes += validate_first_use(name, taken, f"{path}[{i}].ports[{j}].hostPort")
    return causes


def validate_containers(
    containers: tuple[Container, ...],
    path: str,
    volumes: Volumes = NO_VOLUMES,
    grace: int | None = None,
) -> Causes:
    """Check a pod's app containers.

    Args:
        containers: The containers.
        path: The field path to use in errors.
        volumes: The volumes that the containers can mount.
        grace: The pod's termination grace period in seconds.
    """
    if not containers:
        return [required(path)]
    causes: Causes = []
    names: set[str] = set()
    for i, container in enumerate(containers):
        at = f"{path}[{i}]"
        parts = parts_of(container, at)
        causes += validate_container(container, parts, volumes, at)
        causes += validate_first_use(container.name, names, f"{at}.name")
        causes += validate_probes(parts, grace, at)
        causes += validate_enum(container.restart_policy, RESTART_POLICIES, f"{at}.restartPolicy")
    return causes + _host_port_conflicts(containers, path)


def validate_init_containers(spec: PodSpec, path: str, volumes: Volumes = NO_VOLUMES) -> Causes:
    """Check a pod's init containers."""
    causes: Causes = []
    names = {container.name for container in spec.containers}
    for i, container in enumerate(spec.init_containers):
        at = f"{path}[{i}]"
        parts = parts_of(container, at)
        causes += validate_container(container, parts, volumes, at)
        causes += validate_enum(container.restart_policy, RESTART_POLICIES, f"{at}.restartPolicy")
        if container.name in names:
            causes.append(duplicate(f"{at}.name", container.name))
        elif container.name:
            names.add(container.name)
        causes += _host_port_conflicts((container,), path)
        if container.restart_policy == "Always":
            causes += validate_probes(parts, spec.termination_grace_period_seconds, at)
        else:
            causes += refuse_probes(parts, at)
    return causes


def validate_image_of_pod(container: Container, path: str) -> Causes:
    """Reject whitespace around an image name. This applies to pods but not to templates."""
    if container.image == container.image.strip():
        return []
    detail = "must not have leading or trailing whitespace"
    return [invalid(f"{path}.image", container.image, detail)]


_NOTHING = Parts()


def parts_of(container: Container, path: str) -> Parts:
    """Decode a container's raw fields.

    Raises:
        DecodeError: A field has a value of the wrong type.
    """
    if not container.extra:
        return _NOTHING
    try:
        return convert(container.extra, Parts)
    except DecodeError as error:
        raise error.inside(path) from None


CONTAINER: Rule = (
    when(
        lambda container: container.get("restartPolicyRules"),
        needs("restartPolicy", "must specify restartPolicy when restart rules are used"),
    ),
    {
        "env": [{"valueFrom": {"resourceFieldRef": validate_divisor}}],
        "resources": {
            "claims": (unique(), [{"request": LABEL}]),
            "limits": whole_pages,
            "requests": whole_pages,
        },
        "restartPolicyRules": [
            {
                "action!": enum("Restart", "RestartAllContainers"),
                "exitCodes!": {"operator!": enum("In", "NotIn")},
            }
        ],
        "securityContext": WINDOWS_OPTIONS,
    },
)


# --- probes and lifecycle hooks ------------------------------------------------------------------


SCHEMES = ("HTTP", "HTTPS")
_HEADER, _HEADER_MESSAGE = (
    "[-A-Za-z0-9]+",
    "a valid HTTP header must consist of alphanumeric characters or '-'",
)


def _validate_http(action: HTTPGetAction, path: str) -> Causes:
    causes = validate_port(action.port, f"{path}.port")
    scheme = action.scheme or "HTTP"
    causes += validate_enum(scheme, SCHEMES, f"{path}.scheme")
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
    causes += nonnegative(probe.initial_delay_seconds, f"{path}.initialDelaySeconds")
    causes += nonnegative(probe.timeout_seconds, f"{path}.timeoutSeconds")
    causes += nonnegative(probe.period_seconds, f"{path}.periodSeconds")
    causes += nonnegative(probe.success_threshold, f"{path}.successThreshold")
    causes += nonnegative(probe.failure_threshold, f"{path}.failureThreshold")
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

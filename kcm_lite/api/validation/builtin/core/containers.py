"""Validate the containers in pods and pod templates, with their probes and lifecycle hooks.

See: kubernetes ``pkg/apis/core/validation``.
"""

import re

from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Container, ContainerPort, Handler, Header, Parts, PodSpec
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.validation.builtin.core.env import (
    validate_divisor,
    validate_env,
    validate_env_from,
)
from kcm_lite.api.validation.builtin.core.resources import validate_requirements, whole_pages
from kcm_lite.api.validation.builtin.core.security import CONTAINER_SECURITY, WINDOWS_OPTIONS
from kcm_lite.api.validation.builtin.core.volumes import NO_VOLUMES, Volumes, validate_mounts
from kcm_lite.api.validation.builtin.formats import (
    PROTOCOLS,
    indexed,
    validate_enum,
    validate_first_use,
    validate_port,
    validate_required,
)
from kcm_lite.api.validation.builtin.notation import (
    ANY,
    GREATER_THAN_0,
    LABEL,
    Errors,
    Rule,
    between,
    check,
    enum,
    never,
    reject,
    require,
    set_fields,
    unique,
    when,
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
    for port, at in indexed(ports, path):
        if port.name:
            messages = is_valid_port_name(port.name)
            causes += all_invalid(f"{at}.name", port.name, messages)
            if not messages and port.name in names:
                causes.append(duplicate(f"{at}.name", port.name))
            names.add(port.name)
        number, where = port.container_port, f"{at}.containerPort"
        causes += validate_port(number, where) if number else [required(where)]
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
    context = container.extra.get("securityContext") or {}
    if parts is not _NOTHING:
        causes += each(parts.env, validate_env, f"{path}.env")
        causes += validate_env_from(parts.env_from, f"{path}.envFrom")
        causes += validate_mounts(parts, volumes, context.get("privileged") is True, path)
    causes += one_of(container.image_pull_policy, PULL_POLICIES, f"{path}.imagePullPolicy")
    causes += validate_requirements(container.resources, f"{path}.resources")
    if context:
        causes += check(CONTAINER_SECURITY, context, f"{path}.securityContext")
    return causes


def _host_port_conflicts(containers: tuple[Container, ...], path: str) -> Errors:
    taken: set[str] = set()
    for i, container in enumerate(containers):
        for j, port in enumerate(container.ports):
            if port.host_port != 0:
                name = f"{port.protocol}/{port.host_ip}/{port.host_port}"
                yield from validate_first_use(name, taken, f"{path}[{i}].ports[{j}].hostPort")


def validate_containers(
    containers: tuple[Container, ...],
    path: str,
    volumes: Volumes = NO_VOLUMES,
    grace: int | None = None,
) -> Causes:
    """Check a pod's app containers.

    Args:
        volumes: The volumes that the containers can mount.
        grace: The pod's termination grace period in seconds.
    """
    if not containers:
        return [required(path)]
    causes: Causes = []
    names: set[str] = set()
    for container, at in indexed(containers, path):
        parts = parts_of(container, at)
        causes += validate_container(container, parts, volumes, at)
        causes += validate_first_use(container.name, names, f"{at}.name")
        causes += validate_probes(parts, grace, at)
        causes += validate_enum(container.restart_policy, RESTART_POLICIES, f"{at}.restartPolicy")
    return [*causes, *_host_port_conflicts(containers, path)]


def validate_init_containers(spec: PodSpec, path: str, volumes: Volumes = NO_VOLUMES) -> Causes:
    """Check a pod's init containers."""
    causes: Causes = []
    names = {container.name for container in spec.containers}
    for container, at in indexed(spec.init_containers, path):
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
        {"restartPolicy": require("must specify restartPolicy when restart rules are used")},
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
_HEADER = "[-A-Za-z0-9]+"
_HEADER_MESSAGE = "a valid HTTP header must consist of alphanumeric characters or '-'"


def _validate_headers(headers: tuple[Header, ...], path: str) -> Errors:
    for header in headers:
        if not re.fullmatch(_HEADER, header.name):
            detail = regex_message(_HEADER_MESSAGE, _HEADER, "X-Header-Name")
            yield invalid(path, header.name, detail)


_ACTIONS: dict[str, Rule] = {
    "exec": {"command!": ANY},
    "httpGet": {
        "port": validate_port,
        "scheme": when(bool, enum(*SCHEMES)),
        "httpHeaders": _validate_headers,
    },
    "tcpSocket": {"port": validate_port},
    "grpc": {"port": validate_port},
}
_TIMING = ("initialDelaySeconds", "timeoutSeconds", "periodSeconds")
_PROBE: Rule = {
    **dict.fromkeys((*_TIMING, "successThreshold", "failureThreshold"), nonnegative),
    "terminationGracePeriodSeconds": GREATER_THAN_0,
}
_ONE_SUCCESS: Rule = {"successThreshold": between(0, 1, "must be 1")}  # 0 defaults to 1
_NO_GRACE: Rule = {"terminationGracePeriodSeconds": reject("must not be set for readinessProbes")}
_PROBES: dict[str, Rule] = {
    "livenessProbe": (_PROBE, _ONE_SUCCESS),
    "readinessProbe": (_PROBE, _NO_GRACE),
    "startupProbe": (_PROBE, _ONE_SUCCESS),
}
_HANDLERS = {"lifecycle.postStart": ANY, "lifecycle.preStop": ANY, **_PROBES}


def validate_handler(handler: Handler, grace: int | None, path: str) -> Causes:
    """Check a probe or hook handler, which must specify exactly one action."""
    if not (found := set_fields(handler, (*_ACTIONS, "sleep"))):
        return [required(path, "must specify a handler type")]
    first, *others = found
    causes = check(_ACTIONS.get(first, ANY), value_at(handler, first), f"{path}.{first}")
    if handler.sleep and first == "sleep" and grace is not None:
        detail = f"must be non-negative and less than terminationGracePeriodSeconds ({grace})"
        causes += between(0, grace, detail)(handler.sleep.seconds, f"{path}.sleep")
    detail = "may not specify more than 1 handler type"
    return causes + [forbidden(f"{path}.{name}", detail) for name in others]


def validate_probes(parts: Parts, grace: int | None, path: str) -> Causes:
    """Check the lifecycle hooks and probes of an app container or sidecar.

    Args:
        grace: The pod's termination grace period in seconds.
    """
    if parts is _NOTHING:
        return []
    causes: Causes = []
    for field, rule in _HANDLERS.items():
        if (handler := value_at(parts, field)) is not None:
            causes += validate_handler(handler, grace, f"{path}.{field}")
            causes += check(rule, handler, f"{path}.{field}")
    return causes


def refuse_probes(parts: Parts, path: str) -> Causes:
    """Reject lifecycle hooks and probes on an init container that is not a sidecar."""
    detail = "may not be set for init containers without restartPolicy=Always"
    return check(dict.fromkeys(("lifecycle", *_PROBES), never(detail)), parts, path)

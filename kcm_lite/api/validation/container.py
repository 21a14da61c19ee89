"""Validate the containers in pods and pod templates.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api._codec.scalars import DecodeError
from kcm_lite.api._codec.serial import convert
from kcm_lite.api.core import Container, ContainerPort, Parts, PodSpec
from kcm_lite.api.validation._security import validate_container_security
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_valid_port_name,
    is_valid_port_num,
    range_message,
)
from kcm_lite.api.validation.env import validate_env, validate_env_from
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    each,
    invalid,
    not_supported,
    one_of,
    required,
)
from kcm_lite.api.validation.meta import all_invalid
from kcm_lite.api.validation.probes import refuse_probes, validate_probes
from kcm_lite.api.validation.resources import validate_requirements
from kcm_lite.api.validation.volumes import NO_VOLUMES, Volumes, validate_mounts

PULL_POLICIES = ("Always", "IfNotPresent", "Never")
PROTOCOLS = ("SCTP", "TCP", "UDP")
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
            number = port.container_port
            causes += all_invalid(f"{at}.containerPort", number, is_valid_port_num(number))
        if port.host_port != 0:
            number = port.host_port
            causes += all_invalid(f"{at}.hostPort", number, is_valid_port_num(number))
        causes += one_of(port.protocol, PROTOCOLS, f"{at}.protocol")
    return causes


def _validate_container(container: Container, parts: Parts, volumes: Volumes, path: str) -> Causes:
    causes: Causes = []
    if container.name:
        causes += all_invalid(f"{path}.name", container.name, is_dns1123_label(container.name))
    else:
        causes.append(required(f"{path}.name"))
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


def _validate_restart_policy(container: Container, path: str) -> Causes:
    policy = container.restart_policy
    if policy is None or policy in RESTART_POLICIES:
        return []
    return [not_supported(f"{path}.restartPolicy", policy, RESTART_POLICIES)]


def _host_port_conflicts(containers: tuple[Container, ...], path: str) -> Causes:
    causes: Causes = []
    taken: set[str] = set()
    for i, container in enumerate(containers):
        for j, port in enumerate(container.ports):
            if port.host_port == 0:
                continue
            name = f"{port.protocol}/{port.host_ip}/{port.host_port}"
            if name in taken:
                causes.append(duplicate(f"{path}[{i}].ports[{j}].hostPort", name))
            taken.add(name)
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
        causes += _validate_container(container, parts, volumes, at)
        if container.name in names:
            causes.append(duplicate(f"{at}.name", container.name))
        names.add(container.name)
        causes += validate_probes(parts, grace, at)
        causes += _validate_restart_policy(container, at)
    return causes + _host_port_conflicts(containers, path)


def validate_init_containers(spec: PodSpec, path: str, volumes: Volumes = NO_VOLUMES) -> Causes:
    """Check a pod's init containers."""
    causes: Causes = []
    names = {container.name for container in spec.containers}
    for i, container in enumerate(spec.init_containers):
        at = f"{path}[{i}]"
        parts = parts_of(container, at)
        causes += _validate_container(container, parts, volumes, at)
        causes += _validate_restart_policy(container, at)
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


# --- security contexts ---------------------------------------------------------------------------


MAX_ID = 2**31 - 1


def validate_ids(context: Mapping[str, Any], path: str) -> Causes:
    """Check that user and group IDs are within range."""
    groups = [
        (f"supplementalGroups[{i}]", group)
        for i, group in enumerate(context.get("supplementalGroups") or ())
    ]
    single = [(field, context.get(field)) for field in ("fsGroup", "runAsUser", "runAsGroup")]
    return [
        invalid(f"{path}.{field}", number, range_message(0, MAX_ID))
        for field, number in (*single, *groups)
        if number is not None and not 0 <= number <= MAX_ID
    ]

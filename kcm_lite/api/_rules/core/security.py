"""Validate security contexts, and the namespaces that a pod shares with its node.

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from kcm_lite.api._rules.formats import descending
from kcm_lite.api._rules.notation import SUBDOMAIN, Raw, Rule, must
from kcm_lite.api.core import PodSpec
from kcm_lite.api.golang import quote
from kcm_lite.api.validation.content import range_message
from kcm_lite.api.validation.field import Causes, duplicate, invalid, one_of, required

APPARMOR = "container.apparmor.security.beta.kubernetes.io"
SECCOMP = ("seccomp.security.alpha.kubernetes.io", "container.seccomp.security.alpha.kubernetes.io")
"""The prefixes of the deprecated profile annotations."""

_PROFILE_TYPES = ("Localhost", "RuntimeDefault", "Unconfined")
_POD_ENUMS = {
    "fsGroupChangePolicy": ("Always", "OnRootMismatch"),
    "supplementalGroupsPolicy": ("Merge", "Strict"),
    "seLinuxChangePolicy": ("MountOption", "Recursive"),
}
_SEGMENT = "[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
_SYSCTL = rf"^({_SEGMENT}[\./])*{_SEGMENT}$"
_MAX_SYSCTL = 253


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


def validate_container_security(context: Raw, path: str) -> Causes:
    """Check a container's security context, apart from its user and group IDs."""
    causes = _validate_profiles(context, path)
    if (mount := context.get("procMount")) is not None:
        causes += one_of(mount, ("Default", "Unmasked"), f"{path}.procMount")
    if context.get("allowPrivilegeEscalation") is False:
        cannot = "cannot set `allowPrivilegeEscalation` to false and"
        if context.get("privileged"):
            causes.append(invalid(path, context, f"{cannot} `privileged` to true"))
        if "CAP_SYS_ADMIN" in ((context.get("capabilities") or {}).get("add") or ()):
            causes.append(invalid(path, context, f"{cannot} `capabilities.Add` CAP_SYS_ADMIN"))
    return causes


def validate_pod_security(context: Raw, path: str) -> Causes:
    """Check a pod's security context, apart from its user and group IDs."""
    causes = _validate_sysctls(context.get("sysctls") or (), f"{path}.sysctls")
    for field, allowed in _POD_ENUMS.items():
        if (value := context.get(field)) is not None:
            causes += one_of(value, allowed, f"{path}.{field}")
    return causes + _validate_profiles(context, path)


def _validate_profiles(context: Raw, path: str) -> Causes:
    causes: Causes = []
    for field, name in (("seccompProfile", "seccomp"), ("appArmorProfile", "AppArmor")):
        if (profile := context.get(field)) is None:
            continue
        kind, file = profile.get("type") or "", profile.get("localhostProfile")
        missing = f"type is required when {field} is set"
        causes += one_of(kind, _PROFILE_TYPES, f"{path}.{field}.type", missing)
        at, when = f"{path}.{field}.localhostProfile", f"be set when {name} type is Localhost"
        if kind != "Localhost":
            if file is not None:
                causes.append(invalid(at, file, f"can only {when}"))
        elif file is None or (name == "AppArmor" and not file):
            causes.append(required(at, f"must {when}"))
        elif name == "seccomp":
            causes += descending(file, at)
        elif file != file.strip():
            causes.append(invalid(at, file, "must not be padded with whitespace"))
    return causes


def _validate_sysctls(sysctls: Sequence[Raw | None], path: str) -> Causes:
    causes: Causes = []
    names: set[str] = set()
    for i, sysctl in enumerate(sysctls):
        at, name = f"{path}[{i}].name", (sysctl or {}).get("name") or ""
        if not name:
            causes.append(required(at))
        elif len(name) > _MAX_SYSCTL or not re.fullmatch(_SYSCTL, name):
            detail = f"must have at most {_MAX_SYSCTL} characters and match regex {_SYSCTL}"
            causes.append(invalid(at, name, detail))
        elif name in names:
            causes.append(duplicate(at, name))
        names.add(name)
    return causes


def validate_profile_annotations(
    annotations: Mapping[str, str], spec: PodSpec, path: str
) -> Causes:
    """Check the annotations that preceded ``appArmorProfile`` and ``seccompProfile``."""
    causes: Causes = []
    for key, value in sorted(annotations.items()):
        prefix, _, name = key.partition("/")
        if prefix == APPARMOR:
            if all(
                name != container.name for container in (*spec.containers, *spec.init_containers)
            ):
                causes.append(invalid(f"{path}[{key}]", name, "container not found"))
            if not re.fullmatch("|runtime/default|unconfined|localhost/.*", value):
                detail = f"invalid AppArmor profile name: {quote(value)}"
                causes.append(invalid(f"{path}[{key}]", value, detail))
        elif prefix in SECCOMP and not re.fullmatch(
            "(runtime|docker)/default|unconfined|localhost/.*", value
        ):
            causes.append(invalid(f"{path}.{key}", value, "must be a valid seccomp profile"))
    return causes


WINDOWS_OPTIONS: Rule = {
    "windowsOptions": {
        "gmsaCredentialSpecName": SUBDOMAIN,
        "runAsUserName": must(bool, "runAsUserName cannot be an empty string"),
    }
}

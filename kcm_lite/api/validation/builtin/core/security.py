"""Validate security contexts, and the namespaces that a pod shares with its node.

See: kubernetes ``pkg/apis/core/validation``.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from kcm_lite.api.core import PodSpec
from kcm_lite.api.golang import quote
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.validation.builtin.formats import descending, indexed, validate_first_use
from kcm_lite.api.validation.builtin.notation import (
    SUBDOMAIN,
    Errors,
    Raw,
    Rule,
    check,
    choice,
    must,
)
from kcm_lite.api.validation.content import range_message
from kcm_lite.api.validation.field import Causes, invalid, one_of, required

APPARMOR = "container.apparmor.security.beta.kubernetes.io"
SECCOMP = ("seccomp.security.alpha.kubernetes.io", "container.seccomp.security.alpha.kubernetes.io")
"""The prefixes of the deprecated profile annotations."""

_PROFILE_TYPES = ("Localhost", "RuntimeDefault", "Unconfined")
_SEGMENT = "[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
_SYSCTL = rf"^({_SEGMENT}[\./])*{_SEGMENT}$"
_MAX_SYSCTL = 253


MAX_ID = 2**31 - 1


_ID = must(lambda number: 0 <= (number or 0) <= MAX_ID, range_message(0, MAX_ID))
_IDS: Rule = {"fsGroup": _ID, "runAsUser": _ID, "runAsGroup": _ID, "supplementalGroups": [_ID]}


def validate_ids(context: Mapping[str, Any], path: str) -> Causes:
    """Check that user and group IDs are within range."""
    return check(_IDS, context, path)


def _validate_escalation(context: Raw, path: str) -> Errors:
    if context.get("allowPrivilegeEscalation") is False:
        cannot = "cannot set `allowPrivilegeEscalation` to false and"
        if context.get("privileged"):
            yield invalid(path, context, f"{cannot} `privileged` to true")
        if "CAP_SYS_ADMIN" in (value_at(context, "capabilities.add") or ()):
            yield invalid(path, context, f"{cannot} `capabilities.Add` CAP_SYS_ADMIN")


def _validate_profiles(context: Raw, path: str) -> Errors:
    for field, name in (("seccompProfile", "seccomp"), ("appArmorProfile", "AppArmor")):
        if (profile := context.get(field)) is None:
            continue
        kind, file = profile.get("type") or "", profile.get("localhostProfile")
        missing = f"type is required when {field} is set"
        yield from one_of(kind, _PROFILE_TYPES, f"{path}.{field}.type", missing)
        at, when = f"{path}.{field}.localhostProfile", f"be set when {name} type is Localhost"
        if kind != "Localhost":
            if file is not None:
                yield invalid(at, file, f"can only {when}")
        elif file is None or (name == "AppArmor" and not file):
            yield required(at, f"must {when}")
        elif name == "seccomp":
            yield from descending(file, at)
        elif file != file.strip():
            yield invalid(at, file, "must not be padded with whitespace")


def _validate_sysctls(sysctls: Sequence[Raw | None], path: str) -> Errors:
    names: set[str] = set()
    for sysctl, at in indexed(sysctls, path):
        if not (name := value_at(sysctl, "name")):
            yield required(f"{at}.name")
        elif len(name) > _MAX_SYSCTL or not re.fullmatch(_SYSCTL, name):
            detail = f"must have at most {_MAX_SYSCTL} characters and match regex {_SYSCTL}"
            yield invalid(f"{at}.name", name, detail)
        else:
            yield from validate_first_use(name, names, f"{at}.name")


CONTAINER_SECURITY: Rule = (
    validate_ids,
    _validate_profiles,
    {"procMount": choice("Default", "Unmasked")},
    _validate_escalation,
)
POD_SECURITY: Rule = (
    validate_ids,
    {
        "sysctls": _validate_sysctls,
        "fsGroupChangePolicy": choice("Always", "OnRootMismatch"),
        "supplementalGroupsPolicy": choice("Merge", "Strict"),
        "seLinuxChangePolicy": choice("MountOption", "Recursive"),
    },
    _validate_profiles,
)


def validate_profile_annotations(
    annotations: Mapping[str, str], spec: PodSpec, path: str
) -> Errors:
    """Check the annotations that preceded ``appArmorProfile`` and ``seccompProfile``."""
    for key, value in sorted(annotations.items()):
        prefix, _, name = key.partition("/")
        if prefix == APPARMOR:
            if name not in (one.name for one in (*spec.containers, *spec.init_containers)):
                yield invalid(f"{path}[{key}]", name, "container not found")
            if not re.fullmatch("|runtime/default|unconfined|localhost/.*", value):
                detail = f"invalid AppArmor profile name: {quote(value)}"
                yield invalid(f"{path}[{key}]", value, detail)
        elif prefix in SECCOMP and not re.fullmatch(
            "(runtime|docker)/default|unconfined|localhost/.*", value
        ):
            yield invalid(f"{path}.{key}", value, "must be a valid seccomp profile")


WINDOWS_OPTIONS: Rule = {
    "windowsOptions": {
        "gmsaCredentialSpecName": SUBDOMAIN,
        "runAsUserName": must(bool, "runAsUserName cannot be an empty string"),
    }
}

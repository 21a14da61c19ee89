"""Validate environment variables and their value sources.

See: kubernetes ``pkg/apis/core/validation`` (``ValidateEnv``, ``ValidateEnvFrom``).
"""

import re

from kcm_lite.api.core import EnvFrom, EnvSource, EnvVar, FieldRef, ResourceRef
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.builtin.formats import (
    indexed,
    no_steps_back,
    validate_enum,
    validate_format,
    validate_required,
)
from kcm_lite.api.validation.builtin.notation import (
    LABEL,
    SUBDOMAIN,
    Errors,
    Raw,
    Rule,
    check,
    set_fields,
    text,
)
from kcm_lite.api.validation.content import (
    is_config_map_key,
    is_dns1123_subdomain,
    is_qualified_name,
)
from kcm_lite.api.validation.field import Causes, invalid, not_supported, required

_SUBSCRIPT = re.compile(r"(.+?)\['(.*)'\]", re.DOTALL)
_NAME_MESSAGE = (
    "a valid environment variable name must consist only of printable ASCII characters other"
    " than '='"
)

_ONE_SOURCE = "may not have more than one field specified at a time"

ENV_FIELDS = (
    "metadata.name",
    "metadata.namespace",
    "metadata.uid",
    "spec.nodeName",
    "spec.serviceAccountName",
    "status.hostIP",
    "status.hostIPs",
    "status.podIP",
    "status.podIPs",
)
"""The pod fields that the downward API can expose as environment variables."""

_OTHER_FIELDS = (
    "metadata.annotations",
    "metadata.labels",
    "spec.restartPolicy",
    "spec.schedulerName",
    "status.phase",
    "spec.host",
)
_AMOUNTS = tuple(
    f"{kind}.{name}"
    for kind in ("limits", "requests")
    for name in ("cpu", "ephemeral-storage", "memory")
)


def is_env_name(name: str) -> list[str]:
    """Check an environment variable name, which can use any printable ASCII except ``=``."""
    return [] if re.fullmatch(r"[ -<>-~]*", name) else [_NAME_MESSAGE]


def validate_env(variable: EnvVar, path: str) -> Causes:
    """Check an environment variable. Duplicate names are allowed, and the last one wins."""
    causes = validate_required(variable.name, is_env_name, f"{path}.name")
    if variable.value_from is not None:
        causes += _validate_source(variable.value_from, variable.value, f"{path}.valueFrom")
    return causes


def _validate_source(source: EnvSource, value: str, path: str) -> Errors:
    yield from check(_SOURCES, source, path)
    if not (found := set_fields(source, _SOURCES)):
        detail = (
            "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`,"
            " `secretKeyRef` or `fileKeyRef`"
        )
        yield invalid(path, "", detail)
    elif value:
        yield invalid(path, "", "may not be specified when `value` is not empty")
    elif len(found) > 1:
        yield invalid(path, "", _ONE_SOURCE)


def validate_field_ref(ref: FieldRef, path: str, fields: tuple[str, ...] = ENV_FIELDS) -> Causes:
    """Check a downward API field path, such as ``metadata.labels['app']``."""
    if not ref.field_path:
        return [required(f"{path}.fieldPath")]
    match = _SUBSCRIPT.fullmatch(ref.field_path)
    if match is not None and match[1] in ("metadata.annotations", "metadata.labels"):
        key = match[2].lower() if match[1] == "metadata.annotations" else match[2]
        return validate_format(key, is_qualified_name, path)
    problem = ""
    if ref.api_version != "v1":
        problem = f"unsupported pod version: {ref.api_version}"
    elif match is not None:
        problem = f"field label does not support subscript: {ref.field_path}"
    elif ref.field_path not in (*ENV_FIELDS, *_OTHER_FIELDS):
        problem = f"field label not supported: {ref.field_path}"
    if problem:
        detail = f"error converting fieldPath: {problem}"
        return [invalid(f"{path}.fieldPath", ref.field_path, detail)]
    name = "spec.nodeName" if ref.field_path == "spec.host" else ref.field_path
    return [] if name in fields else [not_supported(f"{path}.fieldPath", name, fields)]


def validate_resource_ref(ref: ResourceRef, path: str) -> Causes:
    """Check a reference to one of a container's requests or limits."""
    if not ref.resource:
        return [required(f"{path}.resource")]
    if ref.resource.startswith(("limits.hugepages-", "requests.hugepages-")):
        return []
    return validate_enum(ref.resource, _AMOUNTS, f"{path}.resource")


_KEY: Rule = {"name": text(is_dns1123_subdomain, optional=False), "key!": text(is_config_map_key)}
_SOURCES: dict[str, Rule] = {
    "fieldRef": validate_field_ref,
    "resourceFieldRef": validate_resource_ref,
    "configMapKeyRef": _KEY,
    "secretKeyRef": _KEY,
    "fileKeyRef": {"key!": text(is_env_name), "volumeName!": LABEL, "path!": no_steps_back},
}
_REFS: dict[str, Rule] = {"configMapRef": {"name!": SUBDOMAIN}, "secretRef": {"name!": SUBDOMAIN}}


def validate_env_from(sources: tuple[EnvFrom, ...], path: str) -> Causes:
    """Check a container's ``envFrom`` sources."""
    causes: Causes = []
    for source, at in indexed(sources, path):
        causes += check({"prefix": text(is_env_name), **_REFS}, source, at)
        if not (found := set_fields(source, _REFS)):
            causes.append(invalid(path, "", "must specify one of: `configMapRef` or `secretRef`"))
        elif len(found) > 1:
            causes.append(invalid(path, "", _ONE_SOURCE))
    return causes


_BYTE_UNITS = ("1", *(f"1{unit}" for unit in "kMGTPE"), *(f"1{unit}i" for unit in "KMGTPE"))


def validate_divisor(ref: Raw, path: str) -> Errors:
    """Check the unit in which the downward API reports a request or limit."""
    divisor = str(parse_quantity(ref.get("divisor") or 0))
    name = ref.get("resource", "").partition(".")[2]
    allowed, shown = (
        (("1m", "1"), "1m and 1") if name == "cpu" else (_BYTE_UNITS, ", ".join(_BYTE_UNITS))
    )
    if name and divisor not in ("0", *allowed):
        detail = f"only divisor's values {shown} are supported with the {name} resource"
        yield invalid(f"{path}.divisor", ref["resource"], detail)

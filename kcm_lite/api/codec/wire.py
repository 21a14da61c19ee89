"""Encode and decode objects like a real API server, with Go's empty fields and error messages."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kcm_lite.api.codec.fieldcheck import ADDED, Reading, check_fields, type_checker
from kcm_lite.api.codec.fieldtable import (
    canonical,
    fields_of,
    has_kind,
    is_struct,
    kinds,
    manifest_fields,
    type_of,
)
from kcm_lite.api.codec.scalars import UNKNOWN_FIELD, DecodeError
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import Pod
from kcm_lite.api.custom.schemas import unknown as unknown_fields
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import BadRequest
from kcm_lite.api.golang import quote, to_json
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE
from kcm_lite.api.kinds.releases import SERVED_RELEASE
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.scheme import BY_TYPE, resource_of

type Encode = Callable[[Object], dict[str, Any]]
"""A function with the same results as `wire_form`."""

JSON_TYPES = {
    str: "string",
    bool: "bool",
    int: "number",
    float: "number",
    list: "array",
    tuple: "array",
}
_PARSED_FROM_STRINGS = "[]byte", "quantity", "Time"


def _serialize(obj: Object, type_name: str) -> Any:
    return canonical(encode(obj), type_name)


def wire_form(obj: Object, serialize: Callable[[Object, str], Any] = _serialize) -> dict[str, Any]:
    """Return an object in wire format.

    Args:
        serialize: Returns the fields of a built-in object, given its name in the field table.
            The result is not changed, so it can be shared.
    """
    name = type_of(obj.API_VERSION, obj.KIND)
    if not name:
        return encode(obj)
    if isinstance(obj, Pod) and (address := obj.status.pod_ip):  # also reported in podIPs
        extra = {"podIPs": [{"ip": address}], **obj.status.extra}
        obj = replace(obj, status=replace(obj.status, extra=extra))
    found = _with_null_lists(serialize(obj, name))
    if "status" in found:
        found["status"] = _with_null_lists(found["status"])
    if obj.KIND == "StatefulSet" and (claims := found["spec"].get("volumeClaimTemplates")):
        # This is the only place where a nested object names its kind.
        named = [claim | {"kind": "PersistentVolumeClaim", "apiVersion": "v1"} for claim in claims]
        found["spec"] = found["spec"] | {"volumeClaimTemplates": named}
    return {"kind": obj.KIND, "apiVersion": obj.API_VERSION, **found}


def _with_null_lists(part: dict[str, Any]) -> dict[str, Any]:
    """Upstream stores protobuf, in which an empty list, such as a Role's rules, becomes null."""
    return {key: None if value == [] else value for key, value in part.items()}


def with_empty_lists(document: Any, submitted: Any) -> Any:
    """Restore the empty lists of a submitted object where its `wire_form` has null."""
    if isinstance(document, Mapping) and isinstance(submitted, Mapping):
        return {key: with_empty_lists(item, submitted.get(key)) for key, item in document.items()}
    if isinstance(document, list) and isinstance(submitted, list):
        both = zip(document, submitted, strict=False)  # admission plugins can append items
        return [*(with_empty_lists(*pair) for pair in both), *document[len(submitted) :]]
    return [] if document is None and submitted == [] else document


def check_type_meta(raw: Any, kind: type[Object], api_version: str) -> None:
    """Check that a custom resource names its kind, and the API version that is in the URL.

    Raises:
        BadRequest: It does not. The body of a built-in kind may omit both.
    """
    if kind not in BY_TYPE or not resource_of(kind).schema or not isinstance(raw, Mapping):
        return
    if not raw.get("kind"):
        text = to_json(raw)
        start = f"{text[:30]} ..." if text[30:] else text
        raise BadRequest(
            f"the object provided is unrecognized (must be of type {kind.KIND}):"
            f" Object 'Kind' is missing in '{text}' ({start})"
        )
    if (found := raw.get("apiVersion") or "") != api_version:
        raise BadRequest(
            f"the API version in the data ({found}) does not match"
            f" the expected API version ({api_version})"
        )


def cannot_handle(raw: Mapping[str, Any], kind: type[Object]) -> str:
    """Return the start of the message about a body that cannot be decoded."""
    short = str(raw.get("apiVersion") or kind.API_VERSION).rpartition("/")[2]
    name = raw.get("kind") or kind.KIND
    return f'{name} in version "{short}" cannot be handled as a {kind.KIND}: '


def read_object(
    raw: Any,
    kind: type[Object],
    validation: str,
    api_version: str = "",
    duplicates: Sequence[str] = (),
) -> tuple[Object, list[str]]:
    """Decode a request body into an object.

    Args:
        raw: The parsed body.
        kind: The expected object type.
        validation: How to handle unknown fields: ``Strict``, ``Warn`` or ``Ignore``.
        api_version: The version whose schema declares the fields of a custom resource.
        duplicates: Messages about repeated keys in the body, which count as unknown fields do.

    Returns:
        The object and any warnings for the client.

    Raises:
        BadRequest: The object has the wrong kind or API version, or a field cannot be decoded.
    """
    if not isinstance(raw, Mapping):
        raise BadRequest(f"the object provided is unrecognized (must be of type {kind.KIND})")
    version, name = raw.get("apiVersion") or kind.API_VERSION, raw.get("kind") or kind.KIND
    cannot = cannot_handle(raw, kind)
    if name != kind.KIND:
        short = str(version).rpartition("/")[2]
        package = kind.API_VERSION.rpartition("/")[0].partition(".")[0] or "core"
        ours = f"({short}.{name}) to ({package}.{kind.KIND})"
        raise BadRequest(f"{cannot}converting {ours}: unknown conversion")
    if version != kind.API_VERSION:
        scheme = "k8s.io/kubernetes/pkg/api/legacyscheme/scheme.go:30"
        where = f"is registered for version {quote(str(version))} in scheme {quote(scheme)}"
        raise BadRequest(f"{cannot}no kind {quote(name)} {where}")
    full = {**raw, "apiVersion": version, "kind": name}
    schema = in_version(resource_of(kind), api_version).schema if kind in BY_TYPE else {}
    wrong, unknown = field_errors(full, schema)
    if wrong:
        raise BadRequest(cannot + unmarshal_error(wrong[0], kind))
    unknown += duplicates
    if unknown and validation == "Strict":
        raise BadRequest(f"{cannot}strict decoding error: {', '.join(unknown)}")
    try:
        obj = decode(full, kind)
    except DecodeError as error:
        raise BadRequest(cannot + unmarshal_error(error, kind)) from None
    if unknown:
        obj = without_unknown_fields(obj)
    return obj, unknown if validation == "Warn" else []


def without_unknown_fields(obj: Object) -> Object:
    """Drop the unknown fields that `decode` keeps in the raw parts of a built-in kind."""
    name = type_of(obj.API_VERSION, obj.KIND)
    return decode(_known_part(encode(obj), name), type(obj)) if name else obj


def _known_part(value: Any, type_name: str) -> Any:
    if type_name.startswith("[]"):
        return [_known_part(item, type_name[2:]) for item in value]
    if type_name.startswith("{}"):
        return {key: _known_part(item, type_name[2:]) for key, item in value.items()}
    if not is_struct(type_name) or not isinstance(value, Mapping):
        return value
    known = {}
    for field in manifest_fields(type_name):
        if value.get(field.name) is not None:
            known[field.name] = _known_part(value[field.name], field.json_type)
    return known


def field_errors(
    raw: Mapping[str, Any], schema: Mapping[str, Any]
) -> tuple[list[DecodeError], list[str]]:
    """Return the type errors and the messages about unknown fields.

    Args:
        raw: A full or partial object in wire format, including ``apiVersion`` and ``kind``.
        schema: The schema, if the object is a custom resource.
    """
    if schema:
        return [], [f"unknown field {quote(path)}" for path in unknown_fields(raw, schema)]
    if (raw["apiVersion"], raw["kind"]) not in kinds():
        return [], []
    wrong, unknown = [], []
    release = SERVED_RELEASE.get()
    if release and not has_kind(raw["apiVersion"], raw["kind"], release):
        release = CURRENT_RELEASE  # older releases serve the default release's kinds too
    for error in check_fields(raw, Reading(release)):
        name = f"unknown field {quote(error.path)}"
        if error.cause != UNKNOWN_FIELD:
            wrong.append(error)
        elif ADDED not in error.problem:
            unknown.append(name)
        elif not error.path.startswith("status."):  # our own components write newer status fields
            unknown.append(error.problem.replace("unknown field", name))
    return wrong, unknown


def check_body(raw: Any, type_name: str) -> None:
    """Check the field types of a request body that is not decoded into an object."""
    for error in type_checker(type_name, Reading(strict=False))(raw):
        raise BadRequest(f"{type_name.rpartition('.')[2]}: {error.message}")


def unmarshal_error(error: DecodeError, kind: type[Object]) -> str:
    """Format a decoding error in the same way as ``encoding/json``."""
    value = error.value
    if error.expected == "MicroTime":
        layout = quote("2006-01-02T15:04:05.000000Z07:00")
        return f"parsing time {quote(value)} as {layout}: {error.path} needs six decimal places"
    if isinstance(value, str) and error.expected in _PARSED_FROM_STRINGS:
        return error.message
    found = "object" if isinstance(value, Mapping) else JSON_TYPES.get(type(value), "value")
    if isinstance(value, float) and error.expected.startswith("int"):
        found += f" {value}"
    path = re.sub(r"\[[^]]*\]", "", error.path)
    expected = error.expected
    if expected in ("map", "[]", "list"):
        expected = go_type(type_of(kind.API_VERSION, kind.KIND), path.split(".")) or expected
    where = f"{error.owner or kind.KIND}.{path}"
    return f"json: cannot unmarshal {found} into Go struct field {where} of type {expected}"


def go_type(whole: str, path: list[str]) -> str:
    """Return the Go type name of a field, or an empty string if the field is unknown."""
    item = fields_of(whole.lstrip("[]{}")).get(path[0])
    if item is None:
        return ""
    if path[1:]:
        return go_type(item.kind, path[1:])
    home, _, name = item.kind.lstrip("[]{}").rpartition(".")
    inner = f"{home.rpartition('.')[2]}.{name}" if home else name
    prefix = item.kind[: len(item.kind) - len(item.kind.lstrip("[]{}"))]
    return prefix.replace("{}", "map[string]") + inner

"""Find the unknown fields in a write, and report undecodable patches in upstream's words.

See: k8s.io/apiserver ``pkg/endpoints/handlers/patch.go`` and apimachinery ``runtime/converter.go``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.codec.wire import field_errors, read_object, unmarshal_error, wire_form
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import BadRequest, Invalid, StatusError
from kcm_lite.api.golang import to_json
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation.field import aggregate, invalid
from kcm_lite.apiserver.patch import PATCHES, plain, well_formed
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.requests.conversion import as_requested
from kcm_lite.apiserver.store import Table
from kcm_lite.apiserver.subresources import scale_of

GO_TYPES = {str: "string", bool: "bool", int: "int64", float: "float64", list: "slice"}
CONVERTS = frozenset({"int64 string", "float64 string", "float64 int32", "float64 int64"})
"""Type conversions that Go allows but JSON does not."""


def current_object(table: Table, request: Request) -> Object | None:
    """Return the object that a write names, if any. A patch needs it in the request's version."""
    old = table.objects.get(key_of(request.namespace, request.name))
    return as_requested(request, old) if old is not None and request.verb == "patch" else old


def validate_fields(request: Request, old: Object | None) -> list[str]:
    """Return a warning for each unknown field, or raise if ``field_validation`` is Strict."""
    body, patch_type, mode = request.body, request.patch_type, request.field_validation
    if request.subresource in ("binding", "eviction"):
        return []
    if request.subresource == "scale":
        if old is None or patch_type not in PATCHES or not well_formed(patch_type, body):
            return []
        return unknown_fields_in_patch(scale_of(old, request.api_version), patch_type, body, mode)
    if isinstance(body, Object):
        return read_object(encode(body), request.type, mode, request.api_version)[1]
    if patch_type == "apply":
        return read_object(body, request.type, mode, request.api_version)[1]
    if old is None or patch_type not in PATCHES or not well_formed(patch_type, body):
        return []  # the verb's handler rejects the request
    return unknown_fields_in_patch(old, patch_type, body, mode, request.api_version)


def duplicate_fields_in_patch(request: Request, duplicates: list[str]) -> list[str]:
    """Return the warnings about a patch's duplicate keys, or raise if validation is Strict."""
    if duplicates and request.field_validation == "Strict":
        if request.patch_type == "apply":
            about = "error strict decoding YAML: error converting YAML to JSON"
            raise BadRequest(f"{about}: {duplicates[0]}")
        problem = f"strict decoding error: {', '.join(duplicates)}"
        raise invalid_patch(request.patch_type, request.body, request.body, problem)
    return duplicates


def unknown_fields_in_patch(
    old: Object, how: str, body: Any, validation: str, api_version: str = ""
) -> list[str]:
    """Return a warning for each unknown field that a patch of the type ``how`` adds.

    ``validation`` is ``Strict``, ``Warn`` or ``Ignore``. The schema of ``api_version`` declares the
    fields of a custom resource.

    Raises:
        Invalid: The patch adds unknown fields and validation is ``Strict``.
    """
    if validation == "Ignore":
        return []
    head = {"apiVersion": old.API_VERSION, "kind": old.KIND}
    schema = {} if isinstance(old, Scale) else in_version(resource_of(old), api_version).schema
    if how != "json" and not field_errors({**plain(body), **head}, schema)[1]:
        return []  # the common case, which avoids encoding the whole object
    if (result := preview(old, how, body)) is None:
        return []
    unknown = field_errors({**result, **head}, schema)[1]
    if schema:  # the stored object can have fields that only another version declares
        stored = field_errors(wire_form(old), schema)[1]
        unknown = [text for text in unknown if text not in stored]
    if unknown and validation == "Strict":
        raise invalid_patch(how, body, result, f"strict decoding error: {', '.join(unknown)}")
    return unknown


def preview(old: Object, patch_type: str, body: Any) -> Mapping[str, Any] | None:
    """Return the result of a patch, or None if it has none; the server then reports why."""
    try:
        result = PATCHES[patch_type](wire_form(old), body, type_of(old.API_VERSION, old.KIND))
    except ValueError, StatusError:
        return None
    return result if isinstance(result, Mapping) else None


def patch_error(old: Object, how: str, body: Any, refusal: Invalid) -> Invalid:
    """Return upstream's error for a patch whose result cannot be decoded."""
    undecodable = [cause.field for cause in refusal.causes] == ["patch"]
    if not undecodable or (result := preview(old, how, body)) is None:
        return refusal
    try:
        decode(result, type(old))
    except DecodeError as error:
        strategic = how == "strategic"
        problem = conversion_error(error) if strategic else unmarshal_error(error, type(old))
        return invalid_patch(how, body, result, problem)
    return refusal


def invalid_patch(patch_type: str, body: Any, result: Any, problem: str) -> Invalid:
    """Build the error. It quotes a strategic merge patch, or the result of any other patch."""
    strategic = patch_type == "strategic"
    text = go_text(body) if strategic else to_json(_with_sorted_keys(result))
    cause = invalid("patch", text, problem)
    return Invalid(f' "" is invalid: {aggregate([cause])}', causes=(cause,))


def _with_sorted_keys(value: Any) -> Any:
    return dict(sorted(value.items())) if isinstance(value, Mapping) else value


def conversion_error(error: DecodeError) -> str:
    """Format a type mismatch in the same way as upstream's unstructured converter."""
    expected = error.expected
    found = "map" if isinstance(error.value, Mapping) else GO_TYPES.get(type(error.value), "value")
    if expected in ("map", "[]", "list"):
        return f"cannot restore {'map' if expected == 'map' else 'slice'} from {found}"
    if expected[:1].isupper():
        return f"cannot restore struct from: {found}"
    if f"{found} {expected}" in CONVERTS:
        return f"cannot convert {found} to {expected}"
    if expected in ("string", "bool", "int32", "int64"):
        return f"unrecognized type: {expected}"
    return error.problem


def go_text(value: Any) -> str:
    """Return a value as Go's ``%+v`` prints it: ``map[spec:map[replicas:3]]``."""
    if isinstance(value, Mapping):
        return f"map[{' '.join(f'{key}:{go_text(value[key])}' for key in sorted(value))}]"
    if isinstance(value, list | tuple):
        return f"[{' '.join(map(go_text, value))}]"
    if value is None:
        return "<nil>"
    return str(value).lower() if isinstance(value, bool) else str(value)

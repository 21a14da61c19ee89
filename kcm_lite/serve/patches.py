"""Validate patches: check their structure, field names and value types.

See: k8s.io/apiserver ``pkg/endpoints/handlers/patch.go`` and apimachinery ``runtime/converter.go``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api._fields import type_of
from kcm_lite.api.errors import BadRequest, Invalid, StatusError
from kcm_lite.api.golang import to_json
from kcm_lite.api.meta import Object
from kcm_lite.api.scalars import DecodeError
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.serial import decode
from kcm_lite.api.validation.field import aggregate, invalid
from kcm_lite.apiserver.patch import PATCHES, JSONPatchError, plain
from kcm_lite.serve.answers import TooLarge
from kcm_lite.serve.bodies import problems_of
from kcm_lite.serve.misfits import misfit
from kcm_lite.serve.wireform import wire_form

FOUND = {str: "string", bool: "bool", int: "int64", float: "float64", list: "slice"}
CONVERTS = frozenset({"int64 string", "float64 string", "float64 int32", "float64 int64"})
"""Type conversions that Go allows but JSON does not."""

_MAX_OPERATIONS = 10_000


def check_form(how: str, body: Any) -> None:
    """Check that a JSON patch is a list of operations, or that any other patch is an object.

    Raises:
        BadRequest: The patch has the wrong structure.
        TooLarge: The patch has too many operations.
    """
    if how == "json" and isinstance(body, list):
        if len(body) > _MAX_OPERATIONS:
            limit = f"The allowed maximum operations in a JSON patch is {_MAX_OPERATIONS}"
            raise TooLarge(f"Request entity too large: {limit}, got {len(body)}")
        if not all(isinstance(operation, Mapping) for operation in body):
            raise BadRequest("error decoding patch: each operation must be a JSON object")
        return
    if how != "json" and isinstance(body, Mapping):
        return
    found = {dict: "object", list: "array", str: "string", bool: "bool"}.get(type(body), "number")
    wanted = "[]handlers.jsonPatchOp" if how == "json" else "map[string]interface {}"
    about = "" if how == "strategic" else "error decoding patch: "
    raise BadRequest(f"{about}json: cannot unmarshal {found} into Go value of type {wanted}")


def unknown_in(old: Object, how: str, body: Any, validation: str) -> list[str]:
    """Return a warning for each unknown field that a patch adds.

    Args:
        old: The object to patch.
        how: The patch type.
        body: The patch.
        validation: How to handle unknown fields: ``Strict``, ``Warn`` or ``Ignore``.

    Raises:
        Invalid: The patch adds unknown fields and validation is ``Strict``.
    """
    if validation == "Ignore":
        return []
    head = {"apiVersion": old.API_VERSION, "kind": old.KIND}
    schema = resource_of(old).schema
    if how != "json" and not problems_of({**plain(body), **head}, schema)[1]:
        return []  # the common case, which avoids encoding the whole object
    if (result := _preview(old, how, body)) is None:
        return []
    unknown = problems_of({**result, **head}, schema)[1]
    if unknown and validation == "Strict":
        raise _refused(how, body, result, f"strict decoding error: {', '.join(unknown)}")
    return unknown


def _preview(old: Object, how: str, body: Any) -> Mapping[str, Any] | None:
    """Return the result of a patch, or None if it has none; the server then reports why."""
    try:
        result = PATCHES[how](wire_form(old), body, type_of(old.API_VERSION, old.KIND))
    except (JSONPatchError, StatusError):
        return None
    return result if isinstance(result, Mapping) else None


def refused_patch(old: Object, how: str, body: Any, refusal: Invalid) -> Invalid:
    """Return upstream's error for a patch whose result cannot be decoded."""
    if [cause.field for cause in refusal.causes] != ["patch"]:
        return refusal
    if (result := _preview(old, how, body)) is None:
        return refusal
    try:
        decode(result, type(old))
    except DecodeError as error:
        problem = unfit(error) if how == "strategic" else misfit(error, type(old))
        return _refused(how, body, result, problem)
    return refusal


def _refused(how: str, body: Any, result: Mapping[str, Any], problem: str) -> Invalid:
    """Build the error. It quotes a strategic merge patch, or the result of any other patch."""
    strategic = how == "strategic"
    shown = go_text(body) if strategic else to_json({key: result[key] for key in sorted(result)})
    cause = invalid("patch", shown, problem)
    return Invalid(f' "" is invalid: {aggregate([cause])}', causes=(cause,))


def unfit(error: DecodeError) -> str:
    """Format a type mismatch in the same way as upstream's unstructured converter."""
    expected = error.expected
    found = "map" if isinstance(error.value, Mapping) else FOUND.get(type(error.value), "value")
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

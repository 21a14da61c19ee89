"""Media types: content negotiation, request bodies, and Table responses.

See: k8s.io/apiserver ``pkg/endpoints/handlers/negotiation`` and ``responsewriters``.
"""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.codec.documents import parts
from kcm_lite.api.codec.strictjson import duplicate_fields, loads
from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.codec.yamlreader import read_value
from kcm_lite.api.errors import BadRequest, StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object
from kcm_lite.api.printers.cells import Row
from kcm_lite.api.printers.columns import BUILT_IN, Column, columns_of
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver.requests.floats import with_integers
from kcm_lite.serve.http import protobuf

JSON, YAML = "application/json", "application/yaml"
STREAMS = "application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch"
FORMATS = f"{JSON}, {YAML}, application/vnd.kubernetes.protobuf"
SHAPES = ("Table", "PartialObjectMetadata", "PartialObjectMetadataList", "APIGroupDiscoveryList")
PATCH_TYPES = {
    "application/json-patch+json": "json",
    "application/merge-patch+json": "merge",
    "application/strategic-merge-patch+json": "strategic",
    "application/apply-patch+yaml": "apply",
}

UNREADABLE = "the body of the request was in an unknown format - accepted media types include: "
_MAX_OPERATIONS = 10_000


class UnsupportedMediaType(StatusError):
    """The request body has an unsupported media type."""

    code, reason = 415, "UnsupportedMediaType"


class NotAcceptable(StatusError):
    """The client accepts none of the supported response formats."""

    code, reason = 406, "NotAcceptable"


class TooLarge(StatusError):
    """The request body exceeds the size limit."""

    code, reason = 413, "RequestEntityTooLarge"


class ResponseFormat(NamedTuple):
    """The response format that a client requested.

    Attributes:
        media: The JSON or YAML media type.
        shape: ``Table``, ``PartialObjectMetadata`` or ``PartialObjectMetadataList``. Empty for the
            full object.
        params: The parameters of the media type.
    """

    media: str = JSON
    shape: str = ""
    params: Mapping[str, str] = {}


def negotiate(accept: str, shapes: Sequence[str] = SHAPES) -> ResponseFormat:
    """Choose the first format in an Accept header that is the full object or one of ``shapes``.

    Raises:
        NotAcceptable: None of the formats is supported.
    """
    text = f"406: Not Acceptable\n\nAvailable representations: {FORMATS}, {STREAMS}"
    for item in accept.split(",") if accept else ["*/*"]:
        media, *rest = (part.strip() for part in item.split(";"))
        params = {key.strip(): value for key, _, value in (part.partition("=") for part in rest)}
        shape = params.get("as", "")
        if media in ("*/*", "application/*", JSON, YAML):
            if shape in ("", *shapes):
                return ResponseFormat(YAML if media == YAML else JSON, shape, params)
            text = f"only the following media types are accepted: {FORMATS}"
    raise NotAcceptable(text)


# ---- request bodies


def media_of(content_type: str) -> str:
    """Return the media type of a Content-Type header, without its parameters."""
    return content_type.partition(";")[0].strip()


def read_body(body: bytes, content_type: str, kind: type[Object]) -> Any:
    """Parse a JSON, YAML or protobuf request body, which should be an object of ``kind``.

    Raises:
        UnsupportedMediaType: The media type is not supported.
        BadRequest: The body cannot be parsed.
    """
    media = media_of(content_type) or JSON
    if media == protobuf.MEDIA:
        return protobuf.read(body, (kind.API_VERSION, kind.KIND))
    if media not in (JSON, "application/yaml", "application/apply-patch+yaml", "*/*"):
        raise UnsupportedMediaType(UNREADABLE + FORMATS)
    about = f"the object provided is unrecognized (must be of type {kind.KIND}): couldn't get"
    try:
        return loads(body) if media == JSON else with_integers(_read_yaml(body)[0])
    except json.JSONDecodeError as error:
        problem = go_syntax_error(error)
    except (RecursionError, ValueError) as error:
        problem = str(error)
    start = body[:40].decode(errors="replace")
    raise BadRequest(f"{about} version/kind; json parse error: {problem} ({start})")


def _read_yaml(body: bytes) -> tuple[Any, list[str]]:
    """Parse the first document of a YAML body. Return it, and a message for each repeated key."""
    with suppress(ValueError):  # most clients send JSON, which is much faster to parse
        if (value := loads(body)) and not duplicate_fields(body):
            return value, []
    repeats: dict[str, None] = {}
    for part in parts(body.decode()):
        if not part.empty:
            return read_value("\n" * (part.line - 1) + str(part), {}, None, repeats), [*repeats]
    return None, []


def repeated_keys(body: bytes, content_type: str) -> list[str]:
    """Return a message for each key that a valid request body repeats."""
    media = media_of(content_type) or JSON
    if media == protobuf.MEDIA or PATCH_TYPES.get(media) == "json":
        return []
    return duplicate_fields(body) if media.endswith("json") else _read_yaml(body)[1]


def go_syntax_error(error: json.JSONDecodeError) -> str:
    """Return Go's message for a JSON syntax error."""
    contexts = {
        "Expecting property name": "looking for beginning of object key string",
        "Expecting value": "looking for beginning of value",
        "Expecting ':'": "after object key",
        "Expecting ','": "after object key:value pair",
        "Extra data": "after top-level value",
    }
    where = next((text for start, text in contexts.items() if error.msg.startswith(start)), "")
    if error.pos >= len(error.doc.rstrip()) or not where:
        return "unexpected end of JSON input"
    return f"invalid character {error.doc[error.pos]!r} {where}"


def read_patch(body: bytes, patch_type: str, resource: Resource) -> Any:
    """Parse a patch, if the resource supports its type."""
    if not patch_type:
        raise UnsupportedMediaType("415: Unsupported Media Type")
    if patch_type == "apply":
        return read_body(body, YAML, resource.type)
    try:
        patch = loads(body)
    except ValueError as error:
        raise BadRequest(f"error decoding patch: {error}") from None
    if patch_type == "strategic" and resource.schema:
        supported = (media for media, name in PATCH_TYPES.items() if name != patch_type)
        raise UnsupportedMediaType(UNREADABLE + ", ".join(supported))
    check_patch_structure(patch_type, patch)
    return patch


def check_patch_structure(how: str, body: Any) -> None:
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
    expected = "[]handlers.jsonPatchOp" if how == "json" else "map[string]interface {}"
    about = "" if how == "strategic" else "error decoding patch: "
    raise BadRequest(f"{about}json: cannot unmarshal {found} into Go value of type {expected}")


# ---- responses


def warning_header(text: str) -> str:
    """Return the value of a Warning header."""
    return f"299 - {quote(text)}"


def partial_metadata(obj: dict[str, Any]) -> dict[str, Any]:
    """Convert an object to PartialObjectMetadata."""
    return {
        "kind": "PartialObjectMetadata",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": obj["metadata"],
    }


def table_of(
    resource: Resource,
    objects: Sequence[Object],
    now: datetime,
    include: str = "Metadata",
    printed: Sequence[Mapping[str, Any]] | None = None,
) -> dict[str, Any]:
    """Return a Table with one row per object.

    Args:
        now: The current time, for computing ages.
        include: How much of the object each row includes: ``None``, ``Metadata`` or ``Object``.
        printed: The ``additionalPrinterColumns`` of a CRD.
    """
    rows: list[dict[str, Any]] = []
    columns = columns_of(resource, printed)
    if objects and isinstance(objects[0], Scale):
        columns = BUILT_IN["Scale"]
    for obj in objects:
        row, full = Row(obj, now), wire_form(obj)
        included = None
        if include != "None":
            included = full if include == "Object" else partial_metadata(full)
        rows.append({"cells": [column.cell(row) for column in columns], "object": included})
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": {},
        "columnDefinitions": [_definition(column) for column in columns],
        "rows": rows,
    }


def _definition(column: Column) -> dict[str, Any]:
    return {
        "name": column.name,
        "type": column.type,
        "format": column.format,
        "description": "",
        "priority": column.priority,
    }

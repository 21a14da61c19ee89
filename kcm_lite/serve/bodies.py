"""Decode and validate the objects, patches and options in API requests."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api._fields import kinds
from kcm_lite.api._json import loads
from kcm_lite.api.errors import BadRequest, Cause, Invalid
from kcm_lite.api.fields import Reading, check_fields
from kcm_lite.api.golang import quote, to_json
from kcm_lite.api.meta import Object
from kcm_lite.api.scalars import DecodeError
from kcm_lite.api.schemas import unknown as unknown_fields
from kcm_lite.api.scheme import BY_TYPE, resource_of
from kcm_lite.api.serial import decode
from kcm_lite.api.validation.field import aggregate, forbidden, not_supported, required
from kcm_lite.api.yaml import ManifestError, load_documents
from kcm_lite.serve import protobuf
from kcm_lite.serve.answers import FORMATS, JSON, UnsupportedMediaType
from kcm_lite.serve.misfits import misfit

PATCHES = {
    "application/json-patch+json": "json",
    "application/merge-patch+json": "merge",
    "application/strategic-merge-patch+json": "strategic",
    "application/apply-patch+yaml": "apply",
}
UNREADABLE = "the body of the request was in an unknown format - accepted media types include: "


def media_of(content_type: str) -> str:
    """Return the media type of a Content-Type header, without its parameters."""
    return content_type.partition(";")[0].strip()


def read_body(body: bytes, content_type: str, kind: type[Object]) -> Any:
    """Parse a JSON, YAML or protobuf request body.

    Args:
        body: The raw request body.
        content_type: The Content-Type header.
        kind: The expected object type.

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
        if media == JSON:
            return loads(body)
        documents = load_documents(body.decode(), "body")
        return documents[0].raw if documents else None
    except json.JSONDecodeError as error:
        start = body[:40].decode(errors="replace")
        problem = f"{about} version/kind; json parse error: {in_go(error)} ({start})"
        raise BadRequest(problem) from None
    except (ManifestError, RecursionError, ValueError) as error:
        start = body[:40].decode(errors="replace")
        raise BadRequest(f"{about} version/kind; json parse error: {error} ({start})") from None


def in_go(error: json.JSONDecodeError) -> str:
    """Return Go's message for a JSON syntax error."""
    places = {
        "Expecting property name": "looking for beginning of object key string",
        "Expecting value": "looking for beginning of value",
        "Expecting ':'": "after object key",
        "Expecting ','": "after object key:value pair",
        "Extra data": "after top-level value",
    }
    where = next((text for start, text in places.items() if error.msg.startswith(start)), "")
    if error.pos >= len(error.doc.rstrip()) or not where:
        return "unexpected end of JSON input"
    return f"invalid character {error.doc[error.pos]!r} {where}"


def read_object(raw: Any, kind: type[Object], validation: str) -> tuple[Object, list[str]]:
    """Decode a request body into an object.

    Args:
        raw: The parsed body.
        kind: The expected object type.
        validation: How to handle unknown fields: ``Strict``, ``Warn`` or ``Ignore``.

    Returns:
        The object and any warnings for the client.

    Raises:
        BadRequest: The object has the wrong kind or API version, or a field cannot be decoded.
    """
    if not isinstance(raw, Mapping):
        raise BadRequest(f"the object provided is unrecognized (must be of type {kind.KIND})")
    version, name = raw.get("apiVersion") or kind.API_VERSION, raw.get("kind") or kind.KIND
    short = str(version).rpartition("/")[2]
    cannot = f'{name} in version "{short}" cannot be handled as a {kind.KIND}: '
    if name != kind.KIND:
        ours = f"({short}.{name}) to ({_internal(kind)}.{kind.KIND})"
        raise BadRequest(f"{cannot}converting {ours}: unknown conversion")
    if version != kind.API_VERSION:
        place = "k8s.io/kubernetes/pkg/api/legacyscheme/scheme.go:30"
        where = f"is registered for version {quote(str(version))} in scheme {quote(place)}"
        raise BadRequest(f"{cannot}no kind {quote(name)} {where}")
    full = {**raw, "apiVersion": version, "kind": name}
    wrong, unknown = problems_of(full, resource_of(kind).schema if kind in BY_TYPE else {})
    if wrong:
        raise BadRequest(cannot + misfit(wrong[0], kind))
    if unknown and validation == "Strict":
        raise BadRequest(f"{cannot}strict decoding error: {', '.join(unknown)}")
    try:
        return decode(full, kind), unknown if validation == "Warn" else []
    except DecodeError as error:
        raise BadRequest(cannot + misfit(error, kind)) from None


def _internal(kind: type[Object]) -> str:
    group = kind.API_VERSION.rpartition("/")[0]
    return group.partition(".")[0] or "core"


def problems_of(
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
    for error in check_fields(raw, Reading(strict=True)):
        if error.problem.startswith("unknown field"):
            unknown.append(f"unknown field {quote(error.path)}")
        else:
            wrong.append(error)
    return wrong, unknown


def refuse_options(kind: str, causes: Iterable[Cause]) -> None:
    """Reject a request's options if ``causes`` contains any validation errors."""
    if causes := tuple(causes):
        raise Invalid(f'{kind}.meta.k8s.io "" is invalid: {aggregate(causes)}', causes=causes)


def check_write(kind: str, query: Mapping[str, str], *, applies: bool = False) -> None:
    """Validate the query parameters of a write request.

    Raises:
        Invalid: A parameter is invalid.
    """
    causes = []
    if (dry := query.get("dryRun", "All")) != "All":
        shown = not_supported("dryRun", "", ("All",))
        text = shown.message.replace('""', to_json([dry]), 1)
        causes.append(Cause(reason=shown.reason, message=text, field="dryRun"))
    if applies and not query.get("fieldManager"):
        causes.append(required("fieldManager", "is required for apply patch"))
    if kind == "PatchOptions" and not applies and "force" in query:
        causes.append(forbidden("force", "may not be specified for non-apply patch"))
    words = ("", "Ignore", "Strict", "Warn")
    if (asked := query.get("fieldValidation", "")) not in words:
        causes.append(not_supported("fieldValidation", asked, words))
    refuse_options(kind, causes)

"""Status responses and content negotiation.

See: k8s.io/apiserver ``pkg/endpoints/handlers/responsewriters`` and ``negotiation``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, ClassVar, NamedTuple

from kcm_lite.api.errors import BadRequest, StatusError
from kcm_lite.api.golang import quote

JSON, YAML = "application/json", "application/yaml"

STREAMS = "application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch"
FORMATS = f"{JSON}, {YAML}, application/vnd.kubernetes.protobuf"


class NoSuchPage(Exception):
    """No API group serves the path. The response is plain text instead of a Status."""


class UnsupportedMediaType(StatusError):
    """The request body has an unsupported media type."""

    code, reason = 415, "UnsupportedMediaType"


class NotAcceptable(StatusError):
    """The client accepts none of the supported response formats."""

    code, reason = 406, "NotAcceptable"


class TooLarge(StatusError):
    """The request body exceeds the size limit."""

    code, reason = 413, "RequestEntityTooLarge"


class VersionTooLarge(StatusError):
    """The requested ``resourceVersion`` does not exist yet."""

    code, reason = 504, "Timeout"
    cause: ClassVar[str] = "ResourceVersionTooLarge"


NOT_FOUND = "the server could not find the requested resource"
NOT_ALLOWED = "the server does not allow this method on the requested resource"

_ABOUT = re.compile(
    r"(?:^|[: ])([^ :\"]*) \"((?:[^\"\\]|\\.)*)\""
    r"(?: not found| already exists| is forbidden| is invalid|: )"
)


def status_of(error: StatusError) -> dict[str, Any]:
    """Return the Status object for an error.

    The resource, group and object name in ``details`` are parsed from the error message.
    """
    status: dict[str, Any] = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": error.message,
    }
    if error.reason and error.reason != "Unknown":
        status["reason"] = error.reason
    details = _details(error)
    if details is not None:
        status["details"] = details
    status["code"] = error.code
    return status


def _details(error: StatusError) -> dict[str, Any] | None:
    details: dict[str, Any] = {}
    applied = error.message.startswith("Apply failed")  # its details list only causes
    about = None if applied else _ABOUT.search(error.message)
    if about is not None and error.code in (403, 404, 409, 422):
        kind, _, group = about[1].partition(".")
        named = {"name": re.sub(r"\\(.)", r"\1", about[2]), "group": group, "kind": kind}
        details = {key: value for key, value in named.items() if value}
    if error.causes:
        details["causes"] = [
            {
                key: value
                for key, value in (("reason", c.reason), ("message", c.message), ("field", c.field))
                if value
            }
            for c in error.causes
        ]
    if error.retry_after:
        details["retryAfterSeconds"] = error.retry_after
    if details:
        return details
    bare = isinstance(error, BadRequest) or error.code in (401, 500)
    return None if bare or "accepted media types" in error.message else {}


def success(code: int = 0, **details: str) -> dict[str, Any]:
    """Return a Status object that reports success."""
    status: dict[str, Any] = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Success",
    }
    if details:
        status["details"] = {key: value for key, value in details.items() if value}
    return status | ({"code": code} if code else {})


class Form(NamedTuple):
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


SHAPES = ("Table", "PartialObjectMetadata", "PartialObjectMetadataList", "APIGroupDiscoveryList")


def form_of(accept: str) -> Form:
    """Choose the first supported format in an Accept header.

    Raises:
        NotAcceptable: None of the formats is supported.
    """
    for item in accept.split(",") if accept else ["*/*"]:
        media, *rest = (part.strip() for part in item.split(";"))
        params = {key.strip(): value for key, _, value in (part.partition("=") for part in rest)}
        shape = params.get("as", "")
        if media in ("*/*", "application/*", JSON, YAML) and shape in ("", *SHAPES):
            return Form(YAML if media == YAML else JSON, shape, params)
    text = f"406: Not Acceptable\n\nAvailable representations: {FORMATS}, {STREAMS}"
    raise NotAcceptable(text)


def field_warning(text: str) -> str:
    """Return the value of a Warning header."""
    return f"299 - {quote(text)}"

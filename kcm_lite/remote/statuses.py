"""Convert API server error responses to the exceptions that controllers handle."""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.errors import (
    BadRequest,
    Cause,
    Conflict,
    Expired,
    Forbidden,
    InternalError,
    Invalid,
    MethodNotSupported,
    NotFound,
    ServerTimeout,
    StatusError,
    TooManyRequests,
    Unauthorized,
)


class ServiceUnavailable(StatusError):
    """The server, or a proxy in front of it, is temporarily unavailable."""

    code, reason = 503, "ServiceUnavailable"


BY_CODE: Mapping[int, type[StatusError]] = {
    kind.code: kind
    for kind in (
        BadRequest,
        Unauthorized,
        Forbidden,
        NotFound,
        MethodNotSupported,
        Conflict,
        Expired,
        Invalid,
        TooManyRequests,
        InternalError,
        ServiceUnavailable,
        ServerTimeout,
    )
}


def _kinds(kind: type[StatusError] = StatusError) -> Iterator[type[StatusError]]:
    for below in kind.__subclasses__():
        yield below
        yield from _kinds(below)


def error_of(code: int, raw: Any, retry_after: str = "") -> StatusError:
    """Return the exception for an error response.

    Args:
        code: The HTTP status code.
        raw: The response body, which is usually a ``Status``.
        retry_after: The value of the Retry-After header.
    """
    status: Mapping[str, Any] = raw if isinstance(raw, Mapping) else {}
    details = status.get("details") or {}
    reason = status.get("reason") or ""
    kind = next((k for k in _kinds() if k.reason == reason and k.code == code), None)
    if kind is None:
        kind = BY_CODE.get(code, InternalError if code >= 500 else BadRequest)
    seconds = int(retry_after) if retry_after.isascii() and retry_after.isdigit() else 0
    causes = tuple(
        Cause(reason=c.get("reason", ""), message=c.get("message", ""), field=c.get("field", ""))
        for c in details.get("causes") or ()
    )
    text = status.get("message") or (raw if isinstance(raw, str) and raw else f"HTTP {code}")
    return kind(
        text[:2000], causes=causes, retry_after=seconds or details.get("retryAfterSeconds") or 0
    )

"""Status objects, which report an error or a success to a client."""

import re
from typing import Any

from kcm_lite.api.errors import BadRequest, StatusError
from kcm_lite.apiserver.requests.paging import ContinueExpired

_ABOUT = re.compile(
    r"(?:^|[: ])([^ :\"]*) \"((?:[^\"\\]|\\.)*)\""
    r"(?: not found| already exists| is forbidden| is invalid|: )"
)


def status_of(error: StatusError) -> dict[str, Any]:
    """Return the Status object for an error.

    The resource, group and object name in ``details`` are parsed from the error message.
    """
    status: dict[str, Any] = _status("Failure") | {"message": error.message}
    if error._status:
        return {**status, **error._status}
    if isinstance(error, ContinueExpired):
        status["metadata"]["continue"] = error.continue_token
    if error.reason and error.reason != "Unknown":
        status["reason"] = error.reason
    if (details := _details(error)) is not None:
        status["details"] = details
    status["code"] = error.code
    return status


def _status(result: str) -> dict[str, Any]:
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": result}


def _without_empty(**fields: str) -> dict[str, Any]:
    return {key: value for key, value in fields.items() if value}


def _details(error: StatusError) -> dict[str, Any] | None:
    details: dict[str, Any] = {}
    applied = error.message.startswith("Apply failed")  # its details list only causes
    about = None if applied else _ABOUT.search(error.message)
    if about is not None and error.code in (403, 404, 409, 422):
        kind, _, group = about[1].partition(".")
        details = _without_empty(name=re.sub(r"\\(.)", r"\1", about[2]), group=group, kind=kind)
    if error.causes:
        details["causes"] = [
            _without_empty(reason=c.reason, message=c.message, field=c.field) for c in error.causes
        ]
    if error.retry_after:
        details["retryAfterSeconds"] = error.retry_after
    if details:
        return details
    bare = isinstance(error, BadRequest) or error.code in (401, 500)
    return None if bare or "media types" in error.message else {}


def success(code: int = 0, **details: str) -> dict[str, Any]:
    """Return a Status object that reports success."""
    status = _status("Success")
    if details:
        status["details"] = _without_empty(**details)
    return status | ({"code": code} if code else {})

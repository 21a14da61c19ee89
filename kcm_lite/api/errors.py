"""API server errors, each with a reason, an HTTP status code and a user-facing message.

See: k8s.io/apimachinery ``pkg/api/errors`` and ``pkg/util/validation/field``.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

from kcm_lite.api.meta import Struct


class Cause(Struct, frozen=True, kw_only=True):
    """One cause of a rejected request: a field path, a reason and a message."""

    reason: str = ""
    message: str = ""
    field: str = ""


class StatusError(Exception):
    """An error response from the API server.

    Attributes:
        message: The user-facing message, for example ``pods "a" not found``.
        causes: For ``Invalid``, one entry per error.
        retry_after: Seconds that the server asks the client to wait before retrying, or 0 if unset.
    """

    code: ClassVar[int] = 500
    reason: ClassVar[str] = "Unknown"
    _status: Mapping[str, Any] = {}  # the code, reason and details that a webhook chose
    _warnings: Sequence[str] = ()  # for the response's Warning headers

    def __init__(
        self, message: str, *, causes: tuple[Cause, ...] = (), retry_after: int = 0
    ) -> None:
        super().__init__(message)
        self.message = message
        self.causes = causes
        self.retry_after = retry_after


class BadRequest(StatusError):
    """The request is malformed."""

    code, reason = 400, "BadRequest"


class Unauthorized(StatusError):
    """The client is not authenticated."""

    code, reason = 401, "Unauthorized"


class Forbidden(StatusError):
    """The request is denied, for example by a quota, a policy or a terminating namespace."""

    code, reason = 403, "Forbidden"


class NotFound(StatusError):
    """The object or kind does not exist."""

    code, reason = 404, "NotFound"


class MethodNotSupported(StatusError):
    """The resource does not support the requested verb."""

    code, reason = 405, "MethodNotAllowed"


class AlreadyExists(StatusError):
    """An object with this name already exists."""

    code, reason = 409, "AlreadyExists"


class Conflict(StatusError):
    """The object has changed since it was read, or a precondition fails."""

    code, reason = 409, "Conflict"


class Expired(StatusError):
    """The resource version is too old to watch or list from."""

    code, reason = 410, "Expired"


class Invalid(StatusError):
    """The object failed validation. ``causes`` lists the errors that were found."""

    code, reason = 422, "Invalid"


class TooManyRequests(StatusError):
    """The server is overloaded, or an eviction would violate a PodDisruptionBudget."""

    code, reason = 429, "TooManyRequests"


class InternalError(StatusError):
    """The server encountered an internal error."""

    code, reason = 500, "InternalError"


class ServerTimeout(StatusError):
    """The request timed out. A write may or may not have been applied."""

    code, reason = 504, "Timeout"

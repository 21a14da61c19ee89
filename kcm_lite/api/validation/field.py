"""Field errors for ``Invalid`` responses, each with a path, a reason and upstream's message.

See: k8s.io/apimachinery ``pkg/util/validation/field``.
"""

from collections.abc import Callable, Iterable
from typing import Any

from kcm_lite.api import golang
from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote, to_json

Causes = list[Cause]
"""The field errors that a validation function returns, in upstream's order."""


class Shown(str):
    """An invalid value that is already formatted for an error message."""


def show(value: Any) -> str:
    """Format a value for an error message. Strings are quoted, and other values become JSON."""
    if isinstance(value, Shown):
        return value
    if isinstance(value, str):
        return quote(value)
    return to_json(to_wire(value))


def _cause(path: str, reason: str, body: str, detail: str) -> Cause:
    message = f"{body}: {detail}" if detail else body
    return Cause(reason=reason, message=message, field=path)


def required(path: str, detail: str = "") -> Cause:
    """Return the error for a missing required value."""
    return _cause(path, "FieldValueRequired", "Required value", detail)


def invalid(path: str, value: Any, detail: str = "") -> Cause:
    """Return the error for a malformed or out-of-range value."""
    return _cause(path, "FieldValueInvalid", f"Invalid value: {show(value)}", detail)


def duplicate(path: str, value: Any, detail: str = "") -> Cause:
    """Return the error for a repeated value that must be unique."""
    return _cause(path, "FieldValueDuplicate", f"Duplicate value: {show(value)}", detail)


def not_found(path: str, value: Any) -> Cause:
    """Return the error for a reference to something that does not exist."""
    return _cause(path, "FieldValueNotFound", f"Not found: {show(value)}", "")


def not_supported(path: str, value: Any, supported: Iterable[str] = ()) -> Cause:
    """Return the error for an unsupported enum value."""
    names = ", ".join(quote(name) for name in supported)
    detail = f"supported values: {names}" if names else ""
    return _cause(path, "FieldValueNotSupported", f"Unsupported value: {show(value)}", detail)


def one_of(value: str, allowed: tuple[str, ...], path: str, missing: str = "") -> Causes:
    """Check a required enum value. ``missing`` is the error detail for an empty value."""
    if not value:
        return [required(path, missing)]
    return [] if value in allowed else [not_supported(path, value, allowed)]


def each[T](items: Iterable[T], rule: Callable[[T, str], Iterable[Cause]], path: str) -> Causes:
    """Apply a validation rule to each list item and collect the errors."""
    return [cause for i, item in enumerate(items) for cause in rule(item, f"{path}[{i}]")]


def forbidden(path: str, detail: str) -> Cause:
    """Return the error for a well-formed value that is not allowed in this context."""
    return _cause(path, "FieldValueForbidden", "Forbidden", detail)


def omitted(path: str, detail: str) -> Cause:
    """Return an invalid value error that omits the value from its message."""
    return _cause(path, "FieldValueInvalid", "Invalid value", detail)


def too_many(path: str, count: int, limit: int) -> Cause:
    """Return the error for a list with too many items."""
    detail = f"must have at most {limit} {'item' if limit == 1 else 'items'}"
    return _cause(path, "FieldValueTooMany", f"Too many: {count}", detail)


def too_long(path: str, limit: int) -> Cause:
    """Return the error for a value that exceeds a byte limit. The message omits the value."""
    unit = "byte" if limit == 1 else "bytes"
    return _cause(path, "FieldValueTooLong", "Too long", f"may not be more than {limit} {unit}")


def text_of(cause: Cause) -> str:
    """Format a field error as one line: ``spec.replicas: Invalid value: -1: ...``."""
    return f"{cause.field}: {cause.message}"


def aggregate(causes: Iterable[Cause]) -> str:
    """Deduplicate and join field errors, adding brackets if there is more than one."""
    return golang.aggregate(map(text_of, causes))

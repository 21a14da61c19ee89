"""Decode scalar values from wire format, and report decoding errors with their field paths.

See: `kcm_lite.api.codec.serial`, which decodes whole objects.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any

from kcm_lite.api.errors import BadRequest
from kcm_lite.api.golang import quote
from kcm_lite.api.quantity import parse_quantity

type Decoder = Callable[[Any], Any]
"""A function that converts a raw value to its Python type, or raises `DecodeError`."""

UNKNOWN_FIELD = "UnknownField"

_TIMESTAMP = re.compile(
    r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)", re.ASCII | re.IGNORECASE
)


class DecodeError(BadRequest):
    """A value cannot be decoded into its field.

    Attributes:
        path: The field path, such as ``spec.template.spec.containers[0].name``.
        owner: The type that declares the field.
        expected: The expected Go type, such as ``int32``.
        value: The invalid value.
        choices: The valid field names, if the error is an unknown field.
        cause: `UNKNOWN_FIELD`, or the reason to report in a validation error.
    """

    def __init__(
        self,
        problem: str,
        *,
        expected: str = "",
        value: Any = None,
        keys: tuple[str, ...] = (),
        choices: Iterable[str] = (),
        cause: str = "FieldValueInvalid",
    ) -> None:
        self.path = "".join(keys).lstrip(".")
        self.owner = ""
        self.expected = expected
        self.value = value
        self.choices = choices
        self.problem = problem
        self.cause = cause
        super().__init__(self._text())

    def _text(self) -> str:
        return f"{self.path}: {self.problem}" if self.path else self.problem

    def inside(self, key: str, owner: str = "") -> DecodeError:
        """Prepend the parent's key to the field path, and return this error."""
        self.path = f"{key}.{self.path}" if self.path and self.path[0] != "[" else key + self.path
        self.owner = self.owner or owner
        self.message = self._text()
        self.args = (self.message,)
        return self


def mismatch(expected: str, value: Any, go_type: str = "") -> DecodeError:
    """Return the error for a value of the wrong type."""
    got = "map" if isinstance(value, Mapping) else type(value).__name__
    problem = f"expected {expected}, got {'null' if value is None else got}"
    return DecodeError(problem, expected=go_type or expected, value=value)


def scalar_decoder(options: tuple[type, ...]) -> Decoder:
    """Return a decoder that accepts any of the given scalar types."""
    expected = " or ".join(option.__name__ for option in options)
    go_type = {"str": "string"}.get(expected, expected)
    int_or_string, decode_int32 = {*options} == {int, str}, int_decoder(32)

    def decode_scalar(raw: Any) -> Any:
        if int_or_string and type(raw) is int:
            return decode_int32(raw)
        if type(raw) in options:
            return raw
        raise mismatch(expected, raw, go_type)

    return decode_scalar


def int_decoder(bits: int) -> Decoder:
    """Return a decoder for a signed Go integer of the given bit size."""
    low, high = -(1 << bits - 1), (1 << bits - 1) - 1

    def decode_int(raw: Any) -> int:
        if type(raw) is float and raw.is_integer():
            raw = int(raw)
        if type(raw) is not int:
            raise mismatch("int", raw, f"int{bits}")
        if not low <= raw <= high:
            problem = f"expected a number between {low} and {high}, got {raw}"
            raise DecodeError(problem, expected=f"int{bits}", value=raw)
        return raw

    return decode_int


def decode_quantity(raw: Any) -> str:
    """Decode a resource quantity into its canonical string."""
    if type(raw) not in (str, int, float):
        raise mismatch("quantity", raw)
    try:
        return str(parse_quantity(raw))
    except ValueError as error:
        raise DecodeError(str(error), expected="quantity", value=raw) from None


def parse_time(raw: Any) -> datetime:
    """Parse a timestamp with microsecond precision."""
    if not isinstance(raw, str):
        raise mismatch("timestamp", raw, "Time")
    try:
        if not _TIMESTAMP.fullmatch(raw):
            raise ValueError(raw)
        return datetime.fromisoformat(raw.upper()).astimezone(UTC)
    except ValueError, OverflowError:
        problem = f"expected a timestamp such as 2026-01-01T00:00:00Z, got {quote(raw)}"
        raise DecodeError(problem, expected="Time", value=raw) from None


def decode_time(raw: Any) -> datetime:
    """Parse a timestamp and truncate it to whole seconds."""
    return parse_time(raw).replace(microsecond=0)


def decode_bytes(raw: Any) -> str:
    """Check that a string is valid base64, and return it unchanged."""
    if not isinstance(raw, str):
        raise mismatch("str", raw, "[]byte")
    try:
        b64decode(raw.replace("\n", "").replace("\r", ""), validate=True)
    except ValueError:
        raise DecodeError("illegal base64 data", expected="[]byte", value=raw) from None
    return raw

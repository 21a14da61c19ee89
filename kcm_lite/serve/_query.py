"""Typed query parameters, converted as in apimachinery's ``runtime/conversion.go``."""

from __future__ import annotations

from collections.abc import Mapping

from kcm_lite.api.errors import BadRequest
from kcm_lite.api.golang import parse_int


def boolean(query: Mapping[str, str], name: str) -> bool:
    """Return a boolean parameter: every value is true, except ``0`` and ``false`` in any case."""
    return query.get(name, "0").lower() not in ("0", "false")


def integer(query: Mapping[str, str], name: str) -> int | None:
    """Return an integer parameter, or None if it is absent.

    Raises:
        BadRequest: The value is not a 64-bit integer.
    """
    try:
        return parse_int(query[name]) if name in query else None
    except ValueError as error:
        raise BadRequest(str(error)) from None

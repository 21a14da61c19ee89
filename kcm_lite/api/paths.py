"""Look up values by JSON field path, such as ``spec.nodeName``, for selectors and tables."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

import msgspec

from kcm_lite.api.meta import OpenObject, OpenStruct

OLDER = {"status.successful": "status.succeeded"}
"""Legacy path aliases. The Job field selector still uses the field's former name."""


@cache
def _attributes(struct: type[msgspec.Struct]) -> dict[str, str]:
    """Map a type's JSON field names to its Python attribute names."""
    return dict(zip(struct.__struct_encode_fields__, struct.__struct_fields__, strict=True))


def value_at(value: Any, path: str) -> Any:
    """Return the value at a field path, or None if it is missing."""
    for name in OLDER.get(path, path).split("."):
        if isinstance(value, msgspec.Struct):
            attribute = _attributes(type(value)).get(name)
            if attribute is not None:
                value = getattr(value, attribute)
                continue
            value = getattr(value, "extra", None)
        value = value.get(name) if isinstance(value, Mapping) else None
    return value


def has_field(empty: msgspec.Struct, path: str) -> bool:
    """Return whether a field path could be valid for a type, based on an empty instance."""
    found: Any = empty
    for name in OLDER.get(path, path).split("."):
        if not isinstance(found, msgspec.Struct):
            return found is None or isinstance(found, Mapping)
        attribute = _attributes(type(found)).get(name)
        if attribute is None:
            return isinstance(found, OpenStruct | OpenObject)
        found = getattr(found, attribute)
    return True

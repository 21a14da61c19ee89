"""Normalize the parts of a built-in object that are stored as raw JSON.

The result is the same as if those parts had been decoded into Go types.

A null item of a list or map becomes the zero value of its type, a null field is omitted, and
``80.0`` becomes ``80``. Code that reads those parts can then rely on their types.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any

from kcm_lite.api.fields import _SCHEMA, _SCHEMA_UNIONS, LAST, _fields
from kcm_lite.api.structs import EMPTY


@cache
def field_types(type_name: str) -> Mapping[str, str]:
    """Return the type of each field of a struct, in the notation of `kcm_lite.api.fields`."""
    return {field.name: field.type for field in _fields(type_name) if field.life.has(LAST)}


def normalize(value: Any, type_name: str) -> Any:
    """Return a normalized copy of a value that has passed the type check."""
    if type_name.startswith("[]"):
        return [normalize(item, type_name[2:]) for item in value or ()]
    if type_name.startswith("{}"):
        return {key: normalize(item, type_name[2:]) for key, item in (value or {}).items()}
    if type_name in _SCHEMA_UNIONS:
        if isinstance(value, bool):
            return value
        return normalize(value, _SCHEMA if isinstance(value, Mapping) else f"[]{_SCHEMA}")
    if "|" in type_name or type_name == "bytes":
        return value or ""
    if "." in type_name:
        types = field_types(type_name)
        return {
            key: normalize(item, types.get(key, "any"))
            for key, item in (value or {}).items()
            if item is not None
        }
    if value is None:
        return EMPTY.get(type_name)
    return int(value) if type_name in ("int32", "int64") else value

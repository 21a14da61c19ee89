"""Go's error messages for field values of the wrong type."""

from __future__ import annotations

import re
from collections.abc import Mapping

from kcm_lite.api._fields import fields_of, type_of
from kcm_lite.api.meta import Object
from kcm_lite.api.scalars import DecodeError

FOUND = {str: "string", bool: "bool", int: "number", float: "number", list: "array", tuple: "array"}


def misfit(error: DecodeError, kind: type[Object]) -> str:
    """Format a decoding error in the same way as ``encoding/json``."""
    value = error.value
    found = "object" if isinstance(value, Mapping) else FOUND.get(type(value), "value")
    path = re.sub(r"\[[^]]*\]", "", error.path)
    expected = error.expected
    if expected in ("map", "[]", "list"):
        expected = go_type(type_of(kind.API_VERSION, kind.KIND), path.split(".")) or expected
    where = f"{error.owner or kind.KIND}.{path}"
    return f"json: cannot unmarshal {found} into Go struct field {where} of type {expected}"


def go_type(whole: str, path: list[str]) -> str:
    """Return the Go type name of a field, or an empty string if the field is unknown."""
    item = fields_of(whole.lstrip("[]{}")).get(path[0])
    if item is None:
        return ""
    if path[1:]:
        return go_type(item.kind, path[1:])
    home, _, name = item.kind.lstrip("[]{}").rpartition(".")
    inner = f"{home.rpartition('.')[2]}.{name}" if home else name
    prefix = item.kind[: len(item.kind) - len(item.kind.lstrip("[]{}"))]
    return prefix.replace("{}", "map[string]") + inner

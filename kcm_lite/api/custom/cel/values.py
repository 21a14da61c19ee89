"""How the fields of a custom resource appear in CEL: their names, types and values."""

import re
from collections.abc import Mapping
from functools import partial
from typing import Any

from kcm_lite.api.custom.formats import duration_seconds, has_format
from kcm_lite.api.custom.tree import (
    EMBEDDED,
    INT_OR_STRING,
    LIST_TYPE,
    Schema,
    field_schema,
    inner_schema,
    item_key,
    properties,
)

_RESERVED = frozenset(
    (
        *("true", "false", "null", "in", "as", "break", "const", "continue", "else", "for"),
        *("function", "if", "import", "let", "loop", "package", "namespace", "return", "var"),
        *("void", "while"),
    )
)
_ESCAPES = {"__": "__underscores__", ".": "__dot__", "-": "__dash__", "/": "__slash__"}

_STRING: Schema = {"type": "string"}
_METADATA: Schema = {"type": "object", "properties": {"name": _STRING, "generateName": _STRING}}
_TYPES = {"boolean": "bool", "integer": "int", "number": "double", "array": "list"}
_STRING_TYPES = {
    "byte": "bytes",
    "date": "timestamp",
    "date-time": "timestamp",
    "duration": "duration",
}


class Unsupported(Exception):
    """The library cannot evaluate an expression, although Kubernetes may."""


def names_of(field: str) -> tuple[str, ...]:
    """Return the identifiers by which a rule can select a field."""
    if field in _RESERVED:
        return field, f"__{field}__"
    return (re.sub(r"__|[-./]", lambda found: _ESCAPES[found[0]], field),)


def type_name(schema: Schema) -> str:
    """Return the CEL type of a schema's values, or an empty string if it has none."""
    if schema.get(INT_OR_STRING):
        return "dyn"
    kind = schema.get("type") or ""
    if kind == "string":
        return _STRING_TYPES.get(schema.get("format") or "", kind)
    if kind == "object" and inner_schema(schema, "additionalProperties") is not None:
        return "map"
    return _TYPES.get(kind, kind)


def elements(schema: Schema) -> Schema:
    """Return the schema of a list's items or a map's values, or an empty one."""
    return inner_schema(schema, "items") or inner_schema(schema, "additionalProperties") or {}


def visible_fields(schema: Schema) -> Mapping[str, Schema]:
    """Return the declared fields of an object. Of its metadata, rules see only the name."""
    if not schema.get(EMBEDDED):
        return properties(schema)
    own = properties(properties(schema).get("metadata") or {})
    metadata = properties(schema)["metadata"] if {"name", "generateName"} <= set(own) else _METADATA
    return {**properties(schema), "apiVersion": _STRING, "kind": _STRING, "metadata": metadata}


def to_cel(value: Any, schema: Schema) -> Any:
    """Convert a value for the library. Bytes, timestamps and durations are strings that it parses.

    Raises:
        Unsupported: A string has a null character, at which the library would cut it off.
    """
    if isinstance(value, str) and "\0" in value:
        raise Unsupported("a string contains a null character")
    if isinstance(value, Mapping):
        if type_name(schema) != "object":
            return {k: to_cel(v, field_schema(schema, k) or {}) for k, v in value.items()}
        known = visible_fields(schema)
        return {
            name: to_cel(child, known.get(key, {}))
            for key, child in value.items()
            if child is not None and (key in known or schema is not _METADATA)
            for name in names_of(key)
        }
    if isinstance(value, list | tuple):
        return [to_cel(item, inner_schema(schema, "items") or {}) for item in value]
    if type(value) is int and (type_name(schema) == "double" or not -(2**63) <= value < 2**63):
        return float(value)
    if isinstance(value, str) and has_format(value, name := schema.get("format") or ""):
        match name:
            case "date":
                return f"{value}T00:00:00Z"
            case "duration":
                return f"{duration_seconds(value):.9f}s"
    return value


def in_order_of(new: Any, old: Any, schema: Schema) -> Any:
    """Give the sets and keyed lists in ``old`` their new order, which equality must ignore."""
    if isinstance(new, Mapping) and isinstance(old, Mapping):
        return {
            k: in_order_of(new.get(k), v, field_schema(schema, k) or {}) for k, v in old.items()
        }
    if not (
        isinstance(new, list | tuple) and isinstance(old, list | tuple) and len(new) == len(old)
    ):
        return old
    key = partial(item_key, schema=schema)
    if schema.get(LIST_TYPE) in ("set", "map") and sorted(map(key, new)) == sorted(map(key, old)):
        positions = {key(item): i for i, item in enumerate(new)}
        old = sorted(old, key=lambda item: positions[key(item)])
    items = inner_schema(schema, "items") or {}
    return [in_order_of(a, b, items) for a, b in zip(new, old, strict=True)]

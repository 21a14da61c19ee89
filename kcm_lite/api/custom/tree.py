"""Walk a value along its structural schema, and pair its parts with those of the stored object.

See: k8s.io/apiserver ``pkg/cel/common`` (CorrelatedObject).
"""

import json
import re
from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any

Schema = Mapping[str, Any]

HEAD = ("apiVersion", "kind", "metadata")
"""The fields that the API server handles itself for every object."""

EMBEDDED = "x-kubernetes-embedded-resource"
INT_OR_STRING = "x-kubernetes-int-or-string"
LIST_KEYS = "x-kubernetes-list-map-keys"
LIST_TYPE = "x-kubernetes-list-type"
MAP_TYPE = "x-kubernetes-map-type"
PRESERVE = "x-kubernetes-preserve-unknown-fields"
VALIDATIONS = "x-kubernetes-validations"

NO_PATH = "<nil>"
"""How Kubernetes prints the path of the root."""


def join(path: str, name: str) -> str:
    """Return the path of a field."""
    return f"{path}.{name}" if path else name


def properties(schema: Schema) -> Mapping[str, Schema]:
    """Return the schemas of an object's declared fields."""
    return schema.get("properties") or {}


def inner_schema(schema: Schema, keyword: str) -> Schema | None:
    """Return the schema under a keyword that can also hold a boolean or a list."""
    found = schema.get(keyword)
    return found if isinstance(found, Mapping) else None


def field_schema(schema: Schema, name: str) -> Schema | None:
    """Return the schema of a declared field or of a map's value."""
    found = properties(schema).get(name)
    return inner_schema(schema, "additionalProperties") if found is None else found


def children(value: Any, schema: Schema, path: str) -> Iterator[tuple[Any, Any, Schema, str]]:
    """Yield the key or index, value, schema and path of each child that has a schema."""
    if isinstance(value, Mapping):
        known, others = properties(schema), inner_schema(schema, "additionalProperties")
        for key, child in value.items():
            if key in known:
                yield key, child, known[key], join(path, key)
            elif others is not None:
                yield key, child, others, f"{path}[{key}]"
    elif isinstance(value, list | tuple) and (items := inner_schema(schema, "items")) is not None:
        for i, child in enumerate(value):
            yield i, child, items, f"{path}[{i}]"


def undeclared(value: Any, schema: Schema, path: str = "") -> Iterator[str]:
    """Yield the paths of the unknown fields that server-side apply rejects, outside metadata.

    It accepts more fields than pruning keeps: any field of an object that declares none, and any
    field at any depth below an object that preserves unknown fields.
    """
    if schema.get(PRESERVE):
        return
    head = HEAD if not path or schema.get(EMBEDDED) else ()
    known = properties(schema)
    if isinstance(value, Mapping) and (head or known) and not schema.get("additionalProperties"):
        yield from (join(path, key) for key in value if key not in known and key not in head)
    for key, child, inner, where in children(value, schema, path):
        if key not in head:
            yield from undeclared(child, inner, join(path, key) if isinstance(key, str) else where)


def subschemas(schema: Schema, path: str = "") -> Iterator[tuple[Schema, str]]:
    """Yield a schema and every schema in it, with its path."""
    yield schema, path
    for inner, where in (*declared(schema, path), *constraints(schema, path)):
        yield from subschemas(inner, where)


def has_rules(schema: Schema) -> bool:
    """Whether a schema has CEL validation rules at any level."""
    return any(inner.get(VALIDATIONS) for inner, _ in subschemas(schema))


def declared(schema: Schema, path: str) -> Iterator[tuple[Schema, str]]:
    """Yield the schemas of a value's fields, items or map values, with their paths."""
    for name, inner in properties(schema).items():
        yield inner, f"{path}.properties[{name}]"
    for keyword in ("items", "additionalProperties"):
        if (found := inner_schema(schema, keyword)) is not None:
            yield found, f"{path}.{keyword}"


def constraints(schema: Schema, path: str) -> Iterator[tuple[Schema, str]]:
    """Yield the schemas under the logical operators, which constrain values but declare none."""
    if (negated := schema.get("not")) is not None:
        yield negated, f"{path}.not"
    for keyword in ("allOf", "anyOf", "oneOf"):
        for i, inner in enumerate(schema.get(keyword) or ()):
            yield inner, f"{path}.{keyword}[{i}]"


def resolve(json_path: str, schema: Schema) -> tuple[str, Schema]:
    """Return the field path and the schema for a JSON path such as ``.spec.labels['a.b']``.

    Raises:
        ValueError: The path is malformed, or the schema has no such field.
    """
    path, rest = "", json_path
    while rest:
        step = re.match(r"\.([^.\[\]]+)|\['((?:[^'\\]|\\.)*)'\]", rest)
        if step is None:
            if rest[0] in ".[":
                raise ValueError("unexpected end of JSON path")
            raise ValueError(f"expected [ or . but got: {re.split(r'[.[]', rest)[0]}")
        name, rest = step[1] or re.sub(r"\\(.)", r"\1", step[2]), rest[step.end() :]
        if (found := field_schema(schema, name)) is None:
            raise ValueError("does not refer to a valid field")
        path, schema = join(path, name) if name in properties(schema) else f"{path}[{name}]", found
    return path, schema


def identity(value: Any) -> str:
    """Return a string that is equal for equal values. Python's ``==`` confuses true with 1."""
    return json.dumps(value, sort_keys=True, default=dict)


def item_key(item: Any, schema: Schema) -> str:
    """Return the `identity` of a list's item. In a list of type ``map``, only its keys count."""
    if schema.get(LIST_TYPE) != "map":
        return identity(item)
    names = (schema.get(LIST_KEYS) or ()) if isinstance(item, Mapping) else ()
    return identity({name: item[name] for name in names if name in item})


class Previous:
    """The part of the stored object that corresponds to a part of an update."""

    def __init__(self, value: Any, schema: Schema) -> None:
        self.value, self.schema = value, schema

    def child(self, key: str | int, new: Any) -> Previous | None:
        """Return the counterpart of a field or item. Only items with keys have a counterpart."""
        if isinstance(key, int):
            if self.schema.get(LIST_TYPE) != "map":
                return None
            item = self._items.get(item_key(new, self.schema))
            return None if item is None else Previous(item, self.schema["items"])
        inner = field_schema(self.schema, key)
        if inner is None or not isinstance(self.value, Mapping) or key not in self.value:
            return None
        return Previous(self.value[key], inner)

    @cached_property
    def _items(self) -> dict[str, Any]:
        items = self.value if isinstance(self.value, list | tuple) else ()
        return {item_key(item, self.schema): item for item in reversed(items)}

    def equals(self, new: Any) -> bool:
        """Whether a value is unchanged. Fields without a schema always count as changed."""
        pairs: Any
        if isinstance(new, Mapping) and isinstance(self.value, Mapping):
            pairs = new.items()
        elif self.schema.get(LIST_TYPE) == "map" and isinstance(new, list | tuple):
            pairs = enumerate(new)
        else:
            return identity(new) == identity(self.value)
        return (
            isinstance(self.value, Mapping | list | tuple)
            and len(new) == len(self.value)
            and all((old := self.child(key, item)) and old.equals(item) for key, item in pairs)
        )

"""Estimate the worst-case cost of a rule, which the API server limits when a CRD is written.

The units and the sizes of unbounded values are upstream's. Where the size of a value is not known
here, it counts as empty, so the estimate is never higher than upstream's.
See: cel-go ``checker/cost.go`` and k8s.io/apiserver ``pkg/cel/library/cost.go``.
"""

from collections.abc import Mapping, Sized
from itertools import chain
from math import ceil
from typing import Any

from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES
from kcm_lite.api.custom.cel import syntax
from kcm_lite.api.custom.cel.syntax import Node
from kcm_lite.api.custom.cel.values import elements, type_name
from kcm_lite.api.custom.tree import Schema, properties

SIZE = "x-kcm-lite-size"
"""A key that overrides the `max_size` of a schema, for computed and for actual values."""

UNBOUNDED = 2**64 - 1
"""The size that upstream gives to the results of functions that it has no estimate for."""

_MIN_BYTES = {"bool": 4, "int": 1, "double": 1, "dyn": 1, "duration": 3, "timestamp": 12}
_LITERALS = {syntax.IDENT: 1, syntax.LIST: 10, syntax.MAP: 30}
_COMPARISONS = ("_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_")
_TRAVERSALS = {
    **dict.fromkeys(("lowerAscii", "upperAscii", "substring", "trim", "url"), 1),
    **dict.fromkeys(("isIP", "isCIDR", "cidr", "quantity", "isQuantity"), 1),
    **dict.fromkeys(("semver", "isSemver", "format"), 1),
    **dict.fromkeys(("replace", "split"), 2),
}
"""How many times a function reads its string."""

_NO_LONGER = ("lowerAscii", "upperAscii", "substring", "trim", "find")
_UNKNOWN_LENGTH = ("format", "getScheme", "getHost", "getHostname", "getPort", "getEscapedPath")


def min_bytes(schema: Schema) -> int:
    """Return the size of the shortest JSON that fits a schema."""
    if schema.get("format") == "date-time":
        return 21
    return _MIN_BYTES.get(type_name(schema), 2) + sum(
        len(name) + min_bytes(inner) + 4
        for name, inner in properties(schema).items()
        if name in (schema.get("required") or ()) and "default" not in inner and type_name(inner)
    )


def max_size(schema: Schema) -> int:
    """Return the most items, entries or bytes that a value can have."""
    if SIZE in schema:
        return int(schema[SIZE])
    room = MAX_REQUEST_BYTES - 2
    match type_name(schema):
        case "list":
            limit = schema.get("maxItems", room // (min_bytes(schema.get("items") or {}) + 1))
        case "map":
            entry = min_bytes(schema["additionalProperties"]) + 6
            limit = schema.get("maxProperties", room // entry)
        case "bytes":
            limit = schema.get("maxLength", room)
        case "string" | "dyn" if "maxLength" in schema:
            limit = schema["maxLength"] * 4
        case "string" | "dyn":
            limit = max((len(str(value)) for value in schema.get("enum") or ()), default=room)
        case _:
            limit = 0
    return max(0, int(limit))


def fitted(schema: Schema, values: list[Any]) -> Schema:
    """Return a schema whose sizes are those of the largest of some values."""
    sizes = (len(one) for one in values if isinstance(one, Sized))
    out = {**schema, SIZE: max(sizes, default=0)}
    maps = [one for one in values if isinstance(one, Mapping)]
    if known := properties(schema):
        out["properties"] = {
            name: fitted(inner, [one[name] for one in maps if name in one])
            for name, inner in known.items()
        }
    elif inner := elements(schema):
        lists = [one for one in values if isinstance(one, list | tuple)]
        items = [*chain(*lists, *(one.values() for one in maps))]
        out["items" if "items" in schema else "additionalProperties"] = fitted(inner, items)
    return out


def result_size(node: Node) -> int:
    """Return the most characters or items that a call returns."""
    function, operands = node.function, node.children
    first, second, third, *_ = (*(max_size(one.schema) for one in operands), 0, 0)
    if function in _NO_LONGER or (function == "split" and len(operands) == 2):
        return first
    if function == "_+_":
        return first + second
    if function == "replace":
        minimum = second if operands[1].kind == syntax.CONSTANT else 0
        if not minimum:
            return first + (first + 1) * third
        return first if third <= minimum else ceil(first / minimum) * third
    if function == "join":
        return first * max_size(elements(operands[0].schema)) + max(first - 1, 0) * second
    if function == "string":
        kind = type_name(operands[0].schema)
        return first if kind in ("", "dyn", "bytes") else UNBOUNDED
    return UNBOUNDED if function in _UNKNOWN_LENGTH else 0


def work(root: Node) -> int:
    """Return the cost of an expression, plus that of building its largest string."""
    sizes = (max_size(node.schema) for node in root.walk() if node.function)
    return cost(root) + _scan(max((size for size in sizes if size < UNBOUNDED), default=0))


def cost(node: Node) -> int:
    """Return the cost of an annotated expression."""
    costs = [cost(child) for child in node.children]
    if node.kind == syntax.LOOP:
        source, start, condition, step, result = costs
        return source + start + result + max_size(node.children[0].schema) * (condition + step)
    if node.kind == syntax.SELECT:
        known = type_name(node.children[0].schema) in ("object", "map")
        return costs[0] + (known and not node.get(syntax.TEST_ONLY))
    if node.function == "_?_:_":
        return costs[0] + max(costs[1:])
    return sum(costs) + (_call_cost(node) if node.function else _LITERALS.get(node.kind, 0))


def _call_cost(node: Node) -> int:
    function, sizes = node.function, [*(max_size(child.schema) for child in node.children), 0, 0]
    first, second = sizes[:2]
    types = [type_name(child.schema) for child in node.children]
    if function in ("_&&_", "_||_"):
        return 0
    if function in _COMPARISONS:
        return _scan(min(first, second))
    if function in ("matches", "find", "findAll"):
        return _scan(first + 1) * ceil(second / 4)
    if function in _TRAVERSALS:
        return _scan(first * _TRAVERSALS[function])
    if function in ("startsWith", "endsWith"):
        return _scan(second)
    if function == "contains" and len(types) == 2:
        return _scan(first) * _scan(second)
    if function in ("contains", "intersects", "equivalent") and len(types) == 3:  # of sets
        return 1 + second * sizes[2] * (2 if function == "equivalent" else 1)
    if function == "join":
        return _scan(max_size(node.schema))
    if function == "validate":
        return _scan(second) * 32
    if function == "_+_" and "string" in types:
        return _scan(first + second)
    if function == "@in" and types[1] == "list":
        return second
    if function in ("isSorted", "sum", "min", "max", "indexOf", "lastIndexOf"):
        if types[:1] != ["list"]:
            return _scan(first)
        item = elements(node.children[0].schema)
        return first * (1 + (_scan(max_size(item)) if type_name(item) == "string" else 0))
    return 1


def _scan(size: int) -> int:
    """Return the cost of reading a string once."""
    return ceil(size / 10)

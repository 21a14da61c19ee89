"""Check the operands of one call with the library's type checker.

The library checks only source text, so each operand is replaced by a literal of its type.
"""

from functools import lru_cache

from kcm_lite.api.custom.cel import syntax
from kcm_lite.api.custom.cel.compiler import environment
from kcm_lite.api.custom.cel.syntax import Node
from kcm_lite.api.custom.cel.values import elements, type_name, visible_fields
from kcm_lite.api.custom.tree import Schema

_LITERALS = {
    "bool": "true",
    "int": "0",
    "double": "0.0",
    "string": "''",
    "bytes": "b''",
    "timestamp": "timestamp(0)",
    "duration": "duration('0s')",
    "object": "int",  # like an object, a type supports nothing but equality
}
_NAMESPACES = ("sets", "lists", "strings", "optional", "format", "ip")
_ORDERINGS = ("_<_", "_<=_", "_>_", "_>=_")
_NEVER_NULL = ("bool", "int", "double", "string", "bytes", "list", "map")
_OPAQUE = ("quantity", "semver", "url", "ip", "cidr")  # the functions that return such a type
_UNSUPPORTED_ITEMS = {
    "sum": ("bool", "string", "bytes", "timestamp", "list", "map", "object"),
    **dict.fromkeys(("min", "max", "isSorted"), ("list", "map", "object")),
}


def result_type(node: Node) -> str | None:
    """Return the type of a call's result (``dyn`` if unknown), or None if no overload fits."""
    function, operands = node.function, node.children
    types = ["" if one.optional else type_name(one.schema) for one in operands]
    if _misuses_kubernetes_library(function, operands, types):
        return None
    if function in ("_==_", "_!=_") and "null" in types:
        return None if set(types) & set(_NEVER_NULL) else "bool"
    if function in ("_==_", "_!=_") and types == ["object", "object"]:
        left, right = (visible_fields(one.schema).keys() for one in operands)
        return "bool" if left == right else None
    # Kubernetes has these overloads, and the library's checker does not.
    if function in _ORDERINGS and set(types) == {"int", "double"}:
        return "bool"
    if function in ("indexOf", "lastIndexOf") and types[:1] != ["string"]:
        return "int"
    texts = [_operand(one) for one in operands]
    if function == "@in":
        return _check(" in ".join(texts))
    if "@" in function or function == "_?._":  # cannot be written as a call
        return "dyn"
    if not function[0].isalpha():  # an operator, with an underscore for each operand
        return _check(function.replace("_", "({})").format(*texts))
    if node.get(syntax.TARGET) is not None:
        function = f"{texts.pop(0)}.{function}"
    return _check(f"{function}({', '.join(texts)})")


def _misuses_kubernetes_library(function: str, operands: list[Node], types: list[str]) -> bool:
    """Find the type errors that the checker misses, as we declare these functions loosely."""
    if any(one.function in _OPAQUE for one in operands):
        if function in ("_==_", "_!=_"):
            return bool(set(types) & set(_NEVER_NULL))
        return function in (*_ORDERINGS, "_+_", "_-_", "_*_", "_/_", "size")
    item = type_name(elements(operands[0].schema)) if types[0] == "list" else ""
    if function in ("indexOf", "lastIndexOf") and item in _NEVER_NULL:
        return types[-1] in _NEVER_NULL and types[-1] != item
    return item in _UNSUPPORTED_ITEMS.get(function, ())


def _operand(node: Node) -> str:
    if node.kind == syntax.IDENT and not node.schema and node.text(syntax.NAME) in _NAMESPACES:
        return node.text(syntax.NAME)
    return f"optional.of({_literal(node.schema)})" if node.optional else _literal(node.schema)


def _literal(schema: Schema) -> str:
    if (name := type_name(schema)) in ("list", "map"):
        item = _literal(elements(schema))
        return f"[{item}]" if name == "list" else f"{{'': {item}}}"
    return f"({_LITERALS.get(name, 'dyn(0)')})"


@lru_cache(maxsize=4096)
def _check(source: str) -> str | None:
    try:
        return str(environment(()).compile(source).return_type().name()).lower()
    except RuntimeError as error:
        return None if "found no matching overload" in str(error) else "dyn"

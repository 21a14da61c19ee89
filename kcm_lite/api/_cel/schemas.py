"""Find the schema of each subexpression, and the mistakes that only the schema reveals.

The library cannot declare object types without protobuf descriptors, so to its type checker every
field is dynamic. Whatever is not known here is accepted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api._cel import syntax
from kcm_lite.api._cel.syntax import Node
from kcm_lite.api._cel.values import names_of, type_name, visible_fields
from kcm_lite.api._custom.tree import Schema, inner_schema

Scope = Mapping[str, tuple[Schema, bool]]
"""The schema of each variable, and whether its value is optional."""

Mistake = tuple[Node, str]

_CONSTANTS = {syntax.BOOL: "boolean", syntax.INT: "integer", syntax.DOUBLE: "number"}
_NUMBERS = {"int", "double"}
_SCALARS = {*_NUMBERS, "bool", "string", "bytes", "timestamp", "duration"}
_ORDERINGS = ("_<_", "_<=_", "_>_", "_>=_")
_ARITHMETIC = ("_+_", "_-_", "_*_", "_/_", "_%_")
_SHORTER = ("lowerAscii", "upperAscii", "substring", "trim")


def annotate(node: Node, scope: Scope) -> Iterator[Mistake]:
    """Set the schema of every node, and yield the nodes that Kubernetes would not compile."""
    if node.kind == syntax.LOOP:
        yield from _annotate_loop(node, scope)
        return
    for child in node.children:
        yield from annotate(child, scope)
    if node.kind == syntax.IDENT:
        node.schema, node.optional = scope.get(node.text(syntax.NAME), ({}, False))
    elif node.kind == syntax.CONSTANT:
        node.schema = _constant(node)
    elif node.kind == syntax.LIST:
        node.schema = {"type": "array", "maxItems": len(node.children)}
    elif node.kind == syntax.SELECT:
        yield from _select(node, node.children[0], node.text(syntax.FIELD))
        if node.get(syntax.TEST_ONLY):
            node.schema, node.optional = {"type": "boolean"}, False
    elif node.kind == syntax.CALL:
        yield from _call(node)


def _constant(node: Node) -> Schema:
    if node.get(syntax.STRING) is not None:
        return {"type": "string", "enum": [node.text(syntax.STRING)]}
    return next(({"type": _CONSTANTS[n]} for n, _ in node.parts if n in _CONSTANTS), {})


def _select(node: Node, operand: Node, name: str) -> Iterator[Mistake]:
    node.optional, kind = operand.optional, type_name(operand.schema)
    if kind == "map":
        node.schema = operand.schema["additionalProperties"]
    elif kind == "object":
        known = visible_fields(operand.schema)
        node.schema = next((known[key] for key in known if name in names_of(key)), {})
        if not type_name(node.schema):
            yield node, f"undefined field '{name}'"
    elif kind in _SCALARS:
        yield node, f"type '{kind}' does not support field selection"


def _elements(schema: Schema) -> Schema:
    return inner_schema(schema, "items") or inner_schema(schema, "additionalProperties") or {}


def _call(node: Node) -> Iterator[Mistake]:
    function, operands = node.function, node.children
    if not operands:
        return
    first, types = operands[0], ["" if one.optional else type_name(one.schema) for one in operands]
    if function == "_?._":
        yield from _select(node, first, operands[1].text(syntax.STRING))
        node.optional = True
    elif function in ("_[_]", "_[?_]"):
        node.schema, node.optional = _elements(first.schema), first.optional or "?" in function
    elif function in ("value", "orValue") or (function in _SHORTER and types[0] == "string"):
        node.schema = first.schema
    elif function == "size":
        node.schema = {"type": "integer"}
    elif function in ("_==_", "_!=_", *_ORDERINGS, *_ARITHMETIC):
        if not _fit(function, *types):
            applied = ", ".join(types)
            yield node, f"found no matching overload for '{function}' applied to '({applied})'"
        elif function in _ARITHMETIC and types[0] == types[1] and types[0] in _NUMBERS:
            node.schema = {"type": first.schema["type"]}


def _fit(operator: str, left: str, right: str) -> bool:
    """Whether an operator may accept two types. Only ordering mixes integers and doubles."""
    types = {left, right}
    return (
        len(types) == 1
        or not types <= _SCALARS
        or (operator in _ORDERINGS and types == _NUMBERS)
        or (operator in _ARITHMETIC and types == {"timestamp", "duration"})
    )


def _annotate_loop(node: Node, scope: Scope) -> Iterator[Mistake]:
    """Annotate the expansion of a macro such as ``all`` or ``filter``."""
    source, start = node.get(syntax.RANGE), node.get(syntax.START)
    yield from annotate(source, scope)
    yield from annotate(start, scope)
    variable, second = node.text(syntax.VARIABLE), node.text(syntax.SECOND_VARIABLE)
    if type_name(source.schema) == "map":
        first: Schema = {"type": "string", "maxLength": 0}  # upstream gives keys no size
    else:
        first = {"type": "integer"} if second and source.schema else _elements(source.schema)
    # The macros optMap and optFlatMap bind a value to the accumulator, and do not loop.
    bound = start.schema if source.kind == syntax.LIST and not source.children else {}
    inner = {**scope, node.text(syntax.ACCUMULATOR): (bound, start.optional)}
    yield from annotate(node.get(syntax.RESULT), inner)
    inner |= {variable: (first, False), second: (_elements(source.schema), False)}
    yield from annotate(node.get(syntax.CONDITION), inner)
    yield from annotate(step := node.get(syntax.STEP), inner)
    if start.kind == syntax.LIST and not start.children and type_name(source.schema) == "list":
        appended = step.children[1] if step.function == "_?_:_" else step
        if appended.function == "_+_" and (items := appended.children[1].children):
            node.schema = {**source.schema, "items": items[0].schema}

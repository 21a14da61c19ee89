"""Find the schema of each subexpression, and the mistakes that only the schema reveals.

The library cannot declare object types without protobuf descriptors, so to its type checker every
field is dynamic. Whatever is not known here is accepted.
"""

from collections.abc import Iterator, Mapping

from kcm_lite.api.custom.cel import syntax
from kcm_lite.api.custom.cel.cost import SIZE, UNBOUNDED, fitted, max_size, result_size
from kcm_lite.api.custom.cel.overloads import result_type
from kcm_lite.api.custom.cel.syntax import Node
from kcm_lite.api.custom.cel.values import elements, names_of, type_name, visible_fields
from kcm_lite.api.custom.tree import Schema

type Scope = Mapping[str, tuple[Schema, bool]]
"""The schema of each variable, and whether its value is optional."""

type Mistake = tuple[Node, str]

_CONSTANTS = {
    syntax.NULL: "null",
    syntax.BOOL: "boolean",
    syntax.INT: "integer",
    syntax.DOUBLE: "number",
}
_RESULTS: Mapping[str, Schema] = {
    "bool": {"type": "boolean"},
    "int": {"type": "integer"},
    "double": {"type": "number"},
    "string": {"type": "string"},
    "list<string>": {"type": "array", "items": {"type": "string", SIZE: 0}},
}
_WITHOUT_FIELDS = ("bool", "int", "double", "string", "bytes", "timestamp", "duration", "list")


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
        node.schema = _list(node)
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
    elif kind in _WITHOUT_FIELDS:
        yield node, f"type '{kind}' does not support field selection"


def _list(node: Node) -> Schema:
    return {"type": "array", SIZE: len(node.children), "items": _common(node.children)}


def _common(nodes: list[Node]) -> Schema:
    """Return a schema for the value of any of several nodes, if they have the same type."""
    if len({type_name(one.schema) for one in nodes}) != 1 or any(one.optional for one in nodes):
        return {}
    if type_name(nodes[0].schema) in ("list", "map"):  # their items can differ
        return nodes[0].schema if all(one.schema is nodes[0].schema for one in nodes) else {}
    return max((one.schema for one in nodes), key=max_size)


def _call(node: Node) -> Iterator[Mistake]:
    function, operands = node.function, node.children
    if not operands:
        return
    first, result = operands[0], result_type(node)
    if result is None:
        applied = ", ".join(type_name(one.schema) or "dyn" for one in operands)
        yield node, f"found no matching overload for '{function}' applied to '({applied})'"
    elif function == "_?._":
        yield from _select(node, first, operands[1].text(syntax.STRING))
        node.optional = True
    elif function in ("_[_]", "_[?_]"):
        node.schema, node.optional = elements(first.schema), first.optional or "?" in function
    elif function == "_?_:_":
        node.schema = _common(operands[1:])
    elif function in ("value", "orValue"):
        # Upstream loses track of the schema here, and so knows no size.
        is_sized = type_name(first.schema) in ("string", "list", "map")
        unsized = first.schema and fitted(first.schema, [])
        node.schema = {**unsized, SIZE: UNBOUNDED} if is_sized else unsized
    elif result in _RESULTS:
        node.schema = {**_RESULTS[result], SIZE: result_size(node)}


def _annotate_loop(node: Node, scope: Scope) -> Iterator[Mistake]:
    """Annotate the expansion of a macro such as ``all`` or ``filter``."""
    source, start = node.get(syntax.RANGE), node.get(syntax.START)
    yield from annotate(source, scope)
    yield from annotate(start, scope)
    if (kind := type_name(source.schema)) not in ("", "dyn", "list", "map"):
        yield source, f"expression of type '{kind}' cannot be range of a comprehension"
    variable, second = node.text(syntax.VARIABLE), node.text(syntax.SECOND_VARIABLE)
    if kind == "map":
        first: Schema = {"type": "string", "maxLength": 0}  # upstream gives keys no size
    elif second:
        first = {"type": "integer"} if kind == "list" else {}
    else:
        first = elements(source.schema)
    # The macros optMap and optFlatMap bind a value to the accumulator, and do not loop.
    binds = source.kind == syntax.LIST and not source.children
    bound = start.schema if binds else {}
    inner = {**scope, node.text(syntax.ACCUMULATOR): (bound, start.optional)}
    yield from annotate(node.get(syntax.RESULT), inner)
    inner |= {variable: (first, False), second: (elements(source.schema), False)}
    yield from annotate(node.get(syntax.CONDITION), inner)
    yield from annotate(step := node.get(syntax.STEP), inner)
    if start.kind == syntax.CONSTANT and not binds:  # a quantifier, such as all or exists_one
        node.schema = {"type": "boolean"}
    elif start.kind == syntax.LIST and not start.children and kind == "list":
        appended = step.children[1] if step.function == "_?_:_" else step
        if appended.function == "_+_" and (items := appended.children[1].children):
            node.schema = {"type": "array", SIZE: max_size(source.schema), "items": _common(items)}

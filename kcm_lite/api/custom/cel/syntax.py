"""The syntax tree of an expression, which the library exposes only as a protobuf message.

See: ``cel/expr/syntax.proto`` in the CEL specification.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.api.codec.protobuf import encode_field, fields
from kcm_lite.api.custom.tree import Schema

CONSTANT, IDENT, SELECT, CALL, LIST, MAP, LOOP = range(3, 10)
_ENTRY = 0  # a key and value in a map literal

# The field numbers within each kind of node.
NAME = 1  # of an identifier
OPERAND, FIELD, TEST_ONLY = 1, 2, 3
TARGET, FUNCTION, ARGUMENT = 1, 2, 3
VARIABLE, RANGE, ACCUMULATOR, START, CONDITION, STEP, RESULT, SECOND_VARIABLE = range(1, 9)
NULL, BOOL, INT, UINT, DOUBLE, STRING, BYTES = range(1, 8)  # of a constant

_CHILDREN = {
    SELECT: (OPERAND,),
    CALL: (TARGET, ARGUMENT),
    LIST: (1,),
    MAP: (2,),
    _ENTRY: (3, 4),
    LOOP: (RANGE, START, CONDITION, STEP, RESULT),
}


@dataclass
class Node:
    """An expression.

    Attributes:
        parts: The number and value of each field. A subexpression is a `Node`.
        schema: The schema of the expression's value, or an empty one if it is unknown.
        optional: Whether the value is wrapped in an optional.
    """

    kind: int
    parts: list[tuple[int, Any]]
    id: int = 0
    schema: Schema = field(default_factory=dict)
    optional: bool = False

    def get(self, number: int) -> Any:
        """Return the value of a field, or None."""
        return dict(self.parts).get(number)

    def text(self, number: int) -> str:
        """Return the value of a string field."""
        return bytes(self.get(number) or b"").decode()

    @property
    def function(self) -> str:
        """The name of the function or operator that is called, or an empty string."""
        return self.text(FUNCTION) if self.kind == CALL else ""

    @property
    def children(self) -> list[Node]:
        """The subexpressions. The target of a method call is the first one."""
        return [value for _, value in self.parts if isinstance(value, Node)]

    def walk(self) -> Iterator[Node]:
        """Yield this node and all nodes below it."""
        yield self
        for child in self.children:
            yield from child.walk()


def call(function: str, *arguments: Node) -> Node:
    """Return a node that calls a function."""
    return Node(CALL, [(FUNCTION, function.encode()), *((ARGUMENT, one) for one in arguments)])


def decode(serialized: bytes) -> tuple[Node, dict[int, int]]:
    """Return the tree of a parsed expression, and the offset in the source of each node by ID."""
    parsed = dict(fields(dict(fields(serialized))[2]))
    positions = (dict(fields(value)) for number, value in fields(parsed[3]) if number == 4)
    return _decode_expression(parsed[2]), {entry[1]: entry.get(2, 0) for entry in positions}


def _decode_expression(data: bytes) -> Node:
    found = dict(fields(data))
    kind = max(found)
    node = _decode_node(kind, found[kind])
    node.id = found.get(2, 0)
    return node


def _decode_node(kind: int, data: bytes) -> Node:
    def part(value: bytes) -> Node:
        return _decode_node(_ENTRY, value) if kind == MAP else _decode_expression(value)

    nested = _CHILDREN.get(kind, ())
    return Node(kind, [(n, part(value) if n in nested else value) for n, value in fields(data)])


def encode(root: Node) -> bytes:
    """Serialize a tree in the form that the library loads."""
    for number, node in enumerate(root.walk(), 1):
        node.id = number
    type_url = encode_field(1, b"type.googleapis.com/cel.expr.ParsedExpr")
    return type_url + encode_field(2, encode_field(2, _encode_node(root)))


def _encode_node(node: Node) -> bytes:
    if node.kind == CONSTANT and (double := node.get(DOUBLE)) is not None:
        body = bytes([DOUBLE << 3 | 1]) + double  # the only field with a fixed width
    else:
        body = b"".join(
            encode_field(number, _encode_node(value) if isinstance(value, Node) else value)
            for number, value in node.parts
        )
    return body if node.kind == _ENTRY else encode_field(2, node.id) + encode_field(node.kind, body)

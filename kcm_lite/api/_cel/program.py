"""Compile and evaluate one expression with cel-expr-python."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cached_property
from typing import Any

from kcm_lite.api._cel import syntax
from kcm_lite.api._cel.compiler import CompileError, environment, message_of, parse
from kcm_lite.api._cel.cost import cost
from kcm_lite.api._cel.functions import RETURN_OPTIONAL
from kcm_lite.api._cel.schemas import annotate
from kcm_lite.api._cel.syntax import Node, call
from kcm_lite.api._cel.values import Unsupported, type_name
from kcm_lite.api._custom.tree import INT_OR_STRING, Schema
from kcm_lite.api._patterns import syntax_error

_VARIABLES = ("self", "oldSelf")
_PARSERS = {"bytes": "base64.decode", "duration": "duration", "timestamp": "timestamp"}

_GO_ERRORS = (
    (r'Key not found in map : "?(.*?)"?', r"no such key: \1"),
    (r"Index error: index=(\S+).*", r"index out of bounds: \1"),
    ("divide by zero", "division by zero"),
    ("No matching overloads.*", "no such overload"),
)


class EvaluationError(Exception):
    """The expression fails for these values, as it would in Kubernetes."""


class Program:
    """An expression about the values of one schema.

    Attributes:
        result_type: The CEL type of the result, or ``dyn`` if it is not known.
        uses_old_self: Whether the expression compares the value with the stored one.
        cost: The estimated cost of one evaluation.

    Raises:
        CompileError: The expression is invalid.
        Unsupported: The library cannot parse it.
    """

    def __init__(self, source: str, schema: Schema, *, optional_old_self: bool = False) -> None:
        parsed, self.result_type = parse(source, _VARIABLES)
        self._root, offsets = syntax.decode(parsed)
        scope = {"self": (schema, False), "oldSelf": (schema, optional_old_self)}
        for node, problem in annotate(self._root, scope):
            raise CompileError(_at(source, offsets.get(node.id, 0), problem))
        nodes = list(self._root.walk())
        for node in nodes:
            if problem := _invalid_literal(node):
                raise CompileError(_at(source, offsets.get(node.children[-1].id, 0), problem))
        if self.result_type == "dyn":
            self.result_type = type_name(self._root.schema) or "dyn"
        self.uses_old_self = any(map(_is_old_self, nodes))
        self.cost = cost(self._root)
        self._dynamic = any(node.schema.get(INT_OR_STRING) for node in nodes)

    @cached_property
    def _loaded(self) -> Any:
        return environment(_VARIABLES).deserialize(syntax.encode(_adapt(self._root)))

    def evaluate(self, variables: Mapping[str, Any]) -> Any:
        """Return the result. An optional ``oldSelf`` is passed as a list of at most one value.

        Raises:
            EvaluationError: The result is an error.
            Unsupported: The library lacks a function, or exceeded its limit on iterations.
        """
        try:
            result = self._loaded.eval(data=variables)
            value = result.plain_value()
        except RuntimeError as error:
            raise Unsupported(message_of(error)) from None
        if result.type().name() != "ERROR":
            return value
        message = message_of(value)
        # Kubernetes has checked all types when it compiled the rule, except for dynamic ones.
        if message.startswith("No matching overloads") and not self._dynamic:
            raise Unsupported(message)
        for pattern, replacement in _GO_ERRORS:
            message = re.sub(f"^{pattern}$", replacement, message)
        raise EvaluationError(message)


def _at(source: str, offset: int, problem: str) -> str:
    """Format a compile error as CEL does, with a pointer into the source."""
    before = source[:offset].split("\n")
    line, column = source.split("\n")[len(before) - 1], len(before[-1])
    return f"ERROR: <input>:{len(before)}:{column + 1}: {problem}\n | {line}\n | {'.' * column}^"


def _invalid_literal(node: Node) -> str:
    last = node.children[-1] if node.function == "matches" and node.children else None
    if last and last.kind == syntax.CONSTANT and syntax_error(last.text(syntax.STRING)):
        return "invalid matches argument"
    return ""


def _is_old_self(node: Node) -> bool:
    return node.kind == syntax.IDENT and node.text(syntax.NAME) == "oldSelf"


def _adapt(node: Node) -> Node:
    """Return a copy of a tree that works with the values and functions that the library takes."""
    function, operands = node.function, node.children
    parts: list[tuple[int, Any]] = [
        (n, _adapt(part) if isinstance(part, Node) else part) for n, part in node.parts
    ]
    if (function in ("indexOf", "lastIndexOf") and len(operands) == 2) or (
        function == "string" and operands[0].function in ("ip", "cidr", "masked")
    ):
        parts = [
            (n, f"_{function}".encode() if n == syntax.FUNCTION else value) for n, value in parts
        ]
    adapted = Node(node.kind, parts)
    if function in RETURN_OPTIONAL:
        return call("optional.ofNonZeroValue", adapted)
    if _is_old_self(node) and node.optional:
        return call("_[?_]", adapted, Node(syntax.CONSTANT, [(syntax.INT, 0)]))
    if (name := type_name(node.schema)) in _PARSERS and not node.optional:
        return call(_PARSERS[name], adapted)
    return adapted

"""Compile and evaluate one expression with cel-expr-python."""

import re
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from typing import Any

from kcm_lite.api.custom.cel import syntax
from kcm_lite.api.custom.cel.compiler import CompileError, environment, message_of, parse
from kcm_lite.api.custom.cel.cost import cost, fitted, work
from kcm_lite.api.custom.cel.functions import RETURN_OPTIONAL, accepts
from kcm_lite.api.custom.cel.schemas import Mistake, annotate
from kcm_lite.api.custom.cel.syntax import Node, call
from kcm_lite.api.custom.cel.values import Unsupported, type_name
from kcm_lite.api.custom.formats import has_format
from kcm_lite.api.custom.patterns import syntax_error
from kcm_lite.api.custom.tree import INT_OR_STRING, LIST_TYPE, Schema
from kcm_lite.api.golang import parse_duration

MAX_CALL_COST = 1_000_000

_VARIABLES = ("self", "oldSelf")
_PARSERS = {"bytes": "base64.decode", "duration": "duration", "timestamp": "timestamp"}

_VALID_CONSTANTS: Mapping[str, Callable[[str], bool]] = {
    **dict.fromkeys(("matches", "find", "findAll"), lambda text: not syntax_error(text)),
    "duration": accepts(parse_duration),
    "timestamp": lambda text: has_format(text, "date-time"),
}
"""The functions whose last argument is checked at compile time, if it is a constant."""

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
        result_type: The CEL type of the result, or an empty string if it is not known.
        uses_old_self: Whether the expression compares the value with the stored one.
        cost: The estimated cost of one evaluation.

    Raises:
        CompileError: The expression is invalid.
        Unsupported: The library cannot parse it.
    """

    def __init__(
        self,
        source: str,
        schema: Schema,
        *,
        optional_old_self: bool = False,
        variables: tuple[str, ...] = _VARIABLES,
    ) -> None:
        self._parsed, checked_type = parse(source, variables)
        self._variables = variables
        self._schema, self._optional_old_self = schema, optional_old_self
        self._root, offsets = syntax.decode(self._parsed)
        for node, problem in self._annotate(self._root, schema) or _invalid_literals(self._root):
            raise CompileError(_at(source, offsets.get(node.id, 0), problem))
        nodes = list(self._root.walk())
        self.result_type = type_name(self._root.schema) if checked_type == "dyn" else checked_type
        self.uses_old_self = any(map(_is_old_self, nodes))
        self.cost = cost(self._root)
        self._is_cheap = work(self._root) <= MAX_CALL_COST
        self._dynamic = not schema or any(node.schema.get(INT_OR_STRING) for node in nodes)

    def _annotate(self, root: Node, schema: Schema) -> list[Mistake]:
        scope = {"self": (schema, False), "oldSelf": (schema, self._optional_old_self)}
        return list(annotate(root, scope))

    def check_cost(self, values: list[Any]) -> None:
        """Check the worst-case cost for the new and the stored value, as the library has no meter.

        Raises:
            Unsupported: Kubernetes may abort the evaluation, which could stall this server.
        """
        if self._is_cheap:
            return
        root, _ = syntax.decode(self._parsed)
        self._annotate(root, fitted(self._schema, values))
        if work(root) > MAX_CALL_COST:
            raise Unsupported("the value is so large that Kubernetes' cost limit may reject it")

    @cached_property
    def _loaded(self) -> Any:
        return environment(self._variables).deserialize(syntax.encode(_adapt(self._root)))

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


def _invalid_literals(node: Node, *, mixed: bool = False) -> Iterator[Mistake]:
    """Yield the constants that do not parse, and the list and map literals that mix types."""
    function, operands = node.function, node.children
    if operands and operands[-1].kind == syntax.CONSTANT and operands[-1].schema.get("enum"):
        is_valid = _VALID_CONSTANTS.get(function)
        if is_valid and not is_valid(operands[-1].text(syntax.STRING)):
            yield operands[-1], f"invalid {function} argument"
    groups = [operands] if node.kind == syntax.LIST else []
    if node.kind == syntax.MAP:  # the keys, and the values
        groups = [[entry.children[i] for entry in operands] for i in (0, 1)]
    for group in () if mixed else groups:
        known = [one for one in group if type_name(one.schema) not in ("", "null")]
        types = [type_name(one.schema) for one in known]
        for one, name in zip(known, types, strict=True):
            if name != types[0]:
                yield one, f"expected type '{types[0]}' but found '{name}'"
    if function in ("encode", "decode"):  # the environment has them only for _PARSERS
        yield operands[0], "undeclared reference to 'base64' (in container '')"
    for child in operands:
        yield from _invalid_literals(child, mixed=mixed or function == "format")


def _is_old_self(node: Node) -> bool:
    return node.kind == syntax.IDENT and node.text(syntax.NAME) == "oldSelf"


def _adapt(node: Node) -> Node:
    """Return a copy of a tree that works with the values and functions that the library takes."""
    function, operands = node.function, node.children
    parts: list[tuple[int, Any]] = [
        (n, _adapt(part) if isinstance(part, Node) else part) for n, part in node.parts
    ]
    if (function in ("indexOf", "lastIndexOf", "matches") and len(operands) == 2) or (
        function == "string" and operands[0].function in ("ip", "cidr", "masked")
    ):
        parts = [
            (n, f"_{function}".encode() if n == syntax.FUNCTION else value) for n, value in parts
        ]
    adapted = Node(node.kind, parts)
    if function in ("_==_", "_!=_", "_+_") and not operands[0].optional:
        list_type = operands[0].schema.get(LIST_TYPE)
        if function == "_+_" and list_type == "set":
            return call("_union", *adapted.children)
        if function != "_+_" and list_type in ("set", "map"):
            same = call("_sameItems", *adapted.children)
            return same if function == "_==_" else call("!_", same)
    if function in RETURN_OPTIONAL:
        return call("optional.ofNonZeroValue", adapted)
    if _is_old_self(node) and node.optional:
        return call("_[?_]", adapted, Node(syntax.CONSTANT, [(syntax.INT, 0)]))
    if (name := type_name(node.schema)) in _PARSERS and not node.optional:
        return call(_PARSERS[name], adapted)
    return adapted

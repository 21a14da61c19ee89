"""Compile and evaluate one expression with cel-expr-python."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache, cached_property, lru_cache
from importlib import import_module
from typing import Any

from kcm_lite.api._cel import syntax
from kcm_lite.api._cel.cost import cost
from kcm_lite.api._cel.functions import FUNCTIONS, RETURN_OPTIONAL
from kcm_lite.api._cel.schemas import annotate
from kcm_lite.api._cel.syntax import Node, call
from kcm_lite.api._cel.values import Unsupported, type_name
from kcm_lite.api._custom.tree import INT_OR_STRING, Schema
from kcm_lite.api._patterns import syntax_error

_EXTENSIONS = """
extensions:
- {name: strings, version: 2}
- {name: encoders}
- {name: lists}
- {name: optional}
- {name: sets}
- {name: two-var-comprehensions}
"""

_PARSERS = {"bytes": "base64.decode", "duration": "duration", "timestamp": "timestamp"}

_GO_ERRORS = (
    (r'Key not found in map : "?(.*?)"?', r"no such key: \1"),
    (r"Index error: index=(\S+).*", r"index out of bounds: \1"),
    ("divide by zero", "division by zero"),
    ("No matching overloads.*", "no such overload"),
)


class CompileError(Exception):
    """Kubernetes would not compile the expression."""


class EvaluationError(Exception):
    """The expression fails for these values, as it would in Kubernetes."""


@cache
def _environment() -> Any:
    cel: Any = import_module("cel_expr_python.cel")
    overloads: dict[str, list[Any]] = {}
    for signature, function in FUNCTIONS.items():
        found = re.fullmatch(r"(?:(list|map|string)\.)?([\w.]+)\((.*)\) (\w+)", signature)
        assert found is not None
        target, name, arguments, result = found.groups()
        names = filter(None, [result, target, *arguments.split(",")])
        returns, *parameters = (getattr(cel.Type, one.upper()) for one in names)
        overload = cel.Overload(signature, returns, parameters, bool(target), function)
        overloads.setdefault(name, []).append(overload)
    return cel.NewEnv(
        config=cel.NewEnvConfigFromYaml(_EXTENSIONS),
        variables={"self": cel.Type.DYN, "oldSelf": cel.Type.DYN},
        functions=[cel.FunctionDecl(name, found) for name, found in overloads.items()],
    )


def _message(error: object) -> str:
    """Remove the status code that the library puts around a message."""
    return re.sub(r"^[A-Z_]+: | \[[A-Z_]+\]$", "", str(error))


@lru_cache(maxsize=4096)
def _parse(source: str) -> tuple[bytes, str]:
    """Return the serialized expression, and the type of its result if that needs no schema."""
    try:
        parsed = _environment().compile(source, disable_check=True).serialize()
    except (RuntimeError, TypeError) as error:  # a TypeError for a string that is not Unicode
        raise CompileError(_message(error)) from None
    try:
        return parsed, _environment().compile(source).return_type().name().lower()
    except RuntimeError as error:
        # Kubernetes has overloads that the library's checker lacks, so only names are reliable.
        if "undeclared reference" in str(error):
            raise CompileError(_message(error)) from None
        return parsed, "dyn"


class Program:
    """An expression about the values of one schema.

    Attributes:
        result_type: The CEL type of the result, or ``dyn`` if it is not known.
        uses_old_self: Whether the expression compares the value with the stored one.
        cost: The estimated cost of one evaluation.

    Raises:
        CompileError: The expression is invalid.
    """

    def __init__(self, source: str, schema: Schema, *, optional_old_self: bool = False) -> None:
        parsed, self.result_type = _parse(source)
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
        return _environment().deserialize(syntax.encode(_adapt(self._root)))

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
            raise Unsupported(_message(error)) from None
        if result.type().name() != "ERROR":
            return value
        message = _message(value)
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

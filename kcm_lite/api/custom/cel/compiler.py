"""Parse and check an expression with cel-expr-python."""

import re
from functools import cache, lru_cache
from importlib import import_module
from typing import Any

from kcm_lite.api.custom.cel.functions import FUNCTIONS
from kcm_lite.api.custom.cel.values import Unsupported

_EXTENSIONS = """
extensions:
- {name: strings, version: 2}
- {name: encoders}
- {name: lists}
- {name: optional}
- {name: sets}
- {name: two-var-comprehensions}
"""


class CompileError(Exception):
    """Kubernetes would not compile the expression."""


@cache
def environment(variables: tuple[str, ...]) -> Any:
    """Return the library's environment with the Kubernetes functions and dynamic variables."""
    try:
        cel: Any = import_module("cel_expr_python.cel")
    except ImportError as error:  # for example, it was built for another C library
        raise Unsupported(f"cel-expr-python cannot be imported: {error}") from None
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
        variables=dict.fromkeys(variables, cel.Type.DYN),
        functions=[cel.FunctionDecl(name, found) for name, found in overloads.items()],
    )


def message_of(error: object) -> str:
    """Remove the status code that the library puts around a message."""
    return re.sub(r"^[A-Z_]+: | \[[A-Z_]+\]$", "", str(error))


@lru_cache(maxsize=4096)
def parse(
    source: str, variables: tuple[str, ...], undeclared: frozenset[str] = frozenset()
) -> tuple[bytes, str]:
    """Return the serialized expression, and the type of its result if that needs no schema.

    Args:
        undeclared: Names that Kubernetes declares here, but the environment does not.

    Raises:
        CompileError: The expression is invalid.
        Unsupported: It is nested too deeply for the library, or names a type that it lacks.
    """
    try:
        parsed = environment(variables).compile(source, disable_check=True).serialize()
    except (RuntimeError, TypeError) as error:  # a TypeError for a string that is not Unicode
        if "recursion limit exceeded" in str(error):
            raise Unsupported(message_of(error)) from None
        raise CompileError(message_of(error)) from None
    try:
        return parsed, environment(variables).compile(source).return_type().name().lower()
    except RuntimeError as error:
        # Kubernetes has overloads that the library's checker lacks, so only names are reliable.
        names = set(re.findall(r"undeclared reference to '\.?(\w+)", str(error))) - undeclared
        if names and names <= {"net", "kubernetes"}:
            raise Unsupported("it names a type that only Kubernetes has") from None
        if names:
            raise CompileError(message_of(error)) from None
        return parsed, "dyn"

"""Expand variables and arithmetic in a container's command, where the pod spec has the values.

Anything that depends on the image or on another object stays as it is, with its ``$``.
"""

import ast
import re
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress

from kcm_lite.api.core import Container
from kcm_lite.api.objects.paths import value_at
from kcm_lite.sim.nodes.profile import COMPLETION_INDEX

type Variables = Mapping[str, str]

INDEX_FIELDS = (
    f"metadata.labels['{COMPLETION_INDEX}']",
    f"metadata.annotations['{COMPLETION_INDEX}']",
)

MAX_LENGTH = 10_000
"""The most characters of a trivial command, before and after its variables are expanded."""

PLAIN = re.compile(r"[A-Za-z0-9_.,:/+=@%-]*")
"""A value that a shell neither splits nor treats as a pattern."""

ARITHMETIC = r"""\$\(\([\w${} +*/%-]*+\)\) | \$\(expr[ ][\w${} +/%-]*+\)"""
REFERENCE = re.compile(r"\$\$|\$\(([^()$]*+)\)")
_VARIABLE = re.compile(r"\$\$|\$(\w++)|\$\{(\w++)\}")
_NAME = re.compile(r"\$\{?#?([A-Za-z_]\w*+)")
_COMMAND_FIELDS = "command", "args", "lifecycle", "startupProbe", "readinessProbe", "livenessProbe"
_PARAMETER = re.compile(r"\$\$|\$([0-9]|\w++)|\$\{#?(\w++)(?:(:?[-=+?])([^}]*+))?")
_SET_OUTSIDE_THE_SPEC = re.compile(
    r"""0|_|HOME|HOSTNAME|IFS|LINENO|OPTIND|PATH|PPID|PS4|PWD|SHLVL|S?RANDOM|SECONDS|SHELL(OPTS)?
    |BASH\w*|EPOCH(SECONDS|REALTIME)|E?UID|GROUPS|(HOST|MACH|OS)TYPE|PIPESTATUS|TERM
    |KUBERNETES_PORT\w*|\w+_SERVICE_(HOST|PORT\w*)""",
    re.VERBOSE,
)
"""The variables of a shell, of the container runtime and of Services."""
_QUOTED = re.compile(r"""'[^']*'|"[^"]*"|[^'"]+""")
_EXPR = re.compile(r" *[0-9]+( +[+/%-] +[0-9]+)* *")
# What Python's parser reads as a shell does. The length bounds the depth of the tree.
_EXPRESSION = re.compile(r"(?!.*--)[0-9 +*/%-]{1,200}")
_MAX_INTEGER = 2**63


def variables_of(container: Container, job_index: str) -> Variables:
    """Return the environment variables that have a literal value or the pod's completion index.

    Any other variable that is certainly set has a reference to itself, so it stays unexpanded.
    So does one that the command, a hook or a probe reads, and that ``envFrom`` could supply.
    """
    found: dict[str, str] = {}
    for entry in container.extra.get("env") or ():
        name, source = entry.get("name", ""), entry.get("valueFrom")
        found.pop(name, None)
        if not source and "$" not in (value := entry.get("value") or ""):
            found[name] = value
        elif job_index and value_at(source, "fieldRef.fieldPath") in INDEX_FIELDS:
            found[name] = job_index
        elif not any(value_at(ref, "optional") for ref in (source or {}).values()):
            found[name] = f"$({name})"
    prefixes = tuple(source.get("prefix") or "" for source in container.extra.get("envFrom") or ())
    for name in _NAME.findall(str([container.extra.get(field) for field in _COMMAND_FIELDS])):
        if name.startswith(prefixes):
            found.setdefault(name, f"$({name})")
    return found


def without_defaulted(variables: Variables, script: str) -> Variables:
    """Leave out the empty variables, if the script can assign them with ``${NAME:=default}``."""
    return {name: v for name, v in variables.items() if v or f"${{{name}:=" not in script}


def may_abort(word: str, variables: dict[str, str], *, nounset: bool) -> bool:
    """Return whether ``${NAME:?}`` or ``set -u`` can end the shell when it expands a word.

    A variable that the word assigns with ``${NAME:=default}`` is added to ``variables``.
    """
    text = " ".join(part for part in _QUOTED.findall(word) if not part.startswith("'"))
    position = 0
    while found := _PARAMETER.search(text, position):
        position = found.end()
        name = found[1] or found[2]
        operator = found[3] or ""
        if not name or _SET_OUTSIDE_THE_SPEC.fullmatch(name):
            continue
        is_set = bool(variables.get(name)) if ":" in operator else name in variables
        if not is_set and ("?" in operator or (nounset and not operator)):
            return True
        if operator and is_set == ("+" in operator):  # only then is the rest expanded
            position = found.start(4)
        if not is_set and "=" in operator:
            variables[name] = found[4]
    return False


def expand_references(argv: Sequence[str], variables: Variables) -> list[str] | None:
    """Replace ``$(NAME)`` and ``$$``, as the kubelet does. Return None if that adds too much."""
    names = (name for word in argv for name in REFERENCE.findall(word))
    if sum(len(variables.get(name, "")) for name in names) > MAX_LENGTH:
        return None
    return [
        REFERENCE.sub(lambda m: "$" if m[1] is None else variables.get(m[1], m[0]), word)
        for word in argv
    ]


def expanded_length(script: str, variables: Variables) -> int:
    """Return an upper bound for a script's length after expansion, without expanding it."""
    names = (m[1] or m[2] for m in _VARIABLE.finditer(script))
    return len(script) + sum(len(variables.get(name, "")) for name in names)


def expand_word(word: str, plain: Variables) -> list[str] | None:
    """Return the arguments that a shell word becomes, or None if its arithmetic has no value.

    All values in ``plain`` must match `PLAIN`.
    """

    def expand(part: re.Match[str]) -> str:
        if part[0].startswith("'"):
            return part[0]
        text = _VARIABLE.sub(lambda m: plain.get(m[1] or m[2], m[0]), part[0])
        return re.sub(r"\$\(\((.*?)\)\)|\$\(expr(.*?)\)", lambda m: str(_calculate(m, plain)), text)

    with suppress(ArithmeticError, SyntaxError, ValueError):
        return shlex.split(_QUOTED.sub(expand, word))
    return None


def _calculate(found: re.Match[str], variables: Variables) -> int:
    text = found[2] if found[1] is None else found[1]
    if found[1] is None and not _EXPR.fullmatch(text):
        raise ValueError(text)

    def number(name: re.Match[str]) -> str:
        value = variables.get(name[0], "")
        return value if len(value) <= len(str(_MAX_INTEGER)) and value.isdigit() else "?"

    text = re.sub(r"\b[A-Za-z_]\w*", number, text)
    if not _EXPRESSION.fullmatch(text):
        raise ValueError(text)
    return _evaluate(ast.parse(text.strip(), mode="eval").body)


def _evaluate(node: ast.expr) -> int:
    match node:
        case ast.Constant(int(value)):
            result = value
        case ast.UnaryOp(ast.USub(), operand):
            result = -_evaluate(operand)
        case ast.BinOp(left, ast.Add(), right):
            result = _evaluate(left) + _evaluate(right)
        case ast.BinOp(left, ast.Sub(), right):
            result = _evaluate(left) - _evaluate(right)
        case ast.BinOp(left, ast.Mult(), right):
            result = _evaluate(left) * _evaluate(right)
        case ast.BinOp(left, ast.Div() | ast.Mod() as operator, right):
            a, b = _evaluate(left), _evaluate(right)
            quotient = abs(a) // abs(b) * (1 if a * b > 0 else -1)  # a shell rounds toward zero
            result = quotient if isinstance(operator, ast.Div) else a - quotient * b
        case _:
            raise ValueError(node)
    if abs(result) >= _MAX_INTEGER:
        raise OverflowError(result)
    return result

"""Find a cell's syntax error or its undefined names. Python's compiler decides what is global."""

import ast
import builtins
import dis
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from types import CodeType

from kcm_book.in_pyodide.analysis.context import Context
from kcm_lite.notebook.package import toolkit
from kcm_lite.util.spelling import SIMILAR_IDENTIFIER, closest
from kcm_lite.workbook.cells import Cell


@dataclass(frozen=True, order=True)
class Problem:
    """A message about the characters from ``start`` up to ``end``."""

    start: int
    end: int
    message: str


def find(code: str, cell: Cell, context: Context) -> list[Problem]:
    """Return the problems in the text of a cell's editor."""
    lines = code.split("\n")
    flags = 0 if cell.module and not cell.target else ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    try:
        tree = ast.parse(code)
        compiled = compile(tree, cell.filename, "exec", flags, dont_inherit=True)
    except SyntaxError as error:
        hidden = cell.source.count("\n") - code.count("\n")  # the editor's numbers count the header
        error.msg = re.sub(r"(?<=line )\d+", lambda line: str(int(line[0]) + hidden), error.msg)
        return [_syntax_problem(error, lines)]
    defined = {*context.scope.visible(), *vars(builtins), "display", *_assigned(compiled)}
    imported = {node.name for node in ast.walk(tree) if isinstance(node, ast.alias)}
    if "*" in defined | imported:
        return []
    found = set()
    for name, line, column in _globals_read(compiled):
        if name in defined or name.startswith("__"):
            continue
        if name in context.examples.names and _is_below_answer(line, tree, cell):
            continue
        start = _offset(lines, line) + len(lines[line - 1].encode()[:column].decode())
        message = f"{name} is not defined. {_advice(name, defined, cell, context)}"
        found.add(Problem(start, start + len(name), message))
    return sorted(found)


def _syntax_problem(error: SyntaxError, lines: list[str]) -> Problem:
    line = min(error.lineno or 1, len(lines))
    length = len(lines[line - 1])
    # An error after the end of its line marks the last character, so that it is visible.
    start = max(min(error.offset or 1, length) - 1, 0)
    end = (error.end_offset or 0) - 1 if error.end_lineno == line else length
    end = min(max(end, start + 1), length)
    offset = _offset(lines, line)
    return Problem(offset + start, offset + end, f"{type(error).__name__}: {error.msg}")


def _offset(lines: list[str], line: int) -> int:
    return sum(len(text) + 1 for text in lines[: line - 1])


def _blocks(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _blocks(constant)


def _names(code: CodeType, operation: str) -> set[str]:
    return {each.argval for each in dis.get_instructions(code) if each.opname == operation}


def _assigned(code: CodeType) -> set[str]:
    declared_global = (_names(block, "STORE_GLOBAL") for block in _blocks(code))
    return _names(code, "STORE_NAME").union(*declared_global)


def _globals_read(code: CodeType) -> Iterator[tuple[str, int, int]]:
    """Yield each name with its line, and its column in bytes."""
    for block in _blocks(code):
        own = set()  # a class can read the names in its body
        for each in dis.get_instructions(block):
            if each.opname == "STORE_NAME":
                own.add(each.argval)
            elif each.opname in ("LOAD_GLOBAL", "LOAD_NAME") and each.argval not in own:
                assert each.positions
                yield each.argval, each.positions.lineno or 1, each.positions.col_offset or 0


def _is_below_answer(line: int, tree: ast.Module, cell: Cell) -> bool:
    """The code below a blank's function tries it out, and runs as an example does."""
    name = cell.target.rpartition(".")[2]
    answers = (node for node in tree.body if getattr(node, "name", None) == name)
    return any(line > (node.end_lineno or 0) for node in answers)


def _advice(name: str, defined: Collection[str], cell: Cell, context: Context) -> str:
    module = toolkit.module_of(name) if context.has_toolkit else None
    if binding := context.definitions().get(name):
        module = binding.scope.module
    if module:
        package = "" if cell.module else "my_manager"
        return f"Add `from {package}.{module.replace('__init__', '')} import {name}` to the cell."
    if meant := closest(name, defined, SIMILAR_IDENTIFIER):
        return f"Did you mean {meant}?"
    return "Define or import it in this cell."

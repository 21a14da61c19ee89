"""Select the statements of a chapter's plain cells on which some others depend.

Suppose that an answer reads ``fields``. The grader then needs ``fields = []`` and the loop that
appends to it, from whichever cell. It leaves out the experiments between them, which can take
minutes, wait for input or write to a real cluster.
"""

import ast
import codeop
import dis
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from types import CodeType, MappingProxyType

from kcm_lite.notebook.grading import magics
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Import
from kcm_lite.workbook.outlines import outline
from kcm_lite.workbook.shapes import shape

ANY = "*"
"""Stands for the names that a statement can bind without spelling them out."""
MUTATORS = {*dir(list), *dir(set), *dir(dict)}.difference(
    dir(tuple), dir(frozenset), dir(MappingProxyType)
)


@dataclass(eq=False)
class Statement:
    """A top-level statement, or a whole cell that does not compile.

    Attributes:
        code: What to run, or why that is impossible.
        binds: The global names that it can assign or delete.
        replaces: Those whose earlier values no longer matter after it.
        changes: The names whose items or attributes it sets.
        receivers: The names whose items or attributes it uses, as in a call of a method.
        reads: The global names that it reads, and the names of exercises in its strings.
        reads_later: Those that its functions read, whenever they are called.
        is_passive: Whether it only imports or defines a function.
    """

    cell: Cell
    line: int
    code: CodeType | str
    binds: set[str] = field(default_factory=set)
    replaces: set[str] = field(default_factory=set)
    changes: set[str] = field(default_factory=set)
    receivers: set[str] = field(default_factory=set)
    reads: set[str] = field(default_factory=set)
    reads_later: set[str] = field(default_factory=set)
    is_passive: bool = False


def is_own(cell: Cell) -> bool:
    """Return whether a plain cell is the student's, and not one of the book's."""
    return cell.id not in editions.example_ids() or "scratch" in cell.tags


def is_edited(cell: Cell) -> bool:
    """Return whether a cell differs from each edition's in more than its layout."""
    written = shape(cell.source)
    for edition in [editions.current(), *editions.released()]:
        for entry in outline(edition, cell.chapter):
            if entry.id == cell.id and entry.shape == written:
                return False
    return True


def split(cells: Sequence[Cell]) -> Iterator[Statement]:
    """Yield the statements of plain cells."""
    compiler = codeop.Compile()  # like a kernel, it remembers the imports from __future__
    compiler.flags |= ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    compile_tree: Callable[..., CodeType] = compiler
    for cell in cells:
        try:
            for node in magics.parse(cell.source, cell.filename).body:
                code = compile_tree(ast.Module([node], []), cell.filename, "exec")
                yield _analyzed(cell, node, code)
        except (SyntaxError, ValueError, magics.Skipped) as error:
            problem = f"{type(error).__name__}: {getattr(error, 'msg', error)}"
            statement = Statement(cell, getattr(error, "lineno", 1), problem)
            names = re.findall(r"(?m)\b(?:def|class) +(\w+)|^(\w+) *=", cell.source)
            statement.binds = set(map("".join, names))
            statement.reads = set(re.findall(r"mini\.\w+", cell.source))
            yield statement


def _analyzed(cell: Cell, node: ast.stmt, code: CodeType) -> Statement:
    result = Statement(cell, node.lineno, code)
    scopes = [code]
    for scope in scopes:  # the list grows during the loop
        scopes += [each for each in scope.co_consts if isinstance(each, CodeType)]
        for each in dis.get_instructions(scope):
            action, _, place = each.opname.partition("_")
            if place == "GLOBAL" or (action, place) == ("LOAD", "NAME"):
                (result.reads if scope is code else result.reads_later).add(each.argval)
            if action in ("STORE", "DELETE") and place in ("NAME", "GLOBAL") and scope is code:
                result.binds.add(each.argval)
            elif each.opname == "STORE_GLOBAL":
                result.changes.add(each.argval)
    result.reads |= result.reads_later
    for part in ast.walk(node):
        match part:
            case ast.Constant(str(text)) if text.startswith("mini."):
                result.reads.add(text)
            case ast.Attribute(attr=method) if method in MUTATORS:
                result.changes.update(result.reads & {_root(part)})
            case ast.Attribute(ctx=context) | ast.Subscript(ctx=context):
                names = result.receivers if isinstance(context, ast.Load) else result.changes
                names.update(result.reads & {_root(part)})
            case ast.alias("*") | ast.Name("exec" | "globals"):
                result.binds.add(ANY)
            case ast.Expr(ast.Call(ast.Name("get_ipython"))):
                result.binds.add(ANY)
    is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    if is_function or isinstance(node, ast.Assign | ast.ClassDef | ast.TypeAlias):
        result.replaces = result.binds - {ANY}
    elif isinstance(node, ast.With):
        result.replaces = {getattr(item.optional_vars, "id", "") for item in node.items}
    if is_function or isinstance(node, Import):
        result.is_passive = not getattr(node, "decorator_list", None)
    return result


def _root(node: ast.expr) -> str:
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return getattr(node, "id", "")


def needed(statements: Sequence[Statement], exercise: str, function: str) -> list[Statement]:
    """Return the statements that use an exercise's name, and all that can affect them."""
    effects = dict(_effects(statements, exercise, function))
    always = {exercise, ANY}
    while True:
        chosen: list[Statement] = []
        wanted = {exercise}
        for each in reversed(statements):
            if effects[each] & wanted:
                chosen.append(each)
                wanted = (wanted - each.replaces) | each.reads | always
        later = {name for each in chosen for name in each.reads_later}
        if later <= always:
            return chosen[::-1]
        always |= later  # a function also sees what is assigned below it


def _effects(
    statements: Sequence[Statement], exercise: str, function: str
) -> Iterator[tuple[Statement, set[str]]]:
    """Yield each statement with the names whose values it may change."""
    sources: dict[str, set[str]] = {}
    variables = {exercise}
    students_cells = set()
    for cell in {each.cell for each in statements}:
        if is_own(cell) or "exercise" in cell.tags or is_edited(cell):
            students_cells.add(cell)
    for each in statements:
        variables |= each.changes
        is_students = each.cell in students_cells
        if each.is_passive:
            yield each, each.binds
        else:
            reached = each.receivers | (each.reads & {exercise})
            if is_students:
                reached = _reached(each.reads, sources)  # as through a helper or an alias
            yield each, each.binds | each.changes | (reached & variables)
            variables |= each.binds - {function}
        for name in each.binds - {function}:  # a trial of the answer is not a part of it
            is_new = name in each.replaces - each.reads
            sources[name] = each.reads | (set() if is_new else sources.get(name, set()))
        if is_students and not each.is_passive and (each.binds or each.changes):
            # After `b = a` or `b.append(a)`, a change to either can be one to both.
            linked = ((each.binds | each.reads) & variables) - {exercise}
            for name in linked:
                sources[name] = sources.get(name, set()) | linked


def _reached(names: set[str], sources: dict[str, set[str]]) -> set[str]:
    while (more := names.union(*(sources.get(name, ()) for name in names))) != names:
        names = more
    return names

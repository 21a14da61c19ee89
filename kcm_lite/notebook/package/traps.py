"""Explain code that would work in a plain notebook, but fails once the cells become modules."""

import ast
from collections.abc import Sequence

from kcm_lite.notebook.package.imports import own_modules, reached
from kcm_lite.workbook import early_imports, editions
from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.modules import Import, Module, Statement, is_lazy, parse


def reject_use_of_replaced(statement: Statement, name: str | None, module: Module) -> None:
    """Raise a `CellError` if a statement has missed a name because it wants the earlier version."""
    for new, old in module.replaced.items():
        if new.name == name and new.cell == statement.cell:
            raise CellError(
                f"{statement.cell.filename}, line {statement.node.lineno}: the earlier {name} does "
                f"not exist here, because this cell's version takes its place in "
                f"{new.cell.module}.py. Copy its code from {old.cell.filename}, and change the "
                "copy or give it another name."
            ) from None


def reject_use_of_book_version(statement: Statement, name: str | None) -> None:
    """Raise a `CellError` if a blank's statement has missed the function of that blank."""
    if not name or name != statement.cell.target.rpartition(".")[2]:
        return
    match statement.node:
        case ast.Assign(value=ast.Call(function, [ast.Name()], [])):
            decorator = f"`@{ast.unparse(function)}`"
        case _:
            decorator = "a decorator"
    raise CellError(
        f"{statement.cell.filename}, line {statement.node.lineno}: {name} does not exist yet, "
        "because your package runs this line before it has your function. To wrap or change your "
        f"function, put {decorator} above it instead."
    ) from None


def reject_circular_import(
    error: Exception, cells: Sequence[Cell], modules: dict[str, Module]
) -> None:
    """Raise a `CellError` if an error comes from a cycle that the reader has closed."""
    if "partially initialized" in str(error):
        reject_added_cycle(cells, modules)


def reject_early_import(error: Exception, cell: Cell, node: Import, module: Module) -> None:
    """Raise a `CellError` if a library's import has failed before the reader's preparations."""
    if any(own_modules(node)):
        return
    if explanation := early_imports.explain_failure(module, cell, node):
        raise CellError(f"{explanation}\n{type(error).__name__}: {error}") from None


def reject_added_cycle(cells: Sequence[Cell], modules: dict[str, Module]) -> None:
    """Raise a `CellError` for the reader's import that closes a cycle, if there is one."""
    book = {(s.cell.module, origin) for s, origin in _imports_in(editions.current().cells)}
    for statement, origin in _imports_in(cells):
        user = statement.cell.module
        if (user, origin) not in book and imports(modules, origin, user):
            remedy = import_later(ast.unparse(statement.node), origin, user)
            if origin == user:
                remedy = f"Remove it, because this cell is part of {origin}.py."
            place = f"{statement.cell.filename}, line {statement.node.lineno}"
            raise CellError(f"{place}: this import is circular. {remedy}") from None


def _imports_in(cells: Sequence[Cell]) -> list[tuple[Statement, str]]:
    statements = (statement for cell in cells if cell.module for statement in parse(cell))
    eager = (statement for statement in statements if not is_lazy(statement.node))
    return [(each, origin) for each in eager for origin in own_modules(each.node)]


def import_later(statement: str, origin: str, user: str) -> str:
    """Return the advice for a name that a module cannot import while it loads."""
    return (
        f"Put `{statement}` inside the function that needs it, because {origin}.py imports "
        f"{user}.py."
    )


def imports(modules: dict[str, Module], first: str, last: str) -> bool:
    """Return whether loading one module needs another, directly or not."""
    return last in reached(modules, [first], at_load=True)

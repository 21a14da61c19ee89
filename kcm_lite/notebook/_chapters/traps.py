"""Explain code that would work in a plain notebook, but fails once the cells become modules."""

from __future__ import annotations

import ast
from collections.abc import Sequence

from kcm_lite._workbook import editions
from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite._workbook.modules import Module, Statement, parse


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


def reject_circular_import(cells: Sequence[Cell], modules: dict[str, Module]) -> None:
    """Raise a `CellError` for an import that closes a cycle, and that the book does not have."""
    book = {(c.module, _origin(s.node)) for c in editions.current().cells for s in parse(c)}
    for cell in cells:
        for statement in parse(cell):
            origin = _origin(statement.node)
            if (
                origin
                and (cell.module, origin) not in book
                and imports(modules, origin, cell.module)
            ):
                remedy = import_later(ast.unparse(statement.node), origin, cell.module)
                if origin == cell.module:
                    remedy = f"Remove it, because this cell is part of {origin}.py."
                place = f"{cell.filename}, line {statement.node.lineno}"
                raise CellError(f"{place}: this import is circular. {remedy}") from None


def import_later(statement: str, origin: str, user: str) -> str:
    """Return the advice for a name that a module cannot import while it loads."""
    return (
        f"Put `{statement}` inside the function that needs it, because {origin}.py imports "
        f"{user}.py."
    )


def imports(modules: dict[str, Module], first: str, last: str) -> bool:
    """Return whether loading one module needs another, directly or not."""
    reached = [first]
    for name in reached:  # the list grows during the loop
        for _, node in modules.get(name, Module()).imports():
            if _origin(node) not in reached:
                reached.append(_origin(node))
    return last in reached


def _origin(node: ast.stmt) -> str:
    if isinstance(node, ast.ImportFrom) and node.level == 1:
        return node.module or ""
    return ""

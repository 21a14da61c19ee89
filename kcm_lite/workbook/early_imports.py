"""Find the imports that a reader has prepared for, although a module's imports run first.

In a plain cell, ``sys.path.append("lib")`` lets the next line ``import helper``. In an exported
cell, that import moves to the top of the module's file, where it fails.
"""

import ast
from collections.abc import Iterator

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Import, Module, Statement, is_lazy
from kcm_lite.workbook.ordering import run_at_load

SETTINGS = "sys.path", "os.environ"
MUTATORS = {"append", "clear", "extend", "insert", "pop", "remove", "setdefault", "update"}


def warnings_for(module: Module) -> list[str]:
    """Return a warning for each cell in which an import follows a change to one of `SETTINGS`."""
    warnings: dict[Cell, str] = {}
    for statement, setting in _changes(module):
        for each in module.all_imports:
            if (
                each.cell == statement.cell
                and each.line > statement.line
                and not is_lazy(each.node)
            ):
                warnings.setdefault(each.cell, _explain(each.cell, each.node, statement, setting))
    return list(warnings.values())


def explain_failure(module: Module, cell: Cell, node: Import) -> str | None:
    """Return why an import may have failed. The change can be in another cell of its module."""
    for statement, setting in _changes(module):
        if statement.cell != cell or statement.line < node.lineno:
            return _explain(cell, node, statement, setting)
    return None


def _explain(cell: Cell, node: ast.stmt, change: Statement, setting: str) -> str:
    place = "" if change.cell == cell else f" of {change.cell.filename}"
    return (
        f"{cell.filename}, line {node.lineno}: a module's imports run first, so "
        f"`{ast.unparse(node)}` runs before line {change.node.lineno}{place} changes {setting}. "
        "If it needs that change, put the import inside the function that uses it, and restart "
        "any kernel that has already run it. Otherwise, move it above that line."
    )


def _changes(module: Module) -> Iterator[tuple[Statement, str]]:
    """Yield each statement that changes one of `SETTINGS` while the module loads."""
    settings = {setting: setting for setting in SETTINGS}  # by the names that the module uses
    for _, node in module.imports():
        (alias,) = node.names
        origin = f"{node.module}.{alias.name}" if isinstance(node, ast.ImportFrom) else alias.name
        for setting in SETTINGS:
            if f"{setting}.".startswith(f"{origin}."):
                settings[setting.replace(origin, alias.asname or alias.name, 1)] = setting
    for statement in module.body:
        for target in _targets(statement.node):
            if setting := settings.get(ast.unparse(target), ""):
                yield statement, setting


def _targets(statement: ast.stmt) -> Iterator[ast.expr]:
    for node in run_at_load(statement):
        match node:
            case ast.Call(ast.Attribute(target, method)) if method in MUTATORS:
                yield target
            case ast.Subscript(target, ctx=ast.Store() | ast.Del()) | ast.AugAssign(target):
                yield target
            case ast.Attribute(ctx=ast.Store()):
                yield node

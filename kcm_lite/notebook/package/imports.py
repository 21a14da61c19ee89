"""Find which of its own modules the reader's package imports, without running it."""

import ast
from collections.abc import Iterable, Iterator

from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Import, Module, is_lazy

PACKAGE = toolkit.FOLDER.name


def own_modules(node: ast.stmt) -> Iterator[str]:
    """Yield the name that follows the package's in each path that an import has."""
    if not isinstance(node, Import):
        return
    prefix = []
    if isinstance(node, ast.ImportFrom):
        prefix = [PACKAGE] if node.level else []
        prefix += node.module.split(".") if node.module else []
    for alias in node.names:
        first, *rest = [*prefix, *alias.name.split(".")]
        if first == PACKAGE and rest and rest[0] != "*":
            yield rest[0]


def absolute(modules: dict[str, Module]) -> Iterator[tuple[str, Cell, int]]:
    """Yield the top-level name, the cell and the line of each import that is not relative."""
    for statement in (each for module in modules.values() for each in module.statements):
        for node in statement.imports:
            if not getattr(node, "level", 0):
                for alias in node.names:
                    path = getattr(node, "module", "") or alias.name
                    yield path.partition(".")[0], statement.cell, node.lineno


def reached(modules: dict[str, Module], start: Iterable[str], *, at_load: bool) -> list[str]:
    """Return some modules, and those that they import ``at_load`` or at any time."""
    found = list(start)
    for name in found:  # the list grows during the loop
        module = modules.get(name, Module())
        if at_load:
            nodes = [node for _, node in module.imports() if not is_lazy(node)]
        else:
            nodes = [node for statement in module.statements for node in statement.imports]
        found += sorted({each for node in nodes for each in own_modules(node)}.difference(found))
    return found

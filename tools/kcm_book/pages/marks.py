"""The text with which an exported cell is compared, so that only its changes to code are marked."""

from collections.abc import Sequence

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.marks import with_docstrings_of
from kcm_lite.workbook.modules import Import, assemble, defined_names, parse


def replaced_text(cells: Sequence[Cell], cell: Cell) -> str:
    """Return what a cell's module had before it, or an empty string if it replaces nothing.

    That is the definitions that it replaces, and those of its imports that the file already had.
    """
    above = [each for each in cells[: cells.index(cell)] if each.module == cell.module]
    before = assemble(above).get(cell.module)
    if not before or cell.target:
        return ""
    definitions = {each.name: each for each in before.body if each.name not in ("", "__doc__")}
    if not any(statement.name in definitions for statement in parse(cell)):
        return ""
    imported = {name for _, node in before.imports() for name in defined_names(node)}
    parts = []
    for statement in parse(cell):
        is_imported = (
            isinstance(statement.node, Import) and defined_names(statement.node) <= imported
        )
        if is_imported or statement.name == "__doc__":
            parts.append(statement.text)
        elif statement.name in definitions:
            parts.append(with_docstrings_of(statement, definitions[statement.name]))
    return "\n".join(parts)

"""The notices about experiments on the site, where each run starts again from the cells' text."""

import ast
from collections.abc import Sequence

from kcm_lite.notebook.chapter.notices import Change, Notices
from kcm_lite.notebook.package.loading import Experiment
from kcm_lite.notebook.package.patches import Patch
from kcm_lite.notebook.package.uses import tables_modified
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Definition, names_in


class SiteNotices(Notices):
    """An experiment lasts as long as its cell has the edit."""

    def until(self, name: str) -> str:
        """Return how long a new experiment lasts."""
        return "until you reset the cell"

    def remedy(self, changes: Sequence[Change]) -> str:
        """Name the cells that have the changes."""
        cells = [each.cell.filename for each in changes if isinstance(each, Experiment)]
        return f"reset {' and '.join(dict.fromkeys(cells)) or 'its cell'}"


def changes_in_other_cells(
    book: Sequence[Cell], cells: Sequence[Cell], running: Cell
) -> list[Patch]:
    """Return the package's names that the reader's edits change in the page's other plain cells.

    Most of those statements do not run before this cell, so their values are unknown.
    """
    changed: set[str] = set()
    originals = {cell.id: cell.source for cell in book}
    in_package: set[str] = set()
    for cell in cells:
        original = originals.get(cell.id, "")
        if cell.chapter > running.chapter:
            break
        if cell.module:
            in_package |= names_in(cell)
        elif cell.chapter == running.chapter and cell.source != original:
            changed |= in_package & (_changed_names(cell.source) - _changed_names(original))
    changed -= _changed_names(running.source)
    return [Patch(name, name, None, None) for name in sorted(changed)]


def _changed_names(source: str) -> set[str]:
    try:
        tree = ast.parse(source)
    except SyntaxError:  # that cell has not run
        return set()
    names = {node.name for node in tree.body if isinstance(node, Definition)}
    for node in ast.walk(tree):
        match node:
            case ast.Name(name, ast.Store()) | ast.Attribute(_, name, ast.Store()) if (
                name.isupper()
            ):
                names.add(name)
            case ast.Attribute(ast.Attribute(ast.Name("my_manager")), name, ast.Store()):
                names.add(name)
            case ast.Attribute(ast.Name(name), _, ast.Store()) if name[0].isupper():
                names.add(name)  # a method
    return names | tables_modified(tree)

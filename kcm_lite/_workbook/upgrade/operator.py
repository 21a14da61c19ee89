"""Until format 3, page 8 built the whole operator from cells.

Its edits have no place in the current pages, so such a page keeps building the operator of
format 3, on the current chapters before it.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from kcm_lite._workbook.cells import SHIPPED_CHAPTERS, Cell, CellError
from kcm_lite._workbook.modules import assemble, defined_names, imported_from, parse
from kcm_lite._workbook.upgrade.notebooks import released_cells
from kcm_lite._workbook.workbook import Template

OPERATOR_PAGE = 8
RETIRED = {
    "merged": "ensure",
    "FINGERPRINT": "ensure",
    "OWN_KEYS": "ensure",
    "contains": "contains",
}
"""Names that ``desired.py`` had in format 2, with their cells. An edit may still use one."""
WARNING = (
    "page 8 is from an earlier release, so this project has that release's `ensure`, which can "
    "delete other people's fields. See the book's guide \"Upgrade kcm-lite\"."
)


def released_template() -> Template:
    """Return the other files of that operator's project."""
    files = json.loads(Path(__file__).with_name("template_format_3.json").read_bytes())
    return Template(files, WARNING)


def with_released_operator(book: Sequence[Cell]) -> list[Cell]:
    """Return the book with the page 8 of format 3 in place of its pages about the operator."""
    released = [cell for cell in released_cells(3).values() if cell.chapter == OPERATOR_PAGE]
    return [cell for cell in book if cell.chapter <= SHIPPED_CHAPTERS] + released


def retired_helpers(cells: Sequence[Cell]) -> Cell | None:
    """Return a cell with the `RETIRED` definitions that the reader's code still uses, if any."""
    try:
        modules = assemble(cells)
    except (SyntaxError, CellError):  # loading the package reports that
        return None
    body = modules["desired"].body if "desired" in modules else []
    missing = imported_from(modules, "desired").union(*(statement.uses for statement in body))
    missing.difference_update(*(defined_names(statement.node) for statement in body))
    texts: list[str] = []
    for name, cell_id in RETIRED.items():
        if name in missing:
            for statement in parse(released_cells(2)[cell_id]):
                if name in defined_names(statement.node):
                    texts.insert(0, statement.text)
                    missing |= statement.uses
    source = "\n".join(["#| export mini.desired", *dict.fromkeys(texts)])
    return Cell(OPERATOR_PAGE, "retired-helpers", source) if texts else None

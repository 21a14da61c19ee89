"""Repeat an edit in the later versions of its definitions, for ``web/chapter/repeat.mjs``."""

from collections.abc import Collection, Sequence
from typing import Any

from kcm_book.in_pyodide.drafts import REMEDY, Drafts
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.updates import trial
from kcm_lite.workbook.cells import CHAPTERS, MANAGER_CHAPTERS, Cell, CellError
from kcm_lite.workbook.edits import header, with_drafts
from kcm_lite.workbook.later_versions import repeat


def repeated(
    book: Sequence[Cell], drafts: Drafts, cell_id: str, earlier: Collection[str]
) -> dict[str, Any]:
    """Return the drafts that repeat a cell's edits, given the texts that it had at earlier times.

    Returns:
        ``versions`` has the IDs of all cells with a later version, and ``drafts`` has the new
        drafts by ID. ``before`` has the texts that they replace. ``byHand`` lists the other cells
        that lack an edit, each with the ``name`` of the definition, the reader's ``lines``, whether
        that version ``isDownloaded``, and whether it ``isDoubtful`` that it lacks them.
        ``error`` is set if the result does not load.

    Raises:
        CellError: One of those cells has a draft from an earlier edition.
        SyntaxError: A cell of the same module is invalid.
    """
    texts, outdated = drafts.in_current_edition()
    cells = with_drafts(book, texts)
    (edited,) = (cell for cell in cells if cell.id == cell_id)
    result = repeat(book, cells, edited, [header(edited) + text for text in earlier])
    for cell in [edited, *result.versions]:
        if cell.id in outdated:
            raise CellError(f"Your edit to {cell.filename} is from an earlier edition. {REMEDY}")

    new = {cell.id: text[len(header(cell)) :] for cell, text in result.texts.items()}
    bases = {cell.id: cell.source[len(header(cell)) :] for cell in book}
    chapters = MANAGER_CHAPTERS if edited.chapter in MANAGER_CHAPTERS else CHAPTERS
    after = [cell for cell in with_drafts(book, texts | new) if cell.chapter in chapters]
    return {
        "versions": [cell.id for cell in result.versions],
        "drafts": {each: {"code": code, "base": bases[each]} for each, code in new.items()},
        "before": {cell.id: cell.source[len(header(cell)) :] for cell in result.texts},
        "byHand": [
            {
                "id": each.version.cell.id,
                "name": each.version.name,
                "lines": each.lines,
                "isDownloaded": each.version in result.lacking,
                "isDoubtful": each.version in result.doubtful,
            }
            for each in result.by_hand
        ],
        "error": _first_error(after, new),
    }


def _first_error(cells: Sequence[Cell], changed: Collection[str]) -> str:
    """Load the package as it stands at each changed cell, and return the first error."""
    with trial.unnoticed():
        for position, cell in enumerate(cells):
            if cell.id in changed:
                try:
                    with loading.loaded(cells[: position + 1]):
                        pass
                except (Exception, SystemExit) as error:
                    return (
                        f"The package does not load at {cell.filename}.\n{loading.describe(error)}"
                    )
    return ""

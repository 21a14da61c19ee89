"""Everything that reads notebooks and drafts of an earlier release. `upgrade` is the entrance.

For example, a reader has changed one line of ``connect`` in a chapter 2 of format 1. The book has
since moved that cell to page 7, and corrected another line. The result has the cell on page 7, with
both changes. If both had changed the same line, it would have the reader's text, and a warning.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from kcm_lite._workbook.cells import FORMAT, NOTEBOOKS, Cell, CellError
from kcm_lite._workbook.edits import header, with_drafts
from kcm_lite._workbook.upgrade import moved, notebooks, operator
from kcm_lite._workbook.upgrade.merge import lacks_changes, merge
from kcm_lite._workbook.workbook import Draft, Workbook

__all__ = ["upgrade"]


@dataclass
class _Upgraded(Workbook):
    old_ids: set[str] = field(default_factory=set)

    def _reached(self, position: int) -> tuple[Cell, ...]:
        return moved.cells_in_effect(self.book, self.cells, position, self.old_ids)


def upgrade(
    stored: Workbook,
    formats: Mapping[int, int] | None = None,
    drafts: Mapping[str, Draft] | None = None,
    running: int = 0,
) -> Workbook:
    """Return a workbook in which the old parts fit the current book.

    Args:
        stored: The reader's cells, as they are stored.
        formats: The format of each old notebook, by chapter.
        drafts: The old drafts, by cell ID.
        running: The chapter that is open in Jupyter, which has to run as it is on the page.

    Raises:
        CellError: The running chapter cannot continue an old one.
    """
    result = _Upgraded(stored.cells, stored.book)
    if outdated := notebooks.outdated_chapters(stored.cells, formats or {}):
        _upgrade_notebooks(result, outdated, running)
    _upgrade_drafts(result, drafts or {})
    return result


def _upgrade_notebooks(result: _Upgraded, outdated: Mapping[int, int], running: int) -> None:
    saved, page = result.cells, operator.OPERATOR_PAGE
    if page in outdated:
        if running > page:
            raise CellError(
                f"This page continues the current {NOTEBOOKS[page - 1]}.ipynb, but the one in this "
                "folder is from an earlier release. Move that one to another folder, where it "
                "still runs, and put the book's current version here."
            )
        saved = [cell for cell in saved if cell.chapter <= page]
        result.book = operator.with_released_operator(result.book)
        result.template = operator.released_template()
    result.old_ids = {cell.id for cell in saved if cell.chapter in outdated}
    result.unmerged = notebooks.unmerged_ids(saved, outdated, result.book)
    result.cells = notebooks.merged_chapters(saved, outdated, result.book)
    if running in outdated:
        result.cells = notebooks.with_saved_chapter(result.cells, saved, running)
    elif running:
        others = [cell for cell in result.cells if cell.chapter != running]
        own = [cell for cell in saved if cell.chapter == running]
        result.cells = sorted(others + own, key=lambda cell: cell.chapter)
    if page in outdated and (helpers := operator.retired_helpers(result.cells)):
        for cells in result.cells, result.book:
            cells.insert(next(i for i, c in enumerate(cells) if c.module == "desired") + 1, helpers)


def _upgrade_drafts(result: _Upgraded, drafts: Mapping[str, Draft]) -> None:
    """Other cells may depend on the book's change to a cell, so its draft cannot stay as it is."""
    for cell in result.book:
        if not (draft := drafts.get(cell.id)):
            continue
        if draft.format < FORMAT:
            result.old_ids.add(cell.id)
        current = cell.source[len(header(cell)) :]
        if draft.base.rstrip() == current.rstrip():
            continue
        if code := merge(draft.base, draft.code, current):
            result.merged[cell.id] = replace(draft, code=code, base=current)
        elif cell.module and lacks_changes(draft.base, draft.code, current):
            result.unmerged.add(cell.id)
    result.cells = with_drafts(result.cells, {i: d.code for i, d in result.merged.items()})

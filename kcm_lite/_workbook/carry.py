"""Find a reader's edits to one edition, and carry them to another, by cell ID.

For example, a reader has changed one line of ``connect`` in chapter 2. The book has since moved
that cell to page 7, and corrected another line. The result has the cell on page 7, with both
changes. If both had changed the same line, it would have the reader's text, as a conflict. If the
book had dropped the cell, the edit would be an `Obstacle`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite._workbook.directives import respelled
from kcm_lite._workbook.editions import Edition
from kcm_lite._workbook.edits import lost_edits, rearranged_cells
from kcm_lite._workbook.merge import lacks_changes, merge
from kcm_lite._workbook.modules import answer_in, parse
from kcm_lite._workbook.shapes import is_same_code


class Obstacle(CellError):
    """An edit does not fit another edition."""


@dataclass(frozen=True)
class Edit:
    """What a reader has done to one exported cell.

    Attributes:
        edition: The edition in which they did it.
        cell: Their version, or the edition's if they have removed it.
        base: The text from which they started, which is empty for their own cell.
        above: If they chose the cell's place, the IDs of the cells above it in its chapter.
        is_removed: Whether the cell is gone, or no longer exported.
    """

    edition: Edition
    cell: Cell
    base: str
    above: tuple[str, ...] | None = None
    is_removed: bool = False


def edits_in(edition: Edition, cells: Sequence[Cell], chapters: Collection[int]) -> Iterator[Edit]:
    """Yield the differences between some chapters of an edition and the reader's cells of them."""
    original = {cell.id: cell for cell in edition.cells}
    book = [cell for cell in edition.cells if cell.chapter in chapters]
    exported = [cell for cell in cells if cell.module]
    rearranged = {cell.id for cell in rearranged_cells(book, exported)}
    for index, cell in enumerate(exported):
        above = tuple(other.id for other in exported[:index] if other.chapter == cell.chapter)
        base = original.get(cell.id)
        if not base:
            yield Edit(edition, cell, "", above)
        elif cell.id in rearranged or cell.chapter != base.chapter:
            yield Edit(edition, cell, base.source, above)
        elif not is_same_code(cell.source, base.source) and not is_unanswered(cell):
            yield Edit(edition, cell, base.source)
    for cell in book:
        if not cell.target and all(cell.id != other.id for other in exported):
            yield Edit(edition, cell, cell.source, is_removed=True)


def is_unanswered(cell: Cell) -> bool:
    """Return whether a cell is a blank that adds nothing to the package."""
    with suppress(SyntaxError, CellError):
        return bool(cell.target) and not answer_in(cell)
    return False


def carry(
    edits: Sequence[Edit], start: Sequence[Cell], target: Edition
) -> tuple[list[Cell], list[Edit]]:
    """Return some cells with the edits, and the conflicts, which lack the target's changes.

    Args:
        edits: The edits to other editions.
        start: The target's cells, with the edits that the reader has made to those.
        target: Their edition.

    Raises:
        Obstacle: An edit would be lost.
    """
    cells, conflicts = _apply(edits, start, target)
    with suppress(SyntaxError):  # loading the package reports that
        _check_replacements(edits, cells, target)
    return cells, conflicts


def _apply(
    edits: Sequence[Edit], start: Sequence[Cell], target: Edition
) -> tuple[list[Cell], list[Edit]]:
    cells, conflicts = list(start), []
    original = {cell.id: cell.source for cell in target.cells}
    for edit in edits:
        cell = edit.cell
        if there := next((c for c in cells if c.id == cell.id and c.module), None):
            index = cells.index(there)
            book = original.get(cell.id, "")
            text = book if is_same_code(there.source, book) else there.source
            merged = None if edit.is_removed else merge(edit.base, respelled(cell.source), text)
            if not merged and text != book:
                raise Obstacle(f"You have edited {cell.filename} differently in two editions.")
            del cells[index]
            if edit.is_removed:
                continue
            if not merged and lacks_changes(edit.base, cell.source, text):
                conflicts.append(edit)
            if edit.above is None:
                cells.insert(index, replace(there, source=merged or cell.source))
                continue
            cell = replace(cell, source=merged or cell.source)
        elif edit.is_removed:
            continue
        elif edit.base and edit.above is None:
            raise Obstacle(f"You have edited {cell.filename}, which is missing there.")
        _insert(cell, edit.above or (), cells)
    return cells, conflicts


def _insert(cell: Cell, above: Collection[str], cells: list[Cell]) -> None:
    """Keep a cell in its chapter, below the same cells, unless its module now starts later."""
    places = [i for i, other in enumerate(cells) if other.id in above]
    index = max(
        (i + 1 for i in places if cells[i].chapter == cell.chapter),
        default=sum(other.chapter < cell.chapter for other in cells),
    )
    related = [i for i in places if cells[i].module == cell.module]
    if related and all(other.module != cell.module for other in cells[:index]):
        index, cell = related[-1] + 1, replace(cell, chapter=cells[related[-1]].chapter)
    cells.insert(index, cell)


def _check_replacements(edits: Sequence[Edit], cells: Sequence[Cell], target: Edition) -> None:
    """Reject an edit to a definition that was final in its edition, but is replaced here."""
    by_id = {edit.cell.id: edit for edit in edits}
    in_book = {cell.id for cell in target.cells if not cell.target}
    for old, new in lost_edits(target.cells, cells):
        if not (edit := by_id.get(old.cell.id)) or new.cell.id not in in_book:
            continue
        base = parse(replace(edit.cell, source=edit.base))
        if any(is_same_code(old.text, each.text) for each in base):
            continue  # the book's earlier text, which a conflict has kept
        related = [other for other in edits if other.edition == edit.edition]
        own = _apply(related, edit.edition.cells, edit.edition)[0]
        if all(each.cell.id != old.cell.id for each, _ in lost_edits(edit.edition.cells, own)):
            raise Obstacle(
                f"You have edited {old.name} in {edit.cell.filename}, but "
                f"{new.cell.filename} replaces that definition there."
            )

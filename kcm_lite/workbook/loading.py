"""Combine a loaded notebook with the one whose place it takes, so that no edit is undone.

For example, a reader has answered an exercise of chapter 4 in Jupyter, and its blank on the site.
The loaded notebook has the book's text in that exercise, so the result has both answers. If both
notebooks have an edit to one cell, the loaded one wins. Moving or deleting a cell is an edit too.
"""

from collections import defaultdict
from collections.abc import Iterable
from difflib import SequenceMatcher

from kcm_lite.workbook import editions
from kcm_lite.workbook.carry import Obstacle, carry, edits_since
from kcm_lite.workbook.cells import Cell, CellError, Json, source_of
from kcm_lite.workbook.recognition import Reading, shape_of


def is_edited(reading: Reading) -> bool:
    """Return whether a notebook has edits, or its exported cells were moved or deleted."""
    return is_rearranged(reading) or bool(reading.edited)


def is_rearranged(reading: Reading) -> bool:
    """Return whether a notebook's exported cells were added, moved or deleted."""
    book = [entry.id for entry in reading.outline if entry.module]
    return [cell.id for cell in reading.code if cell.module] != book


def conflict_in(readings: Iterable[Reading]) -> list[str]:
    """Return a warning if an edit does not fit the current edition, as far as its text shows."""
    current = editions.current()
    edits = [
        edit
        for reading in readings
        if reading.edition != current
        for edit in edits_since(reading.edition, reading.code, [reading.chapter])
    ]
    try:
        carry(edits, current.cells, current)
    except Obstacle as obstacle:
        return [
            "Your work is from an earlier edition of the book, and an edit does not fit the "
            f"current edition. {obstacle} Until you repeat that edit in the current edition or "
            "give it up, a download has your earlier edition."
        ]
    except CellError:
        pass  # a mistake in the reader's own edition, which the first run reports
    return []


def twins(loaded: Reading, existing: Iterable[Json]) -> dict[str, str]:
    """Find the loaded cells of the reader's own that exist under another ID, and map to that."""
    book = {entry.id for entry in loaded.outline}
    new = {cell["id"]: cell for cell in loaded.cells if cell["id"] not in book}
    by_shape = defaultdict(list)
    for cell in existing:
        if cell["id"] not in book and not new.pop(cell["id"], None):
            by_shape[shape_of(cell)].append(cell["id"])
    return {i: same.pop(0) for i, cell in new.items() if (same := by_shape[shape_of(cell)])}


def combine(loaded: Reading, existing: Reading) -> tuple[Json, list[str]]:
    """Return the loaded notebook with the existing one's other edits, and the IDs left out.

    An edit to an exported cell stays out if the editions have different texts for that cell,
    because the loaded notebook's stamp would then misdescribe which lines are the reader's.
    """
    renamed = twins(loaded, existing.cells)
    cells = {renamed.get(cell["id"], cell["id"]): cell for cell in loaded.cells}
    ours = {cell["id"]: cell for cell in existing.cells}
    outdated = {cell.id for cell in set(existing.edition.cells) - set(loaded.edition.cells)}
    wins = outdated.union(loaded.edited)
    deleted = [e.id for e in existing.outline if e.id not in ours and e.id in cells]
    if not any(cell.module for cell in existing.code):  # it has only the name of a chapter
        deleted = []
    left_out = [cell_id for cell_id in deleted if cell_id in wins]
    for cell_id in set(deleted) - wins:
        del cells[cell_id]
    # A kernel that cannot find its file saves only code, and only the plain cells that have run.
    is_partial = all(cell["cell_type"] == "code" for cell in loaded.cells)
    lacking = {e.id for e in loaded.outline if is_partial and not e.module and e.id not in cells}
    moved_there = _moved(loaded)
    moved_here = _moved(existing) - moved_there
    order = [cell_id for cell_id in cells if cell_id not in moved_here]
    position = 0
    for cell_id, cell in ours.items():
        meaning = _meaning if cell_id in loaded.edited else shape_of
        if cell_id in cells and meaning(cells[cell_id]) == meaning(cell):
            cells[cell_id] = cell  # with its layout and its outputs
        elif cell_id in existing.edited and cell_id in wins:
            left_out.append(cell_id)
        elif cell_id in existing.edited or cell_id in lacking:
            cells[cell_id] = cell
        if cell_id in cells and cell_id not in moved_there:
            if cell_id not in order:
                order.insert(position, cell_id)
            position = order.index(cell_id) + 1
    return loaded.restored() | {"cells": [cells[cell_id] for cell_id in order]}, left_out


def _meaning(cell: Json) -> object:
    """Some layout has an effect: the lines of a note, and whether a directive comes first."""
    text = source_of(cell)
    return shape_of(cell), Cell(0, "", text).module if cell["cell_type"] == "code" else text.strip()


def _moved(reading: Reading) -> set[str]:
    book = [entry.id for entry in reading.outline]
    ids = [cell["id"] for cell in reading.cells if cell["id"] in book]
    blocks = SequenceMatcher(None, ids, book, autojunk=False).get_matching_blocks()
    return set(ids).difference(*(ids[start : start + size] for start, _, size in blocks))

"""Combine a loaded notebook with the one whose place it takes, so that no edit is undone.

For example, a reader has answered an exercise of chapter 4 in Jupyter, and its blank on the site.
The loaded notebook has the book's text in that exercise, so the result has both answers. If both
notebooks have an edit to one cell, the loaded one wins.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection

from kcm_lite._workbook import editions
from kcm_lite._workbook.cells import NO_STAMP
from kcm_lite._workbook.editions import Edition
from kcm_lite._workbook.transfer import Json, code_of, source_of, stamp_of

UNEDITED = editions.FOLDER / "unedited.json"
"""A digest of each cell that exports nothing, now and in each release. ``make export`` writes it,
because in a clone the reader edits the book's only copy of those cells."""


def digest(cell_id: str, source: str) -> str:
    """Return a cell's entry in `UNEDITED`."""
    return hashlib.sha256(json.dumps([cell_id, source.rstrip()]).encode()).hexdigest()[:10]


def edited_ids(notebook: Json, chapter: int) -> list[str]:
    """Return the IDs of the cells that a reader has changed or added."""
    known = set(json.loads(UNEDITED.read_bytes()))
    known |= {digest(cell.id, cell.source) for cell in edition_of(notebook, chapter).cells}
    texts = [(cell.get("id", ""), source_of(cell)) for cell in notebook["cells"]]
    return [cell_id for cell_id, text in texts if digest(cell_id, text) not in known]


def is_edited(notebook: Json, chapter: int) -> bool:
    """Return whether a notebook has edits, or its exported cells were moved or deleted."""
    book = [cell.id for cell in edition_of(notebook, chapter).cells if cell.chapter == chapter]
    exported = [cell.id for cell in code_of(notebook) if cell.module]
    return exported != book or bool(edited_ids(notebook, chapter))


def edition_of(notebook: Json, chapter: int) -> Edition:
    """Return the edition from which a notebook has started."""
    stamp = stamp_of(notebook)
    candidates = editions.with_stamp(stamp) or [editions.current()]
    if stamp == NO_STAMP:  # some tools remove a notebook's metadata
        candidates = [*editions.released(), editions.current(), *candidates]
    exported = [cell for cell in code_of(notebook, chapter) if cell.module]
    return editions.closest(candidates, exported, [chapter])


def combine(loaded: Json, existing: Json, chapter: int) -> tuple[Json, list[str]]:
    """Return the loaded notebook with the existing one's other edits, and the IDs left out.

    An edit to an exported cell stays out if the editions have different texts for that cell,
    because the loaded notebook's stamp would then misdescribe which lines are the reader's.
    """
    cells = list(loaded["cells"])
    wins = edited_ids(loaded, chapter)
    edited = edited_ids(existing, chapter)
    bases = set(edition_of(existing, chapter).cells)
    outdated = {cell.id for cell in bases - set(edition_of(loaded, chapter).cells)}
    left_out = []
    above: set[str] = set()
    for cell in existing["cells"]:
        cell_id = cell.get("id", "")
        above.add(cell_id)
        there = next((other for other in cells if other["id"] == cell_id), None)
        if cell_id not in edited or (there and source_of(there) == source_of(cell)):
            continue
        if not cell_id or cell_id in wins or cell_id in outdated:
            left_out.append(cell_id)
        elif there:
            cells[cells.index(there)] = cell
        else:
            cells.insert(_position_below(above, cells), cell)
    return loaded | {"cells": cells}, left_out


def _position_below(ids: Collection[str], cells: list[Json]) -> int:
    return max((index + 1 for index, cell in enumerate(cells) if cell["id"] in ids), default=0)

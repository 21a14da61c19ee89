"""Find the edits in the files that a reader loads; `kcm_live_worker.mjs` imports this module.

None of their code runs. ``web/work/load.mjs`` describes the result, and turns it into drafts.
"""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path

from kcm_lite.workbook import loading, transfer
from kcm_lite.workbook.carry import is_unanswered
from kcm_lite.workbook.cells import Cell, Json, source_of
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.outlines import Entry
from kcm_lite.workbook.recognition import Reading


def read(paths: Iterable[str], notes: str) -> str:
    """Return the edits, or the reason to reject the files, as JSON.

    Args:
        paths: The files and folders.
        notes: The cells that the site keeps for Jupyter, as a JSON list. Each has its ``chapter``.
    """
    try:
        work = transfer.read_work(*map(Path, paths))
    except transfer.WorkError as error:
        return json.dumps({"error": str(error)})
    kept = json.loads(notes)
    cells: list[Json] = []
    warnings = []
    loaded = []
    for reading in work.readings():
        warnings += reading.doubts
        if change := _rearrangement(reading):
            warnings.append(
                f"Chapter {reading.chapter} was not loaded, because {change}. The site cannot add, "
                "move or delete cells. Keep this file, and continue in Jupyter, or put your code "
                "into the book's cells there."
            )
        else:
            cells += _edited_cells(reading, work, kept)
            loaded.append(reading)
    warnings += loading.conflict_in(loaded)
    warnings += work.skipped
    return json.dumps({"cells": cells, "warnings": warnings})


def _rearrangement(reading: Reading) -> str:
    """Say how the exported cells differ from the book's, if they do."""
    entries = {entry.id: entry for entry in reading.outline}
    book = [entry.id for entry in reading.outline if entry.module]
    found = [cell for cell in reading.code if cell.id in book]
    for cell_id in book:
        # The site supplies the first line of a blank.
        if not any(c.id == cell_id and (c.module or entries[c.id].target) for c in found):
            return f"{_name(entries[cell_id])} was deleted, or has lost its first line"
    for cell in reading.code:
        if cell.module and cell.id not in entries and not is_unanswered(cell):
            return f"an exported cell was added ({header(cell).strip()})"
    for cell, cell_id in zip(found, book, strict=True):
        directive = entries[cell_id].module, entries[cell_id].target
        if cell.id != cell_id or (cell.module and (cell.module, cell.target) != directive):
            return f"{_name(entries[cell.id])} was moved"
    return ""


def _name(entry: Entry) -> str:
    if entry.target:
        return f"the blank for {entry.target}"
    return f"the cell for {', '.join(entry.names) or 'a part'} of {entry.module}.py"


def _edited_cells(reading: Reading, work: transfer.SavedWork, notes: list[Json]) -> Iterator[Json]:
    renamed = loading.twins(reading, (n for n in notes if n["chapter"] == reading.chapter))
    book = {entry.id for entry in reading.outline}
    edited = set(reading.edited)
    below = ""
    for position, cell in enumerate(reading.cells):
        if cell["id"] in book:
            below = cell["id"]
        if cell["id"] not in edited:
            continue
        code = Cell(reading.chapter, renamed.get(cell["id"]) or cell["id"], source_of(cell))
        fields = {name: value for name, value in cell.items() if name != "outputs"}
        yield {
            "cell": fields | {"id": code.id, "source": code.source},
            "body": code.source[len(header(code)) :],
            "isUnused": transfer.is_unused(code.source, work.unused_answers.get(code.target)),
            "release": reading.edition.release or "current",
            "chapter": reading.chapter,
            "below": below,
            "position": position,
        }

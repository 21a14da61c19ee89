"""Make notebooks that were saved from an earlier release fit the book's current ones.

Notebooks of format 1 have no version in their metadata. ``format_1.json`` has their exported cells,
which tells a reader's edits apart from the book's later changes. The files are never rewritten.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

from kcm_lite._workbook.cells import NOTEBOOKS, Cell
from kcm_lite._workbook.merge import merge


@cache
def released_cells() -> dict[str, Cell]:
    """Return the exported cells of format 1, by ID."""
    notebooks = json.loads(Path(__file__).with_name("format_1.json").read_bytes())
    return {
        cell_id: Cell(NOTEBOOKS.index(name) + 1, cell_id, source)
        for name, cells in notebooks.items()
        for cell_id, source in cells.items()
    }


def outdated_chapters(folder: Path) -> set[int]:
    """Return the chapters of format 1 in a folder, after `read_cells` has accepted it."""
    found = set()
    for chapter, name in enumerate(NOTEBOOKS, 1):
        if (path := folder / f"{name}.ipynb").exists():
            notebook = json.loads(path.read_bytes())
            has_version = "kcm_lite" in notebook.get("metadata", {})
            if not has_version and any(c.get("id") in released_cells() for c in notebook["cells"]):
                found.add(chapter)
    return found


def upgrade(saved: Sequence[Cell], outdated: Collection[int], book: Sequence[Cell]) -> list[Cell]:
    """Return the saved cells, but with the book's current version of the outdated chapters.

    The reader's edits follow their cells, even into another chapter, and so do the cells that the
    reader has added below them. If the book has changed an edited line, that cell stays as saved.
    """
    released = released_cells()
    old = {cell.id: cell for cell in saved if cell.chapter in outdated}
    deleted = {i for i, cell in released.items() if cell.chapter in outdated and i not in old}
    cells = [cell for cell in saved if cell.chapter not in outdated]
    cells += [cell for cell in book if cell.chapter in outdated and cell.id not in deleted]
    cells.sort(key=lambda cell: cell.chapter)
    index = -1
    for cell in old.values():
        ids = [other.id for other in cells]
        if cell.id not in ids:
            index += 1
            cells.insert(index, replace(cell, chapter=cells[max(index - 1, 0)].chapter))
            continue
        index = ids.index(cell.id)
        if cell.id in released:
            merged = merge(released[cell.id].source, cell.source, cells[index].source)
            cells[index] = replace(cells[index], source=merged or cell.source)
        elif cell.module:
            cells[index] = replace(cells[index], source=cell.source)
    return cells

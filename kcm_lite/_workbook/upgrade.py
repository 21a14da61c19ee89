"""Make notebooks that were saved from an earlier release fit the book's current ones.

``format_N.json`` has the exported cells of each earlier format, which tells a reader's edits apart
from the book's later changes. Format 1 has no version in its metadata. Files are never rewritten.

Until format 3, page 8 built the whole operator from cells. Its edits have no place in the current
pages, so such a page keeps building the operator of format 3, on the current chapters before it.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

from kcm_lite._workbook.cells import NOTEBOOKS, SHIPPED_CHAPTERS, Cell
from kcm_lite._workbook.merge import merge

EARLIER_FORMATS = (1, 2, 3)
OPERATOR_PAGE = 8


@cache
def released_cells(version: int = 1) -> dict[str, Cell]:
    """Return the exported cells of an earlier format, by ID."""
    notebooks = json.loads(Path(__file__).with_name(f"format_{version}.json").read_bytes())
    return {
        cell_id: Cell(NOTEBOOKS.index(name) + 1, cell_id, source)
        for name, cells in notebooks.items()
        for cell_id, source in cells.items()
    }


def outdated_chapters(folder: Path) -> dict[int, int]:
    """Return the format of each older chapter in a folder, after `read_cells` has accepted it."""
    found = {}
    for chapter, name in enumerate(NOTEBOOKS, 1):
        if (path := folder / f"{name}.ipynb").exists():
            notebook = json.loads(path.read_bytes())
            version = notebook.get("metadata", {}).get("kcm_lite", {}).get("format", 1)
            ids = {cell.get("id") for cell in notebook["cells"]}
            if version in EARLIER_FORMATS and ids & released_cells(version).keys():
                found[chapter] = version
    return found


def has_released_operator(cells: Sequence[Cell]) -> bool:
    """Return whether the operator comes from a page 8 of format 2 or 3."""
    return any(cell.id == "first-ensure" for cell in cells)


def with_released_operator(book: Sequence[Cell]) -> list[Cell]:
    """Return the book with the page 8 of format 3 in place of its pages about the operator."""
    released = [cell for cell in released_cells(3).values() if cell.chapter == OPERATOR_PAGE]
    return [cell for cell in book if cell.chapter <= SHIPPED_CHAPTERS] + released


def unmerged_cells(book: Sequence[Cell], cells: Sequence[Cell]) -> list[Cell]:
    """Return the edited cells that have none of the lines that the book has added to them."""
    current = {cell.id: set(cell.source.split("\n")) for cell in book}

    def lacks_changes(cell: Cell, released: Cell | None) -> bool:
        added = released and current.get(cell.id, set()).difference(released.source.split("\n"))
        return bool(added and added.isdisjoint(cell.source.split("\n")))

    formats = [released_cells(version) for version in EARLIER_FORMATS]
    return [cell for cell in cells if any(lacks_changes(cell, f.get(cell.id)) for f in formats)]


def upgrade(saved: Sequence[Cell], outdated: Mapping[int, int], book: Sequence[Cell]) -> list[Cell]:
    """Return the saved cells, but with the book's current version of the outdated chapters.

    The reader's edits follow their cells, even into another chapter, and so do the cells that the
    reader has added below them. If the book has changed an edited line, that cell stays as saved.
    """
    if OPERATOR_PAGE in outdated:
        book = with_released_operator(book)
        saved = [cell for cell in saved if cell.chapter <= OPERATOR_PAGE]
    old = [cell for cell in saved if cell.chapter in outdated]
    deleted = {
        cell.id
        for chapter, version in outdated.items()
        for cell in released_cells(version).values()
        if cell.chapter == chapter
    }.difference(cell.id for cell in old)
    cells = [cell for cell in saved if cell.chapter not in outdated]
    cells += [cell for cell in book if cell.chapter in outdated and cell.id not in deleted]
    cells.sort(key=lambda cell: cell.chapter)
    index = -1
    for cell in old:
        ids, released = [other.id for other in cells], released_cells(outdated[cell.chapter])
        if cell.id not in ids:
            if cell.module:
                index += 1
                cells.insert(index, replace(cell, chapter=cells[max(index - 1, 0)].chapter))
            continue
        index = ids.index(cell.id)
        if cell.id in released:
            merged = merge(_base(cell, released[cell.id]), cell.source, cells[index].source)
            cells[index] = replace(cells[index], source=merged or cell.source)
        elif cell.module:
            cells[index] = replace(cells[index], source=cell.source)
    return cells


def _base(cell: Cell, released: Cell) -> str:
    """Return the text from which the reader started. Some cells have had two texts in format 2."""
    first = json.loads(Path(__file__).with_name("format_2_first.json").read_bytes())
    lines = set(cell.source.split("\n"))
    texts = released.source, str(first.get(cell.id, released.source))
    return min(texts, key=lambda text: len(lines ^ set(text.split("\n"))))

"""Make notebooks that were saved from an earlier release fit the book's current ones.

``format_N.json`` has the exported cells of each earlier format, which tells a reader's edits apart
from the book's later changes. Format 1 has no version in its metadata. Files are never rewritten.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache, lru_cache
from pathlib import Path

from kcm_lite._workbook.cells import NOTEBOOKS, Cell
from kcm_lite._workbook.upgrade.merge import lacks_changes, merge
from kcm_lite._workbook.upgrade.moved import MOVED

EARLIER_FORMATS = (1, 2, 3)
FIRST_TEXTS = Path(__file__).with_name("format_2_first.json")


@cache
def released_cells(version: int = 1) -> dict[str, Cell]:
    """Return the exported cells of an earlier format, by ID."""
    notebooks = json.loads(Path(__file__).with_name(f"format_{version}.json").read_bytes())
    return {
        cell_id: Cell(NOTEBOOKS.index(name) + 1, cell_id, source)
        for name, cells in notebooks.items()
        for cell_id, source in cells.items()
    }


def outdated_chapters(saved: Sequence[Cell], formats: Mapping[int, int]) -> dict[int, int]:
    """Return the formats of the chapters that have a cell of the release that they name."""
    return {
        cell.chapter: version
        for cell in saved
        if (version := formats.get(cell.chapter, 0)) in EARLIER_FORMATS
        and cell.id in released_cells(version)
    }


def merged_chapters(
    saved: Sequence[Cell], outdated: Mapping[int, int], book: Sequence[Cell]
) -> list[Cell]:
    """Return the saved cells, but with the book's current version of the outdated chapters.

    The reader's edits follow their cells, even into another chapter, and so do the cells that the
    reader has added below them. If the book has changed an edited line, that cell stays as saved.
    """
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


def with_saved_chapter(cells: Sequence[Cell], saved: Sequence[Cell], number: int) -> list[Cell]:
    """Undo the merge for one chapter, except that it needs the cells that have moved into it."""
    ids = {each for group in MOVED.values() for each in group}
    result = [cell for cell in cells if cell.chapter != number]
    result += [replace(c, chapter=number - 1) for c in cells if c.chapter == number and c.id in ids]
    result += [cell for cell in saved if cell.chapter == number]
    return sorted(result, key=lambda cell: cell.chapter)


def unmerged_ids(
    saved: Sequence[Cell], outdated: Mapping[int, int], book: Sequence[Cell]
) -> set[str]:
    """Return the IDs of the cells that stay as saved, and so lack the book's changes."""
    current, found = {cell.id: cell.source for cell in book}, set()
    for cell in saved:
        released = released_cells(outdated[cell.chapter]) if cell.chapter in outdated else {}
        if cell.id in released and cell.id in current:
            texts = _base(cell, released[cell.id]), cell.source, current[cell.id]
            if not merge(*texts) and lacks_changes(*texts):
                found.add(cell.id)
    return found


@lru_cache(maxsize=1000)
def _base(cell: Cell, released: Cell) -> str:
    """Return the text from which the reader started. Some cells have had two texts in format 2."""
    first = json.loads(FIRST_TEXTS.read_bytes())
    lines = set(cell.source.split("\n"))
    texts = released.source, str(first.get(cell.id, released.source))
    return min(texts, key=lambda text: len(lines ^ set(text.split("\n"))))

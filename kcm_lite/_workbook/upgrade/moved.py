"""Cells that were in chapters 1 and 3 until format 2, and on which a reader's edits can depend."""

from __future__ import annotations

import re
from collections.abc import Container, Iterator, Sequence

from kcm_lite._workbook.cells import Cell

MOVED = {
    "first-paths": ("plurals", "namespaced-kinds", "check-name", "connection-protocol"),
    "first-client": ("client",),
    "first-retry-queue": ("retry-queue",),
    "first-elector": ("elector",),
    "first-ownership": ("key-to-sync", "any-owner"),
    "first-status-differs": ("status-differs",),
}
"""The moved cells, by the simpler cell that has taken their place."""
ONLY_IN_MOVED_CELLS = re.compile(
    r"PLURALS|CLUSTER_SCOPED|UnknownKindError|\.path\(|['\"](Node|Namespace)['\"]"
)


def cells_in_effect(
    book: Sequence[Cell], cells: Sequence[Cell], position: int, old: Container[str]
) -> tuple[Cell, ...]:
    """Return the exported cells up to a position, with the moved ones that ``old`` cells need."""
    original = {cell.id: cell.source.rstrip() for cell in book}
    reached = [cell for cell in cells[: position + 1] if cell.module]
    if any(cell.id == "plurals" for cell in reached):  # the first of the moved cells
        return tuple(reached)
    later = [cell for cell in cells[position + 1 :] if cell.module]
    groups = {simpler: list(_group(later, moved, original)) for simpler, moved in MOVED.items()}
    edited = {c for c in cells if c.id in old and c.source.rstrip() != original.get(c.id)}
    is_edited = any(cell in edited for group in groups.values() for cell in group)
    edits = [cell.source for cell in cells[: position + 1] if cell in edited]
    # An edit to a simpler cell shows that the reader has started from the current book.
    is_current = any(c.source.rstrip() != original.get(c.id) for c in reached if c.id in MOVED)
    if not is_current and (is_edited or any(map(ONLY_IN_MOVED_CELLS.search, edits))):
        reached = [each for cell in reached for each in (cell, *groups.get(cell.id, ()))]
    return tuple(reached)


def _group(cells: Sequence[Cell], moved: Container[str], known: Container[str]) -> Iterator[Cell]:
    """Yield some moved cells, and those that the reader has added below them."""
    belongs = False
    for cell in cells:
        if belongs := cell.id in moved or (belongs and cell.id not in known):
            yield cell

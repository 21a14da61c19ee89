"""What the site calls each cell, because a reader never sees a cell's ID."""

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby
from pathlib import Path

from kcm_book.pages import checks
from kcm_lite.workbook.cells import CHAPTERS, Cell, book_notebook, find_notebook, headings_of
from kcm_lite.workbook.modules import Definition, parse


def names_of(cells: Sequence[Cell], book: Path) -> dict[str, str]:
    """Return each cell's name by its ID. No two cells of a chapter have the same name."""
    labels = {check["cell"]: check["label"] for check in checks.checks_in(cells)}
    sections = dict(_sections(book))
    namesakes = defaultdict(list)
    for cell in cells:
        name = cell.target or labels.get(cell.id) or _name(cell, sections[cell.id])
        namesakes[cell.chapter, name].append(cell.id)
    return {
        cell_id: f"{name}, {number} of {len(ids)}" if len(ids) > 1 else name
        for (_, name), ids in namesakes.items()
        for number, cell_id in enumerate(ids, start=1)
    }


def section_starts(cells: Sequence[Cell], book: Path) -> dict[str, str]:
    """Return each section's heading, by the ID of the first of these cells that is in it."""
    sections = dict(_sections(book))
    groups = groupby(cells, key=lambda cell: sections[cell.id])
    return {next(members).id: heading for heading, members in groups}


def _name(cell: Cell, section: str) -> str:
    if "scratch" in cell.tags:
        return "Scratch cell"
    if not cell.module:
        return f"{'Check' if checks.gives_verdict(cell) else 'Example'} in “{section}”"
    named = [each for each in parse(cell) if each.name not in ("", "__doc__")]
    if not named:
        return f"{cell.module}.py in “{section}”"
    # The longest function or class is the cell's subject, and the rest supports it.
    subject = max(named, key=lambda each: (isinstance(each.node, Definition), len(each.text)))
    return f"{subject.name} in {cell.module}.py"


def _sections(book: Path) -> Iterator[tuple[str, str]]:
    """Yield the ID of each code cell, and the heading above it."""
    for chapter in CHAPTERS:
        path = find_notebook(book, chapter) or book_notebook(chapter)
        for cell_id, heading in headings_of(json.loads(path.read_bytes())["cells"]).items():
            yield cell_id, heading or "Introduction"

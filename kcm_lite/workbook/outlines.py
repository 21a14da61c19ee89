"""An outline describes each cell of a chapter, just well enough to recognize it.

``make export`` writes the outlines, because in a clone the reader edits the book's only copy of the
notebooks. In those of the releases, an ID alone stands for the last entry with that ID.
"""

import json
import re
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import Cell, Json, source_of, tags_of
from kcm_lite.workbook.shapes import shape

CURRENT = editions.FOLDER / "outlines.json"
RELEASED = editions.FOLDER / "outlines-released.json"
FILES = "outlines*.json"
DEFINITION = re.compile(r"^(?:(?:async +)?def +|class +|(?=[A-Z_]+ *[:=]))(\w+)", re.MULTILINE)
"""Also finds the names in a cell that has a syntax error."""


class Entry(NamedTuple):
    """A cell of any type.

    Attributes:
        names: The functions, classes and constants that it defines.
        words: Its words, longest first. An outline keeps only the first few.
        is_empty: Whether it has only comments, which the reader is meant to replace.
    """

    id: str
    cell_type: str
    tags: list[str]
    shape: str
    module: str
    target: str
    names: list[str]
    words: list[str]
    is_empty: bool


def describe(cell: Json) -> Entry:
    """Return the entry for a cell of a notebook."""
    source = source_of(cell)
    code = Cell(0, "", source if cell["cell_type"] == "code" else "")
    body = source.partition("\n")[2] if code.module else source
    words = set(re.findall(r"\w+", body)) - {"raise", "NotImplementedError"}
    return Entry(
        id=cell.get("id", ""),
        cell_type=cell["cell_type"],
        tags=list(tags_of(cell)),
        shape=shape(source, cell["cell_type"]),
        module=code.module,
        target=code.target,
        names=sorted(set(DEFINITION.findall(code.source))),
        words=sorted(words, key=lambda word: (-len(word), word)),
        is_empty=all(line.startswith("#") for line in code.source.split("\n")),
    )


def outline(edition: editions.Edition, chapter: int) -> list[Entry]:
    """Return the entries of a chapter, in reading order."""
    path = RELEASED if edition.release else CURRENT
    return _read(path, path.stat().st_mtime_ns).get(f"{edition.release}/{chapter}", [])


@lru_cache(maxsize=2)
def _read(path: Path, _saved_at: int) -> dict[str, list[Entry]]:
    latest: dict[str, Entry] = {}
    outlines = {}
    for name, rows in json.loads(path.read_bytes()).items():
        outlines[name] = [latest[row] if isinstance(row, str) else Entry(*row) for row in rows]
        latest |= {entry.id: entry for entry in outlines[name]}
    return outlines

"""Decide whether a notebook or a folder that cannot be read has one of the chapters.

For example, a folder lacks chapter 4, and has a damaged ``mine.ipynb``. If the book's chapter stood
in, the reader's edits would silently be gone. But an unrelated file must not stop them either, so
we use what is left of the file, its name, and what it was before.
"""

import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from kcm_lite.workbook.cells import (
    CHAPTERS,
    LAST_KNOWN,
    NOTEBOOKS,
    UNREADABLE,
    Cell,
    chapter_in,
    find_notebook,
    renamed_notebooks,
)


def unreadable_notebooks(folder: Path) -> list[Path]:
    """Return the damaged notebooks that do not have a chapter's name."""
    return [path for path in renamed_notebooks(folder) if chapter_in(path) == UNREADABLE]


def find_unreadable(folder: Path, chapter: int) -> Path | None:
    """Return a damaged notebook that could be a chapter."""
    return next((path for path in unreadable_notebooks(folder) if _could_be(path, chapter)), None)


def is_emptied(cells: Sequence[Cell]) -> bool:
    """Return whether a chapter's file has lost its first cell and all exported ones."""
    return not any(cell.module or "open_chapter" in cell.source for cell in cells)


def unreadable_folders(paths: Iterable[Path]) -> list[Path]:
    """Return those of some paths that could hide a notebook, unlike a hidden or system folder."""
    return [
        path
        for path in sorted(paths)
        if not path.name.startswith(".") and path.name != "lost+found"
        if os.path.isdir(path) and not os.access(path, os.R_OK | os.X_OK)
    ]


def _could_be(path: Path, chapter: int) -> bool:
    text = ""
    with suppress(OSError):
        text = path.read_text(encoding="utf-8", errors="replace")
    if call := re.search(r"open_chapter\(\s*(\d{1,3})\s*\)", text):
        return int(call[1]) == chapter
    if '"nbformat"' in text:  # the file has its end, and so would have had that call
        return False
    if earlier := _earlier_chapters(path):
        return chapter in earlier
    if named := [number for number, name in enumerate(NOTEBOOKS, 1) if name in path.stem]:
        return chapter in named
    return not _looks_new(path)


def _earlier_chapters(path: Path) -> list[int | None]:
    """Return what the file was, going by our last reading and by Jupyter's copies of it."""
    backup = path.with_name(f".~{path.name}")
    checkpoint = path.parent / ".ipynb_checkpoints" / f"{path.stem}-checkpoint.ipynb"
    found = [chapter_in(copy) for copy in (backup, checkpoint) if copy.is_file()]
    return [each for each in (*found, LAST_KNOWN.get(path, UNREADABLE)) if each != UNREADABLE]


def _looks_new(path: Path) -> bool:
    """Editors create empty files. Among a few chosen chapters, such a file fills no gap."""
    if not os.path.exists(path) or path.stat().st_size:
        return False
    present = sum(find_notebook(path.parent, chapter) is not None for chapter in CHAPTERS)
    gaps = len(CHAPTERS) - present
    is_selection = present > 0 and gaps > len(unreadable_notebooks(path.parent))
    return is_selection or path.stem.startswith("Untitled")

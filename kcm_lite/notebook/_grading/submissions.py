"""Find each student's work among a teacher's files, and name it."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from kcm_lite._workbook import transfer
from kcm_lite._workbook.cells import CHAPTERS, NOTEBOOKS, is_chapter

USUAL_NAMES = {"book", "notebooks", "my-work", "my-operator", "kcm-lite"}
"""These names come from the book, so they say nothing about the student."""
IGNORED = transfer.IGNORED | {"__pycache__", "node_modules", "dist", "kcm_lite", "tests"}
"""A clone has downloads and copies of the book in such folders."""


class Submission(NamedTuple):
    """A folder, a ZIP file or a notebook, and the name of its row."""

    name: str
    path: Path


def find(paths: Sequence[Path]) -> list[Submission]:
    """Return the work in some paths. A student's folder is listed even if it has none."""
    found: dict[Path, Submission] = {}
    for root in paths:
        for path in _with_empty_folders(root, list(_search(root))):
            found.setdefault(path.resolve(), Submission(_name(path, root), path))
    uses = Counter(each.name for each in found.values())
    return [Submission(n if uses[n] == 1 else str(path), path) for n, path in found.values()]


def has_chapter(folder: Path) -> bool:
    """Return whether a folder itself has a chapter, under any name."""
    return any(
        path.stem in NOTEBOOKS or any(is_chapter(path, chapter) for chapter in CHAPTERS)
        for path in folder.glob("*.ipynb")
    )


def _search(path: Path, parents: tuple[Path, ...] = ()) -> Iterator[Path]:
    if not path.is_dir() or not os.access(path, os.R_OK | os.X_OK):
        yield path
    elif path.resolve() not in parents:  # a link can point upward
        if has_chapter(path):
            yield path
        for child in _children(path):
            yield from _search(child, (*parents, path.resolve()))


def _children(folder: Path) -> list[Path]:
    visible = (path for path in folder.iterdir() if not path.name.startswith("."))
    wanted = (path for path in visible if path.is_dir() or path.suffix.lower() == ".zip")
    return sorted(path for path in wanted if path.name not in IGNORED)


def _with_empty_folders(root: Path, found: list[Path]) -> list[Path]:
    if not found:
        return [root]
    is_clone = (root / "pyproject.toml").exists()
    if is_clone or not any(_own_parts(path.relative_to(root)) for path in found):
        return found  # one student, whose other folders are not classmates
    empty = [child for child in _children(root) if not any(p.is_relative_to(child) for p in found)]
    return sorted(found + empty)


def _name(path: Path, root: Path) -> str:
    return "/".join(_own_parts(path.relative_to(root)) or _own_parts(root)[-1:]) or str(path)


def _own_parts(path: Path) -> list[str]:
    parts = (part.removesuffix(".zip") for part in path.parts)
    return [part for part in parts if part not in USUAL_NAMES]

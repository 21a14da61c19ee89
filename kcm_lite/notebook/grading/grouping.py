"""Decide from their names whether some files are one student's."""

import re
import unicodedata
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from kcm_lite.workbook import images, transfer
from kcm_lite.workbook.cells import CHAPTERS, NOTEBOOKS, is_chapter, notebooks_in

USUAL_NAMES = {"book", "notebooks", "my-work", "my-operator", "kcm-lite"}
"""These names come from the book, so they say nothing about the student."""
USUAL_WORDS = {
    *re.findall("[a-z]+", " ".join([*NOTEBOOKS, *USUAL_NAMES])),
    *("of", "old", "new", "backup", "final", "done", "solved", "answers", "solution", "mine"),
} - {"an", "to"}  # these are also people's names
NUMBERED = "copy|untitled|chapter|ch|part|week|assignment|homework|hw|lab|v"
NUMBERING = re.compile(rf"\(\d+\)|\b({NUMBERED}) ?0?\d?\b")


def label(name: str) -> str:
    """Return what can name a student: ``ada`` in ``Ada_4_job``, and nothing in ``4_job (1)``."""
    text = re.sub(r"[-_. ]+", " ", unicodedata.normalize("NFC", name).casefold())
    for title in NOTEBOOKS:
        text = re.sub(rf"{title.replace('_', ' ')}( \d$)?", " ", text)
    words = _words(NUMBERING.sub(" ", text))
    return " ".join(word for word in words if word not in USUAL_WORDS)


def _words(text: str) -> list[str]:
    """Two Thai or Hindi names can differ only in a mark, and two misread ones only in a symbol."""
    kept = ""
    for character in text:
        category = unicodedata.category(character)
        is_in_word = character.isalnum() or category.startswith("M") or category == "So"
        kept += character if is_in_word else " "
    return kept.split()


def chapters_in(folder: Path) -> dict[Path, int]:
    """Return the chapters that a folder itself has, under any name."""
    return {
        path: chapter
        for path in sorted(folder.glob("*.ipynb"))
        for chapter, title in zip(CHAPTERS, NOTEBOOKS, strict=True)
        if (path.stem == title if path.stem in NOTEBOOKS else _is_renamed(path, chapter, title))
    }


def _is_renamed(path: Path, chapter: int, title: str) -> bool:
    return title in path.name if _is_too_large(path) else is_chapter(path, chapter)


def has_too_large_notebook(folder: Path) -> bool:
    """Return whether a folder has a notebook that must not be read. Grading reports that."""
    return any(map(_is_too_large, notebooks_in(folder)))


def _is_too_large(path: Path) -> bool:
    return path.is_file() and path.stat().st_size > transfer.MAX_BYTES


def images_beside(chapters: Iterable[Path]) -> set[str]:
    """Return the names of the files and folders that have the images of some chapters."""
    names = set()
    for chapter in chapters:
        names.add("images")  # a student may have removed the chapters that show them
        if _is_too_large(chapter):
            continue
        with suppress(OSError):  # grading reports an unreadable chapter
            paths = images.paths_in_file(chapter.read_bytes())
            names.update(path.partition("/")[0] for path in paths)
    return names


def names_its_chapter(folder: Path) -> bool:
    """Return whether a folder's name has the number of a chapter in it, as ``ch3`` does."""
    numbers = {int(digits) for digits in re.findall(r"\d+", folder.name)}
    return not numbers.isdisjoint(chapters_in(folder).values())


def share_a_chapter(folders: list[Path]) -> bool:
    """Return whether any chapter is in more than one of the folders."""
    seen: set[int] = set()
    for folder in folders:
        chapters = set(chapters_in(folder).values())
        if chapters & seen:
            return True
        seen |= chapters
    return False


def are_mixed(chapters: dict[Path, int], owner: str, has_classmates: bool) -> bool:
    """Return whether the chapters in a folder named ``owner`` can be from several students."""
    prefixes = {label(path.stem.rpartition(NOTEBOOKS[n - 1])[0]) for path, n in chapters.items()}
    has_copies = len(set(chapters.values())) < len(chapters)
    if has_classmates and not has_copies and len(prefixes - {""}) < 2:
        return False  # a student can choose any names, whereas a course system adds a prefix
    labels = [label(path.stem) for path, n in chapters.items() if path.stem.lstrip("0") != str(n)]
    others = [each for each in labels if each and not f"{each} ".startswith(f"{label(owner)} ")]
    return len(set(others)) > 1 and 2 * len(others) > len(chapters)

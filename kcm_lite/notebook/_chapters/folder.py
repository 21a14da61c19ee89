"""Find and read the folder in which the reader keeps their notebooks."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from kcm_lite._workbook.cells import (
    CHAPTERS,
    FORMAT,
    NOTEBOOKS,
    Cell,
    Notebook,
    find_notebook,
    is_chapter,
    read_notebook,
)
from kcm_lite._workbook.page import Page
from kcm_lite._workbook.upgrade import upgrade
from kcm_lite._workbook.workbook import Workbook
from kcm_lite.notebook._chapters import blanks


@dataclass(frozen=True)
class Folder:
    """The reader's notebooks.

    Attributes:
        path: The folder.
        named: The file that the front end has open, if it says so. It counts as its chapter,
            even if the folder also has a file with that chapter's name.
    """

    path: Path
    named: Path | None = None

    def find(self, chapter: int) -> Path | None:
        """Return the reader's file for a chapter, if they have one."""
        if self.named and is_chapter(self.named, chapter):
            return self.named
        return find_notebook(self.path, chapter)

    def read(self, chapter: int) -> Notebook:
        """Return a chapter as it is saved now. The book supplies one that the folder lacks."""
        return read_notebook(self.find(chapter), chapter)

    def workbook(self, book: Sequence[Cell], page: Page | None, running: int = 0) -> Workbook:
        """Return the saved cells, with those of the open page in place of its file.

        Args:
            book: The cells without the reader's edits.
            page: The open chapter, if any.
            running: Its number, if the cells are for a run instead of a download.
        """
        cells: list[Cell] = []
        old_formats = {}
        for chapter in CHAPTERS:
            saved = self.read(chapter)
            cells += page.cells if page and page.chapter == chapter else saved.cells
            if saved.format < FORMAT:
                old_formats[chapter] = saved.format
        workbook = Workbook(blanks.without_unused_answers(cells), list(book))
        return upgrade(workbook, old_formats, running=running) if old_formats else workbook

    def describe(self, last: int) -> list[str]:
        """Return lines that say where the chapters up to one come from."""
        found = {chapter: self.find(chapter) for chapter in CHAPTERS[:last]}
        lines = [f"Read the saved notebooks in {self.path}"]
        for chapter, path in found.items():
            if path and path.stem != NOTEBOOKS[chapter - 1]:
                lines.append(f"  Chapter {chapter} is {path.name}.")
            for other in sorted(self.path.glob("*.ipynb")):
                if other != path and is_chapter(other, chapter):
                    lines.append(f"  {other.name} is a copy of chapter {chapter}, and is not used.")
        missing = [f"  {NOTEBOOKS[chapter - 1]}.ipynb" for chapter in found if not found[chapter]]
        if missing:
            lines.append("These chapters are the book's. To use yours, put them in that folder:")
        return lines + missing


def locate(chapter: int, named: Path | None, previous: Folder | None) -> Folder:
    """Return the first likely folder that has a chapter, or else the working directory.

    Args:
        chapter: The chapter that the reader opens.
        named: The path of its notebook, according to the front end.
        previous: The folder that this kernel has used so far.
    """
    likely = [named and Folder(named.parent, named), Folder(Path.cwd()), previous]
    return next((each for each in likely if each and each.find(chapter)), Folder(Path.cwd()))

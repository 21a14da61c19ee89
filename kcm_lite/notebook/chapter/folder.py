"""Find and read the folder in which the reader keeps their notebooks.

Chapters, checks and downloads all get the reader's package from `Folder.work`. Each chapter is its
saved file plus the cells that have run since. If the folder lacks that file, the chapter comes from
the book's edition, and never from a clone's notebook, which someone may have edited.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path

from kcm_lite.notebook.chapter import blanks, unsaved
from kcm_lite.notebook.updates import merging
from kcm_lite.workbook import editions
from kcm_lite.workbook.carry import Edit, edits_since
from kcm_lite.workbook.cells import (
    CHAPTERS,
    NOTEBOOKS,
    Cell,
    CellError,
    chapters_up_to,
    find_notebook,
    headings_of,
    is_chapter,
    notebooks_in,
    source_of,
    unknown_chapters,
)
from kcm_lite.workbook.damage import (
    find_unreadable,
    is_emptied,
    unreadable_folders,
    unreadable_notebooks,
)
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.outlines import outline
from kcm_lite.workbook.page import Page
from kcm_lite.workbook.recognition import (
    Notebook,
    Reading,
    editions_of,
    missing_lines,
    read_notebook,
)
from kcm_lite.workbook.transfer import check_folders, file_name
from kcm_lite.workbook.workbook import Workbook, check_directives

REMEDY = (
    "To move on, keep a copy of your notebooks in another folder, replace each notebook that a "
    "warning names with the book's current one, and repeat your edits there."
)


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

    def has(self, chapter: int) -> bool:
        """Return whether the reader has a file for a chapter, even if it is damaged."""
        return bool(self.find(chapter) or find_unreadable(self.path, chapter))

    def file_of(self, chapter: int) -> Path:
        """Return the file that counts for a chapter, or else where the folder would have it."""
        found = self.find(chapter) or find_unreadable(self.path, chapter)
        return found or self.path / file_name(chapter)

    def read(self, chapter: int) -> Notebook:
        """Return a chapter as it is saved now, or the book's if the folder lacks it.

        Raises:
            CellError: Its file cannot be read, is damaged or has been emptied.
        """
        path = self.file_of(chapter)
        if not os.path.lexists(path):
            return self._stand_in(chapter)
        notebook = read_notebook(path, chapter)
        if is_emptied(notebook.cells):
            raise CellError(
                f"{path} has none of the chapter's cells. Restore them, or move that file to "
                "another folder to go on with the book's chapter. Then try again."
            )
        return notebook

    def as_run(self, notebook: Notebook, page: Page | None) -> unsaved.AsRun:
        """Add the edits that have run to a saved chapter."""
        return unsaved.as_run(notebook, page)

    def place_of(self, cell: Cell) -> str:
        """Return a cell's notebook and section, because Jupyter does not show its ID."""
        notebook = self._read(cell.chapter, is_needed=False)
        heading = headings_of(notebook.reading.cells).get(cell.id)
        return f"{notebook.path.name} (section “{heading}”)" if heading else notebook.path.name

    def find_cell(
        self, chapter: int, cell_id: str, page: Page | None = None
    ) -> tuple[Cell, str] | None:
        """Return a cell as it has last run or been saved, and the heading above it."""
        is_open = page is not None and page.chapter == chapter
        notebook = page.saved if page and is_open else self._read(chapter, is_needed=False)
        entries = notebook.reading.cells
        # Only code cells get a heading, but the reader can also edit the text.
        headings = headings_of(
            [each | {"cell_type": "code"} if each["id"] == cell_id else each for each in entries]
        )
        saved = [Cell(chapter, each["id"], source_of(each)) for each in entries]
        heading = ""
        for cells in unsaved.as_run(notebook, page, with_plain=True).cells, saved:
            for cell in cells:
                heading = headings.get(cell.id, heading)  # a new cell is not in the file yet
                if cell.id == cell_id:
                    return cell, heading
        # A download also lists the book's cells that the reader has removed.
        return next(((cell, "") for cell in editions.current().cells if cell.id == cell_id), None)

    def for_run(self, page: Page, position: str) -> Workbook:
        """Return the workbook on which a cell of the open chapter runs."""
        work, edition_of = self.work(page, chapters_up_to(page.chapter)[:-1])
        is_download = any(cell.id == position and "download" in cell.tags for cell in page.cells)
        return merging.for_run(work, edition_of[page.chapter], page.chapter, is_download)

    def for_download(
        self, page: Page | None, chapters: Sequence[int], own_edition: bool = False
    ) -> Workbook:
        """Return the workbook for a download of some chapters, with the edits that have run."""
        work, _ = self.work(page, chapters)
        return merging.for_download(work, chapters, own_edition)

    def unsaved_cells(
        self, page: Page | None, chapters: Sequence[int], with_plain: bool = False
    ) -> list[Cell]:
        """Return the cells of some chapters that have run with another text than the saved one."""
        found = []
        for chapter in chapters:
            notebook = self._read(chapter, is_needed=False)
            as_run = unsaved.as_run(notebook, page, with_plain)
            edits = unsaved.edits_in(as_run.cells, notebook)
            found += [Cell(chapter, edit.id, edit.source) for edit in edits]
        return found

    def work(
        self, page: Page | None, chapters: Sequence[int]
    ) -> tuple[merging.Work, dict[int, Edition]]:
        """Read the cells of all chapters. The open page has just followed its own file.

        Raises:
            CellError: One of ``chapters`` is damaged, or would lack an edit that has run.
        """
        needed = {*chapters, page.chapter} if page else set(chapters)
        saved: dict[int, Notebook] = {}
        cells: dict[int, list[Cell]] = {}
        for n in CHAPTERS:
            saved[n] = page.saved if page and page.chapter == n else self._read(n, n in needed)
            as_run = self.as_run(saved[n], page)
            if as_run.affects_package and n in needed:
                raise CellError(f"{as_run.problem} Then run this cell again.")
            cells[n] = blanks.without_unused_answers(as_run.cells, self.path)
        current = editions.current()

        def cells_of(edition: Edition) -> list[Cell]:
            own = [c for n in CHAPTERS if edition_of[n] == edition for c in cells[n]]
            others = [c for c in edition.cells if edition_of[c.chapter] != edition]
            return sorted(own + others, key=lambda cell: cell.chapter)

        edition_of, warnings = _identify(tuple(saved.values()), current)
        for chapter in sorted(needed):
            missing = missing_lines(edition_of[chapter], cells[chapter])
            warnings = [*warnings, *saved[chapter].reading.doubts, *missing]
        edits: list[Edit] = []
        if set(edition_of.values()) != {current}:
            for edition in dict.fromkeys(edition_of.values()):
                own = [n for n in CHAPTERS if edition_of[n] == edition]
                edits += edits_since(edition, [c for n in own for c in cells[n]], own)
            for chapter in chapters:
                for cell in cells[chapter]:  # a merge would take such a cell for a removed one
                    check_directives(cell)
        return merging.Work(current, cells_of, edits, REMEDY, warnings), edition_of

    def _read(self, chapter: int, is_needed: bool) -> Notebook:
        try:
            return self.read(chapter)
        except CellError:
            if is_needed:
                raise
            return self._stand_in(chapter)

    def _stand_in(self, chapter: int) -> Notebook:
        """Return the book's chapter. Its plain cells have no text, but a kernel recognizes them."""
        current = editions.current()
        exported = {cell.id: cell for cell in current.cells}
        cells = tuple(
            exported.get(each.id) or Cell(chapter, each.id, "", tuple(each.tags), shape=each.shape)
            for each in outline(current, chapter)
            if each.cell_type == "code"
        )
        reading = Reading(chapter, {"cells": []}, [], [current], [])
        return Notebook(self.path / file_name(chapter), 0, current.stamp, cells, reading)

    def is_guess(self, chapter: int) -> bool:
        """Return whether the open notebook could be another file than the one that counts."""
        return self.find(chapter) != self.named and bool(self.unused_copies(chapter))

    def after_rename(self, inode: int) -> Folder:
        """Return the folder with the open file's new name, which the front end does not pass on."""
        if self.named is None or self.named.exists():
            return self
        reachable = filter(os.path.exists, notebooks_in(self.path))
        renamed = (path for path in reachable if path.stat().st_ino == inode)
        return replace(self, named=next(renamed, self.named))

    def unused_copies(self, chapter: int) -> list[Path]:
        """Return the other files for a chapter."""
        used, paths = self.find(chapter), notebooks_in(self.path)
        return [path for path in paths if path != used and is_chapter(path, chapter)]

    def check_subfolders(self, chapters: Sequence[int]) -> None:
        """Raise a `WorkError` if a chapter is missing, and could be in an unreadable subfolder.

        Only commands call this, because a chapter must also run in a folder that others use.
        """
        missing = [chapter for chapter in chapters if not self.has(chapter)]
        check_folders(unreadable_folders([self.path, *self.path.glob("*")]), missing)

    def describe(self, chapters: Sequence[int]) -> list[str]:
        """Return lines that say where some chapters come from."""
        found = {chapter: self.find(chapter) for chapter in chapters}
        lines = [f"Read the saved notebooks in {self.path}"]
        for chapter, path in found.items():
            if path and path.stem != NOTEBOOKS[chapter - 1]:
                lines.append(f"  Chapter {chapter} is {path.name}.")
            for other in self.unused_copies(chapter):
                lines.append(f"  {other.name} is a copy of chapter {chapter}, and is not used.")
        for path in unreadable_notebooks(self.path):
            lines.append(f"  {path.name} is not a valid notebook.")
        for path in unknown_chapters(self.path):
            lines.append(
                f"  {path.name} is a chapter that the installed kcm-lite lacks, so your package "
                "does not have its code. Install kcm-lite from that copy of the book."
            )
        missing = [f"  {file_name(chapter)}" for chapter in found if not self.has(chapter)]
        if missing:
            lines.append("These chapters are the book's. To use yours, put them in that folder:")
        return lines + missing


@lru_cache(maxsize=10)
def _identify(saved: Sequence[Notebook], current: Edition) -> tuple[dict[int, Edition], list[str]]:
    """Return the edition of each chapter, and a warning for each one that is an assumption."""
    found, warnings = dict.fromkeys(CHAPTERS, current), []
    for stamp in sorted({notebook.stamp for notebook in saved} - {current.stamp}):
        chapters = [n for n in CHAPTERS if saved[n - 1].stamp == stamp]
        if not editions.with_stamp(stamp):
            names = ", ".join(saved[n - 1].path.name for n in chapters)
            warnings.append(
                f"kcm-lite does not know the edition {stamp!r} of {names}, and assumes the most "
                "similar one. If the book has a newer release, update kcm-lite."
            )
        for chapter, edition in editions_of([saved[n - 1].reading for n in chapters]).items():
            found[chapter] = current if edition == current else edition
    return found, warnings


def locate(chapter: int, named: Path | None, previous: Folder | None) -> Folder:
    """Return the first likely folder that has a chapter, or else the working directory.

    Args:
        chapter: The chapter that the reader opens.
        named: The path of its notebook, according to the front end.
        previous: The folder that this kernel has used so far.
    """
    likely = [named and Folder(named.parent, named), Folder(Path.cwd()), previous]
    return next((each for each in likely if each and each.find(chapter)), Folder(Path.cwd()))

"""A student's cells, in which the book's cell can take the place of a broken one."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path

from kcm_lite.notebook.chapter import unsaved
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.grading.attempt import Failure, attempt
from kcm_lite.notebook.package import loading, toolkit
from kcm_lite.workbook.cells import CHAPTERS, MANAGER_CHAPTERS, Cell, CellError
from kcm_lite.workbook.directives import LOOKS_LIKE_DIRECTIVE
from kcm_lite.workbook.edits import edited_cells
from kcm_lite.workbook.page import Page
from kcm_lite.workbook.recognition import Notebook
from kcm_lite.workbook.workbook import Workbook


class StudentFolder(Folder):
    """Only saved files are graded. A missing or damaged chapter counts as unedited."""

    def as_run(self, notebook: Notebook, page: Page | None) -> unsaved.AsRun:
        return unsaved.AsRun(notebook.cells)

    def _read(self, chapter: int, is_needed: bool) -> Notebook:
        return super()._read(chapter, is_needed=False)

    def cells(self) -> list[Cell]:
        """Return the cells as they are saved. A merge of editions keeps only exported ones."""
        cells = (cell for chapter in CHAPTERS for cell in self._read(chapter, False).cells)
        return [cell for cell in cells if not cell.shape]

    def notes(self) -> Iterator[str]:
        """Name the files that are not graded."""
        if missing := [str(chapter) for chapter in CHAPTERS if not self.find(chapter)]:
            yield f"Missing chapters: {', '.join(missing)}"
        for chapter in CHAPTERS:
            for copy in self.unused_copies(chapter):
                yield f"{copy.name} is one of several copies of its chapter, and is not graded."

    def damaged(self) -> Iterator[Path]:
        """Yield the chapters that cannot be read."""
        for chapter in CHAPTERS:
            try:
                self.read(chapter)
            except CellError:
                if path := self.find(chapter):
                    yield path

    def workbook(self) -> Workbook:
        """Return the cells of all chapters, or raise a `Failure`."""
        try:
            return attempt(lambda: self.for_download(None, CHAPTERS))
        except Failure as failure:
            workbook = attempt(lambda: self.for_download(None, MANAGER_CHAPTERS))
            workbook.warnings.append(f"The operator is not graded. {failure}")
            return workbook


def changed_cells(workbook: Workbook) -> list[Cell]:
    """Return the exported cells that are edited, new or gone, or whose directive has no effect."""
    plain = [cell for cell in workbook.cells if not cell.module]
    exported = {cell.id for cell in workbook.cells if cell.module}
    changed = [
        *(cell for cell in workbook.book if cell.id not in exported),
        *(cell for cell in plain if LOOKS_LIKE_DIRECTIVE.search(cell.source)),
        *edited_cells(workbook.book, workbook.cells),
    ]
    return list({cell.id: cell for cell in changed}.values())


def without(workbook: Workbook, ids: Collection[str]) -> Workbook:
    """Undo the student's changes to some cells."""
    cells = [cell for cell in workbook.cells if cell.id not in ids]
    position = 0
    for original in workbook.book:
        if original.id in ids:
            position = max(position, sum(cell.chapter < original.chapter for cell in cells))
            cells.insert(position, original)
        position = next((i + 1 for i, c in enumerate(cells) if c.id == original.id), position)
    return replace(workbook, cells=cells)


def load(workbook: Workbook, last: int) -> None:
    """Load the package as it stands at the end of a chapter, or raise a `Failure`."""
    position = sum(cell.chapter <= last for cell in workbook.cells) - 1
    attempt(lambda: loading.load(workbook.exported(position), toolkit.folder_of(workbook.edition)))


def load_error(workbook: Workbook, last: int) -> str:
    """Return why `load` fails, or an empty string."""
    try:
        load(workbook, last)
    except Failure as failure:
        return str(failure)
    return ""


def culprit(workbook: Workbook, last: int, error: str) -> Cell:
    """Return the changed cell that causes a `load_error`, or else raise that as a `Failure`."""
    for cell in sorted(changed_cells(workbook), key=lambda cell: cell.filename not in error):
        if load_error(without(workbook, [cell.id]), last) != error:
            return cell
    raise Failure(f"The package does not load. {error}")

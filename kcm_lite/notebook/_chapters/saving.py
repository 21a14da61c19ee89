"""Collect a reader's notebooks in Jupyter, as text. Nothing here runs their code."""

from __future__ import annotations

from kcm_lite._outputs import file_without_outputs, without_outputs
from kcm_lite._workbook import images, transfer
from kcm_lite._workbook.cells import (
    CHAPTERS,
    FOLDER,
    CellError,
    Json,
    book_notebook,
    unknown_chapters,
)
from kcm_lite._workbook.page import Page
from kcm_lite._workbook.transfer import UNUSED_ANSWERS
from kcm_lite.notebook._chapters.folder import Folder


def notebook_files(folder: Folder, page: Page | None) -> dict[str, bytes]:
    """Return the chapters without outputs, their images and the unused answers, by their paths.

    Args:
        folder: The reader's notebooks. The book supplies those that it lacks.
        page: The open chapter, whose cells may have run since it was saved.
    """
    files = {}
    for chapter in CHAPTERS:
        path = folder.find(chapter) or book_notebook(chapter)
        if not path.exists():
            continue
        content = path.read_bytes()
        if notebook := transfer.decode(content):
            if page and page.chapter == chapter and _is_newer(page, folder):
                _add_unsaved_edits(notebook, page)
            content = transfer.encode(without_outputs(notebook))
        else:
            print(f"Warning: {path.name} is damaged. Repair or remove it before you load the file.")
        files[transfer.file_name(chapter)] = content
    for path in unknown_chapters(folder.path):
        files[path.name] = file_without_outputs(path.read_bytes())
    files |= images.files_for(files.values(), folder.path, FOLDER)
    for path in sorted((folder.path / UNUSED_ANSWERS).glob("*.txt")):
        files[f"{UNUSED_ANSWERS}/{path.name}"] = path.read_bytes()
    return files


def _is_newer(page: Page, folder: Folder) -> bool:
    """Return whether the notebook is unchanged since the kernel last read it."""
    try:
        return page.saved == folder.read(page.chapter)
    except CellError:
        return False


def _add_unsaved_edits(notebook: Json, page: Page) -> None:
    cells = notebook["cells"]
    saved = [cell for cell in cells if cell["cell_type"] == "code"]
    by_id = {ours.id: cell for ours, cell in zip(page.saved.cells, saved, strict=True)}
    position = 0
    for cell in page.cells:
        if cell.id not in by_id:
            by_id[cell.id] = {"cell_type": "code", "metadata": {}}
            if page.saved.reading.ids:  # earlier formats do not allow IDs
                by_id[cell.id]["id"] = cell.id
            cells.insert(position, by_id[cell.id])
        by_id[cell.id]["source"] = cell.source.splitlines(keepends=True)
        position = next(i + 1 for i, each in enumerate(cells) if each is by_id[cell.id])

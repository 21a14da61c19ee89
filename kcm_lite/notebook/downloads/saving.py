"""Collect a reader's notebooks in Jupyter, as text. Nothing here runs their code.

Saving is the reader's rescue, so no problem with one chapter stops it. What cannot go into a
notebook goes into the folder `LEFT_OUT`, under a name that loading ignores.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from kcm_lite.notebook.chapter import unsaved
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook import images, transfer
from kcm_lite.workbook.cells import (
    CHAPTERS,
    FOLDER,
    NOTEBOOKS,
    Cell,
    CellError,
    Json,
    unknown_chapters,
)
from kcm_lite.workbook.outputs import file_without_outputs, without_outputs
from kcm_lite.workbook.page import Page, UnsavedEdit
from kcm_lite.workbook.recognition import Notebook
from kcm_lite.workbook.saves import saved_content
from kcm_lite.workbook.transfer import LEFT_OUT, UNUSED_ANSWERS

type Files = dict[str, bytes]
type Warn = Callable[[str], None]


def notebook_files(
    folder: Folder, page: Page | None, warn: Warn, with_plain: bool = False
) -> Files:
    """Return the chapters without outputs, their images and the unused answers, by their paths.

    Args:
        folder: The reader's notebooks.
        page: The open chapter, whose cells may have run since it was saved.
        warn: Receives a warning for each thing that the chapters lack.
        with_plain: Whether to include the new plain cells that have run, but are not saved.
    """
    files: Files = {}
    for chapter in CHAPTERS:
        try:
            files |= _files_of(folder.read(chapter), page, warn, with_plain)
        except CellError:
            files |= _files_of_unreadable(chapter, folder, page, warn, with_plain)
    for path in unknown_chapters(folder.path):
        files[path.name] = file_without_outputs(saved_content(path))
    files |= images.files_for(files.values(), folder.path, FOLDER)
    for path in sorted((folder.path / UNUSED_ANSWERS).glob("*.txt")):
        files[f"{UNUSED_ANSWERS}/{path.name}"] = path.read_bytes()
    return files


def _files_of(notebook: Notebook, page: Page | None, warn: Warn, with_plain: bool) -> Files:
    chapter = notebook.reading.chapter
    as_run = unsaved.as_run(notebook, page, with_plain)
    texts = _texts(chapter, as_run.left_out)
    if as_run.problem:
        copies = f" Each version is in its folder {LEFT_OUT}." if texts else ""
        warn(f"the file lacks an edit to chapter {chapter}.{copies} {as_run.problem}")
    if notebook.reading.cells:
        content = _with_cells(notebook, as_run.cells)
    elif unsaved.edits_in(as_run.cells, notebook):
        content = _without_file(notebook, as_run.cells)
        warn(f"the file has only code of chapter {chapter}, so load it beside the book's notebook.")
    else:
        return texts  # the chapter is the book's
    return {transfer.file_name(chapter): transfer.encode(content), **texts}


def _files_of_unreadable(
    chapter: int, folder: Folder, page: Page | None, warn: Warn, with_plain: bool
) -> Files:
    """A damaged notebook under its own name would make loading reject the other chapters too."""
    path = folder.file_of(chapter)
    files: Files = {}
    with suppress(OSError):
        content = path.read_bytes()
        # Any damaged notebook can stand for a missing chapter, but its outputs may be private.
        if content and (path.stem in NOTEBOOKS or b"open_chapter" in content):
            files[f"{LEFT_OUT}/{path.name}.damaged"] = content
    if page and page.chapter == chapter:
        outcome = f"has chapter {chapter} as this kernel last ran it"
        chapter_files = _files_of(page.saved, page, warn, with_plain)
    else:
        outcome = f"lacks chapter {chapter}"
        files |= _texts(chapter, unsaved.recorded_edits(chapter, path, with_plain))
        chapter_files = {}
    remains = f" What remains of it is in the file's folder {LEFT_OUT}." if files else ""
    warn(
        f"{path.name} cannot be read, so the file {outcome}.{remains} If that notebook is open, "
        "save it. Otherwise repair it. Then run this cell again."
    )
    return files | chapter_files


def _texts(chapter: int, edits: Iterable[UnsavedEdit]) -> Files:
    files = {}
    for number, edit in enumerate(edits, 1):
        cell = re.sub(r"[^\w-]", "_", edit.id)
        name = f"{LEFT_OUT}/chapter-{chapter}-{cell}-{number}.txt"
        files[name] = edit.source.encode(errors="backslashreplace")
    return files


def _without_file(stand_in: Notebook, cells: Sequence[Cell]) -> Json:
    """Return a notebook of code alone, for a kernel that cannot find its chapter's file."""
    entries = [
        {"cell_type": "code", "id": c.id, "source": c.source, "metadata": {"tags": c.tags}}
        for c in cells
        if c.source
    ]
    content = {"cells": entries, "metadata": {"kcm_lite": {"edition": stand_in.stamp}}}
    return without_outputs(content | {"nbformat": 4, "nbformat_minor": 5})


def _with_cells(notebook: Notebook, cells: Sequence[Cell]) -> Json:
    """Return a notebook without outputs, and with the text of some code cells."""
    content = without_outputs(notebook.reading.original)  # its code cells are copies
    entries = content["cells"]
    code = [entry for entry in entries if entry["cell_type"] == "code"]
    by_id = {cell.id: entry for cell, entry in zip(notebook.cells, code, strict=True)}
    for edit in unsaved.edits_in(cells, notebook):
        if edit.id not in by_id:
            # A Markdown cell keeps its ID when the reader turns it into code.
            entries[:] = [entry for entry in entries if entry.get("id") != edit.id]
            by_id[edit.id] = {"cell_type": "code", "metadata": {}}
            if notebook.reading.ids:  # earlier formats do not allow IDs
                by_id[edit.id]["id"] = edit.id
            above = by_id.get(edit.below)
            position = next((i + 1 for i, entry in enumerate(entries) if entry is above), 0)
            entries.insert(position, by_id[edit.id])
        by_id[edit.id]["source"] = edit.source.splitlines(keepends=True)
    return without_outputs(content)

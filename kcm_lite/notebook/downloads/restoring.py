"""Put back the notebooks that ``my-work.zip`` has besides the chapters, and replace no file.

For example, the folder and the file each have a ``notes.ipynb``, with different cells. The file's
becomes ``notes-loaded-1.ipynb``. A second load finds its cells there, and so changes nothing.
"""

import os
from collections.abc import Iterator, Mapping
from itertools import count
from pathlib import Path, PurePath, PurePosixPath

from kcm_lite.notebook.downloads.work_file import HOME, number_of_load
from kcm_lite.util.files import write_file
from kcm_lite.workbook import transfer
from kcm_lite.workbook.cells import CHAPTERS, NOTEBOOKS, chapter_in, chapter_of, find_notebook
from kcm_lite.workbook.saves import saved_content


def restore(notebooks: Mapping[PurePosixPath, bytes], folder: Path) -> list[str]:
    """Write those that the folder lacks, and return a line of the report for each."""
    # A renamed chapter counts only as long as the folder has no second copy of that chapter.
    found = (find_notebook(folder, chapter) for chapter in CHAPTERS)
    renamed = {chapter_in(path) for path in found if path and path.stem not in NOTEBOOKS}
    lines = []
    for name, content in notebooks.items():
        notebook = transfer.decode(content)
        is_rival = notebook is not None and chapter_of(notebook, name.stem) in renamed
        is_beside = transfer.is_other(name) and not is_rival
        places = _beside_chapters(name, folder) if is_beside else _among_replaced(name, folder)
        try:
            if path := _write_once(content, places):
                lines.append(_report(name, path, folder))
        except OSError as error:  # the chapters are already loaded
            lines.append(
                f"Warning: {name.name} was not restored ({error}). Correct that, and load again."
            )
    return lines


def _beside_chapters(name: PurePath, folder: Path) -> Iterator[Path]:
    if name.stem not in NOTEBOOKS and name.name != HOME:
        yield folder / name.name
    for number in count(1):
        yield folder / f"{name.stem}-loaded-{number}.ipynb"


def _among_replaced(name: PurePath, folder: Path) -> Iterator[Path]:
    for number in count(number_of_load(name) or 1):
        yield folder / transfer.REPLACED / str(number) / name.name


def _write_once(content: bytes, places: Iterator[Path]) -> Path | None:
    """Write a notebook to the first free place, unless an earlier one has its cells."""
    while os.path.lexists(path := next(places)):
        if path.is_file() and _cells_in(saved_content(path)) == _cells_in(content):
            return None
    path.parent.mkdir(parents=True, exist_ok=True)
    write_file(path, content)
    return path


def _cells_in(content: bytes) -> object:
    notebook = transfer.decode(content)
    return transfer.texts_of(notebook) if notebook else content


def _report(name: PurePath, path: Path, folder: Path) -> str:
    place = path.relative_to(folder).as_posix()
    if place == name.name or not transfer.is_other(name):
        return f"Restored {place}."
    line = f"Restored {name.name} as {place}."
    return f"{line} The other one is still {name.name}." if (folder / name.name).exists() else line

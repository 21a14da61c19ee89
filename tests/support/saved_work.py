"""Notebooks with a reader's edits, and the files in which they travel."""

import json
import zipfile

from kcm_lite.workbook import editions, images, transfer
from kcm_lite.workbook.cells import CHAPTERS, FOLDER, book_notebook, read_cells, source_of
from kcm_lite.workbook.edits import header

CELLS = {cell.id: cell for cell in read_cells()}
MINE = "\nMINE = '<b>é 你</b>'"


def chapter(number, *edited, text=MINE, folder=FOLDER):
    """Return one of the book's notebooks, with a line added to some cells."""
    notebook = json.loads((folder / transfer.file_name(number)).read_bytes())
    for cell_id in edited:
        cell_of(notebook, cell_id)["source"].append(text)
    return notebook


def cell_of(notebook, cell_id):
    (cell,) = (cell for cell in notebook["cells"] if cell["id"] == cell_id)
    return cell


def text_of(notebook, cell_id):
    return source_of(cell_of(notebook, cell_id))


def add_cell(notebook, position, cell_id, source, kind="markdown"):
    cell = {"cell_type": kind, "id": cell_id, "metadata": {}, "source": [source]}
    notebook["cells"].insert(position, cell)
    return notebook


def encoded(content):
    return transfer.encode(content) if isinstance(content, dict) else content


def written(path, content):
    path.write_bytes(encoded(content))
    return path


def zipped(path, files):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for name, content in files.items():
            archive.writestr(name, encoded(content))
    return path


def book_images():
    return images.files_for((book_notebook(number).read_bytes() for number in CHAPTERS), FOLDER)


def images_in(path, folder):
    """Return the images in a folder of an archive, by their paths in that folder."""
    with zipfile.ZipFile(path) as archive:
        return {
            name.removeprefix(f"{folder}/"): archive.read(name)
            for name in archive.namelist()
            if name.startswith(f"{folder}/") and name.lower().endswith(tuple(images.MEDIA_TYPES))
        }


def draft(cell_id, text=MINE):
    """Return what the site stores after the reader has added some text to a cell."""
    base = CELLS[cell_id].source[len(header(CELLS[cell_id])) :]
    return {"code": base + text, "base": base, "edition": editions.current().id}


def from_finder(path):
    """A folder that was zipped again on a Mac, with an answer in a renamed chapter 4."""
    files = {
        "my work/4_job (1).ipynb": chapter(4, "job-exercise-time"),
        "my work/.ipynb_checkpoints/4_job-checkpoint.ipynb": chapter(4),
        "my work/replaced-notebooks/1/4_job.ipynb": chapter(4),
        "__MACOSX/my work/._4_job (1).ipynb": b"\0\5\26\7",
        "my work/Untitled.ipynb": {"cells": []},
        "my work/script.py": b"print(1)",
        "../1_startup.ipynb": chapter(1, "startup-scratch"),
    }
    return zipped(path, files)


def _beside_a_good_chapter(name, content):
    files = {"4_job.ipynb": chapter(4, "job-scratch")}
    return lambda folder: zipped(folder / "work.zip", files | {name: content()})


def _truncated_zip(folder):
    path = from_finder(folder / "work.zip")
    return written(path, path.read_bytes()[:-300])


REJECTED = {
    "two versions of chapter 4": _beside_a_good_chapter("copy.ipynb", lambda: chapter(4)),
    "later release": _beside_a_good_chapter(
        "5.ipynb", lambda: chapter(5) | {"metadata": {"kcm_lite": {"edition": "after-1234"}}}
    ),
    "5_deployment.ipynb is damaged": _beside_a_good_chapter(
        "5_deployment.ipynb", lambda: encoded(chapter(5))[:9000]
    ),
    "limit of 50 MB": _beside_a_good_chapter("big.ipynb", lambda: b" " * 50_000_000),
    "not a complete ZIP": _truncated_zip,
    "odd.ipynb is damaged": lambda folder: written(folder / "odd.ipynb", {"cells": [None]}),
    "has no chapter": lambda folder: written(folder / "4_job.ipynb", {"cells": []}),
}
"""A function that writes each file which the site and Jupyter both reject, by its message."""


def change(folder, old, new):
    """Replace text in the exported cells of a folder's notebooks."""
    count = 0
    for path in folder.glob("*.ipynb"):
        notebook = json.loads(path.read_bytes())
        for cell in notebook["cells"]:
            if (source := "".join(cell["source"])).startswith("#|"):
                cell["source"], count = source.replace(old, new), count + source.count(old)
        path.write_text(json.dumps(notebook))
    assert count and old != new, f"no cell changes: {old}"

"""The book as release 0.20.0 has it. Its text never changes, so a test can quote it."""

import json
import zipfile

from kcm_book.in_pyodide import in_chapter
from kcm_book.releases import archive
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import code_of
from kcm_lite.workbook.edits import header
from tests.support.small_chapters import edition, released_notebooks

RELEASE = "dc9c4974"


def _read_cells():
    with zipfile.ZipFile(archive.notebooks_of(RELEASE)) as files:
        notebooks = [json.loads(files.read(name)) for name in sorted(files.namelist())]
    return [cell for number, each in enumerate(notebooks, 1) for cell in code_of(each, number)]


BOOK = _read_cells()
CELLS = {cell.id: cell for cell in BOOK}
TEXTS = {cell.id: cell.source[len(header(cell)) :] for cell in BOOK}
"""What the site's editors show."""


def make_current(monkeypatch):
    """Make it the edition into which edits are merged, in Jupyter and on the site."""
    recorded = edition(RELEASE)
    monkeypatch.setattr(editions, "current", lambda: recorded)
    monkeypatch.setattr(in_chapter, "book", lambda: BOOK)


def notebooks(folder, *names):
    """Write some or all of its notebooks into a folder, and return that."""
    return released_notebooks(folder, *names, release=RELEASE)


def draft(cell_id, code):
    """Return what the site stores for the text of an editor."""
    return {"code": code, "base": TEXTS[cell_id], "edition": edition(RELEASE).id}

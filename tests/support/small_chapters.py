"""Small stand-ins for the chapters of the first part, and their released versions."""

import json
import re
import zipfile

from kcm_book.releases import archive
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import NOTEBOOKS, Cell, source_of
from kcm_lite.workbook.edits import header
from tests.support.tools import code, write_notebook
from tests.support.trials import evenly_spaced


def exported(cell_id, source, module="pods", chapter=1):
    return Cell(chapter, cell_id, f"#| export mini.{module}\n{source}")


def setup(chapter):
    source = (
        f"from kcm_lite.notebook import download_manager, open_chapter\nopen_chapter({chapter})"
    )
    return Cell(chapter, f"setup-{chapter}", source, ("setup",))


BOOK = [
    setup(1),
    exported("naive", "def batch():\n    return 1"),
    Cell(1, "early", "print('early', batch())"),
    exported("better", "def batch():\n    return 2\n\n\ndef extra():\n    return 0"),
    Cell(1, "late", "print('late', batch() + extra())"),
    setup(2),
    exported(
        "total", "from .pods import batch\n\n\ndef total():\n    return 10 * batch()", "job", 2
    ),
    Cell(2, "sum", "print(total())"),
    *map(setup, range(3, len(NOTEBOOKS) + 1)),
]


def save(folder, cells):
    for chapter, name in enumerate(NOTEBOOKS, 1):
        own = [code(cell.id, cell.source, *cell.tags) for cell in cells if cell.chapter == chapter]
        write_notebook(folder / f"{name}.ipynb", own)


def edition(release):
    """Return the edition of a released commit."""
    (found,) = (each for each in editions.released() if each.release == release)
    return found


def tried_editions():
    """Usually, try the oldest and the newest, so that a release does not lengthen the run."""
    return evenly_spaced(editions.released(), usual=2)


def tried_operators():
    """The same, for the releases whose operator the upgrade guide covers."""
    releases = [each.release for each in editions.released()]
    return evenly_spaced(releases[releases.index("937e4b2") :], usual=2)


def released_notebooks(folder, *names, release="6816c2e"):
    """Write some or all of a release's notebooks into a folder, and return it."""
    with zipfile.ZipFile(archive.notebooks_of(release)) as files:
        files.extractall(folder, names or None)
    return folder


def released_source(cell_id, release="6816c2e"):
    """Return the text that the site's editor had for an exported cell in a release."""
    (cell,) = (cell for cell in edition(release).cells if cell.id == cell_id)
    return cell.source[len(header(cell)) :]


def released_solution(cell_id, release):
    """Return the printed solution for a feature's cell in a release, without its directive."""
    with zipfile.ZipFile(archive.notebooks_of(release)) as files:
        cells = json.loads(files.read("7_run_your_manager.ipynb"))["cells"]
    (text,) = (source_of(cell) for cell in cells if cell["id"] == f"{cell_id}-solution")
    return re.search(r"(?s)```python\n#\| export \S+\n(.*?)\n```", text)[1]

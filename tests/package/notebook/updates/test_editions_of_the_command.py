"""Edits to the cells that have since changed for shared clusters merge with those changes."""

import pytest

from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import CHAPTERS
from tests.support.saved_work import change
from tests.support.small_chapters import released_notebooks

EDITS = {
    "first-retry-queue": ("RETRY_BASE * 2.0**", "RETRY_BASE * 3.0**"),
    "acquire-and-renew": ("Became the leader", "Leading"),
    "parse-flags": ('"wait for the Lease"', '"use the Lease"'),
    "problems": ("; choose from", "; try"),
    "config": ('log_level: str = "info"', 'log_level: str = "debug"'),
    "check-kinds": ("# raises an error for an unknown kind", "# Mine"),
    "informer-labels": ("# cache only the objects that have these", "# Mine"),
    "informer-connection": ("MAX_LIST_DELAY = 30", "MAX_LIST_DELAY = 60"),
    "start-selecting-informers": ("import InformerConnection", "import InformerConnection  # Mine"),
    "connect": ("4 * 2**20", "8 * 2**20"),
    "main": ("Connected to", "Using"),
}


@pytest.mark.slow
def test_a_download_has_the_edit_to_each_cell_and_the_books_changes(tmp_path):
    released_notebooks(tmp_path, release="3ce3b1de")
    for old, new in EDITS.values():
        change(tmp_path, old, new)

    workbook = Folder(tmp_path).for_download(None, CHAPTERS)
    assert (workbook.edition, workbook.warnings) == (editions.current(), [])
    book = {cell.id: cell.source for cell in editions.current().cells}
    merged = {cell.id: cell.source for cell in workbook.cells}
    for cell_id, (old, new) in EDITS.items():
        assert merged[cell_id] == book[cell_id].replace(old, new) != book[cell_id]

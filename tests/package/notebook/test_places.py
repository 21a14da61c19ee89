"""In Jupyter, a message names a cell by its chapter, its section and a definition."""

import linecache

import pytest

from kcm_lite.notebook import places
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook.cells import read_cells
from tests.support import recorded_book
from tests.support.definitions import (
    starting_with,
)
from tests.support.front_end import Editor, write

BOOK = read_cells()
SECTION = "<chapter 4, section “Back off after a failure”,"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("in <chapter 4, cell job-backoff>.", f"in {SECTION} cell with job_backoff>."),
        ("<chapter\n4, cell\n  job-backoff>", f"{SECTION} cell with job_backoff>"),
        ('"<chapter 4, cell job-backoff>", line 30', f'"{SECTION} cell with retry_at>", line 30'),
        ("<chapter 4, cell job-backoff>, line 2", f"{SECTION} cell with job_backoff>, line 2"),
        ("<chapter 4, cell your-three-writes>", "blank for count_pods>"),
        ("<chapter 4, cell job-backoff-text>", f"{SECTION} cell with `In five minutes,"),
        ("<chapter 4, cell gone> <chapter 99, cell a>", "<chapter 4, cell gone> <chapter 99, cell"),
    ],
)
def test_a_cell_is_named_by_what_jupyter_shows(text, expected, tmp_path, monkeypatch):
    recorded_book.make_current(monkeypatch)
    folder = Folder(recorded_book.notebooks(tmp_path, "4_job.ipynb"))
    # An earlier test in this process may have loaded an edited version, which has other lines.
    monkeypatch.delitem(linecache.cache, "<chapter 4, cell job-backoff>", raising=False)
    assert expected in places.named(text, folder.find_cell)


def test_a_removed_cell_is_named_as_the_book_has_it(tmp_path):
    write(tmp_path / "4_job.ipynb", [c for c in BOOK if c.chapter == 4 and c.id != "job-backoff"])
    name = places.named("<chapter 4, cell job-backoff>", Folder(tmp_path).find_cell)
    assert name == "<chapter 4, cell with job_backoff>"


def test_an_edited_cell_is_named_by_its_edited_definition():
    edit = starting_with("retry_at", "print(")
    (cell,) = (cell for cell in edit.in_cells(BOOK) if cell.id == edit.cell_id)
    assert places.named(cell.filename, lambda *_: (cell, "")) == "<chapter 4, cell with retry_at>"


@pytest.mark.slow
def test_tracebacks_feedback_and_rules_have_no_ids(kernel, tmp_path):
    page = Editor(kernel, "JupyterLab", tmp_path, BOOK, 4)
    page.run("job-setup")
    page.run(page.edit(*starting_with("retry_at", "1 / 0")))
    page.run("job-waits")
    rules = "check_manager(run, new_config, chapter=4);"
    for output in page.evaluate("retry_at([])"), page.evaluate(rules):
        assert "cell with retry_at>" in output and "cell job-" not in output
    output = page.run(page.edit("your-three-writes", "raise NotImplementedError", "1 / 0"))
    assert "blank for count_pods>" in output and "your-three-writes" not in output

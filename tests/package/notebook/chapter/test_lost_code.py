"""A kernel, the site and the commands all name a cell that is split or emptied."""

from dataclasses import replace

import pytest

from kcm_lite.cli import main
from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.modules import parse
from tests.support import on_site
from tests.support.front_end import Editor

pytestmark = pytest.mark.slow

BOOK = read_cells()
NEEDS_DIRECTIVE = "is not exported. Add `#| export mini.job` as its first line"


def split(page, cell_id, name):
    """Split a cell above a definition. As in JupyterLab, the second half keeps the ID."""
    cell = page.cells[index := page.index(cell_id)]
    (line,) = (statement.line - 1 for statement in parse(cell) if statement.name == name)
    lines = cell.source.split("\n")
    page.cells.insert(index, replace(cell, id="upper", source="\n".join(lines[:line])))
    page.rewrite(cell_id, "\n".join(lines[line:]))
    page.save()


@pytest.fixture
def page(kernel, tmp_path):
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 4)
    assert editor.run("job-setup") == ""
    return editor


def test_the_second_half_is_named_until_it_has_the_directive(page, tmp_path, capsys):
    split(page, "job-backoff", "finished_at")
    assert page.run("upper") == page.run("job-backoff") == ""
    outputs = [page.run("job-waits"), page.run("job-backs-off"), page.download("job")[0]]
    for command in ["export", tmp_path, "--output", tmp_path / "out"], ["check-manager", tmp_path]:
        assert main([*map(str, command)]) != 0
        outputs.append(" ".join("".join(capsys.readouterr()).split()))
    for output in outputs:
        assert f"cell with finished_at> has code that job.py needs, but {NEEDS_DIRECTIVE}" in output
        assert "is not defined" not in output
    page.rewrite("job-backoff", f"#| export mini.job\n{page.source('job-backoff')}")
    page.save()
    assert page.run("job-backoff") == ""
    assert "Warning" not in page.run("job-waits")


def test_either_half_says_that_the_package_falls_back_to_an_earlier_version(page):
    split(page, "job-waits", "manage_job")
    for cell_id in "upper", "job-waits":
        assert page.run(cell_id).count(NEEDS_DIRECTIVE) == 1


def test_a_plain_cell_that_lacks_a_name_keeps_its_traceback(page):
    page.run(page.rewrite("job-backoff", "#| export mini.job"))
    error, _, blame = page.evaluate("job_backoff(1)").rpartition("\n")
    assert "NameError" in error and "has lost job_backoff" in blame
    assert "has lost" not in page.evaluate("typo")


def test_the_site_names_an_emptied_cell_and_not_an_edit_beside_it():
    drafts = {"job-backoff-settings": "BACKOFF_BASE = 3\nBACKOFF_CAP = 600", "job-backoff": ""}
    output = on_site.run("job-backs-off", **drafts)
    assert output["blamed"] == "job-backoff"
    assert output["traceback"].startswith("<chapter 4, cell job-backoff> has lost")
    assert "job-backoff-settings" not in output["traceback"]

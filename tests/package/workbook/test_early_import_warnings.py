"""A cell, the site and an export all say that a module's imports run first."""

import sys

import pytest

from kcm_lite import cli
from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.edits import header
from tests.support import on_site
from tests.support.front_end import Editor

pytestmark = pytest.mark.slow

BOOK = read_cells()
CELL = "job-backoff-settings"
FIRST = "a module's imports run first"


@pytest.fixture(params=["Jupyter", "site", "export"])
def run(request, tmp_path, capsys, monkeypatch):
    """Adds code to an exported cell, and returns what the reader then sees."""
    (cell,) = (each for each in BOOK if each.id == CELL)
    monkeypatch.setattr("sys.path", list(sys.path))
    monkeypatch.setenv("EARLY_MODE", "old")

    def run(code):
        source = f"{cell.source}\n{code}"
        if request.param == "site":
            return str(on_site.run(CELL, **{CELL: source.removeprefix(header(cell))}))
        page = Editor(request.getfixturevalue("kernel"), "JupyterLab", tmp_path, BOOK, 4)
        page.rewrite(CELL, source)
        if request.param == "Jupyter":
            page.run("job-setup")
            return page.run(CELL)
        page.save()
        monkeypatch.chdir(tmp_path)
        monkeypatch.setattr("kcm_lite.notebook.downloads.library.build", bytes)
        cli.main(["export"])
        return " ".join("".join(capsys.readouterr()).split())

    return run


def test_an_import_that_gets_the_old_value_has_a_warning(run):
    assert FIRST in run("import os\nos.environ['EARLY_MODE'] = 'new'\nimport json")


def test_an_import_that_fails_is_explained_and_the_remedy_works(run, tmp_path):
    (folder := tmp_path / "lib").mkdir()
    (folder / f"{tmp_path.name}.py").touch()  # each front end gets a module that is not loaded
    prepare = f"import sys\nsys.path.append({str(folder)!r})\n"
    output = run(f"{prepare}import {tmp_path.name}")
    assert FIRST in output and "No module named" in output
    output = run(f"{prepare}def use():\n    import {tmp_path.name}\nuse()")
    assert FIRST not in output and "No module named" not in output


def test_another_error_of_such_an_import_is_explained(run, tmp_path, monkeypatch):
    (tmp_path / "needs_mode.py").write_text("import os\nMODE = os.environ['EARLY_NEW']")
    monkeypatch.syspath_prepend(tmp_path)  # the kernel finds it in its folder
    output = run("import os\nos.environ['EARLY_NEW'] = 'new'\nimport needs_mode")
    assert FIRST in output and "KeyError" in output

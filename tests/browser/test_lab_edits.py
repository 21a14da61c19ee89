"""Ordinary notebook habits in a real JupyterLab, with the IDs and the path that it really sends."""

import re
import shutil
import zipfile

import pytest
from playwright.sync_api import expect

from tests.support.definitions import replaced, with_body, with_value
from tests.support.lab import ADD, CLOSE, OPEN, READY, REPLACE, RUN_CELL, opened_lab, started_lab
from tests.support.notebooks import copy_repository

pytestmark = pytest.mark.book

ONE_BATCH = "await concurrently(create_pod(controller, pod) for _ in range(11))"
EDIT = with_body("create_pods", ONE_BATCH, "slow-start")[1:]
"""The example's quota allows four pods, so this has seven rejected in the first sync."""
PLACE = "<chapter 3, section “Slow start”, cell with create_pods>"
DOWNLOAD = "from kcm_lite.notebook import download_manager\n_ = download_manager()"
COMMAND = """
async ([id, command]) => {
  const notebook = jupyterapp.shell.currentWidget.content;
  notebook.activeCellIndex = notebook.widgets.findIndex(({ model }) => model.id === id);
  notebook.deselectAll();
  await jupyterapp.commands.execute(command);
  return notebook.widgets[notebook.activeCellIndex].model.id;
}
"""
CELLS = """
[...jupyterapp.shell.currentWidget.content.model.cells]
  .filter((cell) => cell.type === "code").map(({ id, sharedModel }) => [id, sharedModel.source])
"""
TRUST = """
() => {
  for (const cell of jupyterapp.shell.currentWidget.content.model.cells) cell.trusted = true;
}
"""


class Notebook:
    def __init__(self, tab):
        self.tab, self.sources = tab, dict(tab.evaluate(CELLS))
        self.example = "replicaset-slow-start"

    def run(self, cell_id, *edit):
        return self.tab.evaluate(RUN_CELL, [cell_id, *edit])

    def save(self):
        self.tab.evaluate("() => jupyterapp.shell.currentWidget.context.save()")


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    copy_repository(folder := tmp_path_factory.mktemp("lab"))
    return folder


@pytest.fixture(scope="module")
def page(browser, home):
    with started_lab(home, as_on_binder=True) as address, opened_lab(browser, address) as page:
        yield page


@pytest.fixture
def notebook(page, home, request):
    """A copy of chapter 3 under another name, next to the original."""
    name = f"{request.node.name}.ipynb"
    # JupyterLab would copy and then rename. If it lists the folder meanwhile, it opens a dialog.
    shutil.copy(home / "book/3_replicaset.ipynb", home / "book" / name)
    page.evaluate(OPEN, name)
    page.wait_for_function(READY, arg=name)
    notebook = Notebook(page)
    assert "Later chapters read 3_replicaset.ipynb" in notebook.run("replicaset-setup")
    (helper,) = (i for i, source in notebook.sources.items() if "def exceed_quota" in source)
    notebook.run(helper)
    notebook.before = notebook.run(notebook.example)
    assert "3 in the first sync" in notebook.before
    yield notebook
    page.evaluate(CLOSE)


@pytest.mark.full
def test_a_pasted_definition_takes_effect(notebook):
    source = replaced(notebook.sources["slow-start"].partition("\n")[2], *EDIT)
    new = notebook.tab.evaluate(ADD, [notebook.example, source])
    assert "replaces the one in pods.py" in notebook.run(new)
    assert "7 in the first sync" in notebook.run(notebook.example)
    assert "has ended" in notebook.run("slow-start")
    assert notebook.run(notebook.example) == notebook.before


def test_a_deleted_copy_is_gone(notebook):
    copy = notebook.tab.evaluate(ADD, ["slow-start", notebook.sources["slow-start"]])
    assert f"runs after {PLACE}" in notebook.run(copy, *EDIT)
    notebook.save()
    assert "7 in the first sync" in notebook.run(notebook.example)
    notebook.tab.evaluate(COMMAND, [copy, "notebook:delete-cell"])
    assert "stays in your package until you save" in notebook.run(notebook.example)
    notebook.save()
    assert notebook.run(notebook.example) == notebook.before


def test_a_saved_edit_is_downloaded_after_a_change_of_directory(notebook):
    new = notebook.tab.evaluate(ADD, [notebook.example, f"%cd kubernetes\n{DOWNLOAD}"])
    notebook.tab.evaluate(REPLACE, ["slow-start", *EDIT])
    notebook.save()
    assert f"{PLACE} in pods.py" in notebook.run(new)
    with notebook.tab.expect_download() as download:
        notebook.tab.get_by_role("link", name="Download my_manager-").click()
    assert ONE_BATCH in zipfile.Path(download.value.path(), "my_manager/pods.py").read_text()


def test_an_edit_that_has_run_in_a_closed_tab_is_downloaded_from_another(notebook):
    tab = notebook.tab
    name = tab.evaluate("jupyterapp.shell.currentWidget.context.path")
    tab.evaluate(OPEN, "4_job.ipynb")
    tab.wait_for_function(READY, arg="4_job.ipynb")
    notebook.run("job-setup")
    notebook.run(*with_value("BACKOFF_BASE", 71))
    tab.evaluate("jupyterapp.shell.currentWidget.dispose()")
    tab.evaluate(OPEN, name)
    tab.wait_for_function(READY, arg=name)
    new = tab.evaluate(ADD, [notebook.example, DOWNLOAD])
    assert re.search(r"not saved:\n  <.*, cell with BACKOFF_BASE> in 4_job", notebook.run(new))
    with tab.expect_download() as download:
        tab.get_by_role("link", name="Download my_manager-").click()
    job = zipfile.Path(download.value.path(), "my_manager/job.py").read_text()
    assert "BACKOFF_BASE = 71" in job
    tab.evaluate("jupyterapp.serviceManager.sessions.stopIfNeeded('4_job.ipynb')")
    assert "No cell is edited" in notebook.run(new)


@pytest.mark.full
def test_an_edit_that_a_reload_has_discarded_is_named_until_it_is_dropped(notebook):
    tab, setup = notebook.tab, next(iter(notebook.sources))
    notebook.run("slow-start", *EDIT)
    tab.evaluate("jupyterapp.shell.currentWidget.context.revert()")
    assert dict(tab.evaluate(CELLS)) == notebook.sources
    *_, names, _, command = notebook.run(setup).splitlines()
    assert names == f"Unsaved edits in use: {PLACE}"
    assert PLACE in notebook.run(tab.evaluate(ADD, [setup, command.strip()]))
    assert "Unsaved" not in notebook.run(setup)


def test_saved_work_has_a_new_plain_cell_that_is_not_saved(notebook):
    tab = notebook.tab
    notebook.run(tab.evaluate(ADD, [notebook.example, "my_idea = 71"]))
    notebook.run(list(notebook.sources)[-1])
    with tab.expect_download() as download:
        tab.get_by_role("link", name="Download my-work.zip").click()
    text = zipfile.Path(download.value.path(), "my-work/3_replicaset.ipynb").read_text()
    assert "my_idea = 71" in text


def test_a_saved_blank_asks_for_a_run_of_all_cells_instead_of_showing_an_error(notebook):
    notebook.run("your-slow-start")
    notebook.tab.evaluate(TRUST)  # as Run All would
    notebook.save()
    name = notebook.tab.evaluate("jupyterapp.shell.currentWidget.context.path")
    notebook.tab.evaluate(CLOSE)
    notebook.tab.evaluate(OPEN, name)
    notebook.tab.wait_for_function(READY, arg=name)
    notebook.tab.evaluate(COMMAND, ["your-slow-start", "notebook:enter-command-mode"])
    error = notebook.tab.get_by_text("Error displaying widget")
    expect(error).to_have_css("font-size", "0px")
    assert "Run All Cells" in error.evaluate("(e) => getComputedStyle(e, '::after').content")

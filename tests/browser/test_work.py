"""A reader's work outlasts a visit, and moves between the site and JupyterLab."""

import functools
import json
import re
import shutil
import threading
import zipfile

import pytest
from playwright.sync_api import expect

from kcm_lite.workbook import images, transfer
from tests.browser.conftest import QuietHandler, Watched
from tests.support.blanks import CREATIONS_SATISFIED
from tests.support.browser import FileServer, new_context
from tests.support.definitions import starting_with
from tests.support.lab import CLOSE, OPEN, READY, RUN_CELL, opened_lab, started_lab
from tests.support.livecell import Reader
from tests.support.notebook_tools import several
from tests.support.notebooks import copy_repository, read
from tests.support.saved_work import (
    MINE,
    add_cell,
    book_images,
    chapter,
    images_in,
    text_of,
    written,
)

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

DROP = """(target, [name, text]) => {
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([text], name));
  target.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""
HAS_ARRIVED = "(file) => performance.getEntries().some(({ name }) => name.includes(file))"
SOURCE = "() => jupyterapp.shell.currentWidget.content.activeCell.model.sharedModel.source"


@pytest.fixture
def reader(watched):
    yield Reader(watched)
    watched.check()


def downloaded(page, link, path):
    with page.expect_download() as download:
        page.get_by_role("link", name=link).click()
    download.value.save_as(path)
    return path


def drop_folder(page, path):
    session = page.context.new_cdp_session(page)
    data = {"items": [], "files": [str(path)], "dragOperationsMask": 1}
    for kind in "dragEnter", "dragOver", "drop":
        session.send("Input.dispatchDragEvent", {"type": kind, "x": 400, "y": 300, "data": data})


def package_in(project):
    folder = zipfile.Path(project, "my-operator/my_manager/")
    return {file.name: file.read_text(encoding="utf-8") for file in folder.iterdir()}


def work_in(path):
    work = transfer.read_work(path)
    return [*map(transfer.texts_of, work.notebooks.values()), work.unused_answers]


def continue_in_jupyter(page, work, folder):
    """Load some work, start a feature, and return the saved work and the project."""

    def run(cell_id, old="", new=""):
        return page.evaluate(RUN_CELL, [cell_id, old, new])

    page.evaluate(OPEN, "index.ipynb")
    page.wait_for_function(READY, arg="index.ipynb")
    run("home-load")
    for report in "Loaded 5_deployment.ipynb", "Nothing has changed":
        with page.expect_file_chooser() as chooser:
            page.get_by_role("button", name="Load my work").click()
        chooser.value.set_files(work)
        page.get_by_text(report).wait_for()
    page.evaluate(CLOSE)

    page.evaluate(OPEN, "7_run_your_manager.ipynb")
    page.wait_for_function(READY, arg="7_run_your_manager.ipynb")
    run("closing-setup")
    run("feature-events", text_of(chapter(7), "feature-events"), 'start_from_my_code("events")')
    assert "# On the site" in page.evaluate(SOURCE)
    run("feature-events", "# On the site", "# In Jupyter\n# On the site")
    run("closing-scratch", text_of(chapter(7), "closing-scratch"), "# In Jupyter")
    run("closing-save")
    work = downloaded(page, "Download my-work.zip", folder / "jupyter.zip")
    run("closing-project")
    return work, downloaded(page, "Download my-operator.zip", folder / "project.zip")


def test_work_goes_to_jupyter_and_returns_to_an_empty_browser(reader, browser, address, tmp_path):
    reader.open(5, python=False)
    reader.edit("desired-replicas", "async def set_size", "# On the site\nasync def set_size")
    reader.edit("deployment-exercise-undo", "raise NotImplementedError", "return ((")
    unused = reader.edit("your-rolling-update", "raise NotImplementedError", "while True: pass")
    unused.button("Use the book's version").click()
    reader.edit("deployment-pauses", "def ", "def my_").button("Reset").click()
    reader.open(6, python=False)
    reader.cell("your-expectations").code.fill(CREATIONS_SATISFIED)
    reader.page.reload()
    expect(reader.choose()).to_contain_text("4 unsaved edits")
    work = reader.save_work(tmp_path / "site.zip")
    expect(reader.unsaved).to_be_hidden()
    expect(reader.panel).to_contain_text("Only this browser has the 1 edit that you have reset")
    assert not reader.page.workers, "saving needs no Python"
    assert images_in(work, "my-work") == book_images()

    (home := tmp_path / "home").mkdir()
    copy_repository(home)
    with started_lab(home) as lab, opened_lab(browser, lab) as page:
        work, project = continue_in_jupyter(page, work, tmp_path)

    with new_context(browser) as context:
        reader = Reader(Watched(context.new_page(), address))
        reader.page.goto(f"{address}book/index.html")
        shutil.unpack_archive(work, tmp_path / "unzipped")
        several(tmp_path / "unzipped/my-work/4_job.ipynb")
        drop_folder(reader.page, tmp_path / "unzipped/my-work")
        expect(reader.panel).to_contain_text("Loaded 6 edits", timeout=120_000)
        assert "no new edits" in reader.load_work(project)
        reader.choose("Reset all")
        assert "For 3 cells, the file has code that this browser had" in reader.load_work(work)
        reader.choose("Restore all from the file")
        reader.page.get_by_role("link", name="Continue: Run your manager").click()
        assert "In Jupyter" in reader.cell("closing-scratch").code.input_value()
        from_site, _ = reader.cell("closing-project").download(tmp_path)
    assert work_in(from_site) == work_in(work) == work_in(project)
    for path in from_site, project:
        assert images_in(path, "my-operator/notebooks") == book_images()
    package = package_in(from_site)
    assert package == package_in(project)
    assert "my_wait" in package["expectations.py"] and "while True" not in package["rollout.py"]
    assert "On the site" in package["rollout.py"] and "In Jupyter" in package["rollout.py"]


def test_text_outlasts_a_reset_a_key_a_link_and_a_drop(reader):
    reader.open(4, python=False)
    cell = reader.edit("job-exercise-time", "raise NotImplementedError", "return 42")
    answer = cell.code.input_value()
    cell.button("Reset").click()
    reader.page.reload()
    cell.code.press("Space")
    reader.page.goto(f"{reader.page.url}?shared#explorer=backoff&backoffLimit=6")
    cell.button("Earlier versions").click()
    cell.button("Restore this version").click()
    assert cell.code.input_value() == answer

    notebook = add_cell(chapter(4, "job-exercise-time"), 2, "note", "<img src=x>")
    cell.editor.evaluate(DROP, ["<b>4_job (1).ipynb", json.dumps(notebook)])
    expect(reader.panel).to_contain_text("<img src=x> (chapter 4)", timeout=120_000)
    assert cell.code.input_value().endswith(MINE)
    reader.page.reload()
    reader.choose("Undo the last load")
    assert cell.code.input_value() == answer


def test_a_load_offers_the_unsaved_text_that_it_replaces_and_a_repeat_has_no_undo(reader, tmp_path):
    reader.open(4)
    cell = reader.edit("job-exercise-time", "raise NotImplementedError", "return 42")
    answer = cell.code.input_value()
    older = written(tmp_path / "older.ipynb", chapter(4, "job-exercise-time"))
    undo = reader.panel.get_by_role("button", name="Undo the last load")
    reader.load_work(older)
    expect(undo).to_be_visible()
    assert "Nothing was loaded" in reader.load_work(written(tmp_path / "empty.zip", b""))
    expect(undo).to_be_visible()
    assert "no new edits" in reader.load_work(older)
    expect(undo).to_be_hidden()
    reader.page.reload()
    expect(reader.choose()).to_contain_text("Loading has replaced 1 unsaved edit")
    expect(reader.unsaved).to_be_visible()
    reader.choose("Restore mine")
    assert cell.code.input_value() == answer
    expect(reader.panel).not_to_contain_text("Loading has replaced")


@pytest.mark.usefixtures("without_python")
@pytest.mark.parametrize(
    ("path", "cell_id"),
    [
        ("4_job", "your-three-writes"),
        ("kubernetes/08_work_queue", "59496664"),
        pytest.param("guides/use_the_python_library", "library-rollout", marks=pytest.mark.full),
    ],
)
def test_a_downloaded_notebook_has_the_pages_edits(reader, tmp_path, path, cell_id):
    reader.page.goto(f"{reader.origin}book/{path}.html")
    cell = reader.cell(cell_id)
    cell.code.fill(cell.code.input_value() + MINE)
    saved = downloaded(reader.page, "Download the notebook", tmp_path / "page.ipynb")
    expected = [(c.cell_type, c.source + MINE * (c.id == cell_id)) for c in read(path).cells]
    assert transfer.texts_of(transfer.decode(saved.read_bytes())) == expected
    assert not images.paths_in_file(saved.read_bytes()), "its images are embedded"
    assert reader.page.locator(".tag_exercise .cell_output").count() == 0


def test_the_panel_and_saving_work_offline_after_an_edit(reader, tmp_path):
    page = reader.page
    page.context.route("**/contents.json", lambda route: None)  # Python need not load
    reader.open(8)
    reader.cell("operator-scratch").open_editor()
    page.keyboard.type("mine")
    for name in "panel.mjs", "current.zip", "files-8.json":
        page.wait_for_function(HAS_ARRIVED, arg=name)
    page.context.set_offline(True)
    saved = transfer.read_work(reader.save_work(tmp_path / "work.zip"))
    assert text_of(saved.notebooks[8], "operator-scratch").startswith("mine")
    expect(reader.choose("Files").locator(".kcm-file")).to_contain_text("import")


@pytest.fixture
def under_a_sub_path(context, site):
    handler = functools.partial(QuietHandler, directory=str(site.parent))
    with FileServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        watched = Watched(context.new_page(), f"http://127.0.0.1:{server.server_port}/{site.name}/")
        yield Reader(watched)
        server.shutdown()
    watched.check()


def test_a_pass_and_the_readers_place_are_remembered(under_a_sub_path):
    reader = under_a_sub_path
    reader.open(6)
    blank = reader.cell("your-expectations")
    assert blank.run(CREATIONS_SATISFIED).startswith("Passed")
    reader.open(6, python=False)
    expect(blank.root.locator(".kcm-pass")).to_be_visible()
    reader.edit("your-expectations", "return True", "return 0")
    blank.button("Back to my last pass").click()
    assert blank.code.input_value() == CREATIONS_SATISFIED

    reader.open(5, python=False)
    progress = reader.choose("Progress")
    expect(progress.locator(".kcm-pass")).to_have_count(1)
    broken = reader.edit(*starting_with("active_replica_sets", "return []", "scale-only"))
    expect(progress.get_by_text("changed since")).to_have_count(1)
    broken.button("Reset").click()
    expect(progress.locator(".kcm-pass")).to_have_count(1)

    reader.page.wait_for_function('Object.values(localStorage).some((v) => /"Pause"/.test(v))')
    reader.page.goto(f"{reader.origin}book/index.html")
    reader.page.get_by_role("link", name="Continue: 5. Deployment").click()
    expect(reader.page.locator("#pause > h2")).to_be_in_viewport()


@pytest.mark.full
def test_a_whole_check_is_remembered_until_its_code_changes(under_a_sub_path):
    reader = under_a_sub_path
    reader.open(6, python=False)
    reader.cell("your-expectations").code.fill(CREATIONS_SATISFIED)
    reader.open(7)
    assert "follows" not in reader.cell("closing-stories").root.inner_text()
    feature = reader.unfold("feature-events")
    feature.code.fill("# My first attempt")
    feature.button("Start from my code").click()
    feature.button("Earlier versions").wait_for()
    assert "async def set_size" in feature.code.input_value()
    expect(feature.button("Start from my code")).to_be_hidden()
    solution = text_of(chapter(7), "feature-events-solution")
    feature.code.fill(re.search(r"(?s)mini.rollout\n(.*?)\n```", solution)[1])
    check = reader.cell("feature-all")
    check.button("Run").click()
    check.button("Run").wait_for(timeout=600_000)
    assert "You wrote 1 of 6" in check.output()
    expect(check.result.locator(".kcm-passed")).to_contain_text("Passed")

    reader.open(5, python=False)
    progress = reader.choose("Progress")
    expect(progress.locator(".kcm-pass")).to_have_count(7)  # six chapters and Events
    broken = reader.edit(*starting_with("active_replica_sets", "return []", "scale-only"))
    expect(progress.get_by_text("changed since")).to_have_count(7)
    assert "follows" not in reader.cell("deployment-rules").root.inner_text()
    broken.button("Reset").click()
    expect(progress.locator(".kcm-pass")).to_have_count(7)

"""A reader's mistakes in a real JupyterLab, which runs as on Binder. The tests share one kernel."""

import os
import re
import time

import pytest
from playwright.sync_api import expect

from kcm_lite.workbook.run_order import TOO_EARLY
from tests.support.browser import TIMEOUT
from tests.support.definitions import starting_with, with_body
from tests.support.lab import ADD, OPEN, READY, REPLACE, RUN_CELL, opened_lab, started_lab
from tests.support.notebooks import copy_repository
from tests.support.saved_work import chapter as edited_chapter
from tests.support.saved_work import written
from tests.support.trials import marked

pytestmark = pytest.mark.book

WAIT = "__import__('threading').Event().wait"  # time.sleep would stop the run
PLACE = "chapter 4, section “Back off after a failure”, cell with job_backoff"
WIDGETS = {"job-widget": "were backoff", "job-lab-plot": "When each attempt starts"}
CELL = """
(id) => jupyterapp.shell.currentWidget.content.widgets.find(({ model }) => model.id === id).node
"""
INTERRUPT = "() => jupyterapp.shell.currentWidget.sessionContext.session.kernel.interrupt()"
RUN_TO = """
async (id) => {
  const notebook = jupyterapp.shell.currentWidget.content;
  notebook.activeCellIndex = notebook.widgets.findIndex(({ model }) => model.id === id);
  await jupyterapp.commands.execute("notebook:run-all-above");
}
"""


class Chapter:
    def __init__(self, tab):
        self.tab, self._edit = tab, None
        self.early_output = ""

    def run(self, cell_id):
        self.tab.evaluate(RUN_CELL, [cell_id])
        return self.output(cell_id)

    def run_new(self, source):
        return self.run(self.tab.evaluate(ADD, ["job-scratch", source]))

    def output(self, cell_id):
        node = self.tab.evaluate_handle(CELL, cell_id)
        node.evaluate("(node, id) => node.dataset.testid = id", cell_id)
        return self.tab.get_by_test_id(cell_id).locator(".jp-Cell-outputWrapper")

    def save_backoff(self, code, edit_of=with_body):
        self._edit = edit_of("job_backoff", code, "job-backoff")
        self._save(*self._edit)

    def restore_backoff(self):
        if self._edit:
            self._save(self._edit.cell_id, self._edit.new, self._edit.old)
            self._edit = None

    def _save(self, cell_id, old, new):
        self.tab.evaluate(REPLACE, [cell_id, old, new])
        self.tab.evaluate("() => jupyterapp.shell.currentWidget.context.save()")

    def move_slider(self, cell_id, key="ArrowLeft"):
        output = self.output(cell_id)
        output.locator(".noUi-handle").first.press(key)
        return output


@pytest.fixture(scope="module")
def opened(browser, tmp_path_factory):
    copy_repository(home := tmp_path_factory.mktemp("lab"))
    with started_lab(home, as_on_binder=True) as address, opened_lab(browser, address) as tab:
        tab.evaluate(OPEN, "4_job.ipynb")
        tab.wait_for_function(READY, arg="4_job.ipynb")
        chapter = Chapter(tab)
        output = chapter.run("job-backs-off")
        expect(output).to_contain_text(re.compile("NameError|first cell"))
        chapter.early_output = output.inner_text().strip()
        tab.evaluate(RUN_TO, "job-exercises")
        yield chapter


@pytest.fixture
def chapter(opened):
    yield opened
    opened.tab.evaluate(INTERRUPT)  # a failed test can leave a loop running
    opened.restore_backoff()


@pytest.fixture(params=marked(WIDGETS, usual=["job-widget"]))
def widget(chapter, request):
    """The ID of a cell with sliders, which shows a plot."""
    expect(chapter.run(request.param)).to_contain_text(WIDGETS[request.param])
    return request.param


def expect_only(output, message):
    expect(output).to_contain_text(message)
    expect(output.locator(".js-plotly-plot")).to_have_count(0)
    expect(output).not_to_contain_text(re.compile(r"Traceback|kcm_lite|were backoff"))


@pytest.mark.skipif(
    "KCM_LITE_KERNEL_PYTHON" not in os.environ, reason="it needs what binder/postBuild installs"
)
def test_a_new_kernel_on_binder_says_to_run_the_cells_above(opened):
    assert opened.early_output == TOO_EARLY


def test_the_plot_of_a_lab_follows_the_dark_theme(chapter):
    theme = "(theme) => jupyterapp.commands.execute('apputils:change-theme', { theme })"
    chapter.tab.evaluate(theme, "JupyterLab Dark")
    plot = chapter.output("job-lab-plot")
    plot.scroll_into_view_if_needed()
    expect(plot.locator(".main-svg").first).to_have_css("background-color", "rgba(0, 0, 0, 0)")
    expect(plot.locator(".xtick text").first).to_have_css("fill", "rgb(255, 255, 255)")


@pytest.mark.parametrize("widget", WIDGETS, indirect=True)
def test_a_syntax_error_replaces_a_plot_and_names_its_place(chapter, widget):
    chapter.save_backoff("return min(failures,")
    output = chapter.move_slider(widget)
    expect_only(output, "'(' was never closed")
    expect(output).to_contain_text(PLACE)


def test_a_stopped_widget_shows_no_result(chapter, widget, tmp_path):
    started = tmp_path / "started"
    chapter.save_backoff(f"open({str(started)!r}, 'w'); {WAIT}(999)")
    output = chapter.move_slider(widget)
    deadline = time.monotonic() + TIMEOUT / 1000
    while not started.exists() and time.monotonic() < deadline:
        chapter.tab.wait_for_timeout(100)
    assert started.exists()
    chapter.tab.get_by_role("button", name="Interrupt the kernel").click()
    expect_only(output, "The run was stopped")
    chapter.restore_backoff()
    expect(chapter.move_slider(widget, "ArrowRight")).to_contain_text(WIDGETS[widget])


def test_a_slow_widget_says_so_and_dims_its_old_plot(chapter, widget, tmp_path):
    finish = tmp_path / "finish"
    wait = f"while not os.path.exists({str(finish)!r}): {WAIT}(0.1)"
    chapter.save_backoff(f"import os\n{wait}", starting_with)
    output = chapter.move_slider(widget)
    expect(output.get_by_role("status")).to_have_text("Running with the new settings…")
    expect(output.locator(".widget-output")).to_have_css("opacity", "0.2")
    finish.touch()
    expect(output.get_by_role("status")).to_have_count(0)
    expect(output.locator(".widget-output")).to_have_css("opacity", "1")
    expect(output).to_contain_text(WIDGETS[widget])


def test_an_endless_loop_under_a_slider_is_stopped(chapter, widget):
    chapter.save_backoff("while True: failures += 1")
    output = chapter.move_slider(widget)
    expect_only(output, "is in an endless loop that never waits")
    expect(output).to_contain_text(PLACE)


@pytest.mark.full
def test_a_sleep_under_a_slider_is_stopped(chapter):
    expect(chapter.run("job-widget")).to_contain_text(WIDGETS["job-widget"])
    chapter.save_backoff("import time; time.sleep(0.01)", starting_with)
    output = chapter.move_slider("job-widget")
    expect_only(output, "your code calls time.sleep")
    expect(output).to_contain_text(PLACE)


@pytest.mark.full
def test_a_loop_that_fills_the_memory_is_stopped(chapter):
    chapter.save_backoff("delays = []\nwhile True: delays.append([failures] * 100)")
    output = chapter.run("job-backs-off")
    expect_only(output, "is filling the memory")
    expect(output).to_contain_text("while True: delays.append")


@pytest.mark.full
def test_a_download_names_an_edit_by_its_section_and_definition(chapter):
    chapter.save_backoff("return 77")
    output = chapter.run_new("from kcm_lite.notebook import *\n_ = download_manager()")
    expect(output).to_contain_text(f"{PLACE}> in job.py")


def test_a_helper_that_a_later_cell_replaces_is_named(chapter):
    source = "def verdict(): pass\nasync def count_pods"
    output = chapter.tab.evaluate(RUN_CELL, ["your-three-writes", "async def count_pods", source])
    assert "Warning" not in output  # that name is in another module
    output = chapter.tab.evaluate(RUN_CELL, ["your-three-writes", "verdict", "release_pods"])
    assert "Give yours another name" in output


def test_loading_work_names_the_button_of_the_dialog_that_follows(opened, tmp_path):
    chapter = opened  # after a failure, the other fixture's save would wait for the dialog
    work = written(tmp_path / "4_job.ipynb", edited_chapter(4, "job-backoff"))
    output = chapter.run_new(f"from kcm_lite.notebook import *\nload_work({str(work)!r})")
    expect(output).to_contain_text("choose Reload from Disk (Revert in an older JupyterLab)")
    dialog = chapter.tab.get_by_role("dialog")
    chapter.tab.keyboard.press("ControlOrMeta+s")
    dialog.get_by_role("button", name="Reload from Disk").click()
    expect(dialog).to_be_hidden()

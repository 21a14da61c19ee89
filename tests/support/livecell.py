"""Operate a live cell of the site in a browser."""

import json
import re
from urllib.parse import urlsplit

from playwright.sync_api import Locator

from kcm_lite.workbook.cells import NOTEBOOKS
from tests.support.browser import NO_PYTHON
from tests.support.definitions import replaced

ON_DEMAND = re.compile(r"/live/(?!\w+\.js\b|highlight)|worker")
"""Matches the addresses of the files that only editing or running may download."""
# The browser evaluates XPath itself. For CSS or a role, Playwright's script visits every element
# of the page, several times a second for as long as a test waits.
CELL = '//*[@data-id="{id}"]/ancestor::div[contains(concat(" ", @class, " "), " cell ")]'
PANEL = '//aside[@aria-label="My manager"]'
BUTTON = '//button[normalize-space()="{name}"]'
STORE = """([key, draft]) => {
  draft ? localStorage.setItem(key, draft) : localStorage.removeItem(key);
  dispatchEvent(new StorageEvent("storage", { key }));
}"""
TIMED_RUN = """(root) => new Promise((resolve) => {
  const button = root.querySelector(".kcm-toolbar button, .kcm-go button");
  const begun = performance.now();
  button.click();
  new MutationObserver(() => button.dataset.runs || resolve((performance.now() - begun) / 1000))
    .observe(button, { attributes: true });
})"""
# The site draws each plot that comes within 400 px of the window, which would compete with the run.
NEARBY_PLOTS_ARE_DRAWN = """() => [...document.querySelectorAll(".kcm-plot")].every((plot) => {
  const { top, bottom } = plot.getBoundingClientRect();
  return plot.dataset.drawn || !plot.checkVisibility() || bottom < -400 || top > innerHeight + 400;
})"""


class Code(Locator):
    """A cell's text box, which is a textarea until CodeMirror has loaded."""

    def __init__(self, editor):
        super().__init__(editor.get_by_role("textbox")._impl_obj)
        self._editor = editor

    def input_value(self):
        """CodeMirror renders only the lines in view, but the hidden textarea follows it."""
        return self._editor.locator("textarea").input_value()

    def fill(self, text):
        self._editor.scroll_into_view_if_needed()
        self.press("ControlOrMeta+a")
        if text:
            self.page.keyboard.insert_text(text)
        else:
            self.page.keyboard.press("Delete")


class Cell:
    """A live cell in a page."""

    def __init__(self, page, cell):
        self.page = page
        self.root = page.locator(CELL.format(id=cell["id"]))
        self.editor = self.root.locator(".kcm-editor")
        self.code = Code(self.editor)
        self.result = self.root.locator(".kcm-result")
        self.notice = self.root.locator(".kcm-notice")

    def button(self, name):
        return self.root.get_by_role("button", name=name, exact=True)

    def _wait_for_button(self, name):
        self.root.locator(BUTTON.format(name=name)).wait_for()

    def open_editor(self):
        """Give the focus to CodeMirror."""
        self.editor.scroll_into_view_if_needed()
        self.code.press("ControlOrMeta+Home")
        self.editor.locator(".cm-content:focus").wait_for()

    def output(self):
        """Wait until the run has finished, and return its text."""
        self._wait_for_button("Run")
        return self.result.inner_text()

    def run(self, code=None):
        if code is not None:
            self.code.fill(code)
        self.button("Run").click()
        return self.output()

    def download(self, folder):
        """Press Download, and return the file's path and the cell's text."""
        with self.page.expect_download() as download:
            self.button("Download").click()
        download.value.save_as(path := folder / download.value.suggested_filename)
        self._wait_for_button("Download")  # the file arrives before the run has finished
        return path, self.result.inner_text()

    def lines(self):
        """Return the points of each line in the first plot."""
        return self.result.locator(".kcm-plot[data-drawn]").first.evaluate(
            "(plot) => plot.data.filter((t) => t.line?.shape === 'hv').map((t) => [t.x, t.y])"
        )


class Reader:
    """A reader of the first part."""

    def __init__(self, watched):
        self.page, self.origin = watched.page, watched.origin
        self.folder = urlsplit(f"{self.origin}book/").path
        self.panel = self.page.locator(PANEL).filter(visible=True)
        self.unsaved = self.page.locator(".kcm-opener.kcm-unsaved")

    def open(self, chapter, python=True):
        """Pass ``python=False`` if the test edits this page, but runs nothing on it."""
        self.page.goto(f"{self.origin}book/{NOTEBOOKS[chapter - 1]}.html")
        if not python:
            self.page.evaluate(NO_PYTHON)

    def button(self, name):
        return self.page.locator(BUTTON.format(name=name)).filter(visible=True)

    def store_draft(self, cell_id, draft):
        """Store a draft as another tab would, or remove it if it is None."""
        key = f"kcm-draft:{self.folder}#{cell_id}"
        self.page.evaluate(STORE, [key, draft and json.dumps(draft)])

    def stored_draft(self, cell_id):
        key = f"kcm-draft:{self.folder}#{cell_id}"
        return json.loads(self.page.evaluate("(key) => localStorage[key]", key))

    def cell(self, cell_id):
        return Cell(self.page, {"id": cell_id})

    def choose(self, *names):
        """Press some buttons of the panel, and return it."""
        if self.panel.is_hidden():
            self.button("My manager").click()
        for name in names:
            self.panel.get_by_role("button", name=name, exact=True).click()
        return self.panel

    def save_work(self, path):
        with self.page.expect_download() as download:
            self.choose("Save my work")
        download.value.save_as(path)
        return path

    def load_work(self, *paths):
        """Load some files, and return the report."""
        with self.page.expect_file_chooser() as chooser:
            self.choose("Edits", "Load")
        chooser.value.set_files(paths)
        return self.panel.locator(".kcm-report", has_text="loaded").inner_text()

    def show_book_version(self):
        self.button("Show the book's version").click()

    def unfold(self, cell_id):
        """Open the folded section that has a cell, if there is one, and return the cell."""
        cell = self.cell(cell_id)
        closed = self.page.locator(".kcm-appendix:not([open])").filter(has=cell.root)
        if closed.count():
            closed.locator("> summary").click()
        return cell

    def edit(self, cell_id, old, new):
        """Replace some text in a cell. tests/support/definitions.py finds it by its name."""
        cell = self._reveal(cell_id)
        cell.code.fill(replaced(cell.code.input_value(), old, new))
        return cell

    def append(self, cell_id, text):
        cell = self._reveal(cell_id)
        cell.code.fill(f"{cell.code.input_value()}\n{text}")
        return cell

    def _reveal(self, cell_id):
        cell = self.cell(cell_id)
        if cell.root.is_hidden():
            self.show_book_version()
        if cell.code.is_hidden():
            cell.root.locator("summary").click()
        return cell

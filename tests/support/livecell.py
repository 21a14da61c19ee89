"""Operate a live cell of the site in a browser."""

from urllib.parse import urlsplit

from kcm_lite._workbook.cells import NOTEBOOKS


class Cell:
    """A live cell in a page."""

    def __init__(self, page, cell):
        self.page = page
        self.root = page.locator(f'.cell:has([data-id="{cell["id"]}"])')
        self.code = self.root.get_by_role("textbox")
        self.result = self.root.locator(".kcm-result")
        self.notice = self.root.locator(".kcm-notice")

    def button(self, name):
        return self.root.get_by_role("button", name=name, exact=True)

    def output(self):
        """Wait until the run has finished, and return its text."""
        self.button("Run").wait_for()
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
        self.button("Download").wait_for()  # the file arrives before the run has finished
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
        self.notice = self.page.locator(".kcm-edits")

    def open(self, chapter):
        self.page.goto(f"{self.origin}book/{NOTEBOOKS[chapter - 1]}.html")

    def cell(self, cell_id):
        return Cell(self.page, {"id": cell_id})

    def show_book_version(self):
        self.page.get_by_role("button", name="Show the book's version").click()

    def edit(self, cell_id, old, new):
        cell = self.cell(cell_id)
        if cell.root.is_hidden():
            self.show_book_version()
        if cell.code.is_hidden():
            cell.root.locator("summary").click()
        assert old in cell.code.input_value()
        cell.code.fill(cell.code.input_value().replace(old, new))
        return cell

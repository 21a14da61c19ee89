"""The built book, a server for it, and headless Chromium."""

import functools
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from playwright.sync_api import Browser, BrowserContext, Page, expect, sync_playwright

from kcm_book.page_lists import HOUSE_PAGES
from kcm_lite.workbook.cells import NOTEBOOKS
from tests.support.browser import FLAGS, NO_PYTHON, TIMEOUT, FileServer, new_context
from tests.support.programs import chromium, unavailable
from tests.support.tools import ROOT
from tests.support.trials import chosen, marked, trials
from tools import serve

# V8 optimizes Pyodide in the background at every start, which costs more than a short test gains.
V8_FLAGS = trials(["--js-flags=--liftoff-only"], full=[])
KINDS_OF_PAGE = [
    "book/index.html",
    "book/4_job.html",
    "book/kubernetes/07_informers.html",
    "book/kubernetes/13_deployment_in_depth.html",
    "book/guides/paste_your_deployment.html",
    "book/reference/all_52_controllers.html",
    "book/reference/api/client.html",
    "search.html",
]
HEATMAP = "book/kubernetes/10_scale_down.html"
ON_A_DESKTOP = ["book/index.html", "book/4_job.html", "book/kubernetes/07_informers.html"]
CHAPTERS = [f"book/{name}.html" for name in NOTEBOOKS if f"book/{name}.ipynb" in HOUSE_PAGES]
ON_A_PHONE = [*KINDS_OF_PAGE, HEATMAP, *CHAPTERS]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--site", default=str(ROOT / "_build/html"), help="the built book to check")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a test for each page but the sources. The usual run opens only some in a browser."""
    for name in {"page_path", "desktop_page", "phone_page"}.intersection(metafunc.fixturenames):
        site = Path(metafunc.config.getoption("site"))
        pages = [path for path in built_pages(site) if not path.startswith("_modules/")]
        # An author's own page needs only to build.
        in_house_style = {f"{page.rpartition('.')[0]}.html" for page in HOUSE_PAGES}
        pages = [path for path in pages if path in in_house_style or "/" not in path]
        if pages and name == "desktop_page":
            pages = marked(chosen(pages, usual=KINDS_OF_PAGE), usual=ON_A_DESKTOP)
        elif pages and name == "phone_page":
            pages = marked(pages, usual=ON_A_PHONE)
        metafunc.parametrize(name, pages or ["(the book is not built: run make book)"])


@functools.cache
def built_pages(site: Path) -> list[str]:
    """Every page of the site, relative to it, but not those that only lead to another."""
    return sorted(
        path.relative_to(site).as_posix()
        for path in site.rglob("*.html")
        if "_static" not in path.parts
        and "<script>location.replace(" not in path.read_text(encoding="utf-8")
    )


@pytest.fixture(scope="session")
def site(request: pytest.FixtureRequest) -> Path:
    """The folder of the built book; no book is a failure, not a skip."""
    path = Path(request.config.getoption("site")).resolve()
    assert (path / "index.html").exists(), f"{path}: the book is not built: run make book"
    return path


@pytest.fixture(scope="session")
def built_with_python(site: Path) -> None:
    if not (site / "_static/live").exists():
        unavailable("the site was built without Python for the browser: no package registry")


class QuietHandler(serve.Handler):
    """A file server that does not log."""

    def log_message(self, format: str, *args: object) -> None:
        pass


@contextmanager
def served(site: Path) -> Iterator[str]:
    handler = functools.partial(QuietHandler, directory=str(site))
    with FileServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}/"
        finally:
            server.shutdown()


@pytest.fixture(scope="session")
def address(site: Path) -> Iterator[str]:
    """The book, served on this machine."""
    with served(site) as origin:
        yield origin


# While Playwright is open, its event loop makes asyncio.run fail in the tests of other folders.
@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    expect.set_options(timeout=TIMEOUT)  # assertions do not use the timeout of their context
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=FLAGS + V8_FLAGS)
        yield browser
        browser.close()


@dataclass
class Watched:
    """A page, and everything about it that a reader's console or network tab would show."""

    page: Page
    origin: str
    errors: list[str] = field(default_factory=list)
    foreign: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.page.on("pageerror", lambda error: self.errors.append(f"error: {error}"))
        self.page.on(
            "console",
            lambda message: (
                self.errors.append(f"{message.type}: {message.text}")
                if message.type in ("error", "warning")
                else None
            ),
        )
        self.page.on(
            "requestfailed",
            lambda request: (
                None
                if request.failure == "net::ERR_ABORTED"  # the reader went on to the next page
                else self.errors.append(f"failed: {request.url}: {request.failure}")
            ),
        )
        self.page.on(
            "request",
            lambda request: (
                None
                if request.url.startswith((self.origin, "data:", "blob:"))
                else self.foreign.append(request.url)
            ),
        )

    def open(self, path: str) -> None:
        """Go to a page and draw everything on it, as if it had been scrolled through."""
        self.page.goto(self.origin + path)
        plots = self.page.locator(".kcm-plot")
        if plots.count():
            # Load plotly as scrolling does, because printing would download it a second time.
            self.page.evaluate("document.dispatchEvent(new CustomEvent('kcm-draw'))")
            self.page.wait_for_function("Boolean(window.Plotly)")
            for event in ("beforeprint", "afterprint"):
                self.page.evaluate("(name) => dispatchEvent(new Event(name))", event)
            self.page.wait_for_function(
                "[...document.querySelectorAll('.kcm-plot')].every((plot) => plot.dataset.drawn)"
            )

    def check(self) -> None:
        """Nothing went wrong, and nothing came from elsewhere."""
        problems = [*(f"from elsewhere: {url}" for url in self.foreign), *self.errors]
        # The next test may share this page.
        self.foreign.clear()
        self.errors.clear()
        assert problems == []


@pytest.fixture
def context(browser: Browser) -> Iterator[BrowserContext]:
    with new_context(browser, viewport={"width": 1280, "height": 900}) as context:
        yield context


@pytest.fixture
def without_python(context: BrowserContext) -> None:
    """For a test that edits cells, but runs none."""
    context.add_init_script(NO_PYTHON)


@pytest.fixture
def watched(context: BrowserContext, address: str) -> Watched:
    return Watched(context.new_page(), address)


@pytest.fixture(scope="module")
def shared(browser: Browser, address: str) -> Iterator[Watched]:
    """One page for several tests of a file, so that they share its scripts and its Python."""
    with new_context(browser, viewport={"width": 1280, "height": 900}) as context:
        yield Watched(context.new_page(), address)

"""Read and operate the book's widgets in a browser."""

import http.server

import yaml
from playwright.sync_api import Browser, BrowserContext, Locator, Page

from tests.support.tools import ROOT

# In milliseconds. A busy machine can take longer to load a page than Playwright waits by default.
TIMEOUT = 120_000
PAGE_BUDGET = 1_500_000
"""Bytes that a page may weigh without the scripts and styles that all pages share."""
FLAGS = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
NO_PYTHON = "void (window.Worker = class { postMessage() {} terminate() {} })"
"""Any key in an editor starts Python, which takes seconds. After this script, it never loads."""
SAVES_DATA = """Object.defineProperty(NetworkInformation.prototype, "saveData", {
  get: () => window.savesData ?? true,
})"""
"""Keeps the site from starting Python by itself, unless a test sets ``savesData`` to false."""


class FileServer(http.server.ThreadingHTTPServer):
    # Chromium opens six connections per context, and the default backlog is five. A connection
    # that does not fit is retried with exponential backoff.
    request_queue_size = 128


def new_context(browser: Browser, **options) -> BrowserContext:
    context = browser.new_context(**options)
    context.set_default_timeout(TIMEOUT)
    context.add_init_script(SAVES_DATA)
    return context


def stop_clock(context: BrowserContext) -> None:
    """Hold timers and animation frames until the test advances ``context.clock``."""
    context.clock.install(time=0)
    context.clock.pause_at(3600)  # the clock is already running, and cannot go back


def current_url(page: Page) -> str:
    """Ask the page for its address, because ``page.url`` can lag behind ``replaceState``."""
    return str(page.evaluate("location.href"))


def moved_pages() -> dict[str, str]:
    return yaml.safe_load((ROOT / "_redirects.yml").read_text(encoding="utf-8"))


def settings(explorer: Locator) -> list[str]:
    return [field.input_value() for field in explorer.locator("input, select").all()]


def readout(explorer: Locator) -> str:
    return explorer.locator(".kcm-readout").inner_text()


MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: pasted}
spec:
  replicas: 4
  selector: {matchLabels: {app: pasted}}
  template:
    metadata: {labels: {app: pasted}}
    spec: {containers: [{name: app, image: "app:1"}]}
"""


def run(page: Page) -> None:
    """Press the button by keyboard."""
    page.get_by_role("button", name="Run it here").press("Enter")


def says(place: Locator, text: str) -> None:
    """Wait for a text; the machine may be busy."""
    place.filter(has_text=text).first.wait_for()

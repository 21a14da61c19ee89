"""Measure a reader's first Run on the site, with and without an edit, and on their next page.

    python -m benchmarks.first_run [--repeat 3] [--site _build/html] [--update]
    python -m benchmarks.first_run --baseline SITE   # also compare with another build

Each visit starts with an empty browser cache. The time is from the click until the run has
finished, and the bytes are those of Python's files that the server sent. Requires Unix, the built
book and Chromium. See book/reference/performance.md for results.
"""

import argparse
import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from statistics import median
from typing import NamedTuple

from playwright.sync_api import Browser, Locator, Page, sync_playwright

from tests.support.browser import FLAGS, FileServer
from tests.support.livecell import NEARBY_PLOTS_ARE_DRAWN, TIMED_RUN
from tests.support.programs import chromium

ROOT = Path(__file__).parent.parent
RESULTS = ROOT / "book/reference/performance.md"
PAGES = {
    "Chapter 3, slow start": ("3_replicaset", "#cell-slow-start"),
    "Chapter 5, a rollout": ("5_deployment", "#cell-deployment-rolling"),
    "Second part, an experiment": ("kubernetes/09_replicaset_in_depth", ".tag_experiment"),
    "Paste your Deployment": ("guides/paste_your_deployment", "form.kcm-paste"),
}
PAUSES = {"No edit": None, "Edit 3 s earlier": 3, "Edit 10 s earlier": 10}
READING = 7
"""The seconds between opening the next page and running its cell."""
COLUMNS = ["Page", *PAUSES, "Second run", f"Next page, after {READING} s"]
TABLE = re.compile(r"^\| Page \|.*(\n\|.*)*", re.MULTILINE)

sent: list[int] = []


class Handler(SimpleHTTPRequestHandler):
    def send_header(self, keyword: str, value: str) -> None:
        if keyword == "Content-Length" and "/_static/live/" in self.path:
            sent.append(int(value))
        super().send_header(keyword, value)

    def log_message(self, format: str, *args: object) -> None:
        pass


class Visit(NamedTuple):
    first: float
    second: float
    megabytes: float
    """Downloaded after the first click."""


def open_cell(page: Page, url: str, selector: str) -> Locator:
    page.goto(url)
    for button in page.get_by_role("button", name="Show the book's version").all():
        button.click()
    root = page.locator(selector).first
    root.scroll_into_view_if_needed()
    page.wait_for_function(NEARBY_PLOTS_ARE_DRAWN)
    return root


def timed_run(root: Locator) -> float:
    seconds: float = root.evaluate(TIMED_RUN)
    status = root.get_by_role("status").first.inner_text()
    if not status.startswith(("Done", "The package loads")):
        raise SystemExit(f"{root.page.url}: {status}")
    return seconds


def visit(browser: Browser, url: str, selector: str, pause: float | None) -> Visit:
    """Open a page, type in a cell unless ``pause`` is ``None``, and run the cell twice."""
    with browser.new_context() as context:
        page = context.new_page()
        root = open_cell(page, url, selector)
        if pause is not None:
            root.get_by_role("textbox").first.press("Control+End")
            page.keyboard.type(" ")
            page.wait_for_timeout(1000 * pause)
        sent.clear()
        first = timed_run(root)
        megabytes = sum(sent) / 1e6
        return Visit(first, timed_run(root), megabytes)


def next_page(browser: Browser, url: str, selector: str) -> float:
    """Run a cell, open its page again in the same tab, and time a run after `READING` seconds."""
    with browser.new_context() as context:
        page = context.new_page()
        timed_run(open_cell(page, url, selector))
        root = open_cell(page, url, selector)
        page.wait_for_function(f"performance.now() >= {1000 * READING}", polling=50)
        return timed_run(root)


def row(browser: Browser, url: str, selector: str, repeat: int) -> list[str]:
    """Return the medians for a page. The pauses alternate, so that they see the same load."""
    rounds = [[visit(browser, url, selector, p) for p in PAUSES.values()] for _ in range(repeat)]
    firsts = [
        f"{median(v.first for v in visits):.1f} s, {median(v.megabytes for v in visits):.1f} MB"
        for visits in zip(*rounds, strict=True)
    ]
    second = median(v.second for visits in rounds for v in visits)
    later = median(next_page(browser, url, selector) for _ in range(repeat))
    return [*firsts, f"{second:.1f} s", f"{later:.1f} s"]


def time_saving(browser: Browser, address: str) -> tuple[float, float]:
    """Return the seconds of a first Save my work, and of the shortest chapter's rules."""
    with browser.new_context() as context:
        page = context.new_page()
        page.goto(f"{address}/book/2_options_to_config.html")
        scratch = page.locator("#cell-options-scratch")
        scratch.get_by_role("textbox").press("#")
        scratch.evaluate(TIMED_RUN)  # so that the rules do not wait for Python
        rules = page.locator("#cell-options-rules").evaluate(TIMED_RUN)
        button = page.get_by_role("button", name="Save my work").element_handle()
        begun = time.perf_counter()
        with page.expect_download() as download:
            button.dispatch_event("click")
        download.value.path()
        return time.perf_counter() - begun, rules


def compare(browser: Browser, address: str, baseline: str, repeat: int) -> None:
    """Print each first run as a multiple of the baseline's. The two sites alternate."""
    for name, (path, selector) in PAGES.items():
        ratios = []
        for _ in range(repeat):
            ours = visit(browser, f"{address}/book/{path}.html", selector, None)
            theirs = visit(browser, f"{baseline}/book/{path}.html", selector, None)
            ratios.append(ours.first / theirs.first)
        print(f"{name}: {median(ratios):.2f} times the baseline", flush=True)


@contextmanager
def served(site: str) -> Iterator[str]:
    with FileServer(("127.0.0.1", 0), partial(Handler, directory=site)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--repeat", type=int, default=3, help="visits for each figure")
    parser.add_argument("--site", default=str(ROOT / "_build/html"), help="the built book")
    parser.add_argument("--update", action="store_true", help=f"write the table to {RESULTS.name}")
    parser.add_argument("--baseline", help="the built book of another version, to compare with")
    arguments = parser.parse_args()
    lines = [f"| {' | '.join(COLUMNS)} |", "| --- " * len(COLUMNS) + "|"]
    print(*lines, sep="\n")
    with served(arguments.site) as address, sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=FLAGS)
        for name, (path, selector) in PAGES.items():
            url = f"{address}/book/{path}.html"
            lines.append(
                f"| {name} | {' | '.join(row(browser, url, selector, arguments.repeat))} |"
            )
            print(lines[-1], flush=True)
        saving, rules = time_saving(browser, address)
        print(f"Saving: {saving:.2f} s, or {saving / rules:.2f} times the rules of chapter 2")
        if arguments.baseline:
            with served(arguments.baseline) as baseline:
                compare(browser, address, baseline, arguments.repeat)
    if arguments.update:
        text = TABLE.sub("\n".join(lines), RESULTS.read_text(encoding="utf-8"))
        RESULTS.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()

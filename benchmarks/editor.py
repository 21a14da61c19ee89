"""Measure a completion in the site's editor, relative to a run of the same chapter's rules.

    python -m benchmarks.editor [--repeat 3] [--site _build/html]

A completion lasts from the key press until its list is in the page. Python has loaded, and each
completion has a new text. The exit status is 1 if one takes more than a tenth of its chapter's
rules. Requires the built book and Chromium. See book/reference/performance.md for results.
"""

from __future__ import annotations

import argparse
import sys
import threading
from functools import partial
from statistics import median

from playwright.sync_api import Locator, Page, sync_playwright

from kcm_lite._workbook.cells import NOTEBOOKS
from tests.browser.conftest import QuietHandler
from tests.support.browser import FLAGS, FileServer, new_context
from tests.support.livecell import NEARBY_PLOTS_ARE_DRAWN, TIMED_RUN
from tests.support.programs import chromium
from tests.support.tools import ROOT

CHAPTERS = NOTEBOOKS[:6]
BUDGET = 0.1
CODE = "async def sync(controller, key):\n" + "    print(controller.cache.get(key))\n" * 88
START_TIMER = """(root) => {
  root.seconds = new Promise((resolve) => root.addEventListener("keydown", ({ timeStamp }) => {
    new MutationObserver((_, observer) => {
      if (!root.querySelector("[role=listbox]")?.textContent.includes("add_after")) return;
      observer.disconnect();
      resolve((performance.now() - timeStamp) / 1000);
    }).observe(root, { childList: true, subtree: true });
  }, { once: true, capture: true }));
}"""


def completion_seconds(page: Page, cell: Locator, number: int) -> float:
    """Type the dot of ``controller.queue.`` at the end of a 90-line function."""
    cell.get_by_role("textbox").press("ControlOrMeta+a")
    page.keyboard.insert_text(f"{CODE}    x{number} = controller.queue")
    page.wait_for_function(NEARBY_PLOTS_ARE_DRAWN)
    page.wait_for_timeout(2000)  # the page scrolls, and checks the new text
    page.keyboard.press("Escape")
    cell.evaluate(START_TIMER)
    page.keyboard.press(".")
    return float(cell.evaluate("(root) => root.seconds"))


def measure(page: Page, name: str, repeat: int) -> tuple[float, float]:
    """Return the medians of a completion and of the rules, which alternate to see the same load."""
    cell = page.locator(f"#cell-{name}-scratch")
    rules = page.locator(f"#cell-{name}-rules")
    cell.locator(".kcm-editor").click()
    rules.evaluate(TIMED_RUN)
    completions = []
    runs = []
    for number in range(repeat):
        completions.append(completion_seconds(page, cell, number))
        runs.append(rules.evaluate(TIMED_RUN))
    return median(completions), median(runs)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--repeat", type=int, default=3, help="measurements for each figure")
    parser.add_argument("--site", default=str(ROOT / "_build/html"), help="the built book")
    arguments = parser.parse_args()
    ratios = []
    handler = partial(QuietHandler, directory=arguments.site)
    with FileServer(("127.0.0.1", 0), handler) as server, sync_playwright() as playwright:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        browser = playwright.chromium.launch(executable_path=chromium(), args=FLAGS)
        page = new_context(browser).new_page()
        for chapter in CHAPTERS:
            page.goto(f"http://127.0.0.1:{server.server_port}/book/{chapter}.html")
            completion, rules = measure(page, chapter.split("_")[1], arguments.repeat)
            ratios.append(completion / rules)
            times = f"completion {1000 * completion:.0f} ms, rules {rules:.1f} s"
            print(f"{chapter}: {times}, ratio {ratios[-1]:.3f}", flush=True)
        server.shutdown()
    return int(max(ratios) > BUDGET)


if __name__ == "__main__":
    sys.exit(main())

"""Measure a key and a completion in the site's editor.

    python -m benchmarks.editor [--repeat 3] [--site _build/html] [--keys-only]

A key costs the CPU time of the page's main thread, for a reader who has edited every blank and
exercise. The exit status is 1 if it costs over 1.5 times as much on the longest page as on page 8.

A completion lasts from the key press until its list is in the page. Python has loaded, and each
completion has a new text. The exit status is also 1 if one takes more than a tenth of its chapter's
rules. Requires the built book and Chromium.
"""

import argparse
import sys
import threading
from functools import partial
from statistics import median

from playwright.sync_api import Browser, Locator, Page, sync_playwright

from kcm_lite.workbook.cells import NOTEBOOKS
from tests.browser.conftest import QuietHandler
from tests.support.browser import FLAGS, FileServer, new_context
from tests.support.livecell import NEARBY_PLOTS_ARE_DRAWN, TIMED_RUN
from tests.support.programs import chromium
from tests.support.tools import ROOT

CHAPTERS = NOTEBOOKS[:6]
BUDGET = 0.1
KEY_BUDGET = 1.5
KEY_CELLS = {NOTEBOOKS[6]: "feature-events", NOTEBOOKS[7]: "operator-scratch"}
KEYS = "def total(pods):\ncount = len(pods)\nreturn count + 1\n"
ADD_WORK = """() => {
  const { work } = kcmWork;
  for (const { kind, cell } of work.book.checks) {
    if (!["blank", "exercise"].includes(kind)) continue;
    const code = "# A line of an answer\\n".repeat(20);
    work.store.write(work.keyOf(cell), { code, edition: work.book.edition });
  }
}"""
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


def key_seconds(page: Page) -> float:
    """Type a function over the text of the editor that has the focus."""
    session = page.context.new_cdp_session(page)
    session.send("Performance.enable", {"timeDomain": "threadTicks"})

    def busy_seconds() -> float:
        metrics = session.send("Performance.getMetrics")["metrics"]
        return float(next(each["value"] for each in metrics if each["name"] == "TaskDuration"))

    page.keyboard.press("ControlOrMeta+a")
    start = busy_seconds()
    page.keyboard.type(KEYS, delay=100)
    seconds = busy_seconds() - start
    session.detach()
    return seconds / len(KEYS)


def compare_keys(browser: Browser, book: str, repeat: int) -> float:
    """Return the cost of a key on page 7, relative to page 8. They alternate."""
    pages = []
    for chapter, cell_id in KEY_CELLS.items():
        page = new_context(browser).new_page()
        page.goto(f"{book}/index.html")
        page.evaluate(ADD_WORK)
        page.goto(f"{book}/{chapter}.html")
        page.locator(f"#cell-{cell_id} .kcm-editor").click()
        page.wait_for_function("kcmLive.isIdle()")
        key_seconds(page)  # the first edit also downloads the panel
        pages.append(page)
    rounds = [[key_seconds(page) for page in pages] for _ in range(repeat)]
    for page in pages:
        page.context.close()
    long, short = (float(median(times)) for times in zip(*rounds, strict=True))
    times = f"{1000 * long:.1f} ms on page 7, {1000 * short:.1f} ms on page 8"
    print(f"A key: {times}, ratio {long / short:.2f}", flush=True)
    return long / short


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
    parser.add_argument("--keys-only", action="store_true", help="skip the completions")
    arguments = parser.parse_args()
    ratios = []
    handler = partial(QuietHandler, directory=arguments.site)
    with FileServer(("127.0.0.1", 0), handler) as server, sync_playwright() as playwright:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        browser = playwright.chromium.launch(executable_path=chromium(), args=FLAGS)
        book = f"http://127.0.0.1:{server.server_port}/book"
        key_ratio = compare_keys(browser, book, arguments.repeat)
        page = new_context(browser).new_page()
        for chapter in () if arguments.keys_only else CHAPTERS:
            page.goto(f"{book}/{chapter}.html")
            completion, rules = measure(page, chapter.split("_")[1], arguments.repeat)
            ratios.append(completion / rules)
            times = f"completion {1000 * completion:.0f} ms, rules {rules:.1f} s"
            print(f"{chapter}: {times}, ratio {ratios[-1]:.3f}", flush=True)
        server.shutdown()
    return int(key_ratio > KEY_BUDGET or any(ratio > BUDGET for ratio in ratios))


if __name__ == "__main__":
    sys.exit(main())

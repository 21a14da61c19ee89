"""Save the README's pictures from the built book. This needs Chromium; run `make book` first."""

from __future__ import annotations

import argparse
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING

from kcm_book.export.figure_images import NO_BROWSER, find_browser

if TYPE_CHECKING:
    from playwright.sync_api import Browser

ROOT = Path(__file__).resolve().parent.parent
PICTURES = {
    "backoff.png": ("4_job", "cell-job-lab-plot"),
    "attempts.png": ("guides/use_the_python_library", "plot-a-job-s-backoff"),
    "scaling.png": ("3_replicaset", "cell-replicaset-lab-plot"),
}
"""The page and the anchor of each picture in book/images."""


class QuietHandler(SimpleHTTPRequestHandler):
    """Serves the site without a line for each request."""

    def log_message(self, format: str, *args: object) -> None:
        """Print nothing."""


def save_editor(browser: Browser, path: Path) -> None:
    """Take a screenshot of a feature that is being written, beside the reader's files."""
    handler = partial(QuietHandler, directory=str(ROOT / "_build/html"))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        page = browser.new_page(viewport={"width": 1280, "height": 560}, device_scale_factor=1.5)
        page.goto(f"http://127.0.0.1:{server.server_port}/book/7_run_your_manager.html")
        page.get_by_text("Show the task").first.click()
        page.get_by_role("button", name="My manager").click()
        cell = page.locator("#cell-feature-events")
        cell.get_by_role("button", name="Start from my code").click()
        cell.get_by_text("These are your current versions").wait_for()
        page.get_by_role("button", name="Files").click()
        cell.get_by_role("textbox").press("Control+Home")
        cell.locator(".cm-line", has_text="client.update").first.click()
        page.keyboard.press("End")
        page.keyboard.type("\nawait rollout.controller.client.c", delay=100)
        page.get_by_role("option", name="create").first.wait_for()
        page.wait_for_timeout(2000)  # the files follow after a pause in typing
        page.get_by_label("Definition", exact=True).select_option(label="set_size")
        page.screenshot(path=path)
        server.shutdown()


def main() -> int:
    """Take a screenshot of each plot and of the editor."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    from playwright.sync_api import sync_playwright  # --help works without it

    if not (program := find_browser()):
        sys.exit(NO_BROWSER)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program)
        page = browser.new_page(viewport={"width": 560, "height": 800}, device_scale_factor=2)
        for name, (chapter, anchor) in PICTURES.items():
            page.goto((ROOT / f"_build/html/book/{chapter}.html").as_uri())
            page.locator(f"#{anchor} .kcm-plot").scroll_into_view_if_needed()
            plot = page.locator(f"#{anchor} .kcm-plot[data-drawn]")
            plot.screenshot(path=ROOT / "book/images" / name)
            print(f"wrote book/images/{name}")
        save_editor(browser, ROOT / "book/images/editor.png")
        print("wrote book/images/editor.png")
    return 0


if __name__ == "__main__":
    sys.exit(main())

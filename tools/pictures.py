"""Save the README's plots from the built book. This needs Chromium; run `make book` first."""

from __future__ import annotations

import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

from tools.figure_images import NO_BROWSER, find_browser

ROOT = Path(__file__).resolve().parent.parent
PICTURES = {
    "backoff.png": ("4_job", "cell-job-lab-plot"),
    "attempts.png": ("guides/use_the_python_library", "plot-a-job-s-backoff"),
    "scaling.png": ("3_replicaset", "cell-replicaset-lab-plot"),
}
"""The page and the anchor of each picture in book/images."""


def main() -> int:
    """Take a screenshot of each plot."""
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
    return 0


if __name__ == "__main__":
    sys.exit(main())

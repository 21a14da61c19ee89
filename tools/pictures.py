"""Save the README's plots from the built book. This needs Chromium; run `make book` first."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

ROOT = Path(__file__).resolve().parent.parent
PICTURES = {
    "backoff.png": ("4_job", "cell-job-lab-plot"),
    "attempts.png": ("guides/use_the_python_library", "plot-a-job-s-backoff"),
    "scaling.png": ("3_replicaset", "cell-replicaset-lab-plot"),
}
"""The page and the anchor of each picture in book/images."""
BROWSERS = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")


def main() -> int:
    """Take a screenshot of each plot."""
    program = os.environ.get("KCM_LITE_CHROMIUM") or next(filter(shutil.which, BROWSERS), "")
    if not shutil.which(program):
        sys.exit("Chromium is not on PATH; install it, or set KCM_LITE_CHROMIUM to its path")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which(program))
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

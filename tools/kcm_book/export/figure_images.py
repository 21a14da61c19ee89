"""Draw plotly figures as PNG images, for the outputs that are saved in notebooks."""

import base64
import os
import shutil
from collections.abc import Mapping
from typing import Any

import plotly.graph_objects as go
from plotly.offline import get_plotlyjs

from kcm_lite.viz.jupyter import styled

WIDTH = 720
SCALE = 1.5
"""The image's pixels for each pixel on the page. Larger images would outgrow a notebook's limit."""
BROWSERS = (
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
    "chrome",
    "/snap/bin/chromium",
    "/Applications/Chromium.app/Contents/MacOS/Chromium",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    "$HOME/Applications/Chromium.app/Contents/MacOS/Chromium",
    "$HOME/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    "%ProgramFiles%/Google/Chrome/Application/chrome.exe",
    "%ProgramFiles(x86)%/Google/Chrome/Application/chrome.exe",
    "%LocalAppData%/Google/Chrome/Application/chrome.exe",
)
"""The names to look for on ``PATH``, and then the places that installers use."""
NO_BROWSER = "Chromium was not found; install it, or set KCM_LITE_CHROMIUM to its path"
DRAW = """async ({ data, layout }) => {
  await Plotly.newPlot("plot", data, layout, { staticPlot: true });
}"""


def find_browser() -> str | None:
    """Return the path of Chromium or Chrome, if there is one."""
    usual = map(os.path.expandvars, BROWSERS)
    program = os.environ.get("KCM_LITE_CHROMIUM") or next(filter(shutil.which, usual), "")
    return shutil.which(program)


def draw(figures: Mapping[str, Any], program: str) -> dict[str, str]:
    """Return each figure's image in base64, under the same key."""
    from playwright.sync_api import sync_playwright  # the book's requirements lack it

    images = {}
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--disable-lcd-text"])
        page = browser.new_page(device_scale_factor=SCALE)
        page.set_default_timeout(300_000)
        page.set_content(f'<!doctype html><div id="plot" style="width: {WIDTH}px"></div>')
        page.add_script_tag(content=get_plotlyjs())
        for key, figure in figures.items():
            content = styled(go.Figure(figure).update_layout(width=WIDTH))
            # An image cannot follow the reader's theme, so it has dark text on the white page.
            content["layout"]["template"]["layout"]["font"]["color"] = "#333"
            page.evaluate(DRAW, content)
            images[key] = base64.b64encode(page.locator("#plot").screenshot()).decode()
    return images

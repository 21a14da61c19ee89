"""The way of a new reader, from the first page to a manifest of their own."""

import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import BrowserContext, Page, expect

from tests.browser.conftest import Watched
from tests.support.browser import MANIFEST, current_url, readout, run, says, settings, stop_clock

pytestmark = pytest.mark.book

START = re.compile(r"^Start\b")


def follow(page: Page, name: str) -> None:
    """Go where a link of the text or of the list of chapters leads."""
    page.get_by_role("link", name=name, exact=True).first.click()
    page.wait_for_load_state()


def test_a_new_reader_finds_the_way(watched: Watched, context: BrowserContext, site: Path) -> None:
    # Without these, copying works only within five seconds of the click.
    context.grant_permissions(["clipboard-read", "clipboard-write"])
    page = watched.page
    page.goto(watched.origin)
    page.wait_for_url("**/book/index.html")
    page.get_by_role("button", name="Kill a node").click()
    page.locator(".kcm-time").press("End")
    assert "run=" in current_url(page)

    page.locator("article").get_by_role("link", name=START).click()
    page.wait_for_load_state()
    assert page.url.endswith("book/1_startup.html")

    page.get_by_label("Pages in Startup and the core controllers").click()
    follow(page, "Deployment in depth")
    explorer = page.locator(".kcm-explorer").first
    start = settings(explorer)
    explorer.get_by_label("surge / unavailable").select_option("1 / 0")
    assert settings(explorer) != start
    explorer.get_by_role("button", name="Copy link").click()
    expect(explorer.get_by_role("status").filter(has_text="Link copied")).to_be_visible()
    colleague = Watched(context.new_page(), watched.origin)
    colleague.page.goto(current_url(page))
    shown = colleague.page.locator(".kcm-explorer").first
    assert (settings(shown), readout(shown)) == (settings(explorer), readout(explorer))
    colleague.check()

    page.get_by_role("button", name="Show all code").click()
    assert not page.locator("details.hide.above-input:not([open])").count()
    with page.expect_download() as download:
        page.get_by_role("link", name="Download the notebook").first.click()
    assert json.loads(Path(download.value.path()).read_text(encoding="utf-8"))["cells"]

    if (site / "_static/live").exists():  # else the page leads to the command line
        page.get_by_label("Pages in Use the package").press("Enter")
        page.get_by_label("Pages in Guides").press("Enter")
        follow(page, "Paste your Deployment")
        page.get_by_label("Your manifest").fill(MANIFEST)
        run(page)
        says(page.locator(".kcm-verdict"), "Deployment/pasted finished")
    watched.check()


def test_pods_are_on_the_first_screen_of_a_phone(watched: Watched) -> None:
    stop_clock(watched.page.context)  # or a wait could accept a much later moment of the film
    watched.page.set_viewport_size({"width": 380, "height": 660})
    watched.page.goto(f"{watched.origin}book/index.html")
    pod = watched.page.locator(".kcm-pod").first
    expect(pod).to_have_text("v1")
    expect(pod).to_be_in_viewport(ratio=0.99)
    for part in (".kcm-say", ".kcm-play"):
        expect(watched.page.locator(part)).to_be_in_viewport(ratio=0.99)
    watched.check()


@pytest.mark.parametrize(("width", "height"), [(380, 660), (1280, 720)])
def test_start_is_on_the_first_screen(watched: Watched, width: int, height: int) -> None:
    watched.page.set_viewport_size({"width": width, "height": height})
    watched.open("book/index.html")
    expect(watched.page.locator("article").get_by_role("link", name=START)).to_be_in_viewport(
        ratio=0.99
    )
    watched.check()

"""A link to what a reader sees: an Explorer's settings in the address."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import BrowserContext, expect

from tests.browser.conftest import Watched
from tests.support.browser import current_url, readout, settings

pytestmark = pytest.mark.book

LAB = "book/kubernetes/13_deployment_in_depth.html"
SET = re.compile(r"#explorer=the-rollout-lab&surgeUnavailable=1/0&readyAfter=2s&")


def test_the_address_leads_back_to_the_settings(watched: Watched) -> None:
    watched.page.goto(f"{watched.origin}{LAB}")
    explorer = watched.page.locator(".kcm-explorer")
    pages = watched.page.evaluate("history.length")
    explorer.get_by_label("surge / unavailable").select_option("1 / 0")
    explorer.get_by_role("slider", name="ready after").press("Home")
    watched.page.wait_for_url(SET)
    assert watched.page.evaluate("history.length") == pages
    link, seen = watched.page.url, (settings(explorer), readout(explorer))
    watched.page.goto("about:blank")
    watched.page.goto(link)
    assert (settings(explorer), readout(explorer)) == seen
    explorer.locator(".kcm-plot[data-drawn]").wait_for()
    watched.check()


def test_a_page_with_several_explorers(watched: Watched) -> None:
    """The one that is meant changes, and comes into view; so also while the page is open."""
    page = f"{watched.origin}book/kubernetes/19_garbage_collection.html"
    watched.page.goto(page)
    # A link to the opening Explorer leads to its copy at the top of the page.
    explorers = watched.page.locator(".kcm-explorer:not(.tag_opening *)").all()
    assert len(explorers) > 1
    start = [settings(explorer) for explorer in explorers]
    links = []
    for explorer in explorers:
        previous, slider = watched.page.url, explorer.get_by_role("slider").first
        slider.press("End" if slider.input_value() == "0" else "Home")
        watched.page.wait_for_url(lambda url, previous=previous: url != previous)
        links.append((watched.page.url, slider.input_value(), settings(explorer)))
    watched.page.goto("about:blank")
    watched.page.goto(page)
    expected = [settings(explorer) for explorer in explorers]
    assert expected == start
    for number, (link, position, changed) in enumerate(links):
        watched.page.goto(link)
        expect(explorers[number].get_by_role("slider").first).to_have_value(position)
        expect(explorers[number]).to_be_in_viewport()
        expected[number] = changed
        assert [settings(explorer) for explorer in explorers] == expected != start
    watched.check()


@pytest.mark.parametrize(
    "fragment",
    [
        "explorer=the-rollout-lab&readyAfter=7s&gone=1",
        pytest.param("replicas", marks=pytest.mark.full),
        pytest.param("run=rollout&t=3", marks=pytest.mark.full),
        "%E0%A4%A=%",
    ],
)
def test_what_is_unknown_changes_nothing(watched: Watched, fragment: str) -> None:
    watched.page.goto(f"{watched.origin}{LAB}")
    explorer = watched.page.locator(".kcm-explorer")
    start = settings(explorer)
    watched.page.goto("about:blank")
    watched.page.goto(f"{watched.origin}{LAB}#{fragment}")
    assert settings(explorer) == start
    assert watched.page.evaluate("scrollY") == 0
    watched.check()


def test_a_section_has_its_address_still(watched: Watched) -> None:
    watched.page.goto(f"{watched.origin}{LAB}#the-sync")
    expect(watched.page.locator("#the-sync")).to_be_in_viewport()
    assert watched.page.url.endswith("#the-sync")
    watched.check()


def test_every_case_in_the_list_leads_to_its_run(watched: Watched) -> None:
    watched.page.goto(f"{watched.origin}book/reference/list_of_cases.html")
    links = watched.page.locator('//a[normalize-space()="See it happen"]')
    addresses = links.evaluate_all("(links) => links.map((link) => link.getAttribute('href'))")
    cases = [address.partition("#case=")[2] for address in addresses]
    links.last.click()
    chosen = watched.page.locator("#kcm-opening").get_by_role("combobox")
    expect(chosen).to_have_value(cases[-1])
    assert sorted(cases) == sorted(chosen.locator("option").all_inner_texts())
    watched.check()


@pytest.mark.parametrize("served", [True, False])
def test_a_button_copies_the_link(
    context: BrowserContext, address: str, site: Path, served: bool
) -> None:
    """By keyboard, and it says so; from a server and from the file system."""
    if served:  # the other case tests the fallback for browsers that deny access
        context.grant_permissions(["clipboard-read", "clipboard-write"])
    watched = Watched(context.new_page(), address if served else site.as_uri() + "/")
    # The fallback works only within five seconds of the key press. Drawing the plots can take
    # longer, so it has to finish first.
    watched.open(LAB)
    explorer = watched.page.locator(".kcm-explorer")
    explorer.get_by_role("slider", name="ready after").press("Home")
    button = explorer.get_by_role("button", name="Copy link")
    button.press("Enter")
    expect(explorer.get_by_role("status").filter(has_text="Link copied")).to_be_visible()
    expect(button).to_be_focused()
    watched.page.evaluate("document.body.prepend(document.createElement('textarea'))")
    field = watched.page.locator("body > textarea")
    field.press("Control+v")
    assert field.input_value() == current_url(watched.page)
    assert "&readyAfter=2s&" in field.input_value()
    watched.check()

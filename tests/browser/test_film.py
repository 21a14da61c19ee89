"""The first screen's cluster in headless Chromium: poked, scrubbed, read aloud, on a phone."""

import os
import re
from collections.abc import Iterator
from unittest import mock

import pytest
from playwright.sync_api import Browser, BrowserContext, Page, expect

from kcm_lite.viz.film.pokes import POKES
from kcm_lite.viz.film.show import first_screen
from tests.support.browser import current_url, new_context, stop_clock

pytestmark = pytest.mark.book

PAGE = """<!doctype html><html lang="en" data-theme="light"><title>F</title><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><body style="margin: 8px">{}"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> str:
    path = tmp_path_factory.mktemp("film") / "film.html"
    with mock.patch.dict(os.environ, KCM_STATIC_BOOK="1"):
        path.write_text(PAGE.format(first_screen()._repr_html_()), encoding="utf-8")
    return path.as_uri()


def opened(context: BrowserContext, address: str) -> Page:
    """Open the page; from then on an error or a request for anything else is a failure."""
    page = context.new_page()
    page.on("pageerror", lambda error: page.evaluate("(e) => (window.wrong = e)", str(error)))
    page.on("request", lambda request: requests.append(request.url))
    requests: list[str] = []
    page.goto(address)
    assert requests == [address.partition("#")[0]]
    return page


@pytest.fixture
def page(browser: Browser, address: str) -> Iterator[Page]:
    """The film at rest, without motion: each step is there at once."""
    with new_context(
        browser, viewport={"width": 1280, "height": 900}, reduced_motion="reduce"
    ) as context:
        page = opened(context, address)
        yield page
        assert page.evaluate("window.wrong") is None


def pods(page: Page, state: str) -> int:
    return page.locator(f".kcm-pod.kcm-{state}").count()


def test_it_moves_by_itself_and_stops_on_request(browser: Browser, address: str) -> None:
    with new_context(browser, viewport={"width": 1280, "height": 900}) as context:
        stop_clock(context)  # the first message is shown for only two seconds
        page = opened(context, address)
        page.get_by_role("button", name="Pause").wait_for()
        context.clock.run_for(500)
        page.locator(".kcm-message", has_text="delete pod").wait_for()
        assert float(page.locator(".kcm-time").input_value()) > 0
        page.get_by_role("button", name="Pause").click()
        at = page.locator(".kcm-time").input_value()
        context.clock.run_for(100)
        assert page.locator(".kcm-time").input_value() == at
        page.locator(".kcm-speed").select_option("4")
        page.get_by_role("button", name="Play").click()
        context.clock.resume()
        page.get_by_text("Six pods are ready again.").first.wait_for()
        page.locator(".kcm-runs [data-hint]", has_text="New image").wait_for()
        assert page.evaluate("window.wrong") is None


def test_every_moment_can_be_drawn(browser: Browser, address: str) -> None:
    """Also where one step ends and the next begins."""
    with new_context(browser, viewport={"width": 1280, "height": 900}) as context:
        page = opened(context, f"{address}#run=rollout&t=0")
        page.evaluate(
            """() => {
              const slider = document.querySelector(".kcm-time");
              for (let tenth = 0; tenth <= 10 * slider.max; tenth++) {
                slider.value = tenth / 10;
                slider.dispatchEvent(new Event("input"));
              }
            }"""
        )
        assert page.evaluate("window.wrong") is None


def test_who_wants_no_motion_gets_steps(page: Page) -> None:
    expect(page.locator(".kcm-say")).to_contain_text("Choose an action")
    assert page.locator(".kcm-time").input_value() == "0"
    page.get_by_role("button", name="Play").click()
    expect(page.locator(".kcm-say")).to_contain_text("You delete a pod")
    expect(page.locator(".kcm-live")).to_contain_text("You delete a pod")
    assert pods(page, "terminating") == 1
    at = page.locator(".kcm-time").input_value()
    page.wait_for_timeout(100)
    assert page.locator(".kcm-time").input_value() == at


def test_every_button_shows_its_run(page: Page) -> None:
    slider, said = page.locator(".kcm-time"), page.locator(".kcm-say")
    for poke in POKES:
        page.locator(".kcm-runs").get_by_role("button", name=poke.title).click()
        assert said.text_content() != poke.last
        slider.press("End")
        assert said.text_content() == poke.last
        assert pods(page, "ready") >= 5


def test_the_slider_goes_step_by_step_and_says_so(page: Page) -> None:
    slider = page.get_by_role("slider", name="Time")
    heard = []
    for _ in range(3):
        slider.press("ArrowRight")
        heard.append(slider.get_attribute("aria-valuetext"))
    assert len(set(heard)) == 3
    slider.press("ArrowLeft")
    assert slider.get_attribute("aria-valuetext") == heard[1]


def test_a_link_leads_to_a_moment(page: Page, address: str) -> None:
    page.get_by_role("button", name="New image").click()
    for _ in range(5):
        page.get_by_role("button", name="One step forward").click()
    link, said = current_url(page), page.locator(".kcm-say").text_content()
    assert re.search(r"#run=rollout&t=[\d.]+$", link)
    page.goto("about:blank")
    page.goto(link)
    assert page.locator(".kcm-say").text_content() == said
    page.goto(f"{address}#run=nonsense&t=-1")
    expect(page.locator(".kcm-stage")).to_be_visible()


def test_a_part_explains_itself_by_mouse_and_by_keyboard(page: Page) -> None:
    for name in page.locator(".kcm-name").all():
        about = name.locator("xpath=following-sibling::div[@class='kcm-about']")
        expect(about).to_be_hidden()
        name.click()
        expect(about).to_be_visible()
        assert len(re.findall(r"\.(?= |$)", about.locator("p").inner_text())) == 2  # sentences
        assert about.get_by_role("link").count() == 1
        page.keyboard.press("Escape")
        expect(about).to_be_hidden()
    page.locator(".kcm-runs button").last.focus()
    page.keyboard.press("Tab")
    expect(page.get_by_text("You declare the desired state")).to_be_visible()
    page.keyboard.press("Tab")
    assert page.evaluate("document.activeElement.tagName") == "A"


def test_a_part_can_be_poked(page: Page) -> None:
    page.get_by_role("button", name="Controller manager").click()
    page.get_by_role("button", name="Crash it").click()
    expect(page.get_by_role("button", name="Crash the manager")).to_have_attribute(
        "aria-pressed", "true"
    )


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_on_a_phone(browser: Browser, address: str, scheme: str) -> None:
    with new_context(browser, viewport={"width": 380, "height": 800}, has_touch=True) as context:
        page = opened(context, f"{address}#run=scale&t=12")
        page.evaluate("(scheme) => (document.documentElement.dataset.theme = scheme)", scheme)
        assert page.evaluate("document.documentElement.scrollWidth") == 380
        stage = page.locator(".kcm-stage").bounding_box()
        nodes = page.locator(".kcm-node").last.bounding_box()
        manager = page.locator('[data-place="manager"]').bounding_box()
        assert stage and nodes and manager
        assert nodes["y"] + nodes["height"] < manager["y"]
        assert nodes["x"] + nodes["width"] <= stage["x"] + stage["width"] + 1
        for button in page.locator(".kcm-runs button, .kcm-bar button").all():
            box = button.bounding_box()
            assert box and box["height"] >= 26 and box["x"] + box["width"] <= 380
        for name in page.locator(".kcm-name").all():
            name.tap()
            about = page.locator("[data-open] > .kcm-about").last.bounding_box()
            assert about and about["x"] >= 0 and about["x"] + about["width"] <= 380
            name.press("Escape")
        assert page.evaluate("window.wrong") is None


def test_print_shows_a_still(page: Page) -> None:
    page.get_by_role("button", name="New image").click()
    page.evaluate("document.documentElement.dataset.theme = 'dark'")
    page.emulate_media(media="print")
    ink = page.locator(".kcm-say").evaluate("(say) => getComputedStyle(say).color")
    assert ink == "rgb(29, 39, 51)"  # paper is white
    expect(page.locator(".kcm-stage")).to_be_visible()
    expect(page.locator(".kcm-message")).to_be_visible()
    expect(page.locator(".kcm-bar")).to_be_hidden()

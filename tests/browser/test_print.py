"""A printed page of the site is complete."""

from io import BytesIO

import pytest
from pypdf import PdfReader

from tests.support.documents import letters

pytestmark = pytest.mark.book

RECORD_COLORS = """() => addEventListener("beforeprint", () => {
  window.printed = {
    theme: document.documentElement.dataset.theme,
    text: getComputedStyle(document.body).color,
    plots: [...document.querySelectorAll(".xtick text")].map((tick) => tick.style.fill),
  };
})"""


# Chapter 9 has no plot near its top, so it has not loaded plotly when printing starts.
@pytest.mark.parametrize("name", ["3_replicaset", "9_make_your_operator_reliable"])
def test_a_dark_page_prints_its_steps_answers_and_plots_in_the_light_theme(watched, name):
    page = watched.page
    page.emulate_media(color_scheme="dark")
    page.goto(f"{watched.origin}book/{name}.html")
    page.evaluate(RECORD_COLORS)
    sheets = [letters(sheet.extract_text()) for sheet in PdfReader(BytesIO(page.pdf())).pages]
    page.locator(".xtitle").first.wait_for()
    content = page.locator(".kcm-steps button, section > details > p, .xtitle")
    folded = page.locator(".kcm-appendix :is(h3, .kcm-line:first-child)")
    assert folded.count() or name != "3_replicaset"
    for text in content.or_(folded).all_text_contents():
        assert letters(text) in "".join(sheets)
    printed = page.evaluate("printed")
    assert printed["theme"] == "light" and set(printed["plots"]) == {printed["text"]}
    assert page.locator("html").get_attribute("data-theme") == "dark"
    watched.check()

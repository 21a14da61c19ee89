"""Sequence diagrams as the browser lays them out."""

from itertools import combinations

import pytest

from kcm_lite.viz.spacetime import Arrow, space_time, steps
from tests.support.browser import new_context
from tests.support.records import RECORDS

pytestmark = pytest.mark.book

BOXES = """() => [...document.querySelectorAll(
    '.annotation-text, .scatterlayer .trace:last-child .point, .ytick text'
)].map((node) => node.getBoundingClientRect().toJSON()).filter((box) => box.width)"""


@pytest.mark.parametrize("width", [340, 800])
def test_labels_fit_and_overlap_nothing(browser, width):
    long = "a label that is much too long for a single line on the screen of a small phone"
    arrows = [*steps(RECORDS), Arrow(1, "user", "user", long)]
    with new_context(browser, viewport={"width": width, "height": 900}) as context:
        tab = context.new_page()
        tab.set_content(space_time(arrows).to_html())
        tab.wait_for_selector(".annotation-text")
        boxes = tab.evaluate(BOXES)
    assert len(boxes) > 2 * len(arrows)
    assert all(box["left"] >= 0 and box["right"] <= width for box in boxes)
    for a, b in combinations(boxes, 2):
        beside = a["right"] <= b["left"] or b["right"] <= a["left"]
        assert beside or a["bottom"] <= b["top"] or b["bottom"] <= a["top"], (a, b)

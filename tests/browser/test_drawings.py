"""The labels of the drawings in book/images are legible. This needs no built site."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page

from tests.support.browser import new_context
from tests.support.tools import ROOT

pytestmark = pytest.mark.book

DRAWINGS = sorted((ROOT / "book/images").glob("*.svg"))
# A reader may lack the drawing's font, and these are the widest of the common fallbacks.
USE_WIDE_FONT = """() => {
  for (const text of document.querySelectorAll("text, tspan")) {
    const isCode = /mono/i.test(getComputedStyle(text).fontFamily);
    text.style.fontFamily = isCode ? "DejaVu Sans Mono, monospace" : "DejaVu Sans, Verdana";
  }
}"""
FIND_PROBLEMS = """() => {
  const overlaps = (a, b) =>
    a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  const contains = (a, b) =>
    a.left <= b.left && b.right <= a.right && a.top <= b.top && b.bottom <= a.bottom;
  const boxOf = (element) => element.getBoundingClientRect();
  const isOpaque = (rect) => {
    const { fill, fillOpacity, opacity } = getComputedStyle(rect);
    return fill.startsWith("rgb(") && fillOpacity === "1" && opacity === "1";
  };

  const rects = [...document.querySelectorAll("rect:not(defs *, pattern *, marker *)")];
  const labels = [...document.querySelectorAll("text")].map((text) => {
    const { x, y, width, height } = boxOf(text);
    const padding = 2; // a line is taller than its letters
    const box = new DOMRect(x, y + padding, width, height - 2 * padding);
    return { name: `"${text.textContent.trim()}"`, box };
  });

  const problems = [];
  for (const [index, { name, box }] of labels.entries()) {
    if (!contains(boxOf(document.documentElement), box)) problems.push(`${name} is cut off`);
    for (const other of labels.slice(index + 1)) {
      if (overlaps(box, other.box)) problems.push(`${name} overlaps ${other.name}`);
    }
    // The label's background hides the borders of earlier rects.
    const background = rects.findLastIndex((rect) => isOpaque(rect) && contains(boxOf(rect), box));
    for (const rect of rects.slice(background + 1)) {
      if (overlaps(boxOf(rect), box) && !contains(boxOf(rect), box)) {
        const corner = `${rect.x.baseVal.value},${rect.y.baseVal.value}`;
        problems.push(`${name} crosses the rect at ${corner}`);
      }
    }
  }
  return problems;
}"""


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    with new_context(browser) as context:
        yield context.new_page()


def problems_of(page: Page, drawing: Path) -> list[str]:
    page.goto(drawing.as_uri())
    assert page.locator("parsererror").all_text_contents() == []
    problems = page.evaluate(FIND_PROBLEMS)
    page.evaluate(USE_WIDE_FONT)
    in_wide_font = [found for found in page.evaluate(FIND_PROBLEMS) if found not in problems]
    return problems + [f"{found} in DejaVu Sans" for found in in_wide_font]


@pytest.mark.parametrize("drawing", DRAWINGS, ids=[path.stem for path in DRAWINGS])
def test_no_label_is_cut_off_or_overlaps(page: Page, drawing: Path) -> None:
    problems = problems_of(page, drawing)
    assert not problems, "\n".join(problems)


def test_each_kind_of_problem_is_found(page: Page, tmp_path: Path) -> None:
    drawing = tmp_path / "crowded.svg"
    drawing.write_text(
        """<svg xmlns="http://www.w3.org/2000/svg" width="200" height="200" font-size="14">
          <text x="180" y="20">at the edge</text>
          <text x="10" y="50">first</text>
          <text x="15" y="55">second</text>
          <rect x="10" y="80" width="30" height="100"/>
          <text x="15" y="100">too long</text>
          <rect x="5" y="130" width="190" height="30"/>
          <text x="15" y="150">on its own box</text>
        </svg>""",
        encoding="utf-8",
    )
    assert problems_of(page, drawing) == [
        '"at the edge" is cut off',
        '"first" overlaps "second"',
        '"too long" crosses the rect at 10,80',
    ]

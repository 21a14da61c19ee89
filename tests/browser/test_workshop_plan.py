"""A teacher follows the links of *Teach a workshop*, also on a phone."""

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.book

PLAN = "book/guides/teach_a_workshop.html"


def test_the_questions_fit_a_phone_and_the_answers_are_folded(watched):
    page = watched.page
    page.set_viewport_size({"width": 360, "height": 740})
    watched.open(PLAN)
    questions = page.locator("#the-plan p:has(> strong:text-matches('^Ask'))").all()
    answers = page.locator("#the-plan details p").all()
    assert len(questions) == len(answers) > 0
    for question, answer in zip(questions, answers, strict=True):
        box = question.bounding_box()
        assert box["x"] + box["width"] <= 360 and answer.is_hidden()
    watched.check()


@pytest.mark.parametrize(
    ("link", "target"),
    [("write WorkQueue.add", ".kcm-blank"), ("the Lease", "img[src*='startup_lease']")],
)
def test_a_link_lands_on_its_blank_or_drawing(watched, link, target):
    watched.open(PLAN)
    watched.page.get_by_role("link", name=link, exact=True).click()
    expect(watched.page.locator(target)).to_be_in_viewport(ratio=0.9)
    watched.check()

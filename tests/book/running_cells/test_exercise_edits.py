"""An exercise expects the book's results, so its feedback names the edits that an answer uses."""

import pytest

from tests.support.definitions import (
    replaced,
    with_value,
)
from tests.support.on_site import run

pytestmark = pytest.mark.slow

SOLUTION = """\
def answer(limit, seconds):
    return (limit + 1) * seconds + sum(job_backoff(n + 1) for n in range(limit))
check("mini.time_to_fail", answer)"""
NAMED = "uses BACKOFF_BASE from <chapter 4, cell job-backoff-settings>"
SETTINGS = with_value("BACKOFF_BASE", 3).draft()["job-backoff-settings"]


def feedback(answer, settings):
    drafts = {"job-exercise-time": answer, "job-backoff-settings": settings}
    return " ".join(run("job-exercise-time", **drafts)["text"].split())


def test_the_feedback_names_only_the_edit_that_the_answer_uses():
    text = feedback(SOLUTION, f"{SETTINGS}\nMINE = 1")
    assert NAMED in text and text.count("Your function uses") == 1


def test_a_wrong_answer_is_not_blamed_on_an_edit_that_it_does_not_use():
    answer = replaced(SOLUTION, "job_backoff(n + 1)", "10")
    text = feedback(answer, SETTINGS)
    assert text.startswith("Not yet") and "Your function uses" not in text

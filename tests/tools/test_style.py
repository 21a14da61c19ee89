"""Each static check finds its mistake, and gives a remedy. make style runs them on the book."""

import json
from dataclasses import replace

import pytest

from kcm_book.style import contents, first_part, house, images, names, second_part
from kcm_book.style.book import read_book
from kcm_lite.mini.job import BACKOFF_BASE
from tests.support.definitions import replaced
from tests.support.notebooks import ROOT

pytestmark = pytest.mark.slow

JOB = "book/4_job.ipynb"
LESSON = "book/kubernetes/11_job_in_depth.ipynb"
LESSON_WITHOUT_OUTPUTS = "book/kubernetes/12_job_policies.ipynb"
GLOSSARY = "book/reference/glossary.md"
SCRATCH = "# Write your code here."


@pytest.fixture(scope="module")
def book():
    return read_book(ROOT)


@pytest.mark.parametrize(
    ("group", "name", "old", "new", "remedy"),
    [
        (house, JOB, "# 4. Job", "# Deployment", "same title"),
        (house, JOB, "# 4. Job", "# 4. Tasks", "words of the file's name"),
        (house, JOB, "<!-- launch-links -->", "", "copy <!-- launch-links -->"),
        (house, JOB, " minutes", " hours", "reading time"),
        (house, JOB, "<!-- save-work -->", "It costs $5.", "backticks"),
        (house, JOB, "<!-- save-work -->", "[next](5_deployment)", "with its suffix"),
        (house, JOB, "<!-- save-work -->", "", "end the chapter"),
        (house, JOB, SCRATCH, "'Text'", "make it a comment"),
        (house, JOB, SCRATCH, "line = 'black'", "PALETTE"),
        (house, JOB, SCRATCH, "captioned(figure)", "full sentence"),
        (house, JOB, '["scratch"]', '["opening"]', "only one figure"),
        (house, LESSON, "Prerequisites:", "Prerequisites: [A](22_cronjob.ipynb),", "comes later"),
        (house, LESSON_WITHOUT_OUTPUTS, '"outputs": []', '"outputs": [{}]', "make export"),
        (house, GLOSSARY, "kcm-jupyter", "other", "cannot show"),
        (house, GLOSSARY, "{glossary}\\n", "{glossary}\\nzz\\n\\n", "sort the terms"),
        (house, GLOSSARY, " See [", " [", "one indented line"),
        (first_part, JOB, '"job-scratch"', '"startup-scratch"', "same ID"),
        (first_part, JOB, SCRATCH, "#| export mini.job\\nkey_of = 1", "another name"),
        (first_part, JOB, SCRATCH, "#| export mini.owners\\nA = 1", "another module"),
        (first_part, JOB, SCRATCH, "#| export mini.job\\nfrom .website import A", "no website.py"),
        (first_part, JOB, SCRATCH, f"#| export mini.job\\n{BACKOFF_BASE = }", "this copy"),
        (first_part, JOB, SCRATCH, "#| answer mini.job new", "no checker"),
        (first_part, JOB, SCRATCH, "import pandas", "#job-scratch: it needs pandas"),
        (first_part, JOB, '"setup"', '"other"', "tag setup"),
        (second_part, LESSON, "enable_live_cells()", "", "call enable_live_cells"),
        (second_part, LESSON, '"export_order"', '"other"', "to export_order"),
        (second_part, LESSON, '"needs-kernel"', '"other"', "#lab: it needs pandas"),
        (second_part, LESSON, "cluster = start_job(SLOW", "start_job(SLOW", "variable cluster"),
        (second_part, LESSON, "HeadingCollapsed", "", "collapse it"),
        (second_part, LESSON, "#| export ", "#| export other.", "go_names.toml"),
        (second_part, second_part.OVERVIEW, "22_cronjob", "other", "as _toc.yml does"),
        (second_part, second_part.OVERVIEW, "### ", "### Renamed ", "as _toc.yml does"),
        (house, JOB, "## Completions", "### Completions", "skips a level"),
        (images, LESSON, "<!-- launch-links -->", "![a](images/a.svg)", "a.svg is missing"),
        (images, JOB, "<!-- save-work -->", "![a](../a.png)", "downloads would lack"),
        (images, JOB, "<!-- save-work -->", "<img src='images/a.png'>", "downloads would lack"),
        (contents, LESSON, '"live"', '"other"', "readers have drafts"),
    ],
)
def test_a_mistake_in_a_page_is_named(book, group, name, old, new, remedy):
    page = book.pages[name]
    edited = replace(page, notebook=json.loads(replaced(json.dumps(page.notebook), old, new)))
    others = book.pages
    if name == second_part.OVERVIEW:  # the map needs only the names of the other pages
        others = {key: replace(other, notebook={"cells": []}) for key, other in others.items()}
    elif group in (house, images, second_part) and remedy != "same title":
        others = {}  # which is faster
    problems = group.check(replace(book, pages=others | {name: edited}))
    assert any(remedy in problem for problem in problems)  # the later checks need not run


def test_mistakes_in_the_table_of_contents_are_named(book):
    toc = [*reversed(book.toc), "book/index", "book/nothing"]
    problems = "\n".join(
        contents.check(replace(book, toc=toc, moved={"book/4_job": "book/nothing"}))
    )
    for remedy in "twice", "no page book/nothing", "their numbers", "new address", "that exists":
        assert remedy in problems
    assert "kcm_moved in _config.yml: book/4_job is a page again" in problems


def test_a_renamed_function_names_its_row(book, monkeypatch):
    monkeypatch.delattr("kcm_lite.mini.job.retry_at")
    rows = list(names.check(book))
    assert rows and all(row.startswith(names.TABLE) for row in rows)

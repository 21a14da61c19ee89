"""The panel, saving and loading count the same edits, and the site agrees with Python."""

import json
import random
from dataclasses import replace

import pytest

from kcm_lite.workbook.edits import header
from kcm_lite.workbook.modules import answer_in
from kcm_lite.workbook.shapes import is_same_code
from tests.support.blanks import BLANKS, book_answer
from tests.support.saved_work import CELLS, draft, text_of
from tests.support.small_chapters import released_source

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("base", "code", "is_edit"),
    [
        ("a = f(1, 'b')", '\na=f(\n  1,\n  "b",\n)  \n\n', False),
        ('def f():\n    """A b."""', 'def f():\n    """A\n\n    b.\n    """\n    ', False),
        ("a = 1  # one", "# one\na = \\\n  1", False),
        ("a = 1  # one", "a = 1  # two", True),
        ('a = """b\nc"""', 'a = """b\n\nc"""', True),
        ("a = '# b'", "a = '#b'", True),
        ("a = (b)", "a = (b,)", True),
        ("a == b", "a = = b", True),
        ("if a:\n    b\n    c", "if a:\n    b\nc", True),
        ("a = 1", "a =\u00a01", True),
    ],
)
def test_only_more_than_layout_is_an_edit(site, base, code, is_edit):
    assert site.is_edit({"code": code, "base": base}) == is_edit != is_same_code(base, code)


def test_no_key_that_changes_the_code_is_taken_for_layout(site):
    rng = random.Random(0)
    layouts = 0
    for cell in (cell for cell in CELLS.values() if cell.module):
        base = draft(cell.id)["base"]
        for _ in range(5):
            start = rng.randrange(len(base))
            code = base[:start] + rng.choice("\n ,'#") + base[start + rng.randrange(2) :]
            if not site.is_edit({"code": code, "base": base}):
                layouts += 1
                assert is_same_code(base, code)
    assert layouts > 10


def test_the_panel_and_saving_and_loading_have_one_count(site, tmp_path):
    for cell_id in "deletion-rank", "your-sync", "job-scratch", "job-works", "your-queue-add":
        site.write(cell_id, draft(cell_id, "\n"))
    for cell_id in "slow-start", "your-slow-start", "your-rolling-update", "new-pod":
        site.write(cell_id, draft(cell_id))
    for cell_id in "job-works", "your-queue-add", "your-rolling-update", "new-pod":
        site.set_reset(cell_id, True)
    assert site.unsaved() == site.count() == 3 and site.left_out() == 1
    saved = json.loads(site.files()["files"]["3_replicaset.ipynb"])
    assert text_of(saved, "deletion-rank") == CELLS["deletion-rank"].source + "\n"

    site.save(path := tmp_path / "work.zip")
    site.clear()
    site.write("slow-start", draft("slow-start"))
    report = site.load(path)
    assert report["count"] == 3 and len(report["taken"]) == 2


@pytest.mark.parametrize(
    ("saves_before", "saves_after", "unsaved"),
    [(True, False, 0), (False, False, 1), (True, True, 1)],
)
def test_an_undone_load_restores_the_count(site, tmp_path, saves_before, saves_after, unsaved):
    site.write("new-pod", draft("new-pod", "\n# Theirs"))
    path = site.save(tmp_path / "work.zip")
    site.clear()
    site.write("new-pod", draft("new-pod"))
    if saves_before:
        site.mark_saved()
    site.load(path)
    if saves_after:  # the newest file then lacks the first text
        site.mark_saved()
    site.reload()
    site.undo_load()
    assert site.drafts()["new-pod"]["code"] == draft("new-pod")["code"]
    assert site.unsaved() == unsaved


def test_another_layout_of_an_earlier_edition_does_not_hold_back_a_chapter(site):
    base = released_source("slow-start")
    site.write("slow-start", {"code": f"{base}\n", "base": base})
    assert site.files()["warnings"] == [] and site.count() == 0


def test_a_notebook_with_an_unused_answer_says_which_version_it_uses(site):
    site.write("your-slow-start", draft("your-slow-start") | {"reset": True})
    (warning,) = site.files(3)["warnings"]
    assert warning.startswith("3_replicaset.ipynb uses the book's version of create_pods")


@pytest.mark.parametrize("name", BLANKS)
def test_the_page_calls_a_draft_an_answer_only_if_the_package_has_it(site, name):
    blank = BLANKS[name]
    base = draft(blank.id)["base"]
    for code in "", f"{base}\n# Later", f"import math\n{base}", f"{base}\n    1", book_answer(name):
        answer = answer_in(replace(blank, source=header(blank) + code))
        assert site.is_answer({"code": code, "base": base}) == bool(answer)

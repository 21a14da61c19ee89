"""The plan of *Teach a workshop* follows the chapters."""

import shutil

import pytest

from kcm_book.export import workshop
from tests.support.tools import ROOT

PAGE = "guides/teach_a_workshop.md"
RETRIES = "retries (backoffLimit)"


@pytest.fixture
def book(tmp_path):
    (tmp_path / "guides").mkdir()
    for path in [*ROOT.glob("book/[1-7]_*.ipynb"), workshop.PAGE]:
        shutil.copy(path, tmp_path / path.relative_to(ROOT / "book"))
    return tmp_path


def change(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def minutes(book):
    rows = workshop.ROW.findall((book / PAGE).read_text("utf-8"))
    return {part.removeprefix("[").partition("](")[0]: int(time) for part, time in rows}


def test_the_table_is_current_and_covers_the_six_chapters_and_the_export(book):
    assert workshop.run(check=True, page=book / PAGE) == 0
    text, times = (book / PAGE).read_text("utf-8"), minutes(book)
    assert {link[3] for link, _ in workshop.LINK.findall(text)} == set("1234567")
    planned = sum(times[title] for title, _ in workshop.PART.findall(text))
    assert planned == times[workshop.PLANNED] <= 85
    assert planned + times["Setup"] + times["Break"] == times[workshop.TOTAL] <= 120
    assert times["12. Export"] == 10


@pytest.mark.parametrize(
    ("file", "old", "new", "message"),
    [
        ("3_replicaset.ipynb", '"replicaset-batches"', '"other"', "no cell replicaset-batches"),
        ("4_job.ipynb", RETRIES, "retries", f"must have {RETRIES!r}"),
        ("6_expectations.ipynb", "step_through(", "other(", "has no player"),
        ("4_job.ipynb", "images/job_completions", "other", "has no drawing"),
        ("1_startup.ipynb", "run_for(9)", "run_for(8)", "must have 'run_for(9)'"),
        ("1_startup.ipynb", "another 10 to", "another 11 to", "cut it to 85"),
        (PAGE, "- Player:", "- Film:", "one of: Drawing, Player"),
    ],
)
def test_a_change_that_needs_an_author_fails(book, capsys, file, old, new, message):
    change(book / file, old, new)
    assert workshop.run(check=False, page=book / PAGE) == 1
    assert message in capsys.readouterr().out


def test_a_shorter_part_outdates_its_row_and_the_sums(book):
    before = minutes(book)
    change(book / PAGE, "- Drawing: [completions", "Skip [completions")
    assert workshop.run(check=True, page=book / PAGE) == 1 and minutes(book) == before
    assert workshop.run(check=False, page=book / PAGE) == 0
    shorter = {row: before[row] - 2 for row in ("9. Job", workshop.PLANNED, workshop.TOTAL)}
    assert minutes(book) == before | shorter

"""The table of *Teach a workshop* follows the chapters."""

import re
import shutil

import pytest

from kcm_book.export import workshop
from tests.support.tools import ROOT

PAGE = "guides/teach_a_workshop.md"
CAP = "longest retry delay (cap)"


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
    return [int(row["minutes"]) for row in workshop.ROW.finditer((book / PAGE).read_text("utf-8"))]


def test_the_table_is_current_and_covers_the_six_chapters_and_the_export(book):
    assert workshop.run(check=True, page=book / PAGE) == 0
    table = (book / PAGE).read_text("utf-8").split("\n| --- ")[1].partition("\n\n")[0]
    assert set(re.findall(r"\.\./(\d)_", table)) == set("1234567")
    *rows, total = minutes(book)
    assert len(rows) + 1 == table.count("\n") and min(rows) > 0 and total == sum(rows)


@pytest.mark.parametrize(
    ("chapter", "old", "new", "message"),
    [
        ("3_replicaset", "## Slow start", "## Batches", "no section #slow-start"),
        ("1_startup", CAP, "cap", f"lack {CAP!r}"),
        ("4_job", "step_through(", "other(", "lack 'The step player'"),
        ("1_startup", "WorkQueue.add", "WorkQueue.put", "lack 'WorkQueue.add'"),
        ("1_startup", "another 10 to", "another 90 to", "cut it to 120"),
    ],
)
def test_a_change_that_needs_an_author_fails(book, capsys, chapter, old, new, message):
    change(book / f"{chapter}.ipynb", old, new)
    assert workshop.run(check=False, page=book / PAGE) == 1
    assert message in capsys.readouterr().out


def test_a_longer_section_outdates_its_row_and_the_total(book):
    before = minutes(book)
    change(
        book / "1_startup.ipynb", "This command calls no", "word " * 400 + "This command calls no"
    )
    assert workshop.run(check=True, page=book / PAGE) == 1 and minutes(book) == before
    assert workshop.run(check=False, page=book / PAGE) == 0
    assert minutes(book) == [before[0] + 2, *before[1:-1], before[-1] + 2]

"""Reading cells, assembling them into modules, and applying a reader's edits."""

import re

import pytest

from kcm_lite.workbook.cells import Cell, CellError, read_cells
from kcm_lite.workbook.edits import edited_cells, lost_edits, with_drafts
from kcm_lite.workbook.modules import assemble
from tests.support.small_chapters import BOOK, exported, save


def source_of(*texts):
    return assemble(exported(str(i), text) for i, text in enumerate(texts))["pods"].source()


def test_cells_are_read_in_order_and_a_damaged_notebook_is_named(tmp_path):
    save(tmp_path, BOOK)
    assert read_cells(tmp_path) == BOOK
    (tmp_path / "4_job.ipynb").write_text("{")
    with pytest.raises(CellError, match=r"4_job\.ipynb is not a valid notebook"):
        read_cells(tmp_path)


def test_cell_ids_are_unique_in_the_first_part():
    ids = [cell.id for cell in read_cells()]
    assert sorted(ids) == sorted(set(ids))


def test_a_replacement_takes_the_old_place_after_the_statements_that_it_needs():
    source = source_of("A = 1\nB = A + 1", "STEP = 5\n# Why\nA = STEP")
    assert source == "STEP = 5\n# Why\nA = STEP\n\nB = A + 1\n"


def test_imports_are_merged_and_leave_with_their_last_use():
    source = source_of(
        '"""Doc."""\nimport time\nfrom .a import y\nA = time.time\nB = y',
        "from .a import x\nimport os\nA = os, x",
    )
    assert source.startswith('"""Doc."""\n\nimport os\n\nfrom .a import x, y\n\nA = os, x\n')


@pytest.mark.parametrize("line", ["def f(:", "await f()", "a = 1; b = 2"])
def test_code_that_a_module_cannot_have_is_rejected_with_its_place(line):
    with pytest.raises(SyntaxError) as error:
        source_of("A = 1", f"B = 1\n{line}")
    assert (error.value.filename, error.value.lineno) == ("<chapter 1, cell 1>", 3)


def test_a_cell_of_comments_makes_no_module():
    assert assemble([exported("own", "# Write your controller here.")]) == {}


def test_a_draft_keeps_the_hidden_lines_of_its_cell():
    book = [exported("a", "\nA = 1"), Cell(1, "b", "#| export mini.pods"), Cell(1, "c", "A")]
    cells = with_drafts(book, {"a": "A = 2", "b": "B = 2", "c": "B", "removed": "C"})
    directive = "#| export mini.pods\n"
    assert [c.source for c in cells] == [f"{directive}\nA = 2", f"{directive}B = 2", "B"]
    assert edited_cells(book, cells) == cells[:2]


def test_only_an_edit_to_a_replaced_definition_is_lost():
    book = [exported("a", "A = 1\nB = 1"), exported("b", "A = 2")]
    assert lost_edits(book, with_drafts(book, {"a": "A = 1\nB = 9", "b": "A = 9"})) == []
    ((old, new),) = lost_edits(book, with_drafts(book, {"a": "A = 9\nB = 1"}))
    assert (old.text, new.cell.id) == ("A = 9", "b")


FIRST = "def f(a):\n    x = 1\n    y = g(20)\n    return x"
SECOND = "def f(a, b):\n    x = 1\n    z = 5\n    y = g(20, b)\n    return x"


@pytest.mark.parametrize(
    ("first", "second", "is_lost"),
    [
        (("x = 1", "x = 2"), ("x = 1", "x = 2"), False),
        (("g(20", "g(50"), ("g(20", "g(50"), False),  # the book has rewritten that line
        (("x = 1", "x = 1\n    w = 1"), ("z = 5", "z = 5\n    w = 1"), False),
        (("x = 1", "x = 2"), ("x = 1", "x = 3"), True),
        (("g(20", "g(50"), ("z = 5", "z = 6"), True),
        (("g(20", "g(50"), ("", ""), True),
        (("x = 1", "x = 1\n    x = 1"), ("", ""), True),
        (("    x = 1\n", ""), ("", ""), True),
    ],
)
def test_an_edit_is_not_lost_if_the_later_version_repeats_it(first, second, is_lost):
    book = [exported("a", FIRST), exported("b", SECOND)]
    drafts = {"a": FIRST.replace(*first), "b": SECOND.replace(*second)}
    assert bool(lost_edits(book, with_drafts(book, drafts))) == is_lost


def test_an_edit_is_not_lost_if_only_the_final_version_repeats_it():
    book = [exported("a", FIRST), exported("b", SECOND), exported("c", f"{SECOND} + 1")]
    drafts = {"a": FIRST.replace("20", "50"), "c": f"{SECOND} + 1".replace("20", "50")}
    assert lost_edits(book, with_drafts(book, drafts)) == []


def test_the_notebook_package_has_every_name_that_the_chapters_import():
    imports = [
        statement
        for cell in read_cells()
        for statement in re.findall(
            r"^from kcm_lite\.notebook import (?:\([^)]*\)|.*)", cell.source, re.MULTILINE
        )
    ]
    assert imports
    exec("\n".join(imports), {})

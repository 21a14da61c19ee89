"""One action takes an edit to the later versions of its definition, or says where it cannot."""

import ast
import random
import re
from collections import Counter
from dataclasses import replace

import pytest

from kcm_book.pages.marks import replaced_text
from kcm_lite.notebook.chapter import pasting
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import library
from kcm_lite.notebook.package import toolkit
from kcm_lite.notebook.updates import trial
from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.edits import header, lost_edits, replacements, with_drafts
from kcm_lite.workbook.later_versions import repeat
from kcm_lite.workbook.modules import assemble
from tests.support import recorded_book
from tests.support.blanks import book_answer
from tests.support.definitions import (
    replaced,
)
from tests.support.informer_edits import INFORMER_EDITS, informer_drafts
from tests.support.on_site import run
from tests.support.recorded_book import BOOK, TEXTS
from tests.support.small_chapters import exported
from tests.support.trials import evenly_spaced, trials


@pytest.fixture
def recorded_book_is_current(monkeypatch):
    recorded_book.make_current(monkeypatch)


def repeated(book, cells, cell_id, earlier=()):
    """Return the cells after a repeat, and the IDs of those that need the reader's hand."""
    (edited,) = (cell for cell in cells if cell.id == cell_id)
    result = repeat(book, cells, edited, [header(edited) + text for text in earlier])
    after = [replace(cell, source=result.texts.get(cell, cell.source)) for cell in cells]
    return after, [each.version.cell.id for each in result.by_hand]


def edits_of(definition, rng):
    """Yield versions of a definition's cell with one line that has the word MINE."""
    lines = definition.cell.source.split("\n")
    simple = (ast.Assign, ast.AnnAssign, ast.Return, ast.Expr, ast.Raise, ast.AugAssign)
    statements = [node for node in ast.walk(definition.node) if isinstance(node, simple)]
    for node in rng.sample(statements, min(len(statements), trials(1, full=3))):
        end = node.end_lineno
        yield "\n".join([*lines[: end - 1], f"{lines[end - 1]}  # MINE", *lines[end:]])
    assignments = [
        node
        for node in statements
        if isinstance(node, ast.Assign)
        and isinstance(node.targets[0], ast.Name)
        and node.col_offset
    ]
    for node in rng.sample(assignments, min(len(assignments), trials(1, full=3))):
        line = f'{" " * node.col_offset}print("MINE", type({node.targets[0].id}))'
        yield "\n".join([*lines[: node.end_lineno], line, *lines[node.end_lineno :]])


@pytest.mark.slow
def test_the_download_has_each_edit_or_the_reader_is_told_which_cell_needs_it():
    current = read_cells()
    rng = random.Random(1)
    counts = Counter()
    to_run = []
    for old, _ in replacements(current):
        book = [cell for cell in current if cell.module == old.cell.module]
        for source in edits_of(old, rng):
            cells = [replace(cell, source=source) if cell == old.cell else cell for cell in book]
            ((_, downloaded),) = lost_edits(book, cells)
            after, by_hand = repeated(book, cells, old.cell.id)
            copies = assemble(after)[old.cell.module].source().count("MINE")
            assert copies == (0 if downloaded.cell.id in by_hand else 1), source
            assert bool(lost_edits(book, after)) == (not copies), source
            assert all(cell in book for cell in after if cell.id in by_hand)
            assert repeated(book, after, old.cell.id)[0] == after
            counts["in the download" if copies else "by hand"] += 1
            if copies and "print" in source:
                to_run.append({cell.id: cell for cell in after})
    print(dict(counts), "of which", len(to_run), "log a variable")
    assert counts["in the download"] and counts["by hand"] and to_run
    for changed in evenly_spaced(to_run, usual=4):
        cells = tuple(changed.get(cell.id, cell) for cell in current if cell.module)
        assert trial.failure(cells, toolkit.FOLDER) == ""


FIRST = "def f(a):\n    x = 1\n    y = g(20)\n    z = 3\n    return x"
SECOND = "def f(a):\n    x = 1\n    y = g(20, a)\n    z = 3\n    return x"
THIRD = "K = 0\n\n\n# Why\ndef f(a):\n    x = 1\n    y = g(20)\n    z = 3\n    return x + K"
SMALL = [exported("a", FIRST), exported("b", SECOND), exported("c", THIRD)]


def logged(text, word):
    return text.replace("x = 1", f"x = 1\n    print({word!r}, x)")


def test_a_cell_that_conflicts_is_unchanged_and_the_others_get_the_edit():
    cells = with_drafts(SMALL, {"a": FIRST.replace("20", "50")})
    result = repeat(SMALL, cells, cells[0])
    assert result.texts == {SMALL[2]: SMALL[2].source.replace("20", "50")}
    (by_hand,) = result.by_hand
    assert by_hand.version.cell.id == "b"
    assert by_hand.lines == "     x = 1\n-    y = g(20)\n+    y = g(50)\n     z = 3"


def test_the_readers_own_edit_to_a_later_version_stays():
    own = THIRD.replace("z = 3", "z = 4")
    after, by_hand = repeated(SMALL, with_drafts(SMALL, {"a": logged(FIRST, "a"), "c": own}), "a")
    assert after[2].source.endswith(logged(own, "a")) and not by_hand


@pytest.mark.parametrize(
    "change",
    [
        lambda text: logged(text, "new"),
        lambda text: logged(logged(text, "old"), "new"),
        lambda text: text.replace("z = 3", "z = 4"),
        lambda text: text,
    ],
    ids=["reworded", "extended", "another edit", "withdrawn"],
)
def test_a_changed_edit_takes_the_place_of_the_one_that_was_repeated(change):
    first = logged(FIRST, "old")
    cells = repeated(SMALL, with_drafts(SMALL, {"a": first}), "a")[0]
    cells = with_drafts(cells, {"a": change(FIRST)})
    after, by_hand = repeated(SMALL, cells, "a", [logged(FIRST, "never repeated"), "(", first])
    assert after == with_drafts(cells, {"b": change(SECOND), "c": change(THIRD)}) and not by_hand


def test_without_the_earlier_text_a_reworded_line_is_not_added_beside_the_old_one():
    cells = with_drafts(SMALL, {"a": logged(FIRST, "new"), "c": logged(THIRD, "old")})
    after, by_hand = repeated(SMALL, cells, "a")
    assert by_hand == ["c"] and after[2] == cells[2]


@pytest.mark.parametrize(
    "later",
    [
        "def f(a):\n    w = 1\n    y = g(20)\n    z = 3\n    return w",
        "def f(a):\n    y = g(20)\n    z = 3\n    x = 1\n    return x",
    ],
    ids=["renamed", "assigned later"],
)
def test_a_line_is_not_placed_where_its_variable_is_undefined(later):
    book = [exported("a", FIRST), exported("b", later)]
    cells = with_drafts(book, {"a": FIRST.replace("g(20)", "g(20)\n    print(x)")})
    assert repeated(book, cells, "a") == (cells, ["b"])


def test_a_variable_is_not_renamed_where_the_later_version_has_another_use_of_it():
    book = [exported("a", FIRST), exported("b", FIRST.replace("z = 3", "z = x"))]
    cells = with_drafts(book, {"a": FIRST.replace("x", "w")})
    assert repeated(book, cells, "a") == (cells, ["b"])


def test_deleting_a_line_that_the_later_version_has_reworded_needs_the_readers_hand():
    cells = with_drafts(SMALL[:2], {"a": FIRST.replace("    y = g(20)\n", "")})
    assert repeated(SMALL, cells, "a") == (cells, ["b"])
    assert not lost_edits(SMALL, with_drafts(cells, {"b": SECOND.replace("y = g(20, a)", "")}))


def test_a_return_elsewhere_in_the_later_version_is_not_taken_for_the_readers():
    book = [SMALL[0], exported("b", FIRST.replace("x = 1", "if a:\n        return\n    x = 1"))]
    cells = with_drafts(book, {"a": FIRST.replace("z = 3", "z = 3\n    return")})
    assert lost_edits(book, cells)
    assert repeated(book, cells, "a")[0][1].source.endswith("z = 3\n    return\n    return x")


def test_an_answer_is_named_as_the_downloaded_version_and_is_never_changed():
    edit = replaced(TEXTS["first-count"], "async def count_pods", "# MINE\nasync def count_pods")
    answer = book_answer(4, BOOK)
    cells = with_drafts(BOOK, {"first-count": edit, "your-three-writes": answer})
    assert [new.cell.id for _, new in lost_edits(BOOK, cells)] == ["your-three-writes"]
    after, by_hand = repeated(BOOK, cells, "first-count")
    assert by_hand == ["your-three-writes"]
    assert [cell for cell in after if cell.target] == [cell for cell in cells if cell.target]
    assert not lost_edits(BOOK, with_drafts(after, {"your-three-writes": f"# MINE\n{answer}"}))


@pytest.mark.parametrize(("first", "last", "arrives"), INFORMER_EDITS)
def test_a_new_line_counts_only_in_the_helper_that_has_its_neighbors(first, last, arrives):
    book = [cell for cell in BOOK if cell.module == "informer"]
    cells = with_drafts(book, informer_drafts(first, last))
    (edited,) = (cell for cell in cells if cell.id == "informer")
    result = repeat(book, cells, edited)
    assert bool(lost_edits(book, cells)) == bool(result.lacking) == (not arrives)
    assert not result.doubtful


@pytest.mark.parametrize(
    ("cell_id", "line", "sentence"),
    [
        ("informer", "await list_all(", "The most similar lines are in refill."),
        ("informer", "log_failure(", ""),
        # One of the last version's helpers has a loop like this one, but for another purpose.
        ("first-manager", "in informers.items():", ""),
    ],
)
def test_the_lines_to_place_name_the_helper_that_has_their_neighbors(cell_id, line, sentence):
    edit = re.sub(f"(?m)^.*{re.escape(line)}.*", r"\g<0>\n            print()", TEXTS[cell_id])
    cells = with_drafts(BOOK, {cell_id: edit})
    (edited,) = (cell for cell in cells if cell.id == cell_id)
    lines = repeat(BOOK, cells, edited).by_hand[-1].lines
    assert re.match(r"(The .*)?", lines)[0] == sentence
    assert "+            print()" in lines


ACTIVE = "    active = sorted(filter(is_active, pods), key=deletion_rank)\n"


def on_site(line, **drafts):
    edit = replaced(TEXTS["job-waits"], ACTIVE, f"{ACTIVE}    {line}\n")
    return run("job-waits", old={"repeat": []}, **{"job-waits": edit}, **drafts)


@pytest.mark.usefixtures("recorded_book_is_current")
def test_the_site_gets_ordinary_drafts():
    result = on_site("print(len(active))")["repeated"]
    assert list(result["drafts"]) == result["versions"] == ["job-stops", "track-again"]
    assert (result["byHand"], result["error"]) == ([], "")
    assert result["drafts"]["track-again"] == {
        "code": replaced(TEXTS["track-again"], ACTIVE, f"{ACTIVE}    print(len(active))\n"),
        "base": TEXTS["track-again"],
    }


@pytest.mark.usefixtures("recorded_book_is_current")
def test_a_download_warns_only_if_the_edit_cannot_be_there_in_other_words(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(library, "build", bytes)
    first = replaced(TEXTS["first-replica-set-sync"], "pods[desired:]", "pods[desired:][:1]")
    drafts = {"first-replica-set-sync": first}
    output = run("closing-download", **drafts)
    assert "Warning: your edit to manage_replicas" in output["text"] and output["certain"]
    drafts["manage-replicas"] = replaced(TEXTS["manage-replicas"], "[:count]", "[:1]")
    output = run("closing-download", **drafts)
    assert "Warning" not in output["text"] and not output["certain"]
    assert "your other version, from <chapter 3, cell manage-replicas>" in " ".join(
        output["text"].split()
    )


@pytest.mark.parametrize(
    ("own", "is_doubtful"),
    [(SECOND, False), (logged(SECOND, "a"), False), (SECOND.replace("20", "5 * 10"), True)],
    ids=["unedited", "only a part of this edit", "other words"],
)
def test_a_conflict_is_doubtful_if_the_download_has_other_edits(own, is_doubtful):
    cells = with_drafts(SMALL[:2], {"a": logged(FIRST, "a").replace("20", "50"), "b": own})
    result = repeat(SMALL, cells, cells[0])
    assert result.lacking and bool(result.doubtful) == is_doubtful


@pytest.mark.usefixtures("recorded_book_is_current")
def test_jupyter_names_the_section_and_a_line_that_only_that_cell_has(tmp_path, capsys):
    folder = recorded_book.notebooks(tmp_path, "4_job.ipynb")
    edit = replaced(TEXTS["first-job-sync"], ACTIVE, f"{ACTIVE}    print(active)\n")
    cells = with_drafts(BOOK, {"first-job-sync": edit})
    (edited,) = (cell for cell in cells if cell.id == "first-job-sync")
    pasting.offer_paste(BOOK, cells, edited, [], Folder(folder), lambda cell: True)
    output = capsys.readouterr().out
    heading = re.search("manage_job in 4_job.ipynb \\(section “(.+)”", output)[1]
    assert f"## {heading}" in (folder / "4_job.ipynb").read_text() and "<chapter" not in output
    line = re.search("search for: (.+)", output)[1]
    assert [cell.id for cell in BOOK if cell.chapter == 4 and line in cell.source] == [
        "track-again"
    ]


@pytest.mark.usefixtures("recorded_book_is_current")
def test_the_site_names_the_cell_that_does_not_load():
    error = on_site("print(actives)")["repeated"]["error"]
    assert "does not load at <chapter 4, cell job-stops>" in error and "'actives'" in error
    assert "cell track-again>" in on_site("pass", **{"track-again": "("})["traceback"]


def test_only_changes_to_code_are_marked():
    old = 'import math\n\n\ndef f():\n    """Old."""\n    return math.pi'
    new = (
        'import math\nimport os\n\n\ndef f():\n    """New.\n\n    Long.\n    """\n    return os.sep'
    )
    cells = [exported("a", old), exported("b", new)]
    marked = set(new.split("\n")) - set(replaced_text(cells, cells[1]).split("\n"))
    assert marked == {"import os", "    return os.sep"}
    assert replaced_text(cells, cells[0]) == ""

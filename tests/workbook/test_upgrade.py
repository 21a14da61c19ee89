"""Edits that readers made to the released chapters survive the book's later changes."""

import json
import random
from dataclasses import replace

import pytest

from kcm_lite._workbook.cells import CHAPTERS, FOLDER, FORMAT, Cell, read_cells, read_notebook
from kcm_lite._workbook.edits import edited_cells, header, replacements, with_drafts
from kcm_lite._workbook.modules import assemble, parse
from kcm_lite._workbook.upgrade import upgrade
from kcm_lite._workbook.upgrade.merge import merge
from kcm_lite._workbook.upgrade.moved import MOVED
from kcm_lite._workbook.upgrade.notebooks import EARLIER_FORMATS, FIRST_TEXTS, released_cells
from kcm_lite._workbook.upgrade.operator import with_released_operator
from kcm_lite._workbook.workbook import Draft, Workbook
from kcm_lite.notebook import download_manager
from kcm_lite.notebook._chapters import folder, package
from tests.support.tools import ROOT
from tests.workbook.support import released_notebooks, released_source

BOOK = read_cells()
CURRENT = {cell.id: cell for cell in BOOK}
CHANGED = [
    (version, cell.id)
    for version in EARLIER_FORMATS
    for cell in released_cells(version).values()
    if cell.source != CURRENT.get(cell.id, cell).source
]
only_format_1 = pytest.mark.parametrize("version", [1], indirect=True)


def upgraded(saved, formats):
    return upgrade(Workbook(saved, BOOK), formats).cells


def with_old_draft(cell_id, code, base):
    stored = Workbook(with_drafts(BOOK, {cell_id: code}), BOOK)
    return upgrade(stored, drafts={cell_id: Draft(code, base, 1)})


@pytest.fixture(params=EARLIER_FORMATS)
def version(request):
    return request.param


@pytest.fixture
def formats(version):
    """The format of each released chapter."""
    return {cell.chapter: version for cell in released_cells(version).values()}


@pytest.fixture
def released(tmp_path, version):
    """The cells of the released notebooks, followed by those of the pages that are new."""
    return read_cells(released_notebooks(tmp_path, version=version))


@pytest.fixture
def load():
    yield lambda cells: package.load(tuple(cell for cell in cells if cell.module))
    package.load.cache_clear()
    package.current.clear()


@pytest.mark.parametrize(
    ("edited", "current", "merged"),
    [
        ("A b c", "a b C", "A b C"),
        ("A b c", "a B c", "A B c"),
        ("a B c", "a B c", "a B c"),
        ("a b mine c", "a b book c", "a b mine book c"),
        ("a c", "a b c d", "a c d"),
        ("a X c", "a Y c", None),
        ("a b mine c", "a", None),
        ("a b c (", "A b c", None),
    ],
)
def test_merging(edited, current, merged):
    texts = [text and text.replace(" ", "\n") for text in ("a b c", edited, current, merged)]
    assert merge(*texts[:3]) == texts[3]


@pytest.mark.parametrize("seed", range(5))
def test_a_merge_has_every_line_that_either_side_added_and_none_that_it_removed(seed):
    def edit(side):
        choices = [[[line]] * 8 + [[], [f"{side}{line}"], [line, f"{side}{line}"]] for line in base]
        return [line for options in choices for line in rng.choice(options)]

    rng, base, merges = random.Random(seed), [f"x{n}" for n in range(10)], 0
    for _ in range(200):
        mine, book = edit("mine"), edit("book")
        if (merged := merge(*map("\n".join, (base, mine, book)))) is not None:
            merges += 1
            expected = {*mine, *book} - (set(base) - ({*mine} & {*book}))
            assert sorted(merged.split()) == sorted(expected)
    assert 50 < merges < 200


def test_the_record_has_the_exported_cells_of_the_released_notebooks(released, formats, version):
    exported = [replace(c, tags=()) for c in released if c.module and c.chapter in formats]
    assert list(released_cells(version).values()) == exported


def test_every_released_cell_of_the_manager_still_exists_because_drafts_are_stored_by_id(released):
    removed = {cell.id for cell in released if cell.id not in CURRENT and cell.chapter <= 7}
    assert removed <= {"options-exercise-throttle", "replicaset-exercise-waste"}
    assert [cell.id for cell in released if cell.module != CURRENT.get(cell.id, cell).module] == []


def test_no_definition_that_reached_the_download_is_now_replaced_by_a_later_cell(released, formats):
    def final(cells):
        return {(s.cell.id, s.name) for module in assemble(cells).values() for s in module.body}

    replaced = {(old.cell.id, old.name) for old, _ in replacements(BOOK)}
    assert final(cell for cell in released if cell.chapter in formats) & replaced == set()


def test_only_released_notebooks_reach_the_entrance(tmp_path, formats, version, monkeypatch):
    calls = []
    monkeypatch.setattr(folder, "upgrade", lambda _, formats, running: calls.append(formats))
    folder.Folder(FOLDER).workbook(BOOK, None)
    folder.Folder(released_notebooks(tmp_path, version=version)).workbook(BOOK, None)
    assert calls == [formats]


def test_the_notebooks_and_new_drafts_have_the_current_format():
    assert {read_notebook(None, chapter).format for chapter in CHAPTERS} == {FORMAT}
    script = (ROOT / "_ext/kcm_book/static/kcm_chapter.js").read_text(encoding="utf-8")
    assert f"get format() {{ return {FORMAT}; }}" in script


def test_unedited_notebooks_become_the_book(released, formats, version):
    for outdated in formats, *({chapter: version} for chapter in formats):
        saved = [cell for cell in released if cell.chapter in outdated]
        saved += [cell for cell in BOOK if cell.chapter not in outdated]
        expected = with_released_operator(BOOK) if 8 in outdated else BOOK
        assert upgraded(sorted(saved, key=lambda cell: cell.chapter), outdated) == expected


@pytest.mark.parametrize("version", [2], indirect=True)
def test_the_first_texts_of_format_2_are_not_edits(released, formats):
    first = json.loads(FIRST_TEXTS.read_bytes())
    saved = [replace(cell, source=first.get(cell.id, cell.source)) for cell in released]
    assert saved != released and upgraded(saved, formats) == with_released_operator(BOOK)


@only_format_1
def test_edits_and_new_cells_follow_a_cell_into_its_new_chapter(released, formats, load):
    saved = [replace(c, source=c.source.replace("4 * 2**20", "8 * 2**20")) for c in released]
    mine = Cell(2, "mine", "#| export mini.connection\nCONNECT = connect")
    saved.insert([cell.id for cell in saved].index("connect") + 1, mine)
    saved = [cell for cell in saved if cell.id != "closing-register"]
    cells = upgraded(saved, formats)
    assert [(c.chapter, c.id) for c in edited_cells(BOOK, cells)] == [(7, "connect"), (7, "mine")]
    assert "closing-register" not in [cell.id for cell in cells]
    source = assemble(cells)["connection"].source()
    assert "8 * 2**20" in source and "pod_settings()" in source and "CONNECT" in load(cells)


@only_format_1
def test_a_cell_stays_as_it_was_saved_if_the_book_changed_the_edited_line(released, formats):
    saved = [replace(c, source=c.source.replace("Seconds=600", "Seconds=60")) for c in released]
    (cell,) = edited_cells(BOOK, upgraded(saved, formats))
    assert cell in saved


@pytest.mark.parametrize(
    ("version", "old", "new", "warnings"),
    [(1, b"Seconds=600", b"Seconds=60", 1), (3, b"get(key, 0) + 1", b"get(key, 0) + 2", 0)],
)
def test_the_download_names_only_a_cell_that_could_not_be_merged(
    tmp_path, monkeypatch, capsys, version, old, new, warnings
):
    monkeypatch.chdir(released_notebooks(tmp_path, version=version))
    for path in tmp_path.glob("[1-7]*.ipynb"):
        path.write_bytes(path.read_bytes().replace(old, new))
    download_manager()
    output = " ".join(capsys.readouterr().out.split())
    assert "Edited cells" in output and output.count("lacks the book's latest") == warnings


@pytest.mark.parametrize(("version", "cell_id"), CHANGED)
def test_a_draft_of_a_changed_cell_gets_the_books_changes(version, cell_id, load):
    """The edit changes a line that the book has kept, and adds a function."""
    base, current = released_source(cell_id, version), CURRENT[cell_id]
    lines = base.split("\n")[:-1]
    kept = [line for line in lines if f"\n{line}\n" in current.source and lines.count(line) == 1]
    line = max(reversed(kept), key=lambda line: line.endswith((":", ")")))
    code = base.replace(f"{line}\n", f"{line}  # mine\n") + "\n\n\ndef mine():\n    return 1"
    draft = with_old_draft(cell_id, code, base).merged[cell_id]
    cells = with_drafts(BOOK, {cell_id: draft.code})
    (edited,) = edited_cells(BOOK, cells)
    assert header(current) + draft.base == current.source
    assert "# mine" in draft.code and load(cells)["mine"]() == 1
    texts = [s.text.replace("  # mine", "") for s in parse(edited) if s.name != "mine"]
    assert sorted(texts) == sorted(statement.text for statement in parse(current))


def test_a_draft_of_an_unchanged_cell_is_left_alone():
    base = released_source("work-queue")
    assert with_old_draft("work-queue", "A = 1", base).merged == {}


@pytest.mark.parametrize(
    ("cell_id", "added"),
    [
        *((i, "MINE = 1") for moved in MOVED.values() for i in moved if i in released_cells(2)),
        ("list-and-watch", 'MINE = PLURALS["Cactus"] = len(PLURALS)'),
    ],
)
def test_an_edit_that_depends_on_a_move_still_applies_in_the_chapters(cell_id, added, load):
    base = released_source(cell_id, 2)
    workbook = with_old_draft(cell_id, f"{base}\n\n{added}", base)
    for position in ("job-works", "closing-stories", "operator-blog"):
        assert load(workbook.exported(list(CURRENT).index(position)))["MINE"] == 1


def test_an_edit_can_still_use_a_helper_that_the_book_has_dropped(load):
    code = "from .desired import contains, merged\nMINE = contains({'a': 1, 'b': 2}, {'a': 1})"
    book = with_released_operator(BOOK)
    mine = Cell(8, "mine", f"#| export mini.website\n{code}")
    assert load(upgraded([*book, mine], {8: 3}))["MINE"]
    assert "contains" not in load(upgraded(book, {8: 3}))

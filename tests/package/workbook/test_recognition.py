"""A notebook means the same, whichever tool has saved it."""

import json
import random
import shutil

import nbformat
import pytest

from kcm_book.export import stamp
from kcm_lite.cli.checkmanager import authorship, load
from kcm_lite.notebook import download_manager, load_package, load_work
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.grading import work
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import CHAPTERS, code_of, source_of, tags_of
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.recognition import read_notebook, recognize, shape_of
from kcm_lite.workbook.shapes import is_same_code
from tests.support.front_end import Editor, started_kernel
from tests.support.notebook_tools import TOOLS, nb_clean, old_format, several
from tests.support.saved_work import CELLS, MINE, add_cell, cell_of, chapter, text_of, written
from tests.support.small_chapters import released_notebooks, tried_editions
from tests.support.trials import trials

BLANK = "your-three-writes"
SOLUTION = CELLS["three-writes"].source.partition("\n")[2]
ANSWER = header(CELLS[BLANK]) + SOLUTION
EDITED = ["job-backoff-settings", BLANK, "job-exercise-time", "job-scratch"]


def answered():
    notebook = chapter(4, "job-backoff-settings", "job-exercise-time")
    cell_of(notebook, BLANK)["source"] = ANSWER
    cell_of(notebook, "job-scratch")["source"] = "print(1)"
    return add_cell(notebook, len(notebook["cells"]), "mine", "My note")


def stripped(notebook):
    return {"cells": [{key: c[key] for key in ("cell_type", "source")} for c in notebook["cells"]]}


@pytest.fixture
def path(tmp_path, monkeypatch):
    (tmp_path / "notebooks").mkdir()
    monkeypatch.chdir(tmp_path / "notebooks")
    monkeypatch.setattr(kernel, "opened", None)
    return written(tmp_path / "notebooks/4_job.ipynb", answered())


@pytest.mark.slow
@pytest.mark.parametrize("tool", TOOLS)
def test_a_tool_changes_no_cell(path, tool):
    def meaning(cells):
        return [(cell["id"], tags_of(cell), shape_of(cell)) for cell in cells]

    untouched = path.read_bytes()
    TOOLS[tool](path)
    saved = path.read_bytes()
    reading = read_notebook(path, 4).reading
    *book, own = reading.cells
    assert meaning(book) == meaning(answered()["cells"][:-1])
    assert reading.edited == [*EDITED, own["id"]] and not reading.doubts
    assert reading.edition == editions.current()
    assert path.read_bytes() == saved != untouched


@pytest.mark.parametrize(
    "edited", ["x = f(0, '#')  # b", "x = f(0, '# ')  # a", "x = f(False, '#')  # a", "x = f(0,"]
)
def test_a_comment_or_a_value_is_an_edit(edited):
    assert is_same_code("x = f(0, '#')  # a", 'x=f(\n0,"#",\n) #a\n')
    assert not is_same_code("x = f(0, '#')  # a", edited)


@pytest.mark.parametrize("edition", tried_editions(), ids=lambda each: each.release)
def test_a_release_is_recognized_without_ids_tags_and_stamp(tmp_path, edition):
    released_notebooks(tmp_path, "3_replicaset.ipynb", release=edition.release)
    notebook = chapter(3, "slow-start", folder=tmp_path)
    reading = recognize(stripped(notebook), 3)
    assert list(reading.code) == code_of(notebook, 3) and reading.edited == ["slow-start"]
    assert edition in reading.candidates


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(trials(27, full=500)))
def test_random_changes_lose_no_text_and_misplace_no_answer(seed):
    rng = random.Random(seed)
    number = CHAPTERS[seed % len(CHAPTERS)]
    cells = chapter(number)["cells"]
    answers = [cell for cell in cells if "raise NotImplementedError" in source_of(cell)]
    for step in range(12):
        action = rng.choice(["answer", "edit", "add", "copy", "move"])
        cell = rng.choice(answers if action == "answer" and answers else cells)
        position = rng.randrange(len(cells))
        if action == "add":
            cells.insert(position, {"id": "mine", "cell_type": "code", "source": f"x = {step}"})
        elif action == "copy":
            cells.insert(position, dict(cell))
        elif action == "move":
            cells.insert(position, cells.pop(cells.index(cell)))
        else:
            cell["source"] = source_of(cell).replace("raise NotImplementedError", "pass") + MINE
    reading = recognize(stripped({"cells": cells}), number)
    assert list(map(source_of, reading.cells)) == list(map(source_of, cells))
    assert len({cell["id"] for cell in reading.cells}) == len(cells)
    shapes = {entry.id: entry.shape for entry in reading.outline}
    ids = [cell["id"] for cell in cells]
    for cell, found in zip(cells, reading.cells, strict=True):
        if cell in answers and cell["cell_type"] == "code" and ids.count(cell["id"]) == 1:
            assert found["id"] == cell["id"]
        elif found["id"] in shapes and "scratch" not in tags_of(found):
            assert shapes[found["id"]] == shapes.get(cell["id"])  # the book repeats some examples


def test_an_answered_copy_is_the_blank_and_two_are_named(path):
    notebook = chapter(4)
    index = notebook["cells"].index(cell_of(notebook, BLANK))
    reading = recognize(stripped(add_cell(notebook, index, "a", ANSWER, "code")), 4)
    assert reading.cells[index]["id"] == BLANK and not reading.doubts
    written(path, stripped(add_cell(notebook, index, "b", ANSWER + MINE, "code")))
    (warning,) = Folder(path.parent).for_download(None, range(1, 8)).warnings
    assert BLANK in warning and f"cell {index + 1} or {index + 2}" in warning


@pytest.mark.slow
def test_the_package_the_download_and_both_graders_find_only_the_edits(path, capsys):
    several(path)
    assert load_package(path.parent).job.MINE
    download_manager()
    output = capsys.readouterr().out
    assert output.count("<chapter") == 2 and BLANK in output and "Warning" not in output
    summary = authorship(load(Folder(path.parent)))
    assert "Written: 1 of" in summary and summary.endswith("cells: 1.")
    changed = work.changed_cells(work.StudentFolder(path.parent).workbook())
    assert [cell.id for cell in changed] == EDITED[:2]


def test_exporting_keeps_the_ids_and_tags(path):
    notebook = chapter(4)
    written(path, notebook | stripped(notebook))
    assert stamp.outdated_files(path.parent, editions.CURRENT) == {}


def test_an_unused_answer_stays_unused_after_a_formatter(path):
    (path.parent / ".unused-answers").mkdir()
    (path.parent / ".unused-answers/count_pods.txt").write_text(ANSWER)
    several(path)
    assert "Written: 0 of" in authorship(load(Folder(path.parent)))


@pytest.mark.slow
@pytest.mark.parametrize("tool", [nb_clean, old_format])
def test_the_download_and_the_grade_name_an_overwritten_directive(path, capsys, tool):
    notebook = chapter(4)
    cell_of(notebook, BLANK)["source"] = SOLUTION
    tool(written(path, notebook))
    (note,) = work.StudentFolder(path.parent).workbook().warnings
    assert BLANK in note and "'#| answer mini.tracking count_pods'" in note
    download_manager()
    assert note in " ".join(capsys.readouterr().out.split())


def test_loading_keeps_the_other_answers_and_repeats_no_cell(path, tmp_path):
    other = add_cell(chapter(4, "job-exercise-index"), 0, "mine", "My note")
    several(written(tmp_path / "other.ipynb", other))
    load_work(tmp_path / "other.ipynb")
    reading = read_notebook(path, 4).reading
    assert sorted(reading.edited) == sorted([*EDITED, "mine", "job-exercise-index"])
    assert text_of(reading.original, BLANK) == ANSWER
    nbformat.validate(reading.original)


@pytest.mark.parametrize(("cell_id", "earlier"), [(BLANK, f"\n{ANSWER}"), ("mine", "My\n\nnote")])
def test_loading_brings_a_change_of_layout_that_has_an_effect(path, tmp_path, cell_id, earlier):
    mine = answered()
    cell_of(mine, cell_id)["source"] = earlier
    written(path, mine)
    load_work(written(tmp_path / "other.ipynb", answered()))
    assert json.loads(path.read_bytes()) == answered()


def test_loading_keeps_a_move_and_a_deletion(path, tmp_path):
    mine = chapter(4)
    for cell_id in "job-waits", "verdict":
        mine["cells"].remove(cell := cell_of(mine, cell_id))
    mine["cells"].insert(4, cell)
    written(path, mine)
    load_work(written(tmp_path / "other.ipynb", chapter(4, BLANK)))
    cell_of(mine, BLANK)["source"].append(MINE)
    assert json.loads(path.read_bytes()) == mine


def test_loading_over_an_empty_notebook_brings_the_whole_chapter(path, tmp_path):
    written(path, {"cells": []})
    load_work(written(tmp_path / "other.ipynb", answered()))
    assert json.loads(path.read_bytes()) == answered()


@pytest.mark.slow
def test_the_kernel_follows_the_files_own_ids(path, tmp_path):
    several(path)
    cells = code_of(json.loads(path.read_bytes()), 4)
    ids = {ours: sent for sent, ours in read_notebook(path, 4).reading.ids.items()}
    with started_kernel() as running:
        editor = Editor(running, "JupyterLab", tmp_path, cells, 4)
        for empty in tmp_path.glob("*.ipynb"):
            empty.unlink()
        shutil.copy(path, editor.path)
        assert editor.run(ids["job-setup"]) == ""
        assert "Your edit" not in editor.run(ids["first-job-sync"])
        assert "Passed: each pod" in editor.run(ids[BLANK])
        editor.rewrite(ids[BLANK], SOLUTION)
        editor.save()
        for _ in range(2):
            assert "must start with the line '#| answer" in editor.run(ids[BLANK])

"""``make export`` lists each exercise for the grader."""

import json

import nbformat
import pytest

from kcm_book.export import stamp
from kcm_lite.notebook.grading.catalog import EXERCISES, Exercise
from kcm_lite.workbook import editions
from tests.support.notebooks import read

SOURCE = 'def double(n):\n    raise NotImplementedError\n\n\ncheck("mini.twice", double)'


def listed(folder, cell_id, adopt, source=SOURCE):
    """Return the exercises once chapter 4 has a cell with some code."""
    notebook = read("4_job")
    if cell_id not in (cell.id for cell in notebook.cells):
        notebook.cells.append(nbformat.v4.new_code_cell(id=cell_id))
    next(cell for cell in notebook.cells if cell.id == cell_id).source = source
    nbformat.write(notebook, folder / "4_job.ipynb")
    text = stamp.outdated_exercises(folder, adopt).get(editions.EXERCISES)
    return [Exercise(*row) for row in json.loads(text)] if text else EXERCISES


@pytest.mark.parametrize(("cell_id", "adopt"), [("job-exercise-twice", False), ("1a2b3c4d", True)])
def test_an_authors_exercise_is_listed(tmp_path, cell_id, adopt):
    added = Exercise("twice", 4, cell_id, "double")
    assert set(listed(tmp_path, cell_id, adopt)) == {*EXERCISES, added}


@pytest.mark.parametrize(("cell_id", "adopt"), [("job-scratch", True), ("1a2b3c4d", False)])
def test_a_readers_own_check_is_not_listed(tmp_path, cell_id, adopt):
    assert listed(tmp_path, cell_id, adopt) == EXERCISES


def test_the_export_writes_the_list(tmp_path, monkeypatch):
    for step in "outdated_files", "outdated_outlines", "outdated_images":
        monkeypatch.setattr(stamp, step, lambda *_: {})
    monkeypatch.setattr(editions, "EXERCISES", path := tmp_path / "exercises.json")
    assert stamp.run(check=False) == 0
    assert {Exercise(*row) for row in json.loads(path.read_bytes())} == set(EXERCISES)

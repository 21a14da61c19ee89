"""Readers' copies of the first part's notebooks, in each released format, still run."""

import zipfile
from itertools import product

import nbformat
import pytest

from kcm_lite._workbook.cells import NOTEBOOKS
from tests.notebook.support import execute, printed, read, solve_exercises, tagged
from tests.workbook.support import released_notebooks

pytestmark = pytest.mark.slow

# The released solutions of these exercises were wrong, so the feedback must say what has changed.
OUTDATED = {
    "options-exercise-select": (
        "the first entry that names a controller",
        "has since been corrected",
    ),
    "expectations-exercise-named": ("has finished", "has since been tightened"),
    "closing-check": ("The cache was stale", "has since been tightened"),
}


def run(notebook, folder):
    outdated = {} if "kcm_lite" in notebook.metadata else OUTDATED
    solve_exercises(notebook)
    execute(notebook, cwd=folder, skip_cells_with_tag="none")
    exercises = {cell.id: " ".join(printed(cell).split()) for cell in tagged(notebook, "exercise")}
    assert exercises
    for name, text in exercises.items():
        assert text.startswith("Not yet" if name in outdated else "Passed"), text
        assert all(part in text for part in outdated.get(name, ())), text
        assert "Traceback" not in text, text


@pytest.mark.parametrize(
    ("version", "name"), [*product([1], NOTEBOOKS[:6]), *product([2], NOTEBOOKS)]
)
def test_a_stored_chapter_runs_on_the_current_ones(tmp_path, version, name):
    released_notebooks(tmp_path, f"{name}.ipynb", version=version)
    run(nbformat.read(tmp_path / f"{name}.ipynb", as_version=4), tmp_path)


def test_stored_chapters_give_their_edits_to_the_stored_and_the_new_download(tmp_path):
    path = released_notebooks(tmp_path) / "2_options_to_config.ipynb"
    path.write_bytes(path.read_bytes().replace(b"4 * 2**20", b"8 * 2**20"))
    run(nbformat.read(tmp_path / "7_run_your_manager.ipynb", as_version=4), tmp_path)
    (wheel,) = tmp_path.glob("dist/*.whl")
    assert zipfile.Path(wheel, "my_manager/ttl.py").exists()

    operator = read(NOTEBOOKS[-1])
    operator.cells = [c for c in operator.cells if c.id in ("operator-setup", "operator-download")]
    execute(operator, cwd=tmp_path, skip_cells_with_tag="none")
    assert "<chapter 7, cell connect>" in printed(operator.cells[1])
    for archive, folder in (wheel, ""), (tmp_path / "dist/my-operator.zip", "my-operator/"):
        source = zipfile.Path(archive, f"{folder}my_manager/connection.py").read_text()
        assert "8 * 2**20" in source and "def pod_settings" in source

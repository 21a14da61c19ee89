"""Readers' copies of the first part's notebooks, in each released format, still run."""

import subprocess
import sys
import zipfile
from itertools import product

import nbformat
import pytest
from nbclient.exceptions import CellExecutionError

from kcm_lite._workbook.cells import NOTEBOOKS, read_cells
from kcm_lite._workbook.modules import assemble
from tests.notebook.support import execute, printed, read, solve_exercises, tagged
from tests.support.project import unpack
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
    ("version", "name"),
    [*product([1], NOTEBOOKS[:6]), *product([2], NOTEBOOKS[:8]), *product([3], NOTEBOOKS[6:8])],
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

    operator = read("8_write_an_operator")
    operator.cells = [c for c in operator.cells if c.id in ("operator-setup", "operator-download")]
    execute(operator, cwd=tmp_path, skip_cells_with_tag="none")
    assert "<chapter 7, cell connect>" in printed(operator.cells[1])
    for archive, folder in (wheel, ""), (tmp_path / "dist/my-operator.zip", "my-operator/"):
        source = zipfile.Path(archive, f"{folder}my_manager/connection.py").read_text()
        assert "8 * 2**20" in source and "def pod_settings" in source


def test_a_stored_page_8_builds_what_it_built_with_its_edits(tmp_path):
    path = released_notebooks(tmp_path, version=3) / "8_write_an_operator.ipynb"
    path.write_bytes(path.read_bytes().replace(b"SYNC_TIMEOUT = 60", b"SYNC_TIMEOUT = 90"))
    saved = [cell for cell in read_cells(tmp_path) if cell.chapter == 8]
    notebook = nbformat.read(path, as_version=4)
    notebook.cells = [c for c in notebook.cells if c.id in ("operator-setup", "operator-download")]
    execute(notebook, cwd=tmp_path, skip_cells_with_tag="none")
    output = " ".join(printed(notebook.cells[1]).split())
    assert output.count("Warning") == 1 and "can delete other people's fields" in output
    assert "Edited cells: <chapter 8, cell supervised> in supervision.py Unpack" in output

    folder = unpack(tmp_path / "dist/my-operator.zip", tmp_path)
    for name, module in assemble(saved).items():
        if name not in ("manifests", "manager"):
            assert (folder / f"my_manager/{name}.py").read_text().endswith(module.source())
    assert not (folder / "my_manager/owners.py").exists()
    assert "readinessProbe" not in (folder / "manifests/3-deployment.yaml").read_text()
    subprocess.run([sys.executable, "-m", "pytest", "-k", "not no_crash"], cwd=folder, check=True)


def test_page_9_explains_that_it_cannot_continue_a_stored_page_8(tmp_path):
    released_notebooks(tmp_path, "8_write_an_operator.ipynb", version=3)
    with pytest.raises(CellExecutionError, match="is from an earlier release"):
        execute(read(NOTEBOOKS[8]), cwd=tmp_path)

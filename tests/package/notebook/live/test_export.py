"""Exports that must be rejected. `.ci/check_export.py` installs and runs a successful one."""

import nbformat
import pytest

from kcm_lite.notebook import export_package
from kcm_lite.notebook.live import SESSION
from tests.support.notebooks import copy_repository, exported_cell, read

pytestmark = pytest.mark.slow


@pytest.fixture
def clone(tmp_path, monkeypatch):
    copy_repository(tmp_path)
    monkeypatch.chdir(tmp_path / "book")
    yield tmp_path
    SESSION.restore()


@pytest.mark.parametrize(
    ("new", "message"), [("2 * * size", "invalid syntax"), ("2 * sise", "'sise' is not defined")]
)
def test_a_broken_cell_is_named_and_nothing_is_written(clone, new, message):
    notebook = read("kubernetes/09_replicaset_in_depth")
    cell = exported_cell(notebook, "reconcile.slowstart", "2 * size")
    cell.source = cell.source.replace("2 * size", new)
    nbformat.write(notebook, clone / "book/kubernetes/09_replicaset_in_depth.ipynb")
    with pytest.raises(
        RuntimeError, match=f"book/kubernetes/09_replicaset_in_depth.ipynb#{cell.id}: .*{message}"
    ):
        export_package(clone / "wheels")
    assert not (clone / "wheels").exists()
    assert "2 * size" in (clone / "kcm_lite/reconcile/slowstart.py").read_text(encoding="utf-8")


def test_an_unsaved_edit_is_not_left_out_silently(clone):
    SESSION.run_cell("#| export reconcile.slowstart\nSLOW_START_INITIAL_BATCH_SIZE = 4", "<c>", {})
    with pytest.raises(RuntimeError, match="slowstart that is not in the saved notebooks"):
        export_package()


def test_an_export_needs_the_repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(RuntimeError, match="not inside a copy of the kcm-lite repository"):
        export_package()

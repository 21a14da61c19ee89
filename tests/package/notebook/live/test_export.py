"""Exports of unusual notebooks. `.ci/check_export.py` installs and runs an ordinary one."""

import zipfile

import nbformat
import pytest

from kcm_lite.notebook import export_package
from kcm_lite.notebook.live import SESSION
from tests.support import recorded_book
from tests.support.definitions import (
    starting_with,
)
from tests.support.notebooks import copy_repository, exported_cell, read
from tests.support.saved_work import change
from tests.support.small_chapters import released_notebooks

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


def test_an_undefined_name_in_the_small_manager_is_named(clone):
    edit = starting_with("renew", "print(PERIOD)")
    change(clone / "book", edit.old, edit.new)
    with pytest.raises(RuntimeError, match=r"mini/leaderelection.py: 'PERIOD' is not defined"):
        export_package()


def exported_module(clone, name):
    with zipfile.ZipFile(export_package(clone / "wheels")) as wheel:
        return wheel.read(f"kcm_lite/mini/{name}.py").decode()


@pytest.fixture
def loaded(clone, monkeypatch):
    """The recorded book, in which loading has replaced some chapters with those of 0.18.0."""
    recorded_book.make_current(monkeypatch)
    recorded_book.notebooks(clone / "book")
    names = "1_startup.ipynb", "2_options_to_config.ipynb", "6_expectations.ipynb"
    return released_notebooks(clone / "book", *names, release="1caf1981")


def test_the_edits_of_older_chapters_are_merged(clone, loaded, capsys):
    change(loaded, "LEASE_DURATION = 15", "LEASE_DURATION = 20")
    change(loaded, "raise NotImplementedError", "return False")  # the wheel has no answers
    assert "LEASE_DURATION = 20" in exported_module(clone, "leaderelection")
    output = capsys.readouterr().out
    assert "\n  kcm_lite.mini.leaderelection\n" in output and "Warning" not in output


def test_an_edit_that_does_not_fit_is_exported_with_a_warning(clone, loaded, capsys):
    first = loaded / "1_startup.ipynb"  # the recorded appendix has this string too
    first.write_bytes(first.read_bytes().replace(b"Acquiring the Lease", b"Taking the Lease"))
    assert "Taking the Lease" in exported_module(clone, "leaderelection")
    assert "Warning: this download is your earlier edition" in capsys.readouterr().out

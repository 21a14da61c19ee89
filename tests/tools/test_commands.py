"""Every file in tools/ is a command, which works without make and in any folder."""

import json
import os
import subprocess
import sys
from importlib import metadata

import nbformat
import pytest

from kcm_book.export import fresh_outputs, outputs, stamp, strip
from tests.support.notebooks import copy_repository
from tests.support.tools import ROOT
from tools import export, pins

pytestmark = pytest.mark.slow

COMMANDS = {path.stem for path in ROOT.glob("tools/*.py")} - {"__init__"}
HIDE_MODULES = """
import sys

class Finder:
    def find_spec(name, path, target=None):
        if name in {hidden}:
            raise ModuleNotFoundError(f"No module named {{name}}", name=name)

sys.meta_path.insert(0, Finder)
"""


@pytest.fixture(scope="module")
def only_the_books_requirements(tmp_path_factory):
    """An environment in which the development requirements cannot be imported."""
    development = pins.listed_in("requirements-dev.txt").keys()
    providers = metadata.packages_distributions().items()
    hidden = {
        module for module, names in providers if {*map(pins.normalized, names)} <= development
    }
    folder = tmp_path_factory.mktemp("startup")
    (folder / "sitecustomize.py").write_text(HIDE_MODULES.format(hidden=hidden))
    return os.environ | {"PYTHONPATH": str(folder)}


@pytest.mark.parametrize("name", sorted(COMMANDS))
def test_a_command_has_help(name, tmp_path, only_the_books_requirements):
    path = ROOT / f"tools/{name}.py"
    assert "parse_args(" in path.read_text("utf-8")  # or it would do its work here
    command = [sys.executable, path, "--help"]
    text = subprocess.check_output(command, cwd=tmp_path, env=only_the_books_requirements)
    assert text.startswith(f"usage: {name}.py".encode())


@pytest.mark.parametrize("name", ["new_chapter", "pins", "style"])
def test_a_command_also_runs_as_a_module(name):
    command = [sys.executable, "-m", f"tools.{name}", "--help"]
    assert subprocess.check_output(command, cwd=ROOT).startswith(b"usage: ")


def test_a_command_says_how_to_install_a_missing_library(only_the_books_requirements):
    command = [sys.executable, ROOT / "tools/pictures.py"]
    done = subprocess.run(command, env=only_the_books_requirements, capture_output=True, text=True)
    assert done.returncode == 1 and "Traceback" not in done.stderr
    assert "playwright" in done.stderr and "pip install -r requirements-dev.txt" in done.stderr


def test_a_crash_is_not_taken_for_stale_outputs(monkeypatch):
    monkeypatch.setattr(fresh_outputs, "read_record", lambda: 1 / 0)
    monkeypatch.delattr(outputs, "refresh")
    with pytest.raises(ZeroDivisionError):
        export.refresh_outputs()


def test_git_merges_the_cells_that_two_branches_have_added(tmp_path):
    base = ["job", "startup"]
    branches = {"base": base, "a": ["startup", "3f", "job"], "b": ["startup", "job", "4e"]}
    for name, ids in branches.items():
        (tmp_path / name).write_text(json.dumps(stamp.with_examples(base, ids), indent=0))
    subprocess.run(["git", "merge-file", "a", "base", "b"], cwd=tmp_path, check=True)
    assert sorted(json.loads((tmp_path / "a").read_text())) == ["3f", "4e", *base]


def test_the_export_names_a_damaged_file(tmp_path):
    copy_repository(tmp_path)
    with (tmp_path / "kcm_lite/client/cache.py").open("a") as module:
        module.write("<<<<<<< HEAD")  # the export must not import what it is about to repair
    command = [sys.executable, tmp_path / "tools/export.py"]
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    for name in "kcm_lite/workbook/data/examples.json", "kcm_lite/workbook/data/chapters.json":
        (tmp_path / name).write_text("[\n<<<<<<< HEAD\n")
        done = subprocess.run(command, env=environment, capture_output=True, text=True)
        assert done.returncode == 1 and "Traceback" not in done.stderr
        assert f"git checkout HEAD -- {name}" in done.stderr


def test_after_run_all_the_check_asks_for_the_export_that_undoes_it(tmp_path, capsys):
    original = ROOT / "book/4_job.ipynb"
    notebook = nbformat.read(original, as_version=4)
    notebook.metadata.language_info = {"name": "python"}
    for cell in notebook.cells:
        if cell.cell_type == "code":
            cell.execution_count = 1
    path = tmp_path / original.name
    nbformat.write(notebook, path)
    assert strip.run([path], check=True) == 1
    assert "run make export" in capsys.readouterr().out
    assert strip.run([path], check=False) == 0
    assert json.loads(path.read_bytes()) == json.loads(original.read_bytes())

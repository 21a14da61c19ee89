"""A change to the package runs the notebooks whose outputs it can affect, and no others."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from jupyter_cache import get_cache
from jupyter_cache.base import CacheBundleIn
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from kcm_book.execution import cache, helpers, inputs
from kcm_lite.notebook.exercises.mini import EXERCISES
from tests.support.tools import ROOT, build_book, code, lay_book, text, write_notebook

pytestmark = pytest.mark.slow

FILES = {
    "kcm_lite/clock.py": b"X = 1",
    "kcm_lite/mini/job.py": b"X = 1\nY = X\nZ = 1",
    "kcm_lite/notebook/steps/facts.py": b"from kcm_lite.mini.job import Y",
    "kcm_lite/notebook/exercises/mini/__init__.py": b'TABLE = {"size": jobs.check_size,}',
    "kcm_lite/notebook/exercises/mini/jobs.py": b"from kcm_lite.mini.job import Z\ncheck_size = Z",
    "kcm_lite/manager/leading.py": b"X = 1",
    "book/cases/a.yaml": b"x: 1",
    "chapter 4/a.py": b"X = 1",
}
PAGES = {
    "plain": ("1", ""),
    "1_startup": ("step_through(1)", "kcm-film"),
    "3_replicaset": ('check("mini.size", size)', ""),
    "5_deployment": ("step_through(5)", "kcm-film"),
    "7_run_your_manager": ("7", ""),
    "8_write_an_operator": ("8", 'File "<chapter 4, cell a>", line 1'),
    "managers": ("both_managers()", ""),
    "tree": ("follow_calls()", '"fullName":"leaderElectAndRun"'),
    "source": ("help(Cluster)", ""),
    "unknown": ("2", ""),
}
"""The code and the output of each page."""
ALL = "plain 1 3 5 7 8 managers tree source unknown"


@pytest.mark.parametrize(
    ("change", "removed"),
    [
        (
            {
                "kcm_lite/workbook/data/outlines.json": b"",
                "kcm_lite/workbook/data/current.json": b"",
            },
            "",
        ),
        ({"kcm_lite/clock.py": b'"""Text."""\nX = 1  # one'}, "8 source unknown"),
        ({"kcm_lite/manager/leading.py": b"X = 1  # one"}, "8 tree source unknown"),
        ({"chapter 4/a.py": b'"""Text."""\nX = 1'}, "8 source unknown"),
        ({"chapter 4/a.py": b"X = 1  # one"}, "5 8 source unknown"),
        ({"chapter 4/a.py": b"X = 2"}, "5 7 8 source unknown"),
        ({"chapter 10/a.py": b"", "kcm_lite/mini/new.py": b""}, "managers source unknown"),
        ({"kcm_lite/mini/job.py": b"X = 1\nY = X\nZ = 2"}, "3 managers source unknown"),
        ({"kcm_lite/mini/job.py": b"X = 2\nY = X\nZ = 1"}, "1 3 5 7 8 managers source unknown"),
        ({"book/cases/a.yaml": b"x: 1  # a chapter prints this file"}, ALL),
        ({"kcm_lite/README.md": b"Reworded."}, ""),
        ({"kcm_lite/new.py": b""}, ALL),
        ({"kcm_lite/clock.py": b"X = 2"}, ALL),
        ({"kcm_lite/clock.py": None}, ALL),
    ],
)
def test_a_change_removes_the_notebooks_that_it_can_affect(tmp_path, monkeypatch, change, removed):
    monkeypatch.setattr(inputs, "HOUSE_PAGES", list(PAGES))
    before = inputs.Inputs(FILES, tmp_path / "memory")
    cache.remove_outdated(tmp_path, before)
    for name, (source, output) in PAGES.items():
        cell = new_code_cell(source, outputs=[new_output("stream", text=output)])
        notebook = new_notebook(cells=[cell])
        data = {} if name == "unknown" else {"inputs": before.used_by(Path(name), notebook)}
        bundle = CacheBundleIn(notebook, name.partition("_")[0], data=data)
        get_cache(tmp_path).cache_notebook_bundle(bundle, check_validity=False)
    changed = {name: content for name, content in (FILES | change).items() if content is not None}
    cache.remove_outdated(tmp_path, inputs.Inputs(changed, tmp_path / "memory"))
    kept = {record.uri for record in get_cache(tmp_path).list_cache_records()}
    assert {*ALL.split()} - kept == {*removed.split()}


@pytest.mark.parametrize(
    ("page", "source", "file", "runs"),
    [
        ("4_job", "check_manager(run)", f"{inputs.RULES}job.py", True),
        ("4_job", "1", f"{inputs.RULES}job.py", False),
        ("notes", "import helper", f"{inputs.RULES}job.py", True),
        ("notes", "import helper", "kcm_lite/mini/new.py", True),
        ("notes", "import helper", inputs.CHAPTER_LIST, True),
        ("index", "load_package()", "chapter 99/a.py", True),
        ("index", "1", "chapter 99/a.py", False),
        ("4_job", "1", inputs.CHAPTER_LIST, False),
        ("4_job", "from kcm_lite.sim import Sandbox", "kcm_lite/whatif/results.py", False),
        ("4_job", "from kcm_lite.sim import Sandbox", "kcm_lite/client/cache.py", True),
        ("4_job", "from kcm_lite.viz.report import page", "kcm_lite/whatif/results.py", True),
        ("4_job", "from kcm_lite import cli", "kcm_lite/cli/simulate.py", True),
        ("4_job", "os.system('kcm-lite simulate web.yaml')", "kcm_lite/cli/simulate.py", True),
        ("4_job", "%run ../examples/fleet/controller.py", "kcm_lite/cli/simulate.py", True),
        ("index", "1", "kcm_lite/cli/simulate.py", True),
    ],
)
def test_a_page_runs_after_a_change_that_it_uses_indirectly(tmp_path, page, source, file, runs):
    files = {f"{inputs.RULES}job.py": b'"""A sentence."""'}
    notebook = new_notebook(cells=[new_code_cell(source)])
    used = inputs.Inputs(files, tmp_path / "memory").used_by(ROOT / f"book/{page}.ipynb", notebook)
    after = inputs.Inputs(files | {file: b'"""Reworded."""'}, tmp_path / "memory")
    assert after.are_unchanged(used) != runs


def test_the_inputs_include_the_books_data_and_scripts(tmp_path):
    for name in "data/a.json", "cases/b.yaml", "data/__pycache__/c.pyc", "d.md", "e.py":
        (path := tmp_path / "book" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text("1")
    found = [name for name in inputs.read_book(tmp_path) if name.startswith("book")]
    assert found == ["book/data/a.json", "book/cases/b.yaml", "book/e.py"]


def test_the_checker_of_every_exercise_is_found():
    found = helpers.Helpers(inputs.read_files(ROOT, inputs.IN_PACKAGE))
    assert len(found.checkers_in(" ".join(EXERCISES))) == len(EXERCISES)
    assert "'rolling_update'" in "".join(found.code_from_mini(["check_rolling_update"]))
    assert "'rolling_update'" not in "".join(found.code_from_mini(["check_create_pods"]))


@pytest.mark.parametrize(
    ("source", "tags", "is_shown"),
    [
        ("print(inspect.getsource(sync))", [], True),
        ("Sandbox??", [], True),
        ("Sandbox.__doc__", [], True),
        ("Path('../examples/own_controller.py').read_text()", [], True),
        ("download_project()", [], True),
        ("quote(sync)", ["shows-source"], True),
        ("download_project()", ["skip-execution"], False),
        ("from kcm_lite.notebook import download_project  # why?", [], False),
    ],
)
def test_a_cell_that_can_show_source_code_is_recognized(tmp_path, source, tags, is_shown):
    cells = [new_markdown_cell("help(Cluster)"), new_code_cell(source, metadata={"tags": tags})]
    used = inputs.Inputs({}, tmp_path / "memory").used_by(Path("page"), new_notebook(cells=cells))
    assert ("text of everything" in used) == is_shown


def test_a_build_after_a_new_docstring_updates_only_what_shows_it(tmp_path):
    def build(source):
        (package / "_edited.py").write_text(source)
        done = build_book(root, PYTHONPATH=str(tmp_path), PYTHONDONTWRITEBYTECODE="1")
        assert done.returncode == 0, done.stderr
        return sorted((root / "book/runs.txt").read_text())

    package = shutil.copytree(ROOT / "kcm_lite", tmp_path / "kcm_lite")
    shutil.copytree(ROOT / "examples", tmp_path / "examples")
    (root := tmp_path / "site").mkdir()
    count = "with open('runs.txt', 'a') as runs:\n    runs.write('{}')"
    lay_book(root, [text("title", "# Plain"), code("count", count.format("p"))])
    show = code("show", "import kcm_lite._edited\nprint(kcm_lite._edited.__doc__)")
    cells = [text("title", "# Docstring"), code("count", count.format("d")), show]
    write_notebook(root / "book/docstring.ipynb", cells)
    with (root / "_toc.yml").open("a") as toc:
        toc.write("- file: book/docstring\n")

    assert build('"""The first wording."""') == ["d", "p"]
    subprocess.run([Path(sys.executable).with_name("jupyter-book"), "clean", root], check=True)
    assert build('"""The second wording."""') == ["d", "d", "p"]
    page = (root / "_build/html/book/docstring.html").read_text(encoding="utf-8")
    assert "The second wording." in page

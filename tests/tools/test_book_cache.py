"""A change to the package runs the notebooks whose outputs it can affect, and no others."""

import shutil
import sys
from pathlib import Path

import pytest
from jupyter_cache import get_cache
from jupyter_cache.base import CacheBundleIn
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from tests.notebook.support import NOTEBOOKS, read
from tests.support.tools import ROOT, build_book, code, lay_book, text, write_notebook

sys.path.append(str(ROOT / "_ext"))
from kcm_book.execution import cache

pytestmark = pytest.mark.slow

INPUTS = {
    "kcm_lite/clock.py": b"X = 1",
    "kcm_lite/mini/job.py": b"X = 1",
    "examples/own_controller.py": b"X = 1",
    "book/cases/a.yaml": b"x: 1",
    cache.FIRST_PART: b"1",
}
SHOWN = {"plain": [], "steps": ["kcm_lite/mini/"], "source": [""], "unknown": None}


@pytest.mark.parametrize(
    ("change", "kept"),
    [
        ({}, "plain steps source unknown"),
        ({"kcm_lite/clock.py": b'"""Text."""\nX = 1  # one'}, "plain steps"),
        ({"examples/own_controller.py": b"X = 1  # one"}, "plain steps"),
        ({"kcm_lite/mini/job.py": b"X = 1  # one"}, "plain"),
        ({cache.FIRST_PART: b"2"}, "plain"),
        ({"kcm_lite/clock.py": b"X = 1  # one", "kcm_lite/mini/job.py": b"X = 2"}, ""),
        ({"book/cases/a.yaml": b"x: 1  # a chapter prints this file"}, ""),
        ({"kcm_lite/new.py": b""}, ""),
        ({"kcm_lite/clock.py": None}, ""),
    ],
)
def test_a_change_removes_the_notebooks_that_it_can_affect(tmp_path, change, kept):
    cache.remove_outdated(tmp_path, INPUTS)
    notebooks = get_cache(tmp_path)
    for name, shown in SHOWN.items():
        data = {} if shown is None else {"shown_sources": shown}
        bundle = CacheBundleIn(new_notebook(cells=[new_code_cell(name)]), name, data=data)
        notebooks.cache_notebook_bundle(bundle, check_validity=False)
    changed = {name: content for name, content in (INPUTS | change).items() if content is not None}
    cache.remove_outdated(tmp_path, changed)
    assert {record.uri for record in get_cache(tmp_path).list_cache_records()} == {*kept.split()}


def test_the_inputs_are_the_package_the_examples_and_the_books_files(tmp_path):
    for name in "data/a.json", "cases/b.yaml", "data/__pycache__/c.pyc", "d.md":
        (path := tmp_path / "book" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text("1")
    inputs = cache.read_inputs(tmp_path)
    assert [n for n in inputs if n.startswith("book")] == ["book/data/a.json", "book/cases/b.yaml"]
    for name in "kcm_lite/api/_codec/fields.json", "examples/fleet/controller.py":
        assert inputs[name] == (ROOT / name).read_bytes()


@pytest.mark.parametrize(
    ("source", "tags", "shown"),
    [
        ("print(inspect.getsource(sync))", [], [""]),
        ("help(Sandbox)", [], [""]),
        ("Sandbox??", [], [""]),
        ("Sandbox.__doc__", [], [""]),
        ("Path('../examples/own_controller.py').read_text()", [], [""]),
        ("download_project()", [], [""]),
        ("quote(sync)", ["shows-source"], [""]),
        ("step_through(sandbox)", [], ["kcm_lite/mini/"]),
        ("download_project()", ["skip-execution"], []),
        ("from kcm_lite.notebook import download_project  # why?", [], []),
    ],
)
def test_a_cell_that_can_show_source_code_is_recognized(source, tags, shown):
    cells = [new_markdown_cell("help(Cluster)"), new_code_cell(source, metadata={"tags": tags})]
    assert cache.shown_sources(Path("page.ipynb"), new_notebook(cells=cells)) == shown


def test_a_comment_in_a_controller_runs_only_the_page_that_counts_lines():
    shown = {name: cache.shown_sources(Path(f"{name}.ipynb"), read(name)) for name in NOTEBOOKS}
    assert [name for name in shown if shown[name] == [""]] == ["reference/all_52_controllers"]
    assert all(shown[name] == ["kcm_lite/mini/"] for name in shown if name[0].isdigit())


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
    assert build('"""The second wording."""') == ["d", "d", "p"]
    page = (root / "_build/html/book/docstring.html").read_text(encoding="utf-8")
    assert "The second wording." in page

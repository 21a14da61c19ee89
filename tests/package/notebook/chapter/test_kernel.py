"""Chapters in a real kernel, with the requests that JupyterLab and other clients send."""

import re
import subprocess
from html import unescape

import pytest

from kcm_book.export import stamp
from kcm_lite.notebook.downloads import download
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import Cell, read_cells
from kcm_lite.workbook.edits import replacements, with_drafts
from tests.support.front_end import KINDS, Editor
from tests.support.small_chapters import BOOK, exported, save

pytestmark = pytest.mark.slow


@pytest.fixture(params=KINDS)
def chapter(kernel, tmp_path, request):
    """The first chapter after Run All."""
    editor = Editor(kernel, request.param, tmp_path, BOOK, 1)
    outputs = editor.run_all()
    assert outputs[::2] == ["", "early 1\n", "late 2\n"]
    assert outputs[3].startswith("Replaced batch from above:\n-     return 1\n+     return 2")
    return editor


@pytest.fixture
def second(kernel, tmp_path):
    return Editor(kernel, "JupyterLab", tmp_path, BOOK, 2)


@pytest.mark.parametrize("is_installed", [True, False])
def test_an_example_names_the_library_that_its_function_lacks(kernel, tmp_path, is_installed):
    http = exported("http", "import aiohttp\ndef connect(): return 'connected'", "connection")
    cells = [*BOOK[:2], http, Cell(1, "uses", "print(connect())"), *BOOK[2:]]
    editor = Editor(kernel, "JupyterLab", tmp_path, cells, 1)
    if not is_installed:
        kernel.quietly("import sys; sys.modules['aiohttp'] = None")
    try:
        *_, uses, early, _, _ = editor.run_all()
    finally:
        if not is_installed:
            kernel.restart()
    assert (
        "connected" if is_installed else "connect needs aiohttp, which is not installed"
    ) in uses
    assert early == "early 1\n"


def test_an_early_example_still_gives_the_early_result(chapter):
    assert chapter.run("early") == "early 1\n"
    assert "NameError" in chapter.kernel.quietly("extra")
    assert chapter.run("late") == "late 2\n"


def test_an_edit_applies_until_its_definition_is_replaced(chapter):
    notice = chapter.run(chapter.edit("naive", "1", "5"))
    assert "batch is not in the download" in notice and "search for: return 2\n" in notice
    assert "by hand:\n def batch():\n-    return 1\n+    return 5" in notice
    assert [chapter.run("early"), chapter.run("late")] == ["early 5\n", "late 2\n"]
    assert "not in the download" not in chapter.run(chapter.edit("better", "2", "7"))
    assert "not in the download" not in chapter.run("naive"), "7 may be the reader's words for 5"
    chapter.run("setup-1")
    assert [chapter.run("early"), chapter.run("late")] == ["early 5\n", "late 7\n"]


def test_one_paste_repeats_an_edit_also_after_it_has_changed(chapter):
    for old, new in ("batch():", "batch():\n    print(1 < 2)"), ("1 < 2", "3 < 4"):
        notice = chapter.run(chapter.edit("naive", old, new))
        assert "the last version of batch in 1_startup.ipynb" in notice
        chapter.run(
            chapter.rewrite("better", unescape(re.search("(?s)<pre.*?>(.*)</pre>", notice)[1]))
        )
        assert "not in the download" not in chapter.run("naive")
    assert "def batch():\n    print(3 < 4)\n    return 2\n" in chapter.download("pods")[1]

    notice = chapter.run(chapter.edit("naive", "\n    print(3 < 4)", ""))
    assert "still has your earlier edit to batch" in notice and "To remove that edit" in notice
    assert "not in the download" not in notice and "3 &lt; 4" not in notice
    assert "-webkit-user-select: all; user-select: all" in notice


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        ("return 0", "return )", "SyntaxError"),
        ("return 0", "return typo", "'typo' is not defined in pods.py"),
        ("return 0", "return 0\n1 / 0", "ZeroDivisionError"),
        ("mini.pods", "pods", "must start with a line such as"),
    ],
)
def test_an_error_leaves_the_last_working_version(chapter, old, new, error):
    chapter.run(chapter.edit("better", "2", "7"))
    output = chapter.run(chapter.edit("better", old, new))
    assert error in output and "importlib" not in output
    assert chapter.run("late") == "late 7\n"


def test_an_unsaved_copy_leaves_the_original_or_says_that_it_does_not(chapter):
    copy = chapter.add(chapter.source("better").replace("2", "3"), below="better")
    place = "runs in place of" if chapter.kind == "no IDs" else "runs after"
    assert f"{place} <chapter 1, cell with batch, extra>. Save" in chapter.run(copy)
    assert chapter.run("late") == "late 3\n"


def test_a_cell_that_could_belong_in_two_places_has_to_be_saved(chapter):
    new = chapter.add("#| export mini.pods\ndef batch(): return 3\nA = 1", below="better")
    assert "with batch> or <chapter 1, cell with batch, extra>. Save the" in chapter.run(new)
    chapter.save()
    assert [chapter.run("early"), chapter.run("late")] == ["early 1\n", "late 3\n"]


def test_the_names_are_back_after_a_reset(chapter):
    chapter.evaluate("%reset -f")
    assert chapter.run("late") == "late 2\n"


def test_a_broken_saved_cell_is_named_by_the_cells_below_it(chapter):
    chapter.edit("better", "batch()", "batch(")
    chapter.save()
    assert chapter.run("early") == "early 1\n"
    assert "<chapter 1, cell with batch>" in chapter.run("late")
    assert "SyntaxError" in chapter.download("pods")[0]


def test_jupyterlab_says_that_a_deleted_cell_counts_until_the_save(kernel, tmp_path):
    editor = Editor(kernel, "JupyterLab", tmp_path, BOOK, 1)
    editor.run_all()
    editor.run(copy := editor.add(editor.source("better").replace("2", "3")))
    editor.delete(copy)
    editor.delete("better")
    notice = "The deleted <chapter 1, cell with batch, extra> stays in your package until you save."
    assert editor.run("late") == f"{notice}\nlate 2\n"


def test_saved_edits_carry_over_even_to_a_running_chapter(second, tmp_path):
    assert second.run_all()[-1] == "20\n"
    save(tmp_path, with_drafts(BOOK, {"better": "def batch(): return 7"}))
    assert second.run("sum") == "70\n"


def test_a_broken_saved_edit_is_named_in_the_next_chapter(second, tmp_path):
    save(tmp_path, with_drafts(BOOK, {"better": "def batch(:"}))
    for output in second.run_all():
        assert "<chapter 1, cell with batch>" in output and "save its notebook" in output
    save(tmp_path, BOOK)
    assert second.run_all()[-1] == "20\n"


def test_a_lone_notebook_gets_the_other_chapters_from_the_book(kernel, tmp_path):
    editor = Editor(kernel, "no IDs", tmp_path, read_cells(), 5)
    for path in set(tmp_path.iterdir()) - {editor.path}:
        path.unlink()
    assert editor.run("deployment-setup") == ""
    assert editor.evaluate("print(create_pods.__module__)") == "my_manager.pods\n"
    output = editor.download("pods")[0]
    assert "are the book's" in output and "4_job.ipynb 6_expectations.ipynb" in output


def test_the_download_has_the_kernels_edits_and_those_saved_since(second, tmp_path):
    second.run_all()
    second.run(second.edit("total", "10", "30"))
    first = tmp_path / "1_startup.ipynb"
    first.write_text(first.read_text().replace("return 2", "return 7"))
    assert "30 * batch()" in second.download("job")[1] and "return 7" in second.download("pods")[1]
    output = second.evaluate("%mkdir other\n%cd other\nwheel = download_manager()")
    (path,) = tmp_path.glob("other/dist/my_manager-*.whl")
    assert f"pip install {path.name}" in output and f'<a href="other/dist/{path.name}"' in output


@pytest.mark.parametrize("name", ["1_startup.ipynb", "2_options_to_config.ipynb"])
def test_an_unreadable_notebook_gives_one_error_until_it_is_repaired(second, tmp_path, name):
    second.kernel.restart()
    second.connect(tmp_path)
    content = (tmp_path / name).read_text()
    (tmp_path / name).write_text(f"<<<<<<< HEAD\n{content}")
    output = second.run("setup-2")
    assert output.count(f"{name} is not a valid notebook") == 1 and "Traceback" not in output
    (tmp_path / name).write_text(content)
    assert second.evaluate("print(1)") == "1\n"
    (tmp_path / "5_deployment.ipynb").write_text("{")  # a later chapter is not needed
    assert second.run_all() == ["", "", "20\n"]


@pytest.mark.parametrize("has_git", [True, False])
def test_edits_are_reported_in_a_clone_where_saving_overwrites_the_book(
    tmp_path, monkeypatch, capsys, has_git
):
    book = read_cells()
    save(tmp_path, book)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(download, "FOLDER", tmp_path)
    (current := tmp_path / editions.CURRENT.name).write_bytes(editions.CURRENT.read_bytes())
    editions.released()  # they stay where they are
    monkeypatch.setattr(editions, "FOLDER", tmp_path)
    monkeypatch.setattr(editions, "CURRENT", current)
    if has_git:
        for command in ("init", "add .", "-c user.name=a -c user.email=a@b commit -m book"):
            subprocess.run(["git", *command.split()], check=True, capture_output=True)
    download.download_manager(tmp_path)
    assert "No cell is edited" in capsys.readouterr().out

    drafts = {"deletion-rank": "def deletion_rank(pod): return 0\ndef is_ready(pod): return True"}
    old, new = next(pair for pair in replacements(book) if pair[0].text.endswith(")"))
    drafts[old.cell.id] = old.cell.source.partition("\n")[2].replace(
        old.text, f"{old.text}  # Mine"
    )
    save(tmp_path, with_drafts(book, drafts))
    if has_git:  # as make export does
        for path, text in stamp.outdated_files(tmp_path, current).items():
            path.write_text(text, encoding="utf-8")
    download.download_manager(tmp_path)
    output = " ".join(capsys.readouterr().out.split())
    assert "<chapter 3, cell deletion-rank> in pods.py" in output
    assert f"not in the package, because {new.cell.chapter}_" in output

"""The list of chapters follows the files. tests/browser/test_new_chapter.py uses a new one."""

import json
import shutil
import zipfile

import pytest

from kcm_book.export import stamp
from kcm_book.export.chapters import find_chapters
from kcm_lite.notebook import download_work, load_work
from kcm_lite.notebook.chapter import kernel
from kcm_lite.workbook import editions, outlines
from kcm_lite.workbook.cells import FOLDER, NOTEBOOKS, CellError
from tests.support.saved_work import add_cell, chapter, written
from tests.support.tools import code, write_notebook
from tools.new_chapter import add_chapter

NEXT = len(NOTEBOOKS) + 1
TOC = "chapters:\n- file: book/1_startup # first\n  sections:\n  - file: book/a\n- file: book/b\n"


@pytest.fixture
def book(tmp_path):
    (tmp_path / "book").mkdir()
    (tmp_path / "_toc.yml").write_text(TOC)
    for name in NOTEBOOKS:
        shutil.copy(FOLDER / f"{name}.ipynb", tmp_path / "book")
    return tmp_path / "book"


def test_new_chapters_take_the_next_numbers_and_an_ordinary_notebook_takes_none(book):
    write_notebook(book / "2027_notes.ipynb", [code("a", "print(1)")])
    names = [add_chapter(book.parent, title).stem for title in ("First trial", "second-trial")]
    assert names == [f"{NEXT}_first_trial", f"{NEXT + 1}_second_trial"]
    assert find_chapters(book) == [*NOTEBOOKS, *names]
    lines = "".join(f"- file: book/{name}\n" for name in names)
    assert (book.parent / "_toc.yml").read_text() == TOC.replace("book/a\n", f"book/a\n{lines}")


@pytest.mark.parametrize("name", ["", "7_trial", "../a", "class", "job", "owners", "é", "a" * 25])
def test_an_unusable_name_changes_nothing(book, name):
    with pytest.raises(CellError, match="NAME: "):
        add_chapter(book.parent, name)
    assert len(list(book.iterdir())) == len(NOTEBOOKS)
    assert (book.parent / "_toc.yml").read_text() == TOC


@pytest.mark.parametrize("number", [7, NEXT + 1])
def test_another_number_is_rejected_with_the_free_one(book, number):
    add_chapter(book.parent, "trial").rename(book / f"{number}_trial.ipynb")
    with pytest.raises(CellError, match=f"next free number, {NEXT}"):
        find_chapters(book)


def test_a_released_chapter_keeps_its_number(book):
    (book / "7_run_your_manager.ipynb").rename(book / f"{NEXT}_run_your_manager.ipynb")
    with pytest.raises(CellError, match=r"7_run_your_manager\.ipynb is missing"):
        find_chapters(book)


def test_a_chapter_opens_itself(book):
    shutil.copy(book / "4_job.ipynb", book / f"{NEXT}_trial.ipynb")
    with pytest.raises(CellError, match=rf"must call open_chapter\({NEXT}\)"):
        find_chapters(book)


@pytest.mark.slow
def test_a_chapter_that_the_package_lacks_is_saved_and_reported(book, monkeypatch, capsys):
    path = add_chapter(book.parent, "trial")
    monkeypatch.chdir(book)
    monkeypatch.setattr(kernel, "opened", None)
    work = download_work()
    assert zipfile.Path(work, f"my-work/{path.name}").exists()
    assert f"{path.name} is a chapter that the installed kcm-lite lacks" in capsys.readouterr().out
    load_work(work)
    assert f"has no chapter {NEXT}" in capsys.readouterr().out
    with pytest.raises(ValueError, match=f"has no chapter {NEXT}"):
        load_work(path)


@pytest.mark.slow
def test_an_adopted_cell_stays_the_books(book, monkeypatch):
    written(book / "4_job.ipynb", add_cell(chapter(4), 3, "3f9c01ab", "print(1)", "code"))
    assert stamp.outdated_outlines(book) == {}
    examples = stamp.outdated_files(book, editions.CURRENT, adopt=True)[editions.EXAMPLES]
    assert "3f9c01ab" in json.loads(examples)
    adopted = stamp.outdated_outlines(book, adopt=True)[outlines.CURRENT]
    monkeypatch.setattr(outlines, "CURRENT", written(book / "outlines.json", adopted.encode()))
    assert stamp.readers_cells(stamp.read_chapters(book)) == {}

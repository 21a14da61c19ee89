"""A notebook's stamp names its edition, and changes only when a release is recorded."""

import json
import shutil
import subprocess
from dataclasses import replace

import pytest

from kcm_book.export import stamp
from kcm_book.releases import archive
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import FOLDER, NOTEBOOKS, CellError
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.page import Page
from tests.package.notebook.updates.folders import add_cell
from tests.support.definitions import starting_with
from tests.support.programs import unavailable
from tests.support.saved_work import change
from tests.support.small_chapters import (
    exported,
    released_notebooks,
)
from tests.support.tools import code, write_notebook

MINE = starting_with("parse_flags", "# Mine")


def test_the_last_release_has_its_edition():
    versions = (archive.FOLDER / "versions.txt").read_text(encoding="utf-8")
    assert versions.split()[-1] == editions.released()[-1].release, "run: make release COMMIT=..."


def test_an_edit_changes_no_stamp(tmp_path):
    for name in NOTEBOOKS:
        shutil.copy(FOLDER / f"{name}.ipynb", tmp_path)
    add_cell(tmp_path / "4_job.ipynb", "print(1)", "3f9c01ab")  # as an editor names a new cell
    assert stamp.outdated_files(tmp_path, editions.CURRENT) == {}
    change(tmp_path, MINE.old, MINE.new)
    assert list(stamp.outdated_files(tmp_path, editions.CURRENT)) == [editions.CURRENT]
    add_cell(tmp_path / "4_job.ipynb", "print(2)", "job-new-example")
    listed = json.loads(stamp.outdated_files(tmp_path, editions.CURRENT)[editions.EXAMPLES])
    assert set(listed) - editions.example_ids() == {"job-new-example"}
    released_notebooks(tmp_path, "4_job.ipynb")
    with pytest.raises(CellError, match=r"4_job\.ipynb has the edition '1'"):
        stamp.outdated_files(tmp_path, editions.CURRENT)


def test_a_new_page_gets_the_stamp(tmp_path):
    path = tmp_path / f"{NOTEBOOKS[-1]}.ipynb"
    write_notebook(path, [code("never-released", "#| export mini.job\nNEW = 1")])
    stamped = json.loads(stamp.outdated_files(tmp_path, editions.CURRENT)[path])
    assert stamped["metadata"]["kcm_lite"] == {"edition": editions.current().stamp}


def test_a_notebook_that_is_saved_today_belongs_to_the_next_release(tmp_path, monkeypatch):
    today = editions.current()
    assert editions.with_stamp(today.stamp) == []
    saved = tmp_path / "saved"
    book = tmp_path / "book"
    for folder in saved, book:
        folder.mkdir()
        for name in NOTEBOOKS:
            shutil.copy(FOLDER / f"{name}.ipynb", folder)

    releases = [*editions.released(), replace(today, release="next")]
    monkeypatch.setattr(editions, "released", lambda: releases)
    monkeypatch.setattr(editions, "CURRENT", tmp_path / "current.json")
    change(book, MINE.old, MINE.new)
    for path, text in stamp.outdated_files(book, editions.CURRENT).items():
        path.write_text(text, encoding="utf-8")

    assert Folder(book).read(2).stamp == "after-next"
    workbook = Folder(saved).for_run(Page(2, Folder(saved).read(2)), "")
    assert (workbook.edition.release, workbook.warnings) == ("next", [])
    assert any(
        "# Mine" in cell.source for cell in Folder(saved).for_download(None, range(1, 8)).cells
    )


def test_git_merges_edits_to_adjacent_cells(tmp_path):
    book = [exported(name, f"{name.upper()} = 1") for name in "abc"]

    def encoded(*ids):
        cells = [replace(c, source=f"{c.source}  # Edited") if c.id in ids else c for c in book]
        return stamp.encode(Edition("", cells))

    if not shutil.which("git"):
        unavailable("git is not on PATH")
    for name in "a", "base", "b":
        (tmp_path / name).write_text(encoded(name))
    subprocess.run(["git", "merge-file", "a", "base", "b"], cwd=tmp_path, check=True)
    assert (tmp_path / "a").read_text() == encoded("a", "b")

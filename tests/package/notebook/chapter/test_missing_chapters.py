"""A chapter that a folder lacks is the book's, and one that cannot be read stops the commands."""

import json
import shutil
import zipfile
from pathlib import Path

import nbformat
import pytest

from kcm_lite import cli
from kcm_lite.notebook import download_work
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import upload
from kcm_lite.workbook import cells, transfer
from kcm_lite.workbook.cells import MANAGER_CHAPTERS, read_cells
from kcm_lite.workbook.transfer import file_name
from tests.support.commands import UNPRIVILEGED, run_unprivileged
from tests.support.definitions import with_value
from tests.support.front_end import KINDS, Editor, started_kernel
from tests.support.saved_work import chapter, encoded, written
from tests.support.trials import marked

pytestmark = pytest.mark.slow

COMMANDS = ["export", "check-manager"]
BACKOFF = with_value("BACKOFF_BASE", 71)


@pytest.fixture
def work(tmp_path, monkeypatch):
    """A folder with all chapters of the manager, except chapter 4."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kernel, "opened", None)
    Path("work").mkdir()
    for number in set(MANAGER_CHAPTERS) - {4}:
        written(Path("work", file_name(number)), chapter(number))
    return Path("work")


def as_user(*words):
    result = run_unprivileged(*words)
    return result.returncode, result.stderr


def locked(folder, *chapters):
    folder.mkdir(parents=True)
    for number in chapters:
        written(folder / file_name(number), chapter(number))
    folder.chmod(0)


def test_a_missing_chapter_never_has_the_edits_of_the_installed_clone(work, monkeypatch, capsys):
    Path("clone").mkdir()
    edited = BACKOFF.in_text(encoded(chapter(4)).decode()).encode()
    written(Path("clone", file_name(4)), edited)
    monkeypatch.setattr(cells, "FOLDER", Path("clone").resolve())
    assert cli.main(["export", "work"]) == 0
    assert "so this is the book's code" in capsys.readouterr().out
    (wheel,) = Path("dist").iterdir()
    assert BACKOFF.old in zipfile.Path(wheel, "my_manager/job.py").read_text()
    monkeypatch.chdir(work)
    assert 4 not in transfer.read_work(download_work()).notebooks


@pytest.mark.parametrize("kind", marked(KINDS, usual=["JupyterLab", "no IDs"]))
def test_a_kernel_without_its_file_keeps_examples_in_place_and_saves_its_edits(tmp_path, kind):
    with started_kernel() as started:
        job = Editor(started, kind, tmp_path, read_cells(), 4)
        above = job.cells[: job.index(BACKOFF.cell_id)]
        example = next(c for c in above[1:] if not c.module and not c.tags and "print(" in c.source)
        expected = {
            cell.id: job.run(cell.id) for cell in above if not cell.tags or cell is above[0]
        }
        for path in tmp_path.glob("*.ipynb"):
            path.unlink()
        job.connect(tmp_path)
        assert "cannot find this notebook" in job.run(above[0].id)
        for cell_id in list(expected)[1:]:
            assert "not in the saved" not in job.run(cell_id)
        job.run(job.edit(*BACKOFF))
        assert job.run(example.id) == expected[example.id]
        output = job.evaluate("from kcm_lite.notebook import *\ndownload_work()")
    assert output.count("<chapter ") == 1 and "has only code" in " ".join(output.split())
    work = transfer.read_work(tmp_path / "dist/my-work.zip")
    assert [(each.chapter, each.edited) for each in work.readings()] == [(4, [BACKOFF.cell_id])]
    nbformat.validate(work.notebooks[4])
    whole = json.loads(cells.book_notebook(4).read_bytes())
    path = written(tmp_path / file_name(4), whole)
    upload.load(work, Folder(tmp_path))
    loaded = json.loads(path.read_bytes())
    assert [cell["id"] for cell in loaded["cells"]] == [cell["id"] for cell in whole["cells"]]
    assert "BACKOFF_BASE = 71" in path.read_text()


def test_a_kernel_with_nothing_to_save_offers_no_file_and_keeps_the_earlier_one(tmp_path):
    save = "from kcm_lite.notebook import *\ndownload_work()"
    with started_kernel() as started:
        job = Editor(started, "JupyterLab", tmp_path, read_cells(), 4)
        job.run(job.cells[0].id)
        assert "Download my-work.zip" in job.evaluate(save)
        earlier = (tmp_path / "dist/my-work.zip").read_bytes()
        for path in tmp_path.glob("*.ipynb"):
            path.unlink()
        job.connect(tmp_path)
        job.run(job.cells[0].id)
        output = " ".join(job.evaluate(save).split())
    assert "nothing was saved" in output and "Download my-work.zip" not in output
    assert [path.read_bytes() for path in (tmp_path / "dist").iterdir()] == [earlier]


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("target", ["gone.ipynb", "4_job.ipynb"])
def test_a_broken_link_is_named(work, capsys, command, target):
    (work / file_name(4)).symlink_to(target)
    assert cli.main([command, "work"]) == 2
    assert f"4_job.ipynb is a link to {target}, which cannot be read" in capsys.readouterr().err


@pytest.mark.parametrize("linked", [2, 7])
def test_a_link_into_an_unreadable_folder_stops_only_what_needs_it(tmp_path, linked):
    work = tmp_path / "work"
    locked(tmp_path / "private", linked)
    with started_kernel(prefix=UNPRIVILEGED) as started:
        job = Editor(started, "JupyterLab", work, read_cells(), 4)
        link = work / file_name(linked)
        link.unlink()
        link.symlink_to(tmp_path / "private" / link.name)
        job.connect(work)
        opened = job.run(job.cells[0].id)
        saved = job.evaluate("from kcm_lite.notebook import *\ndownload_work()")
    assert "PermissionError" not in opened
    assert f"{link.name} is a link to" in opened if linked < 4 else opened == ""
    assert f"lacks chapter {linked}" in " ".join(saved.split())
    assert 4 in transfer.read_work(work / "dist/my-work.zip").notebooks
    status, error = as_user("export", work, "--output", tmp_path / "dist")
    assert status == 2 and f"{link.name} is a link to" in error


@pytest.mark.parametrize("command", marked(COMMANDS, usual=["export"]))
def test_an_unreadable_link_with_another_name_can_be_a_missing_chapter(work, command):
    locked(Path("private"), 4)
    (work / "mine.ipynb").symlink_to(Path("private", file_name(4)).resolve())
    status, error = as_user(command, "work")
    assert status == 2 and "mine.ipynb is a link to" in error


@pytest.mark.parametrize(
    "target", marked(["private/notes.ipynb", "gone.ipynb", "folder"], usual=["private/notes.ipynb"])
)
def test_an_unrelated_link_stops_nothing(work, target):
    locked(Path("private"))
    Path("folder").mkdir()
    if target == "private/notes.ipynb":
        written(work / file_name(4), chapter(4))
    (work / "notes.ipynb").symlink_to(Path(target).resolve())
    assert as_user("export", "work") == (0, "")


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("remaining", [[], [nbformat.v4.new_code_cell()]])
def test_an_emptied_chapter_is_named(work, capsys, command, remaining):
    (work / file_name(4)).write_text(json.dumps(chapter(4) | {"cells": remaining}))
    assert cli.main([command, "work"]) == 2
    assert "4_job.ipynb has none of the chapter's cells" in capsys.readouterr().err


def test_a_working_link_and_a_chapter_without_its_text_count(work):
    notebook = chapter(4, "job-scratch")
    notebook["cells"] = [cell for cell in notebook["cells"] if cell["cell_type"] == "code"]
    (work / file_name(4)).symlink_to(written(Path("elsewhere.ipynb"), notebook).resolve())
    assert Folder(work.resolve()).read(4).reading.edited == ["job-scratch"]


@pytest.mark.parametrize("command", marked(COMMANDS, usual=["export"]))
def test_an_unreadable_subfolder_is_named_if_a_chapter_is_missing(work, command):
    locked(work / "private", 4)
    status, error = as_user(command, "work")
    assert status == 2 and "private cannot be read (Permission denied), and may have 4_job" in error


def test_that_also_holds_if_all_chapters_are_in_subfolders(work):
    shutil.copytree(work, "all/part")
    locked(Path("all/part/private"), 4)
    status, error = as_user("export", "all")
    assert status == 2 and "all/part/private cannot be read" in error


@pytest.mark.parametrize("folder", marked(["all", "all/work"], usual=["all"]))
@pytest.mark.parametrize("names", [[".cache", "lost+found"], ["private"]])
def test_other_unreadable_folders_stop_nothing(work, folder, names):
    if names == ["private"]:
        written(work / file_name(4), chapter(4))
    shutil.copytree(work, "all/work")
    for name in names:
        locked(Path("all/work", name))
    assert as_user("export", folder) == (0, "")

"""Reading a notebook that Jupyter is saving, or that is damaged."""

import json
import os
import zipfile

import pytest

from kcm_lite.notebook import download_work, load_package, load_work
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook import saves, transfer
from kcm_lite.workbook.cells import CHAPTERS, CellError
from tests.support.saved_work import MINE, chapter, encoded, text_of, written

EDITED = encoded(chapter(4, "job-scratch"))
NAMES = ["4_job.ipynb", "mine.ipynb"]


class Clock:
    """Finishes a save after some time, without waiting."""

    def __init__(self, path):
        self.now = self.start = path.stat().st_ctime
        self.path = path
        self.end_of_save = float("inf")

    def time(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds
        if self.now >= self.start + self.end_of_save:
            self.path.write_bytes(EDITED)


@pytest.fixture
def damage(folder, monkeypatch):
    """Replace chapter 4 with a damaged file."""

    def write(name, content=b"", end_of_save=float("inf")):
        (folder / "4_job.ipynb").unlink()
        clock = Clock(written(folder / name, content))
        clock.end_of_save = end_of_save
        monkeypatch.setattr(saves, "time", clock)
        return clock

    return write


def is_edited(notebook):
    return any(cell.source.endswith(MINE) for cell in notebook.cells)


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("written_so_far", [0, 5000])
def test_a_read_waits_for_a_save(folder, damage, name, written_so_far):
    damage(name, EDITED[:written_so_far], end_of_save=0.8)
    written(folder / f".~{name}", chapter(4))  # Jupyter's backup
    assert is_edited(Folder(folder).read(4))
    assert Folder(folder).unused_copies(4) == []


def test_loading_waits_for_a_save_and_keeps_its_edits(folder, damage, tmp_path):
    damage("4_job.ipynb", end_of_save=0.1)
    load_work(written(tmp_path / "other.ipynb", chapter(4, "job-works")))
    for cell_id in "job-scratch", "job-works":
        assert text_of(chapter(4, folder=folder), cell_id).endswith(MINE)


@pytest.mark.parametrize("name", NAMES)
def test_a_file_that_stays_damaged_is_waited_for_once_even_if_it_is_from_the_future(
    folder, damage, name
):
    clock = damage(name)
    os.utime(clock.path, (0, clock.now + 3600))
    clock.now = clock.start = clock.path.stat().st_ctime
    for _ in range(3):
        with pytest.raises(CellError, match=f"{name} is not a valid notebook"):
            Folder(folder).read(4)
    assert clock.now - clock.start == pytest.approx(saves.LONGEST_SAVE, abs=0.1)


@pytest.mark.parametrize(
    ("name", "content", "chapters"),
    [
        ("mine.ipynb", b"<<<<<<< HEAD\n" + EDITED, [4]),
        ("mine.ipynb", EDITED[:-9000], [4]),
        ("4_job (1).ipynb", b"", [4]),
        ("mine.ipynb", EDITED[:20], [3, 4]),
        ("notes.ipynb", b"<<<<<<< HEAD\n" + json.dumps({"cells": [], "nbformat": 4}).encode(), []),
        ("notes.ipynb", b"", []),
        ("Untitled-1.ipynb", b"", []),
        ("._mine.ipynb", b"\0\5\26\7", []),
    ],
    ids=range(8),
)
def test_a_damaged_file_stops_the_missing_chapters_that_it_could_be(
    folder, damage, name, content, chapters
):
    written(folder / "5_deployment.ipynb", chapter(5))
    damage(name, content)
    stopped = []
    for number in 3, 4, 5:
        try:
            Folder(folder).read(number)
        except CellError as error:
            assert name in str(error)
            stopped.append(number)
    assert stopped == chapters


@pytest.mark.parametrize("evidence", ["checkpoint", "backup", "reading", "gap"])
def test_an_empty_file_is_a_chapter_if_anything_suggests_that(folder, damage, evidence):
    for number in [5] if evidence != "gap" else set(CHAPTERS) - {4}:
        written(folder / transfer.file_name(number), chapter(number))
    (folder / ".ipynb_checkpoints").mkdir()
    if evidence == "reading":
        written(folder / "mine.ipynb", EDITED)
        assert Folder(folder).unused_copies(4)
    elif evidence != "gap":
        checkpoint = ".ipynb_checkpoints/mine-checkpoint.ipynb"
        written(folder / (checkpoint if evidence == "checkpoint" else ".~mine.ipynb"), EDITED)
    damage("mine.ipynb")
    with pytest.raises(CellError, match=r"mine\.ipynb is not a valid notebook"):
        Folder(folder).read(4)
    assert Folder(folder).read(3).cells


def test_a_package_is_not_the_books_if_the_only_chapter_is_damaged(damage):
    damage("mine.ipynb", EDITED[:-9000])
    with pytest.raises(CellError, match=r"mine\.ipynb is not a valid notebook"):
        load_package()


@pytest.mark.parametrize("name", NAMES)
def test_saving_names_a_damaged_chapter_and_the_others_load(folder, damage, name, capsys):
    written(folder / "1_startup.ipynb", chapter(1, "startup-scratch"))
    damage(name, EDITED[:-9000])
    path = download_work()
    output = " ".join(capsys.readouterr().out.split())
    assert f"{name} cannot be read, so the file lacks chapter 4" in output
    work = transfer.read_work(path)
    assert 4 not in work.notebooks and text_of(work.notebooks[1], "startup-scratch").endswith(MINE)
    assert zipfile.Path(path, f"my-work/left-out/{name}.damaged").read_bytes() == EDITED[:-9000]

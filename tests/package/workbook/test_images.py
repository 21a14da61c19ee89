"""A notebook's images travel with it, and are never an edit."""

import io
import json
import shutil

import pytest

from kcm_book.execution import inputs
from kcm_book.pages.images import with_embedded_images
from kcm_lite.notebook import download_work, load_work
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.downloads import library
from kcm_lite.notebook.grading import submissions
from kcm_lite.workbook import images, transfer
from kcm_lite.workbook.cells import CHAPTERS, book_notebook
from kcm_lite.workbook.recognition import read_notebook
from tests.support.saved_work import add_cell, book_images, chapter, images_in, written
from tests.support.tools import ROOT


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """A reader has copied the notebooks, but not their images."""
    path = tmp_path / "notebooks"
    path.mkdir()
    monkeypatch.chdir(path)
    monkeypatch.setattr(kernel, "opened", None)
    for number in CHAPTERS:
        shutil.copy(book_notebook(number), path)
    return path


@pytest.mark.parametrize(
    ("markdown", "paths"),
    [
        ("![a](images/a.svg) and [![b](./b.png 'Title')](page.md)", ["images/a.svg", "b.png"]),
        ("![`pods[0]`,\nin \\] two lines](a.jpeg)", ["a.jpeg"]),
        ("![a](<my photos/Größe (1).JPG>)", ["my photos/Größe (1).JPG"]),
        ("![a](a%20%23(1)\\_&amp;&copy.png)", ["a #(1)_&&copy.png"]),
        ("`![a](a.png)` <!-- ![b](b.png) -->\n```md\n![c](c.png)\n```\n![d](d.png)", ["d.png"]),
        ("![a](https://example.com/a.png) ![b](attachment:b.png) ![c](/c.png)", []),
        ("![a](notes.txt) [b](b.png)", []),
    ],
)
def test_the_files_that_a_text_shows_are_found(markdown, paths):
    assert images.paths_in(markdown) == paths


def test_saving_takes_images_from_the_folder_and_the_book_and_grading_ignores_them(folder):
    note = "![a](my%20photo.jpg) ![b](missing.png) ![c](../outside.png)"
    written(folder / "4_job.ipynb", add_cell(chapter(4), 1, "note", note))
    written(folder / "my photo.jpg", b"\xff\xd8")
    written(folder / "../outside.png", b"")
    work = download_work()
    assert images_in(work, "my-work") == book_images() | {"my photo.jpg": b"\xff\xd8"}
    assert transfer.read_work(work).skipped == []
    found = submissions.find([work], folder)
    assert len(found.rows) == 1
    assert found.left_out == []


def test_loading_adds_the_books_images_but_replaces_none(folder):
    expected = book_images()
    redrawn = min(expected)
    (folder / redrawn).parent.mkdir(parents=True, exist_ok=True)
    written(folder / redrawn, b"mine")
    load_work(book_notebook(4))
    expected[redrawn] = b"mine"
    assert {path: (folder / path).read_bytes() for path in expected} == expected


def test_the_edits_load_even_if_an_image_cannot_be_written(folder, tmp_path, capsys):
    written(folder / "images", b"not a folder")
    load_work(written(tmp_path / "other.ipynb", chapter(4, "job-scratch")))
    report = capsys.readouterr().out
    assert "Loaded 4_job.ipynb" in report
    assert "some images are missing" in report


@pytest.mark.parametrize("number", CHAPTERS)
def test_a_notebook_that_is_downloaded_alone_needs_no_file_and_is_unedited(tmp_path, number):
    content = with_embedded_images(book_notebook(number))
    assert not images.paths_in_file(content)
    reading = read_notebook(written(tmp_path / "alone.ipynb", content), number).reading
    assert transfer.texts_of(reading.original) == transfer.texts_of(chapter(number))


def test_an_embedded_image_keeps_its_description(tmp_path):
    written(tmp_path / "a.SVG", b"<svg/>")
    path = written(tmp_path / "a.ipynb", add_cell({"cells": []}, 0, "a", '![A "b"\n> c](a.SVG)'))
    (html,) = json.loads(with_embedded_images(path))["cells"][0]["source"]
    assert 'alt="A &quot;b&quot; &gt; c"' in html
    assert 'src="data:image/svg+xml;base64,PHN2Zy8+"' in html


@pytest.mark.slow
def test_the_wheel_has_only_the_chapters_images():
    assert images_in(io.BytesIO(library.build()), "kcm_lite/chapters") == book_images()


def test_editing_a_drawing_runs_no_notebook():
    used = inputs.read_book(ROOT)
    assert [path for path in book_images() if f"book/{path}" in used] == []

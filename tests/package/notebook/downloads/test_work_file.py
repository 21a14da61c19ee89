"""A download never loses what an earlier one, or a load, has kept."""

import errno
import resource
import shutil
import subprocess
import sys
import zipfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from kcm_lite.notebook import download_manager, download_project, download_work, load_work
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import library, upload
from kcm_lite.workbook import recognition, transfer
from kcm_lite.workbook.recognition import shape_of
from tests.support.commands import UNPRIVILEGED
from tests.support.saved_work import MINE, add_cell, cell_of, chapter, text_of, written


def downloads():
    return sorted(path.name for path in Path("dist").iterdir())


def moved():
    notebook = chapter(4)
    cells = notebook["cells"]
    cells.append(cells.pop(cells.index(cell_of(notebook, "first-count"))))
    return notebook


def with_note(cell_id="note", text="My note"):
    return add_cell(chapter(4), 3, cell_id, text)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (chapter(4, "job-works"), chapter(4)),
        (chapter(4, "job-works", "job-scratch"), chapter(4, "job-scratch")),
        (with_note(), chapter(4, "job-scratch")),
        (moved(), chapter(4, "job-scratch")),
        (with_note(), with_note("another-id", "Another note")),
    ],
    ids=["reset", "one of two", "added", "moved", "exchanged"],
)
def test_a_file_with_an_edit_that_the_new_one_lacks_is_kept(folder, capsys, before, after):
    written(folder / "4_job.ipynb", before)
    earlier = download_work().read_bytes()
    taken = written(folder / "dist/my-work-1.zip", b"another file")
    written(folder / "4_job.ipynb", after)
    for _ in range(2):
        assert download_work() == Path("dist/my-work.zip")
    assert downloads() == ["my-work-1.zip", "my-work-2.zip", "my-work.zip"]
    assert Path("dist/my-work-2.zip").read_bytes() == earlier
    assert taken.read_bytes() == b"another file"
    assert capsys.readouterr().out.count("so it is now dist/my-work-2.zip") == 1


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (chapter(4), chapter(4, "job-works")),
        (chapter(4, "job-works"), chapter(4, "job-works", "job-scratch", text="\n# revised")),
        (with_note(), with_note(text="Revised")),
        (with_note(), with_note("another-id")),
        (with_note(""), with_note("", "Revised")),
    ],
    ids=["first edit", "revised", "revised note", "new ID", "no ID"],
)
def test_a_revised_edit_makes_no_extra_file(folder, before, after):
    for notebook in before, after:
        written(folder / "4_job.ipynb", notebook)
        download_work()
    assert downloads() == ["my-work.zip"]


def test_a_file_that_cannot_be_read_is_kept(folder):
    stub = download_work().read_bytes()[:-300]
    written(folder / "dist/my-work.zip", stub)
    download_work()
    assert Path("dist/my-work-1.zip").read_bytes() == stub


def test_the_file_behind_a_link_is_kept(folder, tmp_path):
    written(folder / "4_job.ipynb", chapter(4, "job-works"))
    synced = download_work().rename(tmp_path / "synced.zip")
    earlier = synced.read_bytes()
    Path("dist/my-work.zip").symlink_to(synced)
    written(folder / "4_job.ipynb", chapter(4))
    assert download_work().read_bytes() == synced.read_bytes() != earlier
    assert Path("dist/my-work-1.zip").read_bytes() == earlier


def test_an_edit_that_has_become_the_current_edition_is_kept(folder, monkeypatch):
    written(folder / "4_job.ipynb", exported := chapter(4, "job-works"))
    entry = shape_of(cell_of(exported, "job-works"))
    outline = recognition.outline

    def after_export(edition, number):
        entries = outline(edition, number)
        is_changed = not edition.release
        return [
            e._replace(shape=entry) if is_changed and e.id == "job-works" else e for e in entries
        ]

    monkeypatch.setattr(recognition, "outline", after_export)
    assert not transfer.read_work(download_work()).readings()[0].edited
    written(folder / "4_job.ipynb", chapter(4))
    download_work()
    assert downloads() == ["my-work-1.zip", "my-work.zip"]


@contextmanager
def full_disk():
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (20_000, limits[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)


@pytest.mark.slow
@pytest.mark.parametrize("download", [download_work, download_manager, download_project])
def test_a_full_disk_leaves_the_earlier_files(folder, download, monkeypatch):
    monkeypatch.setattr(library, "build", lambda: bytes(30_000))
    written(folder / "4_job.ipynb", chapter(4, "job-scratch"))
    download()
    before = {path: path.read_bytes() for path in Path("dist").iterdir()}
    written(folder / "4_job.ipynb", chapter(4))
    with pytest.raises(OSError, match="dist/my") as failure, full_disk():
        download()
    assert failure.value.errno == errno.EFBIG
    assert {path: path.read_bytes() for path in Path("dist").iterdir()} == before


def load_over(folder, text):
    """Load an older answer over a newer one."""
    written(folder / "4_job.ipynb", chapter(4, "job-scratch", text=text))
    load_work(written(folder.parent / "older.ipynb", chapter(4, "job-scratch")))


def test_the_file_has_the_replaced_notebooks_and_loading_ignores_them(folder):
    load_over(folder, "\n# newer")
    path = download_work()
    content = zipfile.Path(path, "my-work/replaced-notebooks/1/4_job.ipynb").read_bytes()
    replaced = transfer.decode(content)
    assert text_of(replaced, "job-scratch").endswith("# newer")
    assert not any(cell.get("outputs") for cell in replaced["cells"])
    assert text_of(transfer.read_work(path).notebooks[4], "job-scratch").endswith(MINE)

    shutil.rmtree(folder / "replaced-notebooks")
    load_over(folder, "\n# another edit, whose copy gets the same name")
    download_work()
    assert downloads() == ["my-work-1.zip", "my-work.zip"]


def test_the_newest_replaced_notebooks_get_the_room(folder, monkeypatch, capsys):
    (folder / "replaced-notebooks").mkdir()
    for number in range(1, 9):
        (folder / f"replaced-notebooks/{number}").mkdir()
    load_over(folder, "\n# nine")
    load_over(folder, "\n# ten")
    with zipfile.ZipFile(download_work()) as archive:
        size = sum(entry.file_size for entry in archive.infolist())
    assert "Warning" not in capsys.readouterr().out
    monkeypatch.setattr(transfer, "MAX_BYTES", size - 1)
    with zipfile.ZipFile(download_work("smaller")) as archive:
        replaced = [name for name in archive.namelist() if "replaced" in name]
    assert replaced == ["my-work/replaced-notebooks/10/4_job.ipynb"]
    assert "lacks replaced-notebooks/9/4_job.ipynb" in " ".join(capsys.readouterr().out.split())


def test_loading_keeps_a_link_and_a_mode(folder, tmp_path):
    real = (folder / "4_job.ipynb").rename(tmp_path / "real.ipynb")
    real.chmod(0o600)
    (folder / "4_job.ipynb").symlink_to(real)
    load_work(written(tmp_path / "new.ipynb", chapter(4, "job-scratch")))
    assert text_of(transfer.decode(real.read_bytes()), "job-scratch").endswith(MINE)
    assert (folder / "4_job.ipynb").is_symlink()
    for path in real, folder / "replaced-notebooks/1/4_job.ipynb":
        assert path.stat().st_mode & 0o777 == 0o600


def test_a_load_that_fills_the_disk_changes_no_notebook(folder, tmp_path):
    (folder / "4_job.ipynb").unlink()
    small = chapter(1)
    small["cells"] = [cell_of(small, "startup-setup"), cell_of(small, "objects")]
    paths = [written(tmp_path / "1.ipynb", small), written(tmp_path / "4.ipynb", chapter(4))]
    work = transfer.read_work(*paths)
    with pytest.raises(OSError, match="too large"), full_disk():
        upload.load(work, Folder(folder))
    assert not list(folder.iterdir())


@pytest.mark.slow
def test_loading_names_a_read_only_folder(folder, tmp_path):
    path = written(tmp_path / "new.ipynb", chapter(4, "job-scratch"))
    code = f"from kcm_lite.notebook import load_work; load_work({str(path)!r})"
    folder.chmod(0o555)
    result = subprocess.run([*UNPRIVILEGED, sys.executable, "-c", code], capture_output=True)
    folder.chmod(0o755)
    assert f"The folder {folder} is not writable" in result.stderr.decode()

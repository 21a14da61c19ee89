"""Saving and loading in a folder of notebooks."""

import ast
import random
import zipfile

import nbformat
import pytest

from kcm_lite.notebook import download_work, load_work
from kcm_lite.workbook import transfer
from kcm_lite.workbook.cells import CellError, read_cells, stamp_of
from kcm_lite.workbook.edits import lost_edits, with_drafts
from kcm_lite.workbook.modules import assemble
from kcm_lite.workbook.recognition import recognize
from kcm_lite.workbook.starters import functions_to_replace, starter
from tests.support.definitions import starting_with
from tests.support.front_end import Editor, started_kernel
from tests.support.saved_work import (
    CELLS,
    MINE,
    REJECTED,
    add_cell,
    book_images,
    cell_of,
    chapter,
    from_finder,
    text_of,
    written,
    zipped,
)
from tests.support.small_chapters import BOOK, released_notebooks, tried_editions


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}


def test_saving_has_the_folders_valid_notebooks_without_outputs_even_with_broken_code(folder):
    written(folder / "4_job.ipynb", chapter(4, "your-three-writes", text="(("))
    work = transfer.read_work(download_work())
    assert list(work.notebooks) == [4]
    assert text_of(work.notebooks[4], "your-three-writes").endswith("((")
    for notebook in work.notebooks.values():
        nbformat.validate(notebook)
        assert not any(cell.get("outputs") for cell in notebook["cells"])


def test_saving_in_the_wrong_folder_is_an_error(folder):
    (folder / "4_job.ipynb").unlink()
    with pytest.raises(FileNotFoundError, match="has no chapter"):
        download_work()


def test_loading_writes_only_chapters_and_their_images(folder, tmp_path, capsys):
    load_work(from_finder(tmp_path / "work.zip"))
    assert text_of(chapter(4, folder=folder), "job-exercise-time").endswith(MINE)
    copy = "notebooks/replaced-notebooks/1/4_job.ipynb"
    images = {f"notebooks/{path}" for path in book_images()}
    assert set(contents(tmp_path)) - images == {"work.zip", "notebooks/4_job.ipynb", copy}
    assert "Skipped my work/Untitled.ipynb" in capsys.readouterr().out


def test_only_the_files_that_are_read_count_toward_the_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(transfer, "MAX_BYTES", 600_000)
    files = {"book/4_job.ipynb": chapter(4), ".venv/lib.so": random.Random(1).randbytes(700_000)}
    assert list(transfer.read_work(zipped(tmp_path / "clone.zip", files)).notebooks) == [4]


def test_the_file_wins_only_where_it_has_an_edit(folder, tmp_path, capsys):
    mine = chapter(4, "job-exercise-time", "your-three-writes", "job-scratch", text="\n# here")
    before = written(folder / "4_job.ipynb", add_cell(mine, 3, "note", "My note")).read_bytes()
    path = written(tmp_path / "other.ipynb", chapter(4, "job-scratch"))
    load_work(path)
    cell_of(mine, "job-scratch")["source"][-1] = MINE
    assert transfer.texts_of(chapter(4, folder=folder)) == transfer.texts_of(mine)
    assert (folder / "replaced-notebooks/1/4_job.ipynb").read_bytes() == before
    place = "chapter 4, section “Your own experiments”, cell with MINE"
    assert f"earlier text of:\n    <{place}>\n" in capsys.readouterr().out
    loaded = contents(folder)
    load_work(path)
    assert contents(folder) == loaded and "Nothing has changed" in capsys.readouterr().out


def test_the_choice_of_the_books_version_follows_the_file(folder, tmp_path):
    notebook = chapter(4, "your-three-writes")
    choice = {".unused-answers/count_pods.txt": text_of(notebook, "your-three-writes").encode()}
    load_work(zipped(tmp_path / "aside.zip", {"4_job.ipynb": notebook, **choice}))
    assert list(transfer.read_work(download_work()).unused_answers.values()) == [*choice.values()]
    load_work(written(tmp_path / "in-use.ipynb", notebook))
    assert not transfer.read_work(download_work()).unused_answers


@pytest.mark.parametrize("message", REJECTED)
def test_a_rejected_file_changes_nothing(folder, tmp_path, message):
    before = contents(folder)
    with pytest.raises(ValueError, match=message):
        load_work(REJECTED[message](tmp_path))
    assert contents(folder) == before


@pytest.mark.slow
@pytest.mark.parametrize("release", [each.release for each in tried_editions()])
def test_of_a_releases_notebooks_only_the_edited_one_replaces_ours(folder, tmp_path, release):
    old = released_notebooks(tmp_path / "old", release=release)
    edited = chapter(3, "slow-start", folder=old)
    written(old / "3_replicaset.ipynb", edited)
    written(folder / "3_replicaset.ipynb", chapter(3))
    load_work(old)
    work = transfer.read_work(download_work())
    assert transfer.texts_of(work.notebooks[4]) == transfer.texts_of(chapter(4))
    assert stamp_of(work.notebooks[3]) == stamp_of(edited)
    assert recognize(work.notebooks[3], 3).edited == ["slow-start"]


def test_a_notebook_whose_only_change_is_a_move_is_loaded(folder, tmp_path):
    moved = chapter(4)
    cells = moved["cells"]
    cells.append(cells.pop(cells.index(cell_of(moved, "first-count"))))
    load_work(written(tmp_path / "moved.ipynb", moved))
    assert chapter(4, folder=folder)["cells"][-1]["id"] == "first-count"


def test_an_edit_to_an_outdated_cell_stays_out_of_the_loaded_edition(folder, tmp_path, capsys):
    old = released_notebooks(tmp_path / "old", release="ad94f52")
    exported = (c for c in read_cells(old) if c.chapter == 4 and c.module and c.id in CELLS)
    outdated = next(cell.id for cell in exported if cell.source != CELLS[cell.id].source)
    written(folder / "4_job.ipynb", chapter(4, outdated, folder=old))
    load_work(written(tmp_path / "new.ipynb", chapter(4, "job-scratch")))
    assert text_of(chapter(4, folder=folder), outdated) == CELLS[outdated].source
    assert "<chapter 4, " in capsys.readouterr().out.partition("earlier text of:")[2]


def test_a_corrupt_archive_is_read_correctly_or_rejected(tmp_path):
    notebook = chapter(1)
    notebook["cells"] = [cell_of(notebook, "startup-setup"), cell_of(notebook, "objects")]
    files = {"1_startup.ipynb": notebook, ".unused-answers/add.txt": b"pass"}
    content = zipped(tmp_path / "work.zip", files).read_bytes()
    work = transfer.SavedWork({1: notebook}, {"add": b"pass"})
    rng = random.Random(1)
    rejected = 0
    for position in range(len(content)):
        damaged = bytearray(content)
        damaged[position] = rng.randrange(256)
        try:
            assert transfer.read_work(written(tmp_path / "a.zip", damaged)) == work
        except transfer.WorkError:
            rejected += 1
    assert 0 < rejected < len(content)


def test_a_feature_starts_from_the_readers_code_and_changes_nothing():
    cells = with_drafts(CELLS.values(), starting_with("set_size", "mine = 1").draft())
    features = [cell for cell in cells if functions_to_replace(cell)]
    assert len(features) == 4 and "mine = 1" in starter(features[0], cells)
    for feature in features:
        text = starter(feature, with_drafts(cells, {feature.id: "(", "objects": "("}))
        assert len(ast.parse(text).body) == len(functions_to_replace(feature))
        started = with_drafts(cells, {feature.id: text})
        assert (
            assemble(started)[feature.module].source() == assemble(cells)[feature.module].source()
        )
    with pytest.raises(CellError, match=r"rollout\.py has no set_size"):
        starter(features[0], [cell for cell in cells if "def set_size" not in cell.source])


def test_an_edit_that_a_feature_has_taken_over_is_not_reported_as_lost():
    book = list(CELLS.values())
    cells = with_drafts(book, starting_with("set_size", "mine = 1").draft())
    for origin, expected in (cells, []), (book, ["set_size"]):
        text = starter(CELLS["feature-events"], origin).rstrip() + "\n    print(1)"
        lost = lost_edits(book, with_drafts(cells, {"feature-events": text}))
        assert [old.name for old, _ in lost] == expected


@pytest.mark.slow
def test_a_kernel_saves_what_has_run_even_if_the_package_does_not_load(tmp_path):
    with started_kernel() as running:
        editor = Editor(running, "JupyterLab", tmp_path, BOOK, 2)
        editor.run_all()
        editor.run(editor.edit("total", "10 *", "20 *"))
        editor.run(editor.add("#| export mini.job\nNEW = 1"))
        first = tmp_path / "1_startup.ipynb"
        first.write_text(first.read_text().replace("return 2", "return (2"))
        assert "does not load" in editor.run("sum")
        saving = editor.rewrite("sum", CELLS["job-save"].source)
        assert "Download my-work.zip" in editor.run(saving)
    with zipfile.ZipFile(tmp_path / "dist/my-work.zip") as archive:
        archive.extractall(tmp_path)
    texts = "\n".join(cell.source for cell in read_cells(tmp_path / "my-work"))
    assert "return (2" in texts and "20 * batch()" in texts and "NEW = 1" in texts

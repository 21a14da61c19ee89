"""An edit that has run in one chapter's kernel reaches the other chapters and the downloads."""

import json
import os
import shutil
import signal
import subprocess
import sys
import zipfile

import nbformat
import psutil
import pytest

from kcm_book.execution.as_reader import execute, printed
from kcm_lite import cli
from kcm_lite.notebook import download_project, download_work, drop_unsaved_edits
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.downloads import library
from kcm_lite.notebook.grading.work import StudentFolder
from kcm_lite.workbook import transfer
from kcm_lite.workbook.cells import code_of, read_cells
from tests.support.commands import UNPRIVILEGED
from tests.support.definitions import with_value
from tests.support.front_end import KINDS, Editor, started_kernel
from tests.support.small_chapters import BOOK

pytestmark = pytest.mark.slow

DROP = "from kcm_lite.notebook import drop_unsaved_edits; drop_unsaved_edits()"
IN_USE = "Unsaved edits in use: <chapter 1, cell with batch, extra>"


@pytest.fixture(scope="module")
def kernels():
    with started_kernel() as first, started_kernel() as second, started_kernel() as third:
        yield first, second, third


class Tabs:
    """Chapter 1 in two kernels, and chapter 2 in a third."""

    def __init__(self, kernels, folder, kind="JupyterLab"):
        self.folder = folder
        self.first, self.again, self.second = (
            Editor(each, kind, folder, BOOK, chapter)
            for each, chapter in zip(kernels, (1, 1, 2), strict=True)
        )
        for editor in self.first, self.again, self.second:
            editor.run_all()

    def change(self, value, editor=None):
        editor = editor or self.first
        source = BOOK[3].source.replace("return 2", f"return {value}")
        return editor.run(editor.rewrite("better", source))

    def saved_work(self):
        """Return what saving says, and the text of all files that it has written."""
        output = self.second.evaluate("from kcm_lite.notebook import *\ndownload_work()")
        with zipfile.ZipFile(self.folder / "dist/my-work.zip") as archive:
            files = {name: archive.read(name).decode() for name in archive.namelist()}
        return " ".join(output.split()), files


@pytest.fixture
def tabs(kernels, tmp_path):
    return Tabs(kernels, tmp_path)


@pytest.mark.parametrize("kind", KINDS)
def test_runs_and_downloads_have_an_edit_and_a_new_cell(kernels, tmp_path, kind):
    tabs = Tabs(kernels, tmp_path, kind)
    assert "not saved" not in tabs.second.download("pods")[0]
    tabs.change(7)
    tabs.first.run(tabs.first.add("#| export mini.pods\nFIRST = 1"))
    tabs.second.run(tabs.second.add("#| export mini.pods\nSECOND = FIRST + 1"))
    assert tabs.second.evaluate("print(total(), SECOND)") == "70 2\n"
    output, pods = tabs.second.download("pods")
    assert "return 7" in pods and "FIRST = 1" in pods and "SECOND =" in pods
    saving, files = tabs.saved_work()
    for text in output, saving:
        assert "not saved: <chapter 1, cell with batch, extra> in 1_startup.ipynb" in text
    assert "undo it and run its cell" in output and DROP in output
    first = files["my-work/1_startup.ipynb"]
    assert first.index("return 7") < first.index("FIRST = 1")
    assert "SECOND =" in files["my-work/2_options_to_config.ipynb"]


def test_an_edit_that_has_run_wins_over_an_earlier_save_but_not_over_a_later_one(tabs):
    tabs.change(5)
    tabs.first.save()
    tabs.change(7)
    assert tabs.second.run("sum") == "70\n"
    tabs.first.edit("better", "return 7", "return 5")
    tabs.first.save()  # the same text as before
    assert tabs.second.run("sum") == "50\n"


def test_an_undone_a_rejected_and_a_deleted_edit_do_not_count(tabs):
    tabs.change(7)
    assert "SyntaxError" in tabs.change("(")
    assert tabs.second.run("sum") == "70\n"
    tabs.change(2)
    tabs.first.run(copy := tabs.first.add(BOOK[3].source.replace("2", "3"), below="better"))
    assert tabs.second.run("sum") == "30\n"
    tabs.first.delete(copy)
    tabs.first.run("late")
    assert tabs.second.run("sum") == "20\n"
    assert "not saved" not in tabs.second.download("pods")[0]


def test_an_edit_ends_with_its_kernel_even_if_that_is_killed(tabs):
    tabs.change(7)
    assert tabs.second.run("sum") == "70\n"
    pid = int(tabs.first.evaluate("import os\nprint(os.getpid())"))
    os.kill(pid, signal.SIGKILL)
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    assert psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    try:
        assert tabs.second.run("sum") == "20\n"
    finally:
        tabs.first.kernel.restart()
    assert [path.name for path in tabs.folder.glob(".unsaved-edits/*")] == [".gitignore"]


def test_a_record_does_not_count_without_its_kernels_lock(tabs):
    tabs.change(7)
    (record,) = tabs.folder.glob(".unsaved-edits/1.*")
    record.rename(record.with_suffix(".other"))
    record.with_name("kernel.other").touch()
    assert tabs.second.run("sum") == "20\n"


def test_a_kernel_records_its_edit_again_after_the_records_are_removed(tabs):
    tabs.change(7)
    shutil.rmtree(tabs.folder / ".unsaved-edits")
    assert tabs.first.run("late") == "late 7\n"
    assert tabs.second.run("sum") == "70\n"


def test_an_edit_stays_when_its_kernel_copies_the_folder(tabs, tmp_path_factory):
    tabs.change(7)
    backup = tmp_path_factory.mktemp("other") / "backup"
    assert tabs.first.evaluate(f"import shutil\n_ = shutil.copytree('.', {str(backup)!r})") == ""
    assert tabs.second.run("sum") == "70\n"


@pytest.mark.parametrize("mode", [0o600, 0o640, 0o666, 0o444])
def test_a_record_has_the_permissions_of_its_notebook(tabs, mode):
    tabs.change(5)
    tabs.first.path.chmod(mode)
    tabs.change(7)
    tabs.first.run(tabs.first.add("token = 'secret'"))
    records = list(tabs.folder.glob(".unsaved-edits/*1.*.*"))
    assert [path.stat().st_mode & 0o777 for path in records] == [mode, mode]


def test_an_edit_to_a_read_only_notebook_reaches_the_other_chapters(kernels, tmp_path):
    with started_kernel(prefix=UNPRIVILEGED) as unprivileged:
        tabs = Tabs((unprivileged, *kernels[1:]), tmp_path)
        tabs.first.path.chmod(0o444)
        for value in 5, 7:
            assert "cannot be written" not in tabs.change(value)
            assert tabs.second.run("sum") == f"{value}0\n"


def test_the_first_cell_names_only_the_unsaved_edits_that_its_chapter_uses(tabs):
    tabs.first.run(tabs.first.edit("early", "early", "earlier"))
    tabs.first.run(tabs.first.add("mine = 1"))
    assert tabs.second.run("setup-2") == ""
    tabs.second.run(tabs.second.edit("total", "10", "30"))
    assert tabs.first.run("setup-1") == ""
    tabs.change(7)
    names, *remedy = tabs.second.run("setup-2").splitlines()
    assert names == f"{IN_USE}, <chapter 2, cell with total>"
    assert "undo it and run its cell" in remedy[0] and remedy[1].strip() == DROP
    tabs.first.save()
    tabs.second.save()
    assert tabs.second.run("setup-2") == ""


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("tab", ["first", "second"])
def test_discarded_edits_are_named_and_any_chapter_can_drop_them(kernels, tmp_path, kind, tab):
    tabs = Tabs(kernels, tmp_path, kind)
    saved = list(tabs.first.cells)
    tabs.first.run(tabs.first.add("#| export mini.pods\ndef extra():\n    return 100"))
    tabs.first.cells = saved  # as after Reload Notebook from Disk
    assert tabs.first.run("setup-1").startswith("Unsaved edits in use: <chapter 1, cell with")
    output = getattr(tabs, tab).evaluate(DROP)
    assert "Dropped these edits" in output and "undo it there" in output
    assert tabs.second.evaluate("print(extra())") == "0\n"
    outputs = tabs.first.run_all()
    assert ("You have dropped" in outputs[0]) == (tab == "second") and outputs[-1] == "late 2\n"
    assert tabs.second.run("setup-2") == ""
    tabs.change(7)
    assert tabs.second.run("sum") == "70\n"


def test_dropping_ends_a_disagreement_even_in_a_kernel_that_it_has_stopped(tabs):
    tabs.change(7)
    tabs.change(8, tabs.again)
    tabs.second.connect(tabs.folder)
    assert "different edits" in tabs.second.run("setup-2")
    tabs.second.evaluate(DROP)
    assert tabs.second.run_all()[-1] == "20\n"


@pytest.mark.parametrize("kind", KINDS)
def test_only_saved_work_has_the_new_plain_cells_that_have_run(kernels, tmp_path, kind):
    tabs = Tabs(kernels, tmp_path, kind)
    tabs.first.run("early")
    for text in "one = 1", "two = one + 1":
        tabs.first.run(tabs.first.add(text))
    tabs.second.run(tabs.second.add("three = 3"))
    output, files = tabs.saved_work()
    assert "not saved: <chapter 1, cell with one> in 1_startup.ipynb" in output
    cells = code_of(json.loads(files["my-work/1_startup.ipynb"]))
    assert [cell.source for cell in cells[2:5]] == [BOOK[2].source, "one = 1", "two = one + 1"]
    assert "three = 3" in files["my-work/2_options_to_config.ipynb"]
    assert "not saved" not in tabs.second.download("pods")[0]
    assert "NameError" in tabs.second.evaluate("one")
    tabs.first.save()
    assert tabs.saved_work()[1]["my-work/1_startup.ipynb"].count("one = 1") == 1


def test_saved_work_has_a_plain_cells_last_text_and_no_deleted_cell(tabs):
    tabs.first.run(revised := tabs.first.add("mine = 1"))
    tabs.first.run(deleted := tabs.first.add("token = 'secret'"))
    tabs.first.delete(deleted)
    tabs.first.run(tabs.first.rewrite(revised, "mine = 2"))
    text = tabs.saved_work()[1]["my-work/1_startup.ipynb"]
    assert "mine = 2" in text and "mine = 1" not in text and "secret" not in text


def test_saving_work_notices_the_cells_that_were_just_deleted_or_overwritten(tabs):
    editor = tabs.second
    editor.run(deleted := editor.add("token = 'secret'"))
    editor.run(reused := editor.add("password = 'secret'"))
    editor.delete(deleted)
    editor.run(editor.rewrite(reused, "from kcm_lite.notebook import *\ndownload_work()"))
    work = transfer.read_work(tabs.folder / "dist/my-work.zip")
    assert "secret" not in json.dumps(work.notebooks[2])


def test_the_first_cell_notices_a_new_exported_cell_that_was_just_deleted(tabs):
    tabs.first.run(new := tabs.first.add("#| export mini.pods\ndef extra():\n    return 100"))
    tabs.first.delete(new)
    assert tabs.first.run("setup-1") == ""
    assert tabs.second.evaluate("print(extra())") == "0\n"


def test_saved_work_lacks_the_code_that_a_front_end_runs_for_itself(kernels, tmp_path):
    tabs = Tabs(kernels, tmp_path, "VS Code")
    content = {"code": "viewer = 1", "silent": False, "store_history": False}
    tabs.first.kernel.output(tabs.first.kernel.send("execute_request", content))
    assert "viewer" not in tabs.saved_work()[1]["my-work/1_startup.ipynb"]


def test_saved_work_has_a_cell_once_after_it_has_become_code(tabs):
    notebook = json.loads(tabs.first.path.read_text())
    notebook["cells"].append({"cell_type": "markdown", "id": "note", "source": "", "metadata": {}})
    tabs.first.path.write_text(json.dumps(notebook))
    tabs.first.kernel.output(tabs.first.kernel.start("mine = 1", {"cellId": "note"}))
    cells = json.loads(tabs.saved_work()[1]["my-work/1_startup.ipynb"])["cells"]
    assert [cell["source"] for cell in cells if cell["id"] == "note"] == [["mine = 1"]]


def test_a_script_drops_edits_only_in_the_folder_of_the_notebooks(tabs, monkeypatch, capsys):
    tabs.change(7)
    monkeypatch.setattr(kernel, "opened", None)
    monkeypatch.chdir(tabs.folder / ".unsaved-edits")
    with pytest.raises(FileNotFoundError, match="has no chapter"):
        drop_unsaved_edits()
    monkeypatch.chdir(tabs.folder)
    drop_unsaved_edits()
    assert "<chapter 1, cell with batch, extra>" in capsys.readouterr().out
    assert tabs.second.run("sum") == "20\n"


def test_the_first_cell_names_an_edit_that_ran_before_it(tmp_path):
    with started_kernel() as new:
        editor = Editor(new, "JupyterLab", tmp_path, BOOK, 1)
        editor.run(editor.edit("naive", "return 1", "return 5"))
        editor.run(editor.edit("naive", "return 5", "return 1"))  # this one is undone
        editor.run(editor.edit("better", "return 2", "return 7"))
        (warning,) = editor.run("setup-1").splitlines()
        assert "lacks your edit to <chapter 1, cell with batch, extra>" in warning
        assert editor.run_all()[-1] == "late 7\n"
        assert "lacks" not in editor.run("setup-1")


def test_a_kernel_ignores_its_own_chapter_and_a_copy(tabs):
    tabs.change(7)
    assert tabs.again.run("late") == "late 2\n"
    assert "return 2" in tabs.again.download("pods")[1]
    tabs.change(2)
    tabs.first.path = shutil.copy2(tabs.first.path, tabs.folder / "1_startup-Copy1.ipynb")
    tabs.first.connect(tabs.folder)
    assert "is a copy" in tabs.first.run("setup-1")
    tabs.change(9)
    assert tabs.second.run("sum") == "20\n"


def test_a_copy_stays_a_copy_when_it_is_renamed(tabs):
    tabs.first.path = shutil.copy(tabs.first.path, tabs.folder / "1_startup-Copy1.ipynb")
    tabs.first.connect(tabs.folder)
    tabs.first.run_all()
    tabs.first.path = tabs.first.path.rename(tabs.folder / "experiment.ipynb")
    assert "Reading this chapter from" in tabs.change(9)
    assert tabs.second.run("sum") == "20\n"
    tabs.first.edit("better", "return 9", "return 8")
    tabs.first.save()
    assert tabs.first.run("late") == "late 8\n"


def test_a_kernel_that_may_belong_to_a_copy_shares_nothing_and_says_so(kernels, tmp_path):
    tabs = Tabs(kernels, tmp_path, "no IDs")
    shutil.copy(tabs.first.path, tabs.folder / "experiment.ipynb")
    assert "cannot tell which copy of this chapter you have open" in tabs.change(9)
    assert tabs.second.run("sum") == "20\n"


def test_a_disagreement_about_an_example_stops_nothing(tabs):
    for editor, text in (tabs.first, "one"), (tabs.again, "other"):
        editor.run(editor.edit("early", "early", text))
    assert tabs.second.run("sum") == "20\n"
    assert "different edits to <chapter 1, cell with `print('early'" in tabs.saved_work()[0]


def test_an_edit_follows_a_renamed_notebook_but_not_a_copied_folder(tabs, tmp_path_factory):
    tabs.change(7)
    tabs.first.path.rename(tabs.folder / "mine.ipynb")
    assert tabs.second.run("sum") == "70\n"
    tabs.second.path = shutil.copytree(tabs.folder, tmp_path_factory.mktemp("other") / "copy")
    tabs.second.path /= "2_options_to_config.ipynb"
    tabs.second.connect(tabs.second.path.parent)
    assert tabs.second.run_all()[-1] == "20\n"


def test_two_kernels_can_agree_or_edit_different_cells(tabs):
    tabs.change(7)
    tabs.change(7, tabs.again)
    tabs.again.run(tabs.again.add("#| export mini.pods\nNEW = 1"))
    assert tabs.second.evaluate("print(total(), NEW)") == "70 1\n"


def test_a_disagreement_stops_only_what_needs_the_chapter_and_saving_keeps_both(tabs):
    tabs.change(7)
    tabs.change(8, tabs.again)
    tabs.again.run(tabs.again.edit("early", "early", "earlier"))
    message = "kernels of 1_startup.ipynb have run different edits to <chapter 1, cell with batch"
    assert message in tabs.second.run("sum")
    output, pods = tabs.second.download("pods")
    assert message in output and not pods
    assert tabs.first.run("late") == "late 7\n"
    output, files = tabs.saved_work()
    assert message in output and "earlier" in files["my-work/1_startup.ipynb"]
    texts = "".join(text for name, text in files.items() if "/left-out/" in name)
    assert "return 7" in texts and "return 8" in texts
    assert list(transfer.read_work(tabs.folder / "dist/my-work.zip").notebooks) == [1, 2]
    tabs.first.save()
    assert tabs.second.run("sum") == "70\n"


def test_a_problem_in_a_later_chapter_does_not_stop_an_earlier_one(tabs):
    tabs.second.run(tabs.second.edit("total", "10", "30"))
    (record,) = tabs.folder.glob(".unsaved-edits/2.*")
    record.write_bytes(b"")
    assert tabs.first.run("late") == "late 2\n"
    assert "2_options_to_config.ipynb, but its kernel could not" in tabs.first.download("job")[0]


def test_on_a_full_disk_no_chapter_silently_uses_an_earlier_edit(tabs):
    tabs.change(5)
    limit = "import resource\nresource.setrlimit(resource.RLIMIT_FSIZE, ({}, -1))"
    tabs.first.kernel.quietly("get_ipython().history_manager.db_cache_size = 10**6")
    tabs.first.kernel.quietly(limit.format(10))
    try:
        assert "other chapters do not get your edits until you save" in tabs.change(7)
    finally:
        tabs.first.kernel.quietly(limit.format(-1))
    assert "its kernel could not pass it on" in tabs.second.run("sum")
    assert "the file lacks an edit to chapter 1" in tabs.saved_work()[0]
    tabs.first.run("late")
    assert tabs.second.run("sum") == "70\n"


def test_saving_rescues_what_has_run_in_notebooks_that_are_damaged(tabs):
    tabs.change(7)
    tabs.second.run(tabs.second.edit("total", "10", "30"))
    for editor in tabs.first, tabs.second:
        editor.path.write_bytes(b"")
    output, files = tabs.saved_work()
    assert "1_startup.ipynb cannot be read, so the file lacks chapter 1" in output
    assert "return 7" in files["my-work/left-out/chapter-1-better-1.txt"]
    assert "30 * batch()" in files["my-work/2_options_to_config.ipynb"]


def test_a_damaged_copy_does_not_give_way_to_the_original(tabs):
    tabs.first.path = shutil.copy(tabs.first.path, tabs.folder / "mine.ipynb")
    tabs.first.connect(tabs.folder)
    tabs.first.run_all()
    tabs.first.path.write_bytes(b"")
    assert "mine.ipynb is not a valid notebook" in tabs.first.run("late")


def test_load_package_lists_an_edit_but_a_grade_and_the_build_read_saved_files(tabs):
    tabs.change(7)
    assert not any("return 7" in c.source for c in StudentFolder(tabs.folder).workbook().cells)
    tabs.again.connect(tabs.folder)
    load = "from kcm_lite.notebook import load_package\nprint(load_package().job.total())"
    output = tabs.again.kernel.quietly(load)
    assert "not saved:\n  <chapter 1, cell with batch, extra>" in output and output.endswith("70\n")
    cells = [nbformat.v4.new_code_cell(cell.source) for cell in BOOK if cell.chapter == 2]
    built = execute(nbformat.v4.new_notebook(cells=cells), cwd=tabs.folder)
    assert printed(built.cells[-1]) == "20\n"


def test_records_stay_out_of_any_repository(tabs):
    tabs.change(7)
    subprocess.run(["git", "init", "-q"], cwd=tabs.folder, check=True)
    status = subprocess.check_output(["git", "status", "--short"], cwd=tabs.folder, text=True)
    assert "1_startup.ipynb" in status and "unsaved" not in status


def edited_job(kernel, folder, value):
    job = Editor(kernel, "JupyterLab", folder, read_cells(), 4)
    job.run(job.cells[0].id)
    job.run(job.edit(*with_value("BACKOFF_BASE", value)))
    return job


def test_both_checks_of_the_manager_use_an_edit_and_name_it(kernels, tmp_path, capsys):
    job = edited_job(kernels[0], tmp_path, 0)
    check = "check_manager(run, new_config, rule='job.backs_off')"
    output = job.evaluate(f"from kcm_lite.notebook import check_manager\n_ = {check}")
    assert output.startswith("Unsaved edits in use: <chapter 4, cell with BACKOFF_BASE>\n")
    assert cli.main(["check-manager", str(tmp_path)]) == 1
    output = capsys.readouterr().out
    assert "not saved:\n  <chapter 4, cell with BACKOFF_BASE> in 4_job.ipynb" in output
    assert "Other edited cells: 1." in output


def test_an_export_has_the_edit_without_the_libraries_of_a_kernel(kernels, tmp_path):
    edited_job(kernels[0], tmp_path, 71)
    script = "import sys; sys.modules |= dict.fromkeys(['psutil', 'IPython', 'plotly'])\n"
    script += "from kcm_lite import cli; sys.exit(cli.main(['export']))"
    subprocess.run([sys.executable, "-c", script], cwd=tmp_path, check=True)
    (wheel,) = tmp_path.glob("dist/*.whl")
    assert "BACKOFF_BASE = 71" in zipfile.Path(wheel, "my_manager/job.py").read_text()


@pytest.mark.parametrize("link", ["to another folder", "within its folder", "to the folder"])
def test_an_export_has_the_edit_to_a_linked_notebook(kernels, tmp_path, monkeypatch, link):
    real, work = tmp_path / "real", tmp_path / "work"
    real.mkdir()
    job = edited_job(kernels[0], real, 70)
    if link == "to another folder":
        work.mkdir()
        (work / job.path.name).symlink_to(job.path)
    else:
        work.symlink_to(real)
    if link == "within its folder":
        job.path.symlink_to(job.path.rename(real / "mine.ipynb"))
    job.path = work / job.path.name
    job.connect(work)
    job.run(job.cells[0].id)
    first = with_value("BACKOFF_BASE", 70)
    job.run(job.edit(first.cell_id, first.new, with_value("BACKOFF_BASE", 71).new))
    monkeypatch.chdir(work)
    monkeypatch.setattr(kernel, "opened", None)

    def exported_job():
        shutil.rmtree("dist", ignore_errors=True)
        assert cli.main(["export"]) == 0
        (wheel,) = work.glob("dist/*.whl")
        return zipfile.Path(wheel, "my_manager/job.py").read_text()

    assert "BACKOFF_BASE = 71" in exported_job()
    drop_unsaved_edits()
    assert first.old in exported_job()


def test_a_project_has_the_edit_in_its_package_and_its_notebooks(kernels, tmp_path, monkeypatch):
    edited_job(kernels[0], tmp_path, 71)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kernel, "opened", None)
    monkeypatch.setattr(library, "build", bytes)
    project = download_project()
    for archive, name in (
        (project, "my-operator/my_manager/job.py"),
        (project, "my-operator/notebooks/4_job.ipynb"),
        (download_work(), "my-work/4_job.ipynb"),
    ):
        assert b"BACKOFF_BASE = 71" in zipfile.Path(archive, name).read_bytes()


def test_a_kernel_that_shuts_down_removes_only_its_own_records(tabs):
    def recorded():
        return "".join(path.read_text() for path in (tabs.folder / ".unsaved-edits").iterdir())

    with started_kernel() as running:
        editor = Editor(running, "JupyterLab", tabs.folder, BOOK, 2)
        editor.run_all()
        editor.run(editor.add("token = 'plain secret'"))
        editor.run(editor.add("#| export mini.pods\nTOKEN = 'exported secret'"))
        tabs.change(7)
        assert recorded().count("secret") == 2
        running.manager.request_shutdown()
        running.manager.provisioner.process.wait(120)
    assert "secret" not in recorded() and "return 7" in recorded()

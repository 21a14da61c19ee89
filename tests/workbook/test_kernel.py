"""Chapters in a real kernel, with the requests that JupyterLab and other clients send."""

import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import pytest
from jupyter_client.manager import KernelManager

from kcm_lite._workbook.cells import FOLDER, read_cells
from kcm_lite._workbook.edits import replacements, with_drafts
from kcm_lite.notebook._chapters import download
from tests.workbook.support import BOOK, save

pytestmark = pytest.mark.slow

SOURCES = {cell.id: cell.source for cell in BOOK}


class Notebook:
    def __init__(self, client):
        self.client, self.sends_ids = client, True

    def run(self, cell_id, old="", new="", source=None):
        """Run a cell, perhaps after an edit, and return its text, its HTML and its error."""
        source = source or SOURCES[cell_id].replace(old, new)
        metadata = {"cellId": cell_id} if self.sends_ids else {}
        content = {"code": source, "silent": False, "stop_on_error": False}
        request = self.client.session.msg("execute_request", content, metadata=metadata)
        self.client.shell_channel.send(request)
        text = ""
        while True:
            message = self.client.get_iopub_msg(timeout=120)
            if message["parent_header"].get("msg_id") != request["msg_id"]:
                continue
            content = message["content"]
            if content.get("execution_state") == "idle":
                return text
            text += content.get("text", "") + content.get("data", {}).get("text/html", "")
            text += "\n".join(content.get("traceback", ()))

    def run_all(self, chapter):
        return [self.run(cell.id) for cell in BOOK if cell.chapter == chapter]


@pytest.fixture(scope="module")
def client():
    with tempfile.TemporaryDirectory() as sockets:
        kernel = KernelManager()
        if sys.platform != "win32":
            kernel.transport, kernel.ip = "ipc", str(Path(sockets, "kernel"))
        kernel.start_kernel()
        client = kernel.client()
        client.start_channels()
        try:
            client.wait_for_ready(120)
            yield client
        finally:
            client.stop_channels()
            kernel.shutdown_kernel(now=True)


@pytest.fixture
def notebook(client, tmp_path):
    save(tmp_path, BOOK)
    notebook = Notebook(client)
    reset = f"%reset -f\nimport os\nos.chdir({str(tmp_path)!r})\n{SOURCES['setup-1']}"
    assert notebook.run("reset", source=reset) == ""
    return notebook


@pytest.fixture(params=["with IDs", "without IDs"])
def chapter(notebook, request):
    """The first chapter after Run All."""
    notebook.sends_ids = request.param == "with IDs"
    outputs = notebook.run_all(1)
    assert outputs[2::2] == ["early 1\n", "late 2\n"]
    assert outputs[3].startswith("Replaced batch from above:\n-     return 1\n+     return 2")
    return notebook


def test_an_early_example_still_gives_the_early_result(chapter):
    assert chapter.run("early") == "early 1\n"
    assert "NameError" in chapter.run("new", source="extra")
    assert chapter.run("late") == "late 2\n"


def test_an_edit_applies_until_its_definition_is_replaced(chapter):
    assert "Your edit to batch lasts only until" in chapter.run("naive", "1", "5")
    assert [chapter.run("early"), chapter.run("late")] == ["early 5\n", "late 2\n"]
    assert "lasts only" not in chapter.run("better", "2", "7")
    assert [chapter.run("early"), chapter.run("late")] == ["early 5\n", "late 7\n"]


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        ("return 0", "return (", "SyntaxError"),
        ("return 0", "return typo", "'typo' is not defined in pods.py"),
        ("return 0", "return 0\n1 / 0", "ZeroDivisionError"),
        ("mini.pods", "pods", "must start with a line such as"),
    ],
)
def test_an_error_leaves_the_last_working_version(chapter, old, new, error):
    chapter.run("better", "2", "7")
    assert error in chapter.run("better", old, new)
    assert chapter.run("late") == "late 7\n"


@pytest.mark.parametrize("earlier", [["naive", "early", "better"], ["setup-1"]])
def test_a_copy_of_an_exported_cell_leaves_the_original(notebook, earlier):
    for cell_id in earlier:
        notebook.run(cell_id)
    copy = SOURCES["better"].replace("extra", "another")
    assert "after the cell that it is a copy of" in notebook.run("copy", source=copy)
    notebook.run("copy", source=copy.replace("return 0", "return 5"))
    assert notebook.run("late") == "late 2\n"
    assert notebook.run("new", source="print(extra(), another())") == "0 5\n"


def test_saved_edits_carry_over(notebook, tmp_path):
    save(tmp_path, with_drafts(BOOK, {"better": "def batch(): return 7"}))
    assert notebook.run_all(2)[-1] == "70\n"


def test_a_broken_saved_edit_is_named_in_the_next_chapter(notebook, tmp_path):
    save(tmp_path, with_drafts(BOOK, {"better": "def batch(:"}))
    for output in notebook.run_all(2):
        assert "<chapter 1, cell better>" in output and "save its notebook" in output
    save(tmp_path, BOOK)
    assert notebook.run_all(2)[-1] == "20\n"


def test_a_lone_notebook_gets_the_other_chapters_from_the_book(notebook, tmp_path):
    (folder := tmp_path / "empty").mkdir()
    shutil.copy(FOLDER / "5_deployment.ipynb", folder)
    notebook.run("move", source="os.chdir('empty')")
    assert notebook.run("setup-5") == ""
    assert notebook.run("new", source="print(create_pods.__module__)") == "my_manager.pods\n"


def test_the_download_has_the_kernels_edits_and_those_saved_since(notebook, tmp_path):
    notebook.run_all(2)
    notebook.run("total", "10", "30")
    save(tmp_path, with_drafts(BOOK, {"better": "def batch(): return 7"}))
    output = notebook.run("download", source="wheel = download_manager()")
    (path,) = tmp_path.glob("dist/*.whl")
    assert f"pip install {path.name}" in output and f'<a href="dist/{path.name}"' in output
    assert "30 * batch()" in zipfile.Path(path, "my_manager/job.py").read_text()
    assert "return 7" in zipfile.Path(path, "my_manager/pods.py").read_text()


@pytest.mark.parametrize("has_git", [True, False])
def test_edits_are_reported_in_a_clone_where_saving_overwrites_the_book(
    tmp_path, monkeypatch, capsys, has_git
):
    book = read_cells()
    save(tmp_path, book)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(download, "FOLDER", tmp_path)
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
    if not has_git:
        monkeypatch.setattr(download, "_committed_cells", lambda: read_cells(tmp_path))
    download.download_manager(tmp_path)
    output = " ".join(capsys.readouterr().out.split())
    assert "<chapter 3, cell deletion-rank> in pods.py" in output
    assert (f"not in the package, because {new.cell.filename} replaces" in output) == has_git

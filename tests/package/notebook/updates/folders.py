"""What the tests of merges do with a reader's folder and its download."""

import json
import re
import subprocess
import sys

from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.package import loading as package
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook import transfer
from kcm_lite.workbook.page import Page
from tests.support import recorded_book


def add_cell(path, source, cell_id="mine"):
    notebook = json.loads(path.read_bytes())
    notebook["cells"].append({"cell_type": "code", "id": cell_id, "source": source, "metadata": {}})
    path.write_text(json.dumps(notebook))


def opened(path, chapter):
    """Return the workbook of a chapter, and the names in the package at its end."""
    folder = Folder(path)
    workbook = folder.for_run(Page(chapter, folder.read(chapter)), "")
    cells = workbook.exported(sum(cell.chapter <= chapter for cell in workbook.cells) - 1)
    with package.loaded(cells, toolkit.folder_of(workbook.edition)):
        return workbook, dict(package.current)


def run_command(files, folder, *arguments):
    """Run a download's module, with a kubeconfig that does not exist."""
    for name, content in files.items():
        if name.startswith("my_manager/"):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)
    command = [sys.executable, "-B", "-m", *arguments, "--kubeconfig=missing"]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert result.returncode == 2, result.stderr
    return result.stderr


def replace_named_notebooks(folder, warning):
    """Follow a warning's remedy, if the recorded book is the current one."""
    numbers = re.findall(r"<chapter (\d)", warning)
    assert numbers, warning
    recorded_book.notebooks(folder, *(transfer.file_name(int(number)) for number in numbers))

"""A notebook in an editor, which sends a real kernel what JupyterLab or another front end sends."""

import json
import os
import re
import sys
import tempfile
import zipfile
from contextlib import contextmanager
from dataclasses import replace
from itertools import count
from pathlib import Path

from jupyter_client.manager import KernelManager

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import NOTEBOOKS, Cell

KINDS = ("JupyterLab", "VS Code", "no IDs")
# Reading the files of kcm-lite's own wheel takes most of a download's time, and no edit changes it.
DOWNLOAD = """\
from unittest.mock import patch as _patch
from kcm_lite.notebook import download_manager
with _patch("kcm_lite.notebook.downloads.library.build", bytes):
    _ = download_manager({folder!r})
"""
_numbers = count()


class Kernel:
    def __init__(self, manager):
        self.manager, self.client = manager, manager.client()
        self.client.start_channels()
        self.client.wait_for_ready(120)

    def restart(self):
        self.client.stop_channels()
        self.manager.restart_kernel(now=True)
        self.__init__(self.manager)

    def new_subshell(self):
        self.client.control_channel.send(self.client.session.msg("create_subshell_request", {}))
        return self.client.get_control_msg(timeout=120)["content"]["subshell_id"]

    def send(self, kind, content, metadata=None, subshell=None):
        request = self.client.session.msg(kind, content, metadata=metadata or {})
        request["header"]["subshell_id"] = subshell
        self.client.shell_channel.send(request)
        return request

    def start(self, source, metadata=None, silent=False):
        content = {"code": source, "silent": silent, "stop_on_error": False}
        return self.send("execute_request", content, metadata)

    def messages(self, request):
        """Yield the content of each message that a request causes."""
        while True:
            message = self.client.get_iopub_msg(timeout=120)
            if message["parent_header"].get("msg_id") == request["msg_id"]:
                if message["content"].get("execution_state") == "idle":
                    return
                yield message["content"]

    def output(self, request):
        """Return the text, the HTML and the error of a request."""
        text = ""
        for content in self.messages(request):
            text += content.get("text", "") + content.get("data", {}).get("text/html", "")
            text += "\n".join(content.get("traceback", ()))
        return re.sub(r"\x1b\[[\d;]*m", "", text)

    def quietly(self, source):
        """Run code that is not in a cell, as front ends do for their own purposes."""
        return self.output(self.start(source, silent=True))


@contextmanager
def started_kernel(prefix=()):
    with tempfile.TemporaryDirectory() as sockets:
        manager = KernelManager()
        if prefix:
            manager.kernel_spec.argv[:1] = [*prefix, sys.executable]
        if sys.platform != "win32":
            manager.transport, manager.ip = "ipc", str(Path(sockets, "kernel"))
        manager.start_kernel(
            env={k: v for k, v in os.environ.items() if k != "JPY_SESSION_NAME"},
            extra_arguments=["--HistoryManager.hist_file=:memory:"],  # and not the user's file
        )
        try:
            kernel = Kernel(manager)
            yield kernel
            kernel.client.stop_channels()
        finally:
            manager.shutdown_kernel(now=True)


def write(path, cells):
    content = [
        {"cell_type": "code", "id": c.id, "source": c.source, "metadata": {"tags": c.tags}}
        for c in cells
    ]
    metadata = {"kcm_lite": {"edition": editions.current().stamp}}
    path.write_text(json.dumps({"cells": content, "metadata": metadata}))


class Editor:
    """One chapter of a book, whose notebooks are all saved in a folder."""

    def __init__(self, kernel, kind, folder, book, chapter):
        self.kernel, self.kind, self.chapter = kernel, kind, chapter
        self.path = folder / f"{NOTEBOOKS[chapter - 1]}.ipynb"
        self.cells = [cell for cell in book if cell.chapter == chapter]
        self._deleted, self._handles, self._saved_at = [], {}, count(1)
        folder.mkdir(exist_ok=True)
        for number, name in enumerate(NOTEBOOKS, 1):
            cells = [cell for cell in book if cell.chapter == number]
            first = Cell(number, f"setup-{number}", f"open_chapter({number})")
            write(folder / f"{name}.ipynb", cells or [first])  # an empty chapter is an error
        self.connect(folder)

    def connect(self, cwd):
        """Make a kernel look like one that the front end has just started in a folder."""
        code = f"%reset -f\nimport os\nos.chdir({str(cwd)!r})\n"
        code += "os.environ.pop('JPY_SESSION_NAME', None)\n"
        code += "from kcm_lite.notebook.chapter import kernel\nkernel.opened = None\n"
        # %reset collects garbage, and would scan all imported modules again for every test.
        code += "import gc\ngc.freeze()\ndel gc\n"
        if self.kind == "JupyterLab":
            code += f"os.environ['JPY_SESSION_NAME'] = {str(self.path)!r}\n"
        elif self.kind == "VS Code":
            code += f"__vsc_ipynb_file__ = {str(self.path)!r}\n"
        assert self.kernel.quietly(code) == ""

    def index(self, cell_id):
        return [cell.id for cell in self.cells].index(cell_id)

    def source(self, cell_id):
        return self.cells[self.index(cell_id)].source

    def rewrite(self, cell_id, source):
        self.cells[self.index(cell_id)] = replace(self.cells[self.index(cell_id)], source=source)
        return cell_id

    def edit(self, cell_id, old, new):
        assert old in self.source(cell_id)
        return self.rewrite(cell_id, self.source(cell_id).replace(old, new))

    def add(self, source, below=None):
        cell = Cell(self.chapter, f"new-{next(_numbers)}", source)
        self.cells.insert(self.index(below) + 1 if below else len(self.cells), cell)
        return cell.id

    def delete(self, cell_id):
        del self.cells[self.index(cell_id)]
        self._deleted.append(cell_id)

    def save(self):
        write(self.path, self.cells)
        # A test can save twice within one tick of the file system's clock.
        os.utime(self.path, (0, next(self._saved_at)))

    def start(self, cell_id):
        metadata = {}
        if self.kind == "JupyterLab":
            metadata, self._deleted = {"cellId": cell_id, "deletedCells": self._deleted}, []
        elif self.kind == "VS Code":
            handle = self._handles.setdefault(cell_id, len(self._handles))
            metadata = {"cellId": f"vscode-notebook-cell:{self.path}#W{handle}sZmlsZQ%3D%3D"}
        return self.kernel.start(self.source(cell_id), metadata)

    def run(self, cell_id):
        return self.kernel.output(self.start(cell_id))

    def run_all(self):
        return [self.run(cell.id) for cell in self.cells]

    def evaluate(self, source):
        """Run code in a new cell, and return its output."""
        output = self.run(cell_id := self.add(source))
        del self.cells[self.index(cell_id)]
        return output

    def download(self, module):
        """Return what a download says, and the text of one of its modules, if it has that."""
        with tempfile.TemporaryDirectory() as folder:
            output = " ".join(self.kernel.quietly(DOWNLOAD.format(folder=folder)).split())
            wheels = Path(folder).glob("my_manager-*.whl")
            files = [zipfile.Path(wheel, f"my_manager/{module}.py") for wheel in wheels]
            return output, "".join(file.read_text() for file in files if file.exists())

"""A real JupyterLab, and scripts that operate it in a browser."""

import json
import os
import secrets
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path

import psutil
from playwright.sync_api import Browser, Page

from tests.support.tools import ROOT

SETTINGS = {
    "notebook-extension/tracker": '{"windowingMode": "none"}',  # keep every cell in the page
    # A slow test would otherwise leave its edits and outputs in the files that later tests read.
    "docmanager-extension/plugin": '{"autosave": false}',
}
BINDER_PREFIX = "/user/someone-kcm-lite-1a2b3c4d/"
BINDER_MEMORY = 2 * 10**9


@contextmanager
def started_lab(home: Path, as_on_binder: bool = False) -> Iterator[str]:
    """Serve the folder ``book`` in a copy of the repository, and yield the address.

    Binder serves JupyterLab under a URL prefix, and limits its memory.
    """
    prefix = BINDER_PREFIX if as_on_binder else "/"
    notebooks = home / "book"
    token = secrets.token_hex(8)
    for plugin, content in SETTINGS.items():
        settings = home / f"settings/@jupyterlab/{plugin}.jupyterlab-settings"
        settings.parent.mkdir(parents=True)
        settings.write_text(content)
    environment = {**os.environ, "HOME": str(home), "JUPYTER_NO_CONFIG": "1"}
    environment["JUPYTERLAB_SETTINGS_DIR"] = str(home / "settings")
    environment["PYTHONHASHSEED"] = "12345"  # another than that of the book's build
    environment.pop("KCM_STATIC_BOOK", None)
    if python := os.environ.get("KCM_LITE_KERNEL_PYTHON"):
        write_kernel_spec(home / "data/kernels/python3", python)
        environment["JUPYTER_PATH"] = str(home / "data")
    command = [
        *(sys.executable, "-m", "jupyterlab", "--no-browser", "--allow-root", "--ip=127.0.0.1"),
        *("--port=0", "--ServerApp.port_retries=0", f"--IdentityProvider.token={token}"),
        *(f"--ServerApp.root_dir={notebooks}", "--expose-app-in-browser"),
        "--LabApp.check_for_updates_class=jupyterlab.NeverCheckForUpdate",
        "--LabApp.news_url=None",
        f"--ServerApp.base_url={prefix}",
        f"--LabApp.app_settings_dir={ROOT / 'binder'}",  # as in make lab
        # Another process can take a TCP port after the server picks it and before a kernel binds.
        "--KernelManager.transport=ipc",
    ]
    with (home / "log").open("w") as log, tempfile.TemporaryDirectory(dir="/tmp") as sockets:
        environment["JUPYTER_RUNTIME_DIR"] = sockets  # a socket path has at most about 100 bytes
        server = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
        try:
            port = wait_for_port(server, home)
            with limited_memory(server, BINDER_MEMORY) if as_on_binder else nullcontext():
                yield f"http://127.0.0.1:{port}{prefix}lab?token={token}&reset"
        finally:
            server.terminate()
            try:
                server.wait(timeout=10)
            except subprocess.TimeoutExpired:
                # Jupyter Server can stop its event loop, and then wait forever for an idle
                # worker thread of AnyIO. Its kernels exit when their parent is gone.
                server.kill()
                server.wait()


@contextmanager
def limited_memory(server: subprocess.Popen[bytes], limit: int) -> Iterator[None]:
    """Kill a server's kernels, and fail, if it uses too much memory together with them."""
    root, ended = psutil.Process(server.pid), threading.Event()
    peak = 0

    def enforce() -> None:
        nonlocal peak
        while not ended.wait(0.5):
            with suppress(psutil.NoSuchProcess):
                kernels = root.children(recursive=True)
                used = sum(each.memory_info().rss for each in [root, *kernels])
                peak = max(peak, used)
                if used > limit:
                    for kernel in kernels:
                        kernel.kill()

    thread = threading.Thread(target=enforce)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
    assert peak <= limit, f"JupyterLab and its kernels have used {peak / 10**6:.0f} MB"


def write_kernel_spec(folder: Path, python: str) -> None:
    """Run the notebooks in another environment, such as one with only Binder's requirements."""
    folder.mkdir(parents=True)
    command = [python, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    spec = {"argv": command, "display_name": "Python 3", "language": "python"}
    (folder / "kernel.json").write_text(json.dumps(spec))


def wait_for_port(server: subprocess.Popen[bytes], home: Path) -> int:
    """Wait until the server is listening, and return the port that the system chose."""
    for _ in range(600):
        log = (home / "log").read_text()
        assert server.poll() is None, log
        for connection in psutil.Process(server.pid).net_connections("tcp"):
            if connection.status == psutil.CONN_LISTEN and "is running at" in log:
                return connection.laddr.port
        time.sleep(0.2)
    raise TimeoutError(log)


@contextmanager
def opened_lab(browser: Browser, lab: str) -> Iterator[Page]:
    """Yield a page in which JupyterLab has finished loading."""
    with browser.new_context(viewport={"width": 1400, "height": 1000}) as context:
        context.set_default_timeout(300_000)
        page = context.new_page()
        page.goto(lab)
        page.locator(".jp-Launcher").wait_for()
        page.evaluate("async () => void await jupyterapp.restored")
        yield page


OPEN = """
async (path) => {
  const panel = await jupyterapp.commands.execute("docmanager:open", { path, factory: "Notebook" });
  await panel.context.ready;
  await panel.sessionContext.ready;
  jupyterapp.shell.activateById(panel.id);
}
"""
# Commands apply to the current widget, and activation takes effect in a later task.
READY = """
(path) => {
  const { context, sessionContext } = jupyterapp.shell.currentWidget ?? {};
  return context?.path === path && sessionContext.session?.kernel?.connectionStatus === "connected";
}
"""
CLOSE = """
async () => {
  const panel = [...jupyterapp.shell.widgets("main")].find((widget) => widget.sessionContext);
  await panel.sessionContext.shutdown();
  panel.dispose();
}
"""
_EDIT = """
(cell, old, replacement) => {
  const edited = cell.source.replace(old, () => replacement);
  if (edited === cell.source) throw new Error(`the edit changes nothing in ${cell.id}: ${old}`);
  cell.source = edited;
}
"""
RUN_CELL = """
async ([id, old, replacement]) => {
  const notebook = jupyterapp.shell.currentWidget.content;
  notebook.activeCellIndex = notebook.widgets.findIndex(({ model }) => model.id === id);
  notebook.deselectAll();
  const { sharedModel } = notebook.activeCell.model;
  if (old) (EDIT)(sharedModel, old, replacement);
  await jupyterapp.commands.execute("notebook:run-cell");
  return sharedModel.outputs.map(({ text }) => text).join("");
}
""".replace("EDIT", _EDIT)
ADD = """
([below, source]) => {
  const { model, widgets } = jupyterapp.shell.currentWidget.content;
  const index = widgets.findIndex((cell) => cell.model.id === below) + 1;
  return model.sharedModel.insertCell(index, { cell_type: "code", source }).id;
}
"""
REPLACE = """
([id, old, replacement]) => {
  const cells = [...jupyterapp.shell.currentWidget.content.model.cells];
  const { sharedModel } = cells.find((cell) => cell.id === id);
  (EDIT)(sharedModel, old, replacement);
}
""".replace("EDIT", _EDIT)

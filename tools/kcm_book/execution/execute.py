"""Execute notebooks in parallel and store the results in the cache that MyST-NB reads.

MyST-NB alone executes one notebook at a time and has no way to configure the kernel's transport.
"""

import ast
import re
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import CancelledError, ThreadPoolExecutor, as_completed
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import nbformat
from jupyter_cache import get_cache
from jupyter_cache.base import CacheBundleIn
from jupyter_client.manager import AsyncKernelManager
from jupyter_core.utils import run_sync
from nbclient.exceptions import CellExecutionError, CellTimeoutError, DeadKernelError
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment

from kcm_book.execution.cache import inputs_of
from kcm_book.execution.client import new_client
from kcm_book.execution.kernels import kernel_managers
from kcm_book.progress import report
from kcm_lite.viz.sweep import cores

ANSI_COLOR = re.compile(r"\x1b\[[\d;]*m")
WIDGET_STATE = "application/vnd.jupyter.widget-state+json"
WIDGET_VIEW = "application/vnd.jupyter.widget-view+json"
IN_LAB = Path(__file__).parents[1] / "kernel/in_lab.py"
MAX_KERNELS = 4  # limits memory use, because each kernel may start a process per core for a sweep


class Execution:
    """One run of a notebook, which another thread can cancel."""

    def __init__(self, path: Path, timeout: int, keep_views: bool = False) -> None:
        self.path = path
        self.notebook = nbformat.read(path, as_version=4)
        self._timeout = timeout
        self._keep_views = keep_views
        self._kernel: AsyncKernelManager | None = None
        self._cancelled = threading.Event()

    def run(self, kernel: AsyncKernelManager) -> float:
        """Fill in the notebook's outputs, and return the duration in seconds."""
        start, self._kernel = time.monotonic(), kernel
        client = new_client(
            self.notebook,
            self._kernel,
            timeout=self._timeout,
            record_timing=False,
            on_cell_start=self._check_cancelled,
        )
        with tempfile.TemporaryDirectory() as sockets:
            # ipykernel warns about unencrypted TCP. Unix sockets also rule out port collisions
            # between kernels that start concurrently.
            if sys.platform == "win32":
                self._kernel.transport_encryption = "auto"
            else:
                self._kernel.transport = "ipc"
                self._kernel.ip = str(Path(sockets, "kernel"))
            with _precomputing_labs(self.notebook):
                client.execute(cwd=str(self.path.parent), cleanup_kc=True)
        _unwrap_widgets(self.notebook, self._keep_views)
        return time.monotonic() - start

    def cancel(self) -> None:
        """Terminate the kernel and its children. An interrupt does not stop every kind of cell."""
        self._cancelled.set()
        if self._kernel is not None and self._kernel.has_kernel:
            with suppress(RuntimeError):  # the kernel has just exited
                run_sync(self._kernel.signal_kernel)(signal.SIGTERM)

    def _check_cancelled(self, **_: object) -> None:
        if self._cancelled.is_set():
            raise CancelledError


@contextmanager
def _precomputing_labs(notebook: nbformat.NotebookNode) -> Iterator[None]:
    """Let each cell tagged ``interact`` end with an Explorer, which then replaces its widget."""
    labs = []
    for cell in notebook.cells:
        tags = cell.metadata.get("tags", ())
        if "interact" in tags and "skip-execution" not in tags:
            labs.append((cell, cell.source))
            functions = [n.name for n in ast.parse(cell.source).body if hasattr(n, "name")]
            # Importing the extension would load Sphinx into the kernel.
            call = f"__import__('runpy').run_path({str(IN_LAB)!r})['precomputed']"
            cell.source += f"\n{call}({functions[-1]}, {dict(cell.metadata.get('site_steps', {}))})"
    yield
    for cell, source in labs:
        cell.source, cell.outputs = source, cell.outputs[-1:]


def _unwrap_widgets(notebook: nbformat.NotebookNode, keep_views: bool) -> None:
    """Replace each widget with what it has shown, because its controls need a kernel.

    With ``keep_views``, its view stays in place of each control, for ``pages/widgets.py``.
    """
    models = notebook.metadata.pop("widgets", {}).get(WIDGET_STATE, {}).get("state", {})

    def shown_in(model_id: str, view: Any) -> Iterator[Any]:
        state = models[model_id.removeprefix("IPY_MODEL_")]["state"]
        if keep_views and "outputs" not in state and "children" not in state:
            yield view
        yield from map(nbformat.from_dict, state.get("outputs", ()))
        for child in state.get("children", ()):
            yield from shown_in(child, view)

    for cell in notebook.cells:
        if cell.cell_type == "code":
            outputs, cell.outputs = cell.outputs, []
            for output in outputs:
                view = output.get("data", {}).get(WIDGET_VIEW)
                cell.outputs += shown_in(view["model_id"], output) if view else [output]
            # `interact` catches an error, and shows it in its widget.
            if error := next((o for o in cell.outputs if o.output_type == "error"), None):
                raise CellExecutionError.from_cell_and_msg(cell, error)


def fill_cache(app: Sphinx, env: BuildEnvironment, docnames: list[str]) -> None:
    """Execute the notebooks that are not cached, and stop the build at the first failure."""
    if app.config.nb_execution_mode != "cache":
        return
    cache = get_cache(app.config.nb_execution_cache_path)
    pending = []
    for path in sorted(Path(env.doc2path(name)) for name in docnames):
        if path.suffix == ".ipynb":
            execution = Execution(path, app.config.nb_execution_timeout, keep_views=True)
            try:
                cache.match_cache_notebook(execution.notebook)
            except KeyError:
                pending.append(execution)
    if not pending:
        return

    report("Running notebooks")
    with kernel_managers() as new_manager, ThreadPoolExecutor(min(cores(), MAX_KERNELS)) as pool:
        futures = {pool.submit(execution.run, new_manager()): execution for execution in pending}
        try:
            for count, future in enumerate(as_completed(futures), 1):
                execution = futures[future]
                name = execution.path.relative_to(app.srcdir).as_posix()
                try:
                    seconds = future.result()
                except (CellExecutionError, CellTimeoutError, DeadKernelError) as error:
                    # Jupyter Book would bury an ordinary exception under its own tracebacks.
                    sys.exit(f"\n{name}: ERROR: {ANSI_COLOR.sub('', str(error))}")
                data = {"inputs": inputs_of[app].used_by(execution.path, execution.notebook)}
                bundle = CacheBundleIn(execution.notebook, str(execution.path), data=data)
                cache.cache_notebook_bundle(bundle, check_validity=False, overwrite=True)
                report(f"  [{count:2}/{len(pending)}] {name} ({seconds:.0f} s)")
        finally:
            # Kernels run in their own process groups, so Ctrl-C does not reach them.
            pool.shutdown(wait=False, cancel_futures=True)
            for execution in pending:
                execution.cancel()

"""Run a notebook as a reader would, for the record of a release and for the tests."""

import atexit
import re
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from typing import Any

from nbformat import NotebookNode

from kcm_book.page_lists import ROOT


def tagged(notebook: NotebookNode, tag: str) -> list[NotebookNode]:
    """Return the cells that have a tag."""
    return [cell for cell in notebook.cells if tag in cell.metadata.get("tags", ())]


def solve_exercises(notebook: NotebookNode) -> None:
    """Put each exercise's printed solution into its cell."""
    for cell in tagged(notebook, "exercise"):
        answer = notebook.cells[notebook.cells.index(cell) + 1].source
        for solution in re.findall(r"```python\n(.*?)```", answer, re.DOTALL):
            if solution.startswith("#|"):
                header = solution.partition("\n")[0]
                above = reversed(notebook.cells[: notebook.cells.index(cell)])
                blank = next(other for other in above if other.source.startswith(header))
                blank.source += solution.removeprefix(header)
            else:
                cell.source = cell.source.replace("\ncheck(", f"\n{solution}\ncheck(")


@cache
def kernel_factory() -> Callable[[], Any]:
    """Fork this process's kernels from one template, as the build does, to share their imports."""
    from kcm_book.execution.kernels import kernel_managers

    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(kernel_managers())


def execute(notebook: NotebookNode, cwd: Path = ROOT / "book", **options: Any) -> NotebookNode:
    """Run a notebook in a new kernel."""
    # It imports Sphinx, which the quick tests do not need.
    from kcm_book.execution.client import new_client

    kernel = kernel_factory()()
    with tempfile.TemporaryDirectory() as sockets:
        if sys.platform != "win32":  # kernels that start concurrently can pick the same TCP port
            kernel.transport, kernel.ip = "ipc", str(Path(sockets, "kernel"))
        client = new_client(notebook, kernel, timeout=600, **options)
        return client.execute(cwd=str(cwd), cleanup_kc=True)


def printed(cell: NotebookNode) -> str:
    """Return the text that a cell has printed."""
    return "".join(output.get("text", "") for output in cell.get("outputs", ()))

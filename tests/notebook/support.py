"""Read, edit and run the book's notebooks."""

import ast
import atexit
import re
import shutil
import sys
import tempfile
from contextlib import ExitStack
from functools import cache
from itertools import takewhile
from pathlib import Path

import nbformat
from jupyter_cache import get_cache

from kcm_lite.notebook import _export
from tools.pages import HOUSE_PAGES

ROOT = Path(__file__).parents[2]
sys.path.append(str(ROOT / "_ext"))

NOTEBOOKS = [
    page.removeprefix("book/").removesuffix(".ipynb")
    for page in HOUSE_PAGES
    if page.endswith(".ipynb")
]
"""The path within book/ of each notebook in the house style, without its suffix."""
MAIN_CHAPTERS = (
    "kubernetes/01_startup_in_depth",
    "kubernetes/03_options_in_depth",
    "kubernetes/09_replicaset_in_depth",
    "kubernetes/11_job_in_depth",
    "kubernetes/13_deployment_in_depth",
    "kubernetes/17_expectations_in_depth",
)


def copy_repository(target):
    # The bytecode stays valid in a copy. Another test may be writing some to a temporary file.
    for name in _export.FOLDERS:
        shutil.copytree(ROOT / name, target / name, ignore=shutil.ignore_patterns("*.pyc.*"))
    for name in _export.FILES:
        shutil.copy(ROOT / name, target)


def read(chapter):
    return nbformat.read(ROOT / "book" / f"{chapter}.ipynb", as_version=4)


def built_cells(site, name):
    """Return a notebook's cells with the outputs of the book's build."""
    cache = site.parent / ".jupyter_cache"
    _, built = get_cache(cache).merge_match_into_file(str(ROOT / f"book/{name}.ipynb"))
    return built.cells


def tagged(notebook, tag):
    return [cell for cell in notebook.cells if tag in cell.metadata.get("tags", ())]


def is_exported(cell):
    return cell.source.startswith("#| export")


def lesson(notebook):
    """Return the cells before a page's supporting code."""
    return list(takewhile(lambda cell: cell.id != "supporting-code", notebook.cells))


def exported_cell(notebook, module, text):
    (cell,) = [
        cell
        for cell in notebook.cells
        if cell.source.startswith(f"#| export {module}\n") and text in cell.source
    ]
    return cell


def suggested_edit(experiment):
    """Return the module, the old text and the new text of a cell's `compare_edit` call."""
    (call,) = [
        node
        for node in ast.walk(ast.parse(experiment.source))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "compare_edit"
    ]
    return [ast.literal_eval(a) for a in [*call.args[1:], *(k.value for k in call.keywords)]]


def solve_exercises(notebook):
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
def kernel_factory():
    """Fork this process's kernels from one template, as the build does, to share their imports."""
    from kcm_book.execution.kernels import kernel_managers

    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(kernel_managers())


def execute(notebook, cwd=ROOT / "book", **options):
    """Run a notebook in a new kernel."""
    # It imports Sphinx, which the quick tests do not need.
    from kcm_book.execution.client import new_client

    kernel = kernel_factory()()
    with tempfile.TemporaryDirectory() as sockets:
        if sys.platform != "win32":  # kernels that start concurrently can pick the same TCP port
            kernel.transport, kernel.ip = "ipc", str(Path(sockets, "kernel"))
        client = new_client(notebook, kernel, timeout=600, **options)
        return client.execute(cwd=str(cwd), cleanup_kc=True)


def printed(cell):
    return "".join(output.get("text", "") for output in cell.get("outputs", ()))

"""Read, edit and run the book's notebooks."""

import ast
import json
import shutil
import subprocess
import sys
import tempfile
from itertools import takewhile
from pathlib import Path

import nbformat
from jupyter_cache import get_cache

from kcm_book.execution.as_reader import execute as execute
from kcm_book.execution.as_reader import printed as printed
from kcm_book.execution.as_reader import solve_exercises as solve_exercises
from kcm_book.execution.as_reader import tagged as tagged
from kcm_book.page_lists import HOUSE_PAGES
from kcm_lite.notebook.live import export
from kcm_lite.workbook.cells import code_of

ROOT = Path(__file__).parents[2]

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
    for name in *export.FOLDERS, "releases":
        shutil.copytree(ROOT / name, target / name, ignore=shutil.ignore_patterns("*.pyc.*"))
    for name in export.FILES:
        shutil.copy(ROOT / name, target)


def read(chapter):
    return nbformat.read(ROOT / "book" / f"{chapter}.ipynb", as_version=4)


def built_cells(site, name):
    """Return a notebook's cells with the outputs of the book's build."""
    cache = site.parent / ".jupyter_cache"
    _, built = get_cache(cache).merge_match_into_file(str(ROOT / f"book/{name}.ipynb"))
    return built.cells


def is_exported(cell):
    return cell.source.startswith("#| export")


def shown_cells(page):
    """Return the code cells that the site shows."""
    cells = code_of(json.loads((ROOT / f"book/{page}.ipynb").read_bytes()))
    return [cell for cell in cells if "remove-cell" not in cell.tags]


def runnable_examples(page):
    """Return the plain cells that have a Run button on the site."""
    from kcm_book.pages.part_two import is_editable  # it imports Sphinx

    plain = [cell for cell in shown_cells(page) if not is_exported(cell)]
    return [cell for cell in plain if is_editable(f"book/{page}", cell)]


def site_request(page, cell_id, drafts=None):
    """Return what a page of the second part asks its worker, to run a cell."""
    book = [[cell.id, cell.source] for cell in shown_cells(page)]
    return {"cell": cell_id, "book": book, "drafts": drafts or {}}


def run_as_on_site(requests):
    """Return the output of each request, when it is the first run after the page has loaded."""
    command = [sys.executable, "-P", str(ROOT / "tests/support/as_on_site.py")]
    with tempfile.TemporaryDirectory() as empty:  # the browser has none of the book's files
        output = subprocess.check_output(command, input=json.dumps(requests), cwd=empty, text=True)
    return json.loads(output)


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

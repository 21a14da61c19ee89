"""The solutions of exercises without a checker have the results that their comments give.

They print nothing, so the build's outputs cannot show that. test_fault_injection.py has the
solutions of its chapter.
"""

import ast
import re

import pytest
from nbformat.v4 import new_code_cell, new_notebook

from tests.support.notebooks import ROOT, execute, is_exported, read, tagged

pytestmark = pytest.mark.slow

CHECKS = {
    "07_informers": "assert enqueued == ['default/web'] * 2",
    "08_work_queue": "assert failures > 30 and longest_delay == 60",
    "19_garbage_collection": "assert not remaining",
    "23_autoscaling": "assert seconds == 310",
    "25_endpoints": "assert writes == {'0s': 41, '5s': 4}",
    "26_volumes": "assert images == ['wiki:2'] and len(cluster.objects(Pod)) == 1",
    "30_your_own_controller": """
from kcm_lite.testing import assert_never_fewer
assert images == ["nginx:1.28"] * 3
assert_never_fewer(cluster, "fleet/web", 2)
""",
}
"""Code that runs after each page's solution."""
SETUP = re.compile(r"^(enable_live_cells|register_fleet_kind)\(", re.MULTILINE)
"""Matches a cell that prepares the kernel, and so runs in full."""
Definition = ast.Import | ast.ImportFrom | ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def is_definition(node):
    if isinstance(node, ast.Assign):
        return ast.unparse(node.targets[0]).lstrip("(")[0].isupper()  # a constant or a type
    return isinstance(node, Definition)


def without_experiments(cell):
    if is_exported(cell) or SETUP.search(cell.source):
        return cell.source
    return "\n".join(ast.unparse(n) for n in ast.parse(cell.source).body if is_definition(n))


@pytest.mark.parametrize("page", CHECKS)
def test_a_solution_has_its_result(page):
    notebook = read(f"kubernetes/{page}")
    (solution,) = tagged(notebook, "solution")
    above = notebook.cells[: notebook.cells.index(solution)]
    sources = [without_experiments(cell) for cell in above if cell.cell_type == "code"]
    cells = [new_code_cell(source) for source in [*sources, solution.source, CHECKS[page]]]
    execute(new_notebook(cells=cells), cwd=ROOT / "book/kubernetes")

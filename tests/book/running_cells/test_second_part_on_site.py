"""The second part's cells run on the site by the first part's rule.

tests/browser/test_results.py compares each example's output with the notebook's.
"""

import pytest

from tests.support.notebooks import (
    MAIN_CHAPTERS,
    is_exported,
    run_as_on_site,
    runnable_examples,
    shown_cells,
    site_request,
)

pytestmark = pytest.mark.slow

PAGE = "kubernetes/09_replicaset_in_depth"
CELLS = {cell.id: cell.source for cell in shown_cells(PAGE)}
PACKAGE_CELL, ABOVE, BELOW, LAST = (
    "edf2d2f6",
    "9dc60963",
    "rs-quota-calls",
    "rs-run-status",
)
EDIT = {PACKAGE_CELL: CELLS[PACKAGE_CELL].replace("SIZE = 1", "SIZE = 5")}

CASES = {
    "an edit reaches an example below": (BELOW, EDIT, "text", "201 201 403 403 403"),
    "the run names the edit": (BELOW, EDIT, "notice", "now uses your version of\nSLOW_START"),
    "an example above keeps the book's code": (
        ABOVE,
        EDIT | {ABOVE: CELLS["slow-start-batches"]},
        "text",
        "with 1 of 10 pods",
    ),
    "and says so": (ABOVE, EDIT, "notice", f"above <cell {PACKAGE_CELL}>"),
    "a package cell's names have their edited values": (
        LAST,
        EDIT | {LAST: "SLOW_START_INITIAL_BATCH_SIZE, calculate_status.__name__"},
        "text",
        "(5, 'calculate_status')",
    ),
    "an edited function reaches an example below": (
        LAST,
        {"96b3b769": CELLS["96b3b769"].replace("str(pods)", "str(pods - 1)")},
        "text",
        "quota 2: 1 replicas",
    ),
    "a rejected edit names its cell": (
        BELOW,
        {PACKAGE_CELL: f"{CELLS[PACKAGE_CELL]}\ndef ("},
        "traceback",
        f'File "<cell {PACKAGE_CELL}>"',
    ),
    "a broken cell does not block one that has its own imports": (
        "rs-starter-sync",
        {"rs-starter-count": "def ("},
        "text",
        "Not yet",
    ),
    "a variable is not shared": (LAST, {LAST: "cluster"}, "traceback", "Create `cluster` in this"),
    "a library is missing": (LAST, {LAST: "import pandas"}, "traceback", "pandas does not run"),
    "a table needs pandas": (
        LAST,
        {LAST: "from kcm_lite import to_pandas; to_pandas(Cluster(), 'pods')"},
        "traceback",
        "to_pandas needs Jupyter",
    ),
    "a file needs Plotly": (
        LAST,
        {LAST: "from kcm_lite.notebook import Plot; Plot.lines({}, '').write_html('a.html')"},
        "traceback",
        "write_html needs Jupyter",
    ),
}


@pytest.fixture(scope="module")
def outputs():
    requests = [site_request(PAGE, cell_id, drafts) for cell_id, drafts, _, _ in CASES.values()]
    return dict(zip(CASES, run_as_on_site(requests), strict=True))


@pytest.mark.parametrize("case", CASES)
def test_a_run_uses_the_cells_above_it(outputs, case):
    *_, kind, expected = CASES[case]
    assert expected in "".join(item.get(kind, "") for item in outputs[case]), outputs[case]


def test_nine_of_ten_examples_in_the_six_chapters_run_on_the_site():
    cells = [cell for page in MAIN_CHAPTERS for cell in shown_cells(page)]
    examples = [cell for cell in cells if not is_exported(cell) and "lab" not in cell.tags]
    assert sum(len(runnable_examples(page)) for page in MAIN_CHAPTERS) >= 0.9 * len(examples)

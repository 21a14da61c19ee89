"""*Run All Cells* finishes on pages 1 to 7, after a reader has changed the package's settings."""

import re
from dataclasses import replace
from itertools import product

import pytest

from kcm_lite.workbook.cells import NOTEBOOKS, read_cells
from tests.support.definitions import with_value
from tests.support.front_end import Editor, started_kernel
from tests.support.on_site import run
from tests.support.trials import CHECKS, chosen

pytestmark = pytest.mark.slow

SETTINGS = {
    "larger": {
        "MIN_LIST_DELAY": 2,
        "RETRY_BASE": 1,
        "RETRY_CAP": 2000,
        "LEASE_DURATION": 60,
        "RENEW_DEADLINE": 40,
        "RETRY_PERIOD": 5,
        "BACKOFF_BASE": 30,
        "BACKOFF_CAP": 1200,
        "EXPECTATIONS_TIMEOUT": 600,
        "WATCH_TIMEOUT": 300,
    },
    "smaller": {
        "MIN_LIST_DELAY": 0.1,
        "RETRY_BASE": 0.001,
        "RETRY_CAP": 30,
        "LEASE_DURATION": 5,
        "RENEW_DEADLINE": 3,
        "RETRY_PERIOD": 1,
        "BACKOFF_BASE": 1,
        "BACKOFF_CAP": 20,
        "EXPECTATIONS_TIMEOUT": 60,
        "WATCH_TIMEOUT": 30,
    },
    "renamed": {"LEASE": {"namespace": "default", "name": "my-manager"}},
}
RESULTS = {
    ("renamed", "options-naive"): "The Lease is still taken: True",
    ("larger", "expectations-gap"): "deleted at 124 s, replaced at 723 s",
    ("larger", "expectations-resumed"): "deleted at 124 s, replaced at 124 s",
    ("smaller", "expectations-gap"): "deleted at 122 s, replaced at 181 s",
}
"""These examples must still show what the text says, and not only survive."""


@pytest.fixture(scope="module")
def kernel():
    with started_kernel() as running:
        yield running


def with_settings(settings):
    cells = read_cells()
    for name, value in settings.items():
        assignment = re.compile(rf"^{name}(: \w+)? = .*", re.MULTILINE)
        (index,) = (i for i, c in enumerate(cells) if c.module and assignment.search(c.source))
        source = assignment.sub(f"{name} = {value!r}", cells[index].source)
        cells[index] = replace(cells[index], source=source)
    return cells


@pytest.mark.parametrize(
    ("settings", "page"),
    chosen(product(SETTINGS, range(1, 8)), usual=[("renamed", 2), ("larger", 6)]),
)
def test_every_example_runs(settings, page, kernel, tmp_path):
    """A cell with @interact catches its errors, but the kernel still sends their tracebacks."""
    editor = Editor(kernel, "JupyterLab", tmp_path, with_settings(SETTINGS[settings]), page)
    for cell in editor.cells:
        if "skip-execution" in cell.tags or cell.id in CHECKS:
            continue
        output = editor.run(cell.id)
        assert "Traceback" not in output, f"{NOTEBOOKS[page - 1]}, cell {cell.id}:\n{output}"
        assert RESULTS.get((settings, cell.id), "") in output


@pytest.mark.parametrize(
    ("timeout", "outcome"),
    [
        ('float("inf")', "not replaced in 20 minutes"),
        ("86400", "not replaced in 20 minutes"),
        ("0", "replaced at 123 s"),  # by a duplicate that was created before the deletion
        ("200", "replaced at 322 s"),
    ],
)
def test_the_examples_of_a_lost_event_run_for_a_fixed_time(timeout, outcome):
    drafts = with_value("EXPECTATIONS_TIMEOUT", timeout).draft()
    assert run("expectations-gap", **drafts)["text"] == f"deleted at 123 s, {outcome}\n"
    assert run("expectations-resumed", **drafts)["text"] == "deleted at 123 s, replaced at 123 s\n"

"""The first part's tables and plots follow a reader's changed numbers."""

import re

import pytest

from kcm_lite.workbook.cells import read_cells
from tests.support.definitions import with_value
from tests.support.on_site import run

pytestmark = pytest.mark.slow

SOURCES = {cell.id: cell.source for cell in read_cells()}
RESCALE = 'replicas=40, image="app:broken"'
JOB = 'command="sleep 1"'
CHANGES = [
    # The cell that runs, the cell that is edited, the edit, and the result
    (
        "job-final-run",
        "job-verdict-run",
        ("deadline=60", "deadline=5"),
        r"^  4 s: .*\[\]\n 15 s: .*'FailureTarget'\]\n 45 s: .*'Failed'\]",
    ),
    (
        "job-final-run",
        "job-verdict-run",
        ("sleep 1000", "sleep 5"),
        r"^(.*pods \['Succeeded'\].*'Complete'\]\n){3}$",
    ),
    (
        "deployment-scale-early",
        "deployment-scale-late",
        (RESCALE, 'replicas=4, image="app:7"'),
        r"app:7\n(?s:.*)size  0, sized for 4 +size  4, sized for 4\nready pods: 4\n",
    ),
    (
        "deployment-scale-late",
        "deployment-scale-late",
        (RESCALE, 'replicas=0, image="app:1"'),
        r"ReplicaSet app:1\n(?s:.*)replicas 0 +size  0\nready pods: 0\n",
    ),
    (
        "deployment-stuck-plot",
        "deployment-why",
        ('"readyAfter": 4', '"readyAfter": 19'),
        r"stays at 5.* until 20 s",
    ),
    (
        "deployment-stuck-plot",
        "deployment-why",
        ("replicas=10", "replicas=1"),
        r"stays at 1\.$",
    ),
    (
        "expectations-stale-job",
        "expectations-stale-job",
        ('"seconds": 5', '"seconds": 0.001'),
        r"creates 1\n.*counts\npods that ran: 1\n",
    ),
    (
        "expectations-current-job",
        "expectations-stale-job",
        (JOB, f"{JOB}, completions=4, parallelism=2"),
        r"creates 2\n(?s:.*)succeeded=4 (?s:.*)pods that ran: 4\n",
    ),
]


@pytest.mark.parametrize(("cell", "edited", "edit", "result"), CHANGES)
def test_an_experiment_reports_its_own_run(cell, edited, edit, result):
    assert edit[0] in SOURCES[edited]
    output = run(cell, **{edited: SOURCES[edited].replace(*edit)})
    assert "traceback" not in output, output["traceback"]
    assert re.search(result, output["text"] + output.get("caption", "")), output


def test_the_script_for_the_wheels_plots_the_readers_backoff_in_the_page():
    output = run("closing-script", **with_value("BACKOFF_BASE", 30).draft())
    labels = [label["text"] for label in output["figure"]["layout"]["annotations"]]
    assert labels == [f"{seconds} s backoff" for seconds in (30, 60, 120, 240)]

"""The results that the text of the chapter *Fault injection* relies on."""

import json

import pytest

from tests.support.notebooks import read, tagged
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

CHAPTER = ROOT / "book/kubernetes/28_fault_injection.ipynb"


@pytest.fixture(scope="module")
def chapter():
    """Run the cells, apart from plots and solutions, and return their variables."""
    names = {}
    for cell in json.loads(CHAPTER.read_bytes())["cells"]:
        source = "".join(cell["source"])
        if cell["cell_type"] == "code" and not source.startswith(("# Plotting", "# Solution")):
            exec(source, names)
    return names


def test_the_crash_comes_between_the_first_two_new_pods(chapter):
    created = chapter["writes"].query("t > 10 and verb == 'create' and resource == 'pods'")
    assert created.index[0] <= 28 < created.index[1]


def test_the_built_in_controller_survives_each_crash(chapter):
    assert {chapter["final_pods"](None, k) for k in range(1, 9)} == {3}


def test_every_fault_heals_and_three_violate_an_invariant(chapter):
    reports = {fault: chapter["report"](fault) for fault in chapter["FAULTS"]}
    assert all(
        report.converged_at is not None and not report.differences for report in reports.values()
    )
    assert {
        fault: set(report.violations) for fault, report in reports.items() if report.violations
    } == {
        "stale list": {"enough"},
        "split brain": {"size"},
        "clock skew": {"floor"},
    }
    assert chapter["violated"]("clock skew") == "too few available"
    assert reports["clock skew"].converged_at < reports["none"].converged_at
    assert len({type(fault) for faults in chapter["FAULTS"].values() for fault in faults}) == 12


def test_a_crash_resets_the_backoff(chapter):
    times = chapter["creation_times"]
    assert 110 < times("1.36", chapter["CRASH"])["pod 7"] < 150 < 600 < times("1.36")["pod 7"]


def test_every_run_converges_and_only_a_stale_list_violates_invariants(chapter):
    found = chapter["found"]
    assert not any(end or drift for runs in found.values() for end, drift, _ in runs)
    assert [name for name, runs in found.items() if any(v for *_, v in runs)] == ["stale list"]
    assert chapter["end"], "a manager that never restarts must leave a different state"


def test_the_duration_of_a_rollout_depends_on_the_sum_of_its_limits(chapter):
    mean = chapter["mean"].reset_index()
    seconds = mean.groupby(mean.maxSurge + mean.maxUnavailable).seconds
    assert (seconds.max() - seconds.min()).max() < 1
    assert seconds.mean().is_monotonic_decreasing
    assert list(mean.unavailable) == list(mean.maxUnavailable)


def test_the_solutions_have_the_results_that_their_comments_give(chapter):
    names = dict(chapter)
    for cell in tagged(read("kubernetes/28_fault_injection"), "solution"):
        exec(cell.source, names)
    assert names["pods_after_crash"] == [3, 3, 3]
    assert names["completed_at"] == [None, None]

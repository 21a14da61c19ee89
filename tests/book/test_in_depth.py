"""The experiments of the six in-depth chapters show what their text says."""

import re

import pytest

from kcm_lite.controllers.context import CONTROLLERS
from tests.support.notebooks import printed, read

RESULTS = {
    "01_startup_in_depth": {
        "startup-opening": r"small manager .* at 120 s\. The full manager .* at 0 s",
        "93016431": r"^InvalidOptions: open sa\.key",
        "start-informers-run": r"immediately: 0\n.*later: 3\n",
        "jitter-experiment": r"suggested edit: .* from 2\.00 s to 2\.00 s",
        "start-times": r"^(?:.* ends at (\S+) s, running at \1 s\n){6}",
    },
    "03_options_in_depth": {
        "552fb6b8": r"^small manager: unrecognized arguments(?s:.*)network is 10\.244",
        "c28b3d74": r", 3 workers create 20 pods",
        "ee37bd0d": r"True\noptions: 3\ncomponent config: 3\n.*: 5\n",
        "e7cb97be": r"^(- .*\n(  .*\n)?){4}$",
        "7982cffc": r"(?s)^1\. invalid.*2\. concurrent.*3\. unknown tls.*4\. stat.*5\. lease",
        "3ed9cb23": r"options: 99\nconfig: 3\n",
        "client-example": r"succeeded after 6 s",
        "1686cce3": r"1\.22: .*only zero is allowed\n1\.36: unknown flag",
    },
    "09_replicaset_in_depth": {
        "96b3b769": r"^small.* 4 pods.*\[\]\n.*\[\]\nfull.* 4 pods.*ReplicaFailure.*\n.*Failed",
        "slow-start-batches": r" 1 of.*\n.* 2 of.*\n.* 4 of.*\n.* 3 of",
        "rs-experiment": r"add up to \d \(shipped code\) and \d{3} ",
        "rs-quota-calls": r"creations: 201 201 403\n",
        "lab": r"zero for 29\.\d s",
    },
    "11_job_in_depth": {
        "d3ff7cd0": r"^small manager: gave up .* 3\d s\nfull manager: gave up .* 6\d\d s",
        "change-it": r"shipped code: Failed .* 4 failed\nsuggested edit: Complete",
        "conditions-run": r"terminating 2.* FailureTarget\n.*terminating 0.* Failed\n",
        "job-life": r"running +4 +2 +0 .*\n.*suspended +4 +0 +2 +2 +0 ",
        "job-pi": r"deleted 60 s later, and 0 pods",
        "a0ea6c23": r"1\.22: the Job failed \d\d s.*\n1\.36: the Job failed 1 s",
    },
    "13_deployment_in_depth": {
        "91aca8a3": r"full manager has 15 .* small one has 8\.",
        "real-path": r"0 s: 10\+3 8\+3 ",
        "rounding-experiment": r"shipped code: .* is 1\nsuggested edit: .* is 0\n",
        "pitfalls-run": r"20 pods, complete.*\n.*16 pods, complete.*\n.*11 pods, complete",
        "56802530": r"\n20 s: 0\+10",
        "retries-run": r"^16 attempts",
    },
    "17_expectations_in_depth": {
        "ea63639e": r"'small manager': 4, 'full manager': 4, 'as 1.35': 10\}",
        "a6b820c1": r"creates 8 pods without expectations, and 3 with",
        "5ba8bdff": r"satisfied: True",
        "19a34670": r"satisfied: False\n.*\['default/web-2'\]",
        "ex-run-consistency": r"9: stale.*\n.*10: the sync can proceed",
        "37a9c8af": r"creates 6 pods with expectations alone, and 3 with",
        "803b115d": r": 6 with the check alone, 3 with",
        "ex-experiment": r"edit: .* at 40 s\n.* 3 pods with the check, and 9 without",
    },
}
"""What the text says about each experiment, as a pattern for its output or its plot's caption."""


def cells_of(page):
    return {cell.id: cell for cell in read(f"kubernetes/{page}").cells}


@pytest.mark.parametrize("page", RESULTS)
def test_the_experiments_match_the_text(page):
    """tests/browser checks that the saved outputs are those of the build."""
    cells = cells_of(page)
    for cell_id, pattern in RESULTS[page].items():
        cell = cells[cell_id]
        captions = [output.get("data", {}).get("text/markdown", "") for output in cell.outputs]
        shown = printed(cell) + "".join(captions)
        assert re.search(pattern, shown), (cell_id, shown)


def test_the_startup_caption_changes_if_the_full_manager_waits_for_all_caches(monkeypatch):
    build = CONTROLLERS["replicaset-controller"]

    def waiting_for_all_caches(context):
        start = build(context)

        async def wait_and_start():
            await context.informers.wait_for_cache_sync()
            await start()

        return wait_and_start

    monkeypatch.setitem(CONTROLLERS, "replicaset-controller", waiting_for_all_caches)
    variables = {}
    exec(cells_of("01_startup_in_depth")["startup-opening"].source, variables)
    assert "The full manager creates its first pod at 120 s" in variables["caption"]


@pytest.fixture(scope="module")
def follow_flag():
    cells = cells_of("03_options_in_depth")
    variables = {}
    exec(cells["552fb6b8"].source, variables)
    exec(cells["c28b3d74"].source, variables)
    return variables["follow_flag"]


@pytest.mark.parametrize(
    ("flag", "value", "stages", "result"),
    [
        ("concurrent-job-syncs", "many", 2, r"invalid syntax"),
        ("concurrent-job-syncs", "0", 3, r"must be greater than 0"),
        ("concurrent-job-syncs", "10", 5, r"^10 workers"),
        ("concurrent-replicaset-syncs", "0", 5, r"no pod is created"),
        ("kube-api-qps", "not set", 5, r"40 pods in \d\."),
        ("kube-api-qps", "1", 5, r"40 pods in \d\d\."),
    ],
)
def test_the_options_widget_shows_how_far_a_value_gets(follow_flag, flag, value, stages, result):
    results, _ = follow_flag(flag, value)
    assert len(results) == stages
    assert re.search(result, results[-1])

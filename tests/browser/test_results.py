"""The second part's experiments have the results that its text describes.

Most of these pages have no saved outputs, so this reads those of the build. It needs no browser.
"""

import re

import pytest

from kcm_book.export.outputs import kept_outputs
from kcm_book.page_lists import LESSONS
from kcm_book.pages.cells import PLOTLY
from tests.support.notebooks import (
    built_cells,
    printed,
    read,
    run_as_on_site,
    runnable_examples,
    site_request,
)

pytestmark = pytest.mark.book

RESULTS = {
    "02_leader_election": {
        "4ab6c9d9": r"Lost the Lease at 40 s\n.*the leader is kcm-1",
        "cdd7ac7a": r"server\. From 70 to 7\d s, no manager is active\.$",
        "4fc1f891": r"From 100 to 110 s, two managers",
    },
    "04_controller_selection": {"a47eda9e": r"GateError: .*\n.*PreAlpha"},
    "05_api_server": {
        "c025371a": r"^replicas: 3 .*team-a",
        "e994401c": r"^Expired: too old.*\n 6 MODIFIED.*\n 7 MODIFIED",
        "quota": r'^created first\nForbidden: pods "second"',
    },
    "06_deletion": {
        "829049ed": r"buckets: \['a'\]",
        "e7cb367b": r"buckets: \[\] \| objects: 0",
    },
    "07_informers": {"1eccf12c": r"^small .* after 2\d\.\d s\nfull .* after 0\.\d s"},
    "08_work_queue": {
        "07a03fa5": r"^small manager: 20 .* waited [3-9]\.\d s\nfull manager: 10 .* 0\.[0-4] s",
        "retry-explorer": r"allows 1,100 retries .* allows 300\.",
    },
    "10_scale_down": {
        "1347a160": r"^small manager: {'node-1': 3}\nfull manager: {'node-1': 1, 'node-2': 2}",
        "0dcc5a1f": r"^a before b.*\nb before c.*\nc before a",
    },
    "12_job_policies": {
        "rules-synopsis": r"^(.*pods: 7\n){2}.*never started.*\n.*PodFailurePolicy; pods: 1$",
    },
    "14_deployment_status": {
        "deadline-opening": r"^small manager\n  Available.*\n.*ProgressDeadlineExceeded.\n"
        r"full manager\n  Available.*\n.*FailedCreate.\n.*ProgressDeadlineExceeded.$",
    },
    "15_revisions_and_scaling": {"d27ecb4d": r"^small .* 3 old and 2 new.*\n.* 9 old and 6 new"},
    "18_owner_references": {
        "e8c250ca": r"{'small manager': 0, 'full manager': 20}",
        "4883c676": r"is deleted\.\n\nWith the check:(?s:.*)survives",
    },
    "19_garbage_collection": {"dbff0138": r"remaining: \['c'\]"},
    "21_statefulset_daemonset": {
        "sd-drive": r"update: 0$",
        "sd-experiment": r"^shipped .* at least 2 ready\n.* at least 1 ready",
        "sd-claims-code": r" 4 +4\n.* 4 +0\n.* 1 +1\n.* 1 +0$",
        "sd-daemon": r"Deployment +0 .*\nDaemonSet( +1){4}$",
        "sd-taint": r": node-1 node-2 node-4$",
    },
    "22_cronjob": {
        "419b0ffd": r"\['00:01', '00:03', '00:03'\]",
        "b92a4d96": r"^.*00:01:00\n.*00:02:10\n.*00:03:00$",
        "cj-experiment": r"peak at 1\n.*peak at 10\n",
    },
    "23_autoscaling": {
        "1dd62f28": r"naive +2\d +[1-9].*\nHPA +8 +0 ",
        "hpa-experiment": r"for 15 s .*\n.*for 240 s",
    },
    "24_when_a_node_dies": {
        "nd-cut-code": r"deleted: \d\d$",
        "nd-experiment": r"^shipped code: 0 of 3 .*\n.*: 3 of 3",
    },
    "25_endpoints": {
        "21628834": r"^[1-9]\d* of",
        "b9654898": r"^0 of [1-9]",
        "ep-experiment": r"^shipped code: 0 requests.*\n.*: [1-9]",
    },
    "26_volumes": {"vol-naive": r"'cache': 'large', 'database': None"},
    "27_case_library": {
        "9099d13e": r"^([1-9]\d*) of \1 assertions",
        "6e08b6e4": r"1\.33 +131\n1\.34 +100\n",
    },
    "28_fault_injection": {"42514bdf": r"Counting +4 +5 +6\nbuilt-in( +3){3}$"},
    "29_virtual_time": {"same-seed": r"^seed 1: .* identical.*\nseed 2: .* different"},
    "30_your_own_controller": {
        "96e8c5d5": r"peak: 15 pods",
        "72467ca0": r"With 1 s of watch lag.* peaks at 15 pods.* peaks at 5\.",
        "retry-run": r"^Warning ReconcileFailed.*\nNAME.*\nweb +3 +3 ",
        "d3aca4f5": r"kcm-2 took over and scaled to 5\npeak: 5 pods",
    },
    "31_test_your_operator": {  # these run in real time
        "0308b98c": r"available: [0-2] of 4",
        "4eb31cfc": r"available: [34] of 4",
    },
}
"""A pattern for what a cell prints and for its captions, by page and cell ID."""


def shown(cell):
    bundles = [output.get("data", {}) for output in kept_outputs(cell, images={})]
    return printed(cell) + "".join(text for bundle in bundles for text in bundle.values())


@pytest.mark.parametrize("page", RESULTS)
def test_the_experiments_match_the_text(site, page):
    name = f"kubernetes/{page}"
    ids = [cell.id for cell in read(name).cells]
    cells = dict(zip(ids, built_cells(site, name), strict=True))
    for cell_id, pattern in RESULTS[page].items():
        assert re.search(pattern, shown(cells[cell_id])), cell_id


PROGRESS = re.compile(r"^kcm-lite: fault \d+ of .*\n", re.MULTILINE)
"""A search prints such lines only if the machine is slow."""


def in_notebook(cell):
    """Return a cell's text, and the points of each plot or else the type of each other output."""
    text, shown = "", []
    for output in cell.outputs:
        data = output.get("data", {})
        if PLOTLY in data:
            shown.append(points_of(data[PLOTLY]))
        elif set(data) == {"text/plain"}:
            text += f"{data['text/plain']}\n"
        elif data:
            shown.append("calls" if "kcm-calls" in data.get("text/html", "") else sorted(data))
        else:
            text += output["text"]
    return PROGRESS.sub("", text), shown


def on_site(items):
    text = "".join(item.get("text", "") + item.get("traceback", "") for item in items)
    shown = [item for item in items if "figure" in item or "calls" in item]
    shown = [points_of(item["figure"]) if "figure" in item else "calls" for item in shown]
    return PROGRESS.sub("", text), shown


def points_of(figure):
    return [(trace.get("x"), trace.get("y")) for trace in figure["data"]]


def test_each_example_with_a_button_prints_what_its_notebook_prints(site):
    """Each is the first to run in its process, which has only the browser's libraries."""
    expected, requests = {}, []
    for path in LESSONS:
        page = path.removeprefix("book/").removesuffix(".ipynb")
        examples = runnable_examples(page)
        built = {cell.id: cell for cell in built_cells(site, page)} if examples else {}
        for cell in examples:
            requests.append(site_request(page, cell.id))
            expected[page, cell.id] = in_notebook(built[cell.id])
    assert len(requests) > 200
    assert dict(zip(expected, map(on_site, run_as_on_site(requests)), strict=True)) == expected

"""On the site, an edit to any package cell of an in-depth chapter reaches the examples below it."""

import re
from typing import NamedTuple

import pytest

from tests.support.notebooks import (
    MAIN_CHAPTERS,
    is_exported,
    lesson,
    printed,
    read,
    run_as_on_site,
    site_request,
)


class Edit(NamedTuple):
    old: str
    new: str
    example: str
    result: str


EDITS = {
    # Startup
    "ab75ed9f": Edit("start_informers(context)", "pass", "start-informers-run", "later: 0"),
    "a3efc025": Edit("check(name)", "check(name.upper())", "9b823e6b", "JOB-CONTROLLER"),
    "525e9337": Edit("if reason:", "if True:", "start-informers-run", "later: 0"),
    "start-informers": Edit("informers.start()", "informers", "start-informers-run", "later: 0"),
    "e1c6a9db": Edit("JITTER = 1.0", "JITTER = 0.0", "start-times", r"ends at 5\.00 s"),
    # Options
    "set-defaults": Edit("= to_wire(", "= 7 if is_worker_count else to_wire(", "873d492f", ": 7}"),
    "45ccc3d6": Edit("component or ", "", "ee37bd0d", "same object: False"),
    "3282890d": Edit("check_election(", "id(", "7982cffc", r"5\. no error"),
    "da053f1b": Edit("copy.deepcopy(getattr", "(getattr", "3ed9cb23", "config: 99"),
    "46053092": Edit("{}", '{"Generic": {"ClientConnection": {"qps": 77.0}}}', "1aafaa91", "77"),
    # ReplicaSet
    "259612ec": Edit("get_pod_replica_sets(rsc, pod)", "[]", "rs-run-handlers", r"api +\(nothing"),
    "432dfe47": Edit("found, error, now", "found, None, now", "rs-run-status", " 2 replicas\n"),
    "d31eb2d6": Edit("desired - active", "1", "slow-start-batches", "1 of 1 pods"),
    "edf2d2f6": Edit("SIZE = 1", "SIZE = 5", "slow-start-batches", "5 of 10 pods"),
    # Job
    "b2a55883": Edit("finished_condition_for(jc, view)", "None", "conditions-run", "8 s  active 2"),
    "700f7301": Edit("left <= 0", "left <= 9", "conditions-run", "9 s  active 0"),
    "c989ff99": Edit("view.terminating > 0", "True", "conditions-run", "18 s .*Target\n"),
    # Deployment
    "d3d730e4": Edit("if d.spec.paused", "if False", "paused-run", "12/12 +12 "),
    "a13e8ee3": Edit("active(old)", "[]", "real-path", "availability: 10"),
    "b3a2ff8f": Edit("round_up=True", "round_up=False", "real-path", "Peak: 12"),
    "f112e5e7": Edit("max_unavailable(d)", "1", "real-path", "availability: 9"),
    "a84f8119": Edit("round_up=False", "round_up=True", "rounding-experiment", "your edit: .* 0"),
    "34675376": Edit(
        "elif old_pods_running(dc, view, new, old)", "elif False", "56802530", r"^ 0 s.*\+10"
    ),
    "071b76f4": Edit("RETRIES = 15", "RETRIES = 3", "retries-run", "^4 attempts"),
    # Expectations
    "af36792b": Edit("(key, n, 0)", "(key, 0, 0)", "ex-run-real", "^8 pods"),
    "7477b974": Edit("del expected[uid]", "pass", "19a34670", "satisfied: True"),
    "368dec3f": Edit("is_newer(wrote, read)", "False", "ex-run-consistency", "9: the sync can"),
    "ex-timeout": Edit("300.0", "400.0", "b9c53c53", r"1\.22: 3 pods"),
}
"""For each package cell, an edit, an example below it, and a pattern for what that then prints."""

LESSONS = {page: lesson(read(page)) for page in MAIN_CHAPTERS}
PAGE_OF = {cell.id: page for page, cells in LESSONS.items() for cell in cells if is_exported(cell)}


def cell_of(page, cell_id):
    (cell,) = [cell for cell in LESSONS[page] if cell.id == cell_id]
    return cell


def test_every_package_cell_in_the_running_text_is_editable_and_has_an_edit():
    assert set(PAGE_OF) == set(EDITS)
    for cell_id, page in PAGE_OF.items():
        assert "live" in cell_of(page, cell_id).metadata.get("tags", ()), cell_id


@pytest.fixture(scope="module")
def outputs():
    requests = []
    for cell_id, edit in EDITS.items():
        page = PAGE_OF[cell_id]
        source = cell_of(page, cell_id).source
        assert source.count(edit.old) == 1, cell_id
        draft = source.replace(edit.old, edit.new)
        requests.append(site_request(page, edit.example, {cell_id: draft}))
    return dict(zip(EDITS, run_as_on_site(requests), strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("cell_id", EDITS)
def test_an_edit_changes_an_example_below_it(outputs, cell_id):
    edit = EDITS[cell_id]
    items = outputs[cell_id]
    assert not any("traceback" in item for item in items), items
    assert re.search(edit.result, "".join(item.get("text", "") for item in items)), items
    assert not re.search(edit.result, printed(cell_of(PAGE_OF[cell_id], edit.example)))

    notices = " ".join(item.get("notice", "") for item in items)
    assert "now uses your version" in " ".join(notices.split())
    assert "No effect" not in notices

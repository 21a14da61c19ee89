"""The simulator has the times that Fidelity reports, and those of a real node."""

import json

import pytest

from tests.fidelity.timing.simulated import KNOWN_DIFFERENCES, TOLERANCE, agree, compare
from tests.fidelity.timing.stories import STORIES
from tests.support.tools import ROOT

PATH = "book/data/differential_timing.json"
REPORT = json.loads((ROOT / PATH).read_text(encoding="utf-8"))


def test_the_report_has_every_story():
    assert [*REPORT["stories"]] == [*STORIES]
    assert REPORT["tolerance"] == TOLERANCE


@pytest.mark.slow
@pytest.mark.parametrize("name", STORIES)
def test_a_story_takes_as_long_as_on_a_real_node(name):
    recorded = REPORT["stories"][name]
    entry = compare(name, recorded["real"])
    assert entry["agree"] or name in KNOWN_DIFFERENCES
    assert entry == recorded, f"run python -m tests.fidelity.timing --replay {PATH} --report {PATH}"


def test_the_comparison_notices_another_time_outcome_or_pod_count():
    def run(outcome="Complete", seconds=100, pods=1):
        return {"steps": [[outcome, seconds]], "pods": [{}] * pods}

    assert agree(run(), run(seconds=77)) and agree(run(), run(seconds=123))
    for other in run(seconds=76), run(seconds=124), run("timeout"), run(pods=2):
        assert not agree(run(), other)

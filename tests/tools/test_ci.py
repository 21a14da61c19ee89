"""The stages of CI, and its two depths."""

import re
import subprocess

import pytest
import yaml

from tests.support.tools import ROOT
from tests.support.trials import chosen, evenly_spaced


@pytest.mark.parametrize("workflow", ["ci.yml", "pins.yml"])
def test_github_runs_every_stage(workflow):
    script = (ROOT / ".ci/run").read_text(encoding="utf-8")
    stages = re.search(r"^STAGES=\((.*)\)$", script, re.MULTILINE)[1].split()
    job = yaml.safe_load((ROOT / ".github/workflows" / workflow).read_bytes())["jobs"]["check"]
    assert {*job["strategy"]["matrix"]["stage"], "book"} == set(stages)  # browser includes book


def test_no_workflow_that_runs_on_push_has_a_schedule():
    """GitHub disables the whole of a scheduled workflow in an idle repository."""
    paths = (ROOT / ".github/workflows").glob("*.yml")
    events = {path.name: yaml.load(path.read_bytes(), yaml.BaseLoader)["on"] for path in paths}
    assert "push" in events["ci.yml"] and "schedule" in events["weekly.yml"]
    assert [name for name, on in events.items() if "push" in on and "schedule" in on] == []


def test_a_misspelled_stage_does_not_pass():
    command = ["bash", ROOT / ".ci/run", "lint", "brwser"]
    result = subprocess.run(command, capture_output=True, text=True)
    assert result.returncode == 1
    assert 'unknown stage "brwser"' in result.stderr and "slow browser" in result.stderr


def test_more_cases_lengthen_only_the_full_run(monkeypatch):
    monkeypatch.setenv("KCM_LITE_ALL_TRIALS", "0")
    assert evenly_spaced("abcdefg", usual=3) == ["a", "d", "g"]
    assert chosen("abc", usual=["b"]) == ["b"]
    with pytest.raises(AssertionError, match="do not exist"):
        chosen("abc", usual=["renamed"])
    monkeypatch.setenv("KCM_LITE_ALL_TRIALS", "1")
    assert evenly_spaced("abc", usual=2) == chosen("abc", usual=["b"]) == ["a", "b", "c"]

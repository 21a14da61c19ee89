"""Scenario files, flags and scripts that read ``--json`` from a released state still work."""

from __future__ import annotations

import gzip
import json
from typing import Any

import pytest
from kcm_lite.api.yaml import load_documents

from kcm_book.releases import archive
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import VERSION, is_scenario, parse_scenario
from kcm_lite.sim.scenario.run import run_scenario
from tests.compat.released_files import COMMANDS, ROOT, WRITTEN, flags_of, form_of, written

pytestmark = pytest.mark.slow

RELEASED: dict[str, dict[str, Any]] = json.loads(
    gzip.decompress((archive.FOLDER / "files.json.gz").read_bytes())
)
"""From commit b0af095: scenario format 1, ``--json`` format 1."""

SCENARIO = "{id: a, until: 1, version: %s}"


def test_released_scenarios_are_read_and_their_expectations_hold() -> None:
    """Those that the repository still has as they were run in other tests."""
    count = 0
    for name, text in RELEASED["scenarios"].items():
        documents = load_documents(text)
        if not is_scenario(documents[0].raw):
            continue
        count += 1
        scenario = parse_scenario(documents[0])
        today = ROOT / name
        if not today.exists() or today.read_text("utf-8") != text:
            failed = [o.expectation.text for o in run_scenario(scenario).outcomes if not o.ok]
            assert not failed, name
    assert count > 45


@pytest.mark.parametrize("command", COMMANDS)
def test_every_released_flag_is_known(command: str) -> None:
    assert set(RELEASED["flags"][command]) <= set(flags_of(command))


@pytest.mark.parametrize("arguments", WRITTEN)
def test_json_has_what_it_had(arguments: str) -> None:
    data = written(arguments)
    assert data["version"] == 1
    released = set(RELEASED["json"][arguments])
    if not data["not_simulated"]:  # of what was not, the list may be empty now
        released = {part for part in released if not part.startswith("not_simulated[]")}
    assert released <= set(form_of(data))


def test_a_scenario_may_name_its_format() -> None:
    assert parse_scenario(load_documents(SCENARIO % VERSION)[0]).id == "a"
    with pytest.raises(BadInput, match=r"version: got 99, .* supports versions up to 2; upgrade"):
        parse_scenario(load_documents(SCENARIO % 99)[0])
    with pytest.raises(BadInput, match=r"version: got \"x\", want a whole number >= 1"):
        parse_scenario(load_documents(SCENARIO % "x")[0])

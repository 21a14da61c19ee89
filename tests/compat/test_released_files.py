"""Scenario files, and scripts that read ``--json`` from a released state still work."""

import gzip
import json
from typing import Any

import pytest

from kcm_book.releases import archive
from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import VERSION, is_scenario, parse_scenario
from kcm_lite.sim.scenario.run import run_scenario
from tests.compat.released_files import WRITTEN, form_of, written

pytestmark = pytest.mark.slow

RELEASED: dict[str, dict[str, Any]] = json.loads(
    gzip.decompress((archive.FOLDER / "files.json.gz").read_bytes())
)
"""From commit b0af095: scenario format 1, ``--json`` format 1."""

SCENARIO = "{id: a, until: 1, version: %s}"


def released_scenarios() -> dict[str, str]:
    texts = RELEASED["scenarios"].items()
    return {name: text for name, text in texts if is_scenario(load_documents(text)[0].raw)}


def test_released_scenarios_open_whole() -> None:
    assert len(released_scenarios()) > 45
    for name, text in released_scenarios().items():
        (document,) = load_documents(text)
        scenario = parse_scenario(document)
        assert (scenario.id, scenario.profile.version) == (document.raw["id"], 2), name
        for key in ("objects", "actions", "faults", "expect"):
            assert len(getattr(scenario, key)) == len(document.raw.get(key) or ()), (name, key)


@pytest.mark.parametrize("name", released_scenarios())
def test_a_released_scenario_holds_once_it_names_version_1(name: str) -> None:
    scenario = parse_scenario(load_documents(f"version: 1\n{RELEASED['scenarios'][name]}")[0])
    assert scenario.profile.version == 1
    run = run_scenario(scenario, detail=False)
    run.cluster.close()
    assert not [o.expectation.text for o in run.outcomes if not o.ok]


@pytest.mark.parametrize("arguments", WRITTEN)
def test_json_has_what_it_had(arguments: str) -> None:
    data = written(arguments)
    assert data["version"] == 2  # which differs from 1 only for autoscaled workloads
    released = set(RELEASED["json"][arguments])
    released = {part for part in released if not part.startswith("not_followed")}  # always empty
    if not data["not_simulated"]:  # of what was not, the list may be empty now
        released = {part for part in released if not part.startswith("not_simulated[]")}
    assert released <= set(form_of(data))


def test_a_scenario_may_name_its_format() -> None:
    assert parse_scenario(load_documents(SCENARIO % VERSION)[0]).id == "a"
    with pytest.raises(BadInput, match=r"version: got 99, .* supports versions up to 2; upgrade"):
        parse_scenario(load_documents(SCENARIO % 99)[0])
    with pytest.raises(BadInput, match=r"version: got \"x\", want a whole number >= 1"):
        parse_scenario(load_documents(SCENARIO % "x")[0])

"""The scenario schema and the scenario reference agree with the parser."""

import copy
import json
import random
from functools import cache
from pathlib import Path

import pytest
from jsonschema import Draft7Validator

from kcm_book.reference import scenario_format
from kcm_lite.api.codec.yaml import Document, load_documents
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import is_scenario, parse_scenario
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.whatif.results import as_json
from tests.support import guides
from tests.support.sim import assertion_notes_of

ROOT = Path(__file__).parents[2]


pytestmark = pytest.mark.slow

SCHEMA = json.loads(scenario_format.SCHEMA_FILE.read_text(encoding="utf-8"))
VALIDATOR = Draft7Validator(SCHEMA)
DOCS = scenario_format.descriptions()
WITH_EXAMPLES = [name for name, entry in DOCS.items() if "example" in entry]
SOURCE = str(ROOT / "examples/drain.yaml")  # the files that an example applies are next to it
MINIMAL = {"id": "demo", "until": 60}
VALUES = [
    *(None, True, False, -1, 0, 1, 0.5, 60, 256, 1e12, 20260329),
    *("", "x", "5", " 1m30s ", "1s..2s", "20%", "500m", "Pod", "1.30", "job/x", "$NODE1"),
    *([], [1], [1, 2], ["1s", "2s"], ["x"], [{}]),
    *({}, {"x": "y"}, {"x": None}, {"mean": 1}, {"after": 1}, {"5m": 1}),
]
# Sections with keys that appear only in the examples of other sections.
SHOWN_IN = {
    "scenario": ["node", "kubelet", "load", "fault.latency", "refusedFilter"],
    "kubelet": ["exit", "match"],
    "taint": ["node"],
    "taintChange": ["action.taintNode"],
    "condition": ["exit"],
    "match": ["override"],
    "assertion": [name for name in DOCS if name.endswith("Filter")],
}
# The contents of these keys are Kubernetes objects or arbitrary values.
OPAQUE = {"object", "patch", "equals", "notEquals", "contains"}


@cache
def sections():
    return scenario_format.sections(DOCS)


@cache
def demo():
    return load_documents(guides.steps("reference/scenario_file.md")[0].text)[0].raw


def examples(name):
    return [document.raw for document in load_documents(DOCS[name].get("example", ""))]


def parse(raw):
    return parse_scenario(Document(SOURCE, 1, 1, raw))


def parses(raw):
    try:
        parse(raw)
    except BadInput:
        return False
    return True


def walk(value, path=()):
    yield path, value
    if isinstance(value, dict | list) and not OPAQUE.intersection(path[-1:]):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield from walk(value[key], (*path, key))


def replaced(value, path, new):
    if not path:
        return new
    value = copy.copy(value)
    value[path[0]] = replaced(value[path[0]], path[1:], new)
    return value


def without(mapping, key):
    return {k: v for k, v in mapping.items() if k != key}


def as_loaded(key):
    return "false" if key == "n" else key


def examples_with_keys_of(group):
    """Return the examples of a section, or of every section that shares its keys."""
    users = [name for name, s in sections().items() if any(k.group == group for k in s.keys)]
    return [example for name in (*users, *SHOWN_IN.get(group, ())) for example in examples(name)]


def test_the_shipped_schema_is_up_to_date():
    Draft7Validator.check_schema(SCHEMA)
    up_to_date = json.loads(scenario_format.schema_text()) == SCHEMA
    assert up_to_date, "run: python tools/scenario_schema.py"


@pytest.mark.parametrize("name", ["scenario", "action.drain", "fault.podChaos", "assertion"])
def test_missing_and_stale_descriptions_are_errors(name):
    keys = DOCS[name]["keys"]
    with pytest.raises(LookupError, match=f"{name} has no description"):
        scenario_format.sections(without(DOCS, name))
    for key in keys:
        with pytest.raises(LookupError, match=f"{name}.{key} has no description"):
            scenario_format.sections(replaced(DOCS, (name, "keys"), without(keys, key)))
    with pytest.raises(LookupError, match="the parser has no key"):
        scenario_format.sections(replaced(DOCS, (name, "keys"), keys | {"removed": "Text."}))


@pytest.mark.parametrize("directory", ["examples", "book/cases", "tests"])
def test_every_scenario_file_validates(directory):
    texts = {p: p.read_text(encoding="utf-8") for p in (ROOT / directory).rglob("*.y*ml")}
    scenarios = [
        (path, document.raw)
        for path, text in texts.items()
        if "until:" in text
        for document in load_documents(text)
        if is_scenario(document.raw)
    ]
    assert len(scenarios) >= 5
    for path, raw in scenarios:
        assert [error.message for error in VALIDATOR.iter_errors(raw)] == [], path


def test_every_key_action_and_fault_has_an_example():
    assert {name for name in sections() if "." in name} <= set(WITH_EXAMPLES)
    for group, entry in DOCS.items():
        found = examples_with_keys_of(group) + ([demo()] if group == "scenario" else [])
        shown = {key for example in found for path, _ in walk(example) for key in path}
        assert set(map(as_loaded, entry.get("keys", ()))) <= shown, group


@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_example_validates_and_runs(name):
    for example in examples(name):
        assert not example.keys() & demo().keys()
        VALIDATOR.validate(demo() | example)
        run = run_scenario(parse(demo() | example), detail=False)
        assert assertion_notes_of(run) == []
        run.cluster.close()
        assert run.ok
        assert bool(run.refused) == (name == "refusedFilter")


@pytest.mark.parametrize(
    ("group", "key"), [(name, key) for name in DOCS for key in DOCS[name].get("defaults", ())]
)
def test_a_documented_default_is_the_same_as_omitting_the_key(group, key):
    def result(example):
        run = run_scenario(parse(demo() | example), detail=False)
        report = as_json(run)
        run.cluster.close()
        return report["timeline"], report["objects"], [o.found for o in run.outcomes]

    default, key = DOCS[group]["defaults"][key], as_loaded(key)
    places = [
        (example, path, value)
        for example in examples_with_keys_of(group)
        for path, value in walk(example)
        if isinstance(value, dict) and key in value
    ]
    assert places
    for example, path, value in places:
        explicit = result(replaced(example, path, value | {key: default}))
        assert explicit == result(replaced(example, path, without(value, key)))


@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_the_schema_accepts_every_mutation_that_the_parser_accepts(name):
    rng = random.Random(name)
    for example in examples(name):
        raw = MINIMAL | example
        for path, value in walk(example):
            mutations = rng.sample(VALUES, 8)
            if isinstance(value, dict):
                mutations += [without(value, key) for key in value]
            for new in mutations:
                if parses(mutant := replaced(raw, path, new)):
                    assert VALIDATOR.is_valid(mutant), mutant


@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_both_reject_unknown_keys_and_wrong_types(name):
    for example in examples(name):
        raw = MINIMAL | example
        for path, value in walk(raw):
            if OPAQUE.intersection(path):
                continue
            mutations = [[[]], "x" if isinstance(value, bool) else True]
            if path[-1:] in (("always",), ("neverPull",)):
                mutations.remove(True)
            if isinstance(value, dict):
                mutations.append(value | {"unknownKey": [[]]})
            for new in mutations:
                mutant = replaced(raw, path, new)
                assert not parses(mutant), mutant
                assert not VALIDATOR.is_valid(mutant), mutant


@pytest.mark.parametrize(
    ("action", "valid"),
    [
        ({"do": "crashManager", "at": 5, "restartAfter": None}, True),
        ({"do": "crashManager"}, False),
        ({"do": "crashManager", "at": 0, "afterWrite": 3}, False),
        ({"do": "deletePod", "at": 5, "pick": "nth", "n": 2}, True),
        ({"do": "drain", "at": 5}, False),
        ({"do": "drain", "at": "5 minutes", "node": 1}, False),
        ({"do": "drain", "at": 5, "node": 0}, False),
        ({"do": "drian", "at": 5, "node": 1}, False),
    ],
)
def test_both_agree_on_actions(action, valid):
    raw = MINIMAL | {"actions": [action]}
    assert parses(raw) == VALIDATOR.is_valid(raw) == valid


def test_add_node_ignores_remove_in_a_taint():
    taint = {"key": "gpu", "effect": "NoSchedule", "remove": False}
    action = {"at": 1, "do": "addNode", "taints": [taint]}
    check = {"object": "Node/node-4", "path": "spec.taints[key=gpu]", "exists": True}
    assert run_scenario(parse(MINIMAL | {"actions": [action], "expect": [check]})).ok


NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}}


@pytest.mark.parametrize(
    "nodes",
    [
        {},
        {"nodes": 0, "objects": [NODE]},
        {"nodes": 0, "actions": [{"at": 1, "do": "addNode"}]},
        {"nodes": 0, "actions": [{"at": 1, "do": "create", "object": NODE}]},
    ],
)
def test_a_heartbeat_of_zero_is_rejected(nodes):
    with pytest.raises(BadInput, match="heartbeat: got 0, want more than 0 seconds"):
        parse(MINIMAL | nodes | {"heartbeat": 0})


@pytest.mark.parametrize("keys", [{"heartbeat": 0.1}, {"heartbeat": 0, "nodes": 0}])
def test_a_short_or_unused_heartbeat_is_accepted(keys):
    VALIDATOR.validate(MINIMAL | keys)
    run = run_scenario(parse(MINIMAL | keys), detail=False)
    run.cluster.close()
    assert run.ok

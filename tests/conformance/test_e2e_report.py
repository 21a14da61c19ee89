"""The recorded results of upstream's conformance tests, and the tool that updates them."""

import json

from tests.e2e_report import RESULTS, update


def test_every_failure_has_a_reason_and_every_reason_is_used():
    results = json.loads(RESULTS.read_bytes())
    found = {result for tests in results["groups"].values() for result in tests.values()}
    assert found == {"passed", *results["reasons"]}


def test_a_failure_keeps_its_reason_and_a_new_one_is_reported():
    def spec(name, state):
        return {"ContainerHierarchyTexts": ["[sig-a] Pods"], "LeafNodeText": name, "State": state}

    states = {"fixed": "passed", "known": "timedout", "new": "failed", "unselected": "skipped"}
    specs = [spec(f"{name} [Conformance]", state) for name, state in states.items()]
    specs += [spec("other", "failed"), spec("", "passed") | {"ContainerHierarchyTexts": None}]
    tests = {"Pods fixed": "x", "Pods known": "x", "Pods new": "passed", "Pods unselected": "x"}
    results = {"reasons": {"x": "A reason."}, "groups": {"sig-a": tests}}
    assert update(results, [[{"SpecReports": specs}]]) == ["[sig-a] Pods new"]
    assert list(tests.values()) == ["passed", "x", "failed", "x"]

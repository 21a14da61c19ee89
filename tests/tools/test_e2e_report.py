"""The recorded results of upstream's conformance tests, and the tool that updates them."""

import json

import pytest

from kcm_lite import __version__
from tools.e2e_report import RESULTS, TESTS_OF, update


def test_a_failure_keeps_its_reason_and_a_new_one_is_reported():
    def spec(name, state):
        return {"ContainerHierarchyTexts": ["[sig-a] Pods"], "LeafNodeText": name, "State": state}

    states = {"fixed": "passed", "known": "timedout", "new": "failed", "unselected": "skipped"}
    specs = [spec(f"{name} [Conformance]", state) for name, state in states.items()]
    specs += [spec("other", "failed"), spec("", "passed") | {"ContainerHierarchyTexts": None}]
    tests = {"Pods fixed": "x", "Pods known": "x", "Pods new": "passed"}
    results = {"reasons": {"x": "A reason."}, "kcm_lite": {}, TESTS_OF["small"]: tests}
    assert update(results, "small", [[{"SpecReports": specs}]]) == ["Pods new"]
    assert list(tests.values()) == ["passed", "x", "failed"]


def test_both_managers_have_the_same_tests_and_a_reason_for_each_failure():
    results = json.loads(RESULTS.read_bytes())
    small, full = (results[key] for key in TESTS_OF.values())
    assert list(small) == list(full)
    assert {*small.values(), *full.values()} == {"passed", *results["reasons"]}


def test_only_a_complete_run_gives_a_manager_the_current_version():
    def report(name):
        spec = {"ContainerHierarchyTexts": ["[sig-apps]"], "State": "failed"}
        return [{"SpecReports": [spec | {"LeafNodeText": f"{name} [Conformance]"}]}]

    results = {key: {"first": "passed", "second": "x"} for key in TESTS_OF.values()}
    results |= {"reasons": {"x": "A reason."}, "kcm_lite": {"small": "0.1.0", "full": "0.1.0"}}
    with pytest.raises(SystemExit, match="differ:\nsecond"):
        update(results, "small", [report("first")])
    reports = [report("first"), report("second")]
    assert update(results, "full", reports) == ["first"]
    assert results["kcm_lite"] == {"small": "0.1.0", "full": __version__}
    assert [results[key]["first"] for key in TESTS_OF.values()] == ["passed", "failed"]

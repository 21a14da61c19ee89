"""Actions that apply files, name custom kinds, or remove a taint by its key."""

import json

import pytest

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.sim import BadInput, parse_scenario
from tests.support.manifests import crd, deployment, secret, widget
from tests.support.simulate import save, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")


def scenario(*actions, **keys):
    return {"id": "test", "until": 60, "actions": [{"at": 10} | a for a in actions], **keys}


def test_files_are_relative_to_the_scenario_and_can_define_kinds():
    save("tests/v2/all.yaml", [widget("files"), crd("files", {}), deployment(image="app:2")])
    save("tests/secret.yaml", [secret()])
    raw = scenario(
        {"do": "delete", "kind": "widgets", "name": "a", "at": 20},
        {"do": "apply", "files": ["v2", "secret.yaml"]},
        objects=[deployment()],
        expect=[
            {"at": 15, "object": "Widget/a", "exists": True},
            {"object": "Widget/a", "exists": False},
            {"object": "Secret/a", "exists": True},
            {"writes": {"resource": "widgets", "verb": "delete"}, "count": 1},
            {"writes": {"resource": "pods", "verb": "create"}, "count": 6},
        ],
    )
    report = simulate([raw], name="tests/scenario.yaml")
    assert (report.code, report.err) == (0, "")
    assert "at 00:10.0: 3 created, 1 changed" in report.out


def test_a_crd_among_the_manifests_defines_a_kind_for_scenarios_and_do():
    objects = [crd("outside", {}), widget("outside")]
    delete = {"do": "delete", "kind": "Widget", "name": "a"}
    raw = scenario(delete, expect=[{"object": "Widget/a", "exists": False}])
    assert simulate([*objects, raw]).code == 0
    assert simulate(objects, "--do", "delete, kind: Widget, name: a", "--fail-on", "any").code == 0
    assert 'kind "Widget" is not simulated' in simulate([raw]).err


def test_an_action_before_its_crd_is_rejected():
    create = {"do": "create", "object": crd("late", {}), "at": 20}
    report = simulate([scenario({"do": "delete", "kind": "Widget", "name": "a"}, create)])
    assert "1 action was rejected: delete at 10" in report.out


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"files": "bad.yaml"}, "actions[0].files: bad.yaml: document 1, line 1: spec.replicas"),
        ({"files": "none.yaml"}, "in.yaml: document 1, line 1: actions[0].files: none.yaml: No"),
        ({"files": []}, "want the paths of files or directories"),
        ({"files": "-"}, "want the paths of files or directories"),
        ({}, 'set either "object"'),
        ({"files": "bad.yaml", "object": secret()}, 'set either "object"'),
    ],
)
def test_bad_files(keys, message):
    save("bad.yaml", [deployment(-1)])
    report = simulate([scenario({"do": "apply", **keys})])
    assert report.code == 2 and message in report.err


def test_a_scenario_without_a_file_needs_absolute_paths(tmp_path):
    def parse(path):
        (document,) = load_documents(json.dumps(scenario({"do": "apply", "files": path})))
        return parse_scenario(document)

    with pytest.raises(BadInput, match="was not read from a file"):
        parse(save("new.yaml", [secret()]))
    assert parse(str(tmp_path / "new.yaml")).actions


def test_a_taint_is_removed_by_its_key_but_added_only_with_an_effect():
    def taint(*taints):
        return {"do": "taintNode", "node": 1, "taints": taints}

    pairs = ("a", "NoSchedule"), ("a", "NoExecute"), ("b", "NoSchedule")
    add = taint(*({"key": key, "effect": effect} for key, effect in pairs))
    node = simulate([scenario(add, taint({"key": "a", "remove": True}))]).object("Node", "node-1")
    assert [t["key"] for t in node["spec"]["taints"]] == ["b"]
    assert 'key "effect" is missing' in simulate([scenario(taint({"key": "a"}))]).err

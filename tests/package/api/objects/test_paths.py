"""The three notations for a field's path."""

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.objects.paths import jsonpath, value_at
from kcm_lite.sim.input.fields import steps_of, walk
from tests.support.manifests import bound_pod

POD = bound_pod(priorityClassName="high")


@pytest.mark.parametrize("obj", [POD, decode(POD)], ids=["wire format", "object"])
@pytest.mark.parametrize(
    ("path", "expected"),
    [("spec.nodeName", "absent"), ("spec.priorityClassName", "high"), ("spec.nodeName.a", None)],
)
def test_the_notations_agree(obj, path, expected):
    assert value_at(obj, path) == walk(obj, steps_of(path, "", [])) == expected
    assert jsonpath(obj, f".{path}") == ([expected] if expected else [])


def test_a_scenario_selects_the_first_item_and_jsonpath_selects_all():
    items = [{"k": "a"}, {"k": "a", "v": 0}, {"k": "b", "v": 1}, {"k": "a", "v": 2}]
    assert walk(items, steps_of("[k=a].v", "", [])) is None
    assert jsonpath(items, '[?(@.k=="a")].v') == [0, 2]


@pytest.mark.parametrize("path", [".a[1]", ".a[-2]", ".a[0][0]", ".a[0:2]", ".a[0,1]", ".*", ".a["])
def test_a_missing_or_unsupported_jsonpath_matches_nothing(path):
    assert jsonpath({"a": ["text"]}, path) == []

"""Two states differ for the search exactly if the API server stores them differently."""

import json
from contextlib import closing
from copy import deepcopy

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite.sim import Cluster
from kcm_lite.testing.faultsearch.fields import Ignored
from kcm_lite.testing.faultsearch.states import SETUP, Baseline, Snapshot
from tests.support.manifests import deployment, manifest, widget
from tests.support.trials import trials
from tests.support.widget_search import CRD

pytestmark = pytest.mark.slow

ABSENT = object()
LEAVES = st.sampled_from([False, True, 0, 1, 0.5, "", "0", "1", "false", "{}", '""', "x", [], {}])
VALUES = st.recursive(
    LEAVES,
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from("ab"), inner),
    max_leaves=4,
)


def run_of(obj):
    with closing(Cluster(controllers=[])) as cluster:
        cluster.apply(CRD)
        cluster.apply(obj)
        stored = cluster.object(f"{obj['kind']}/{obj['metadata']['name']}")
    return {SETUP: Snapshot([], {}, {}), 0: Snapshot([stored], {}, {})}


def differences(first, other, second=None, ignore=()):
    baseline = Baseline(run_of(first), run_of(second or first), Ignored(ignore))
    return [str(each) for each in baseline.differences(run_of(other), [first["kind"]], set())]


def with_field(obj, path, value):
    *parents, last = (int(key) if key.isdigit() else key for key in path.split("."))
    parent = obj = deepcopy(obj)
    for key in parents:
        parent = parent[key] if isinstance(key, int) else parent.setdefault(key, {})
    if value is not ABSENT:
        parent[last] = value
    return obj


@settings(max_examples=trials(50, full=2000), deadline=None)
@given(
    st.sampled_from(["spec.a", "status.a.b", "other"]),
    st.lists(st.just(ABSENT) | VALUES, min_size=2, max_size=2),
)
def test_every_change_to_a_custom_resource_is_reported(path, values):
    old, new = (with_field(widget("a"), path, value) for value in values)
    found = differences(old, new)
    assert bool(found) == (json.dumps(old, sort_keys=True) != json.dumps(new, sort_keys=True))
    assert all(path in text for text in found)
    assert differences(old, new, ignore=[path]) == []


POD = "spec.template.spec"
POLICY = manifest("networking.k8s.io/v1", "NetworkPolicy", spec={"podSelector": {}})


@pytest.mark.parametrize(
    ("obj", "path", "value", "is_stored"),
    [
        (manifest("v1", "ConfigMap"), "data.key", "", True),
        (manifest("v1", "ConfigMap"), "data", {}, False),
        (manifest("v1", "ConfigMap"), "immutable", False, True),
        (manifest("v1", "Secret"), "data.key", "", True),
        (manifest("v1", "Secret"), "metadata.labels.key", "", True),
        (POLICY, "spec.ingress", [], False),
        (POLICY, "spec.ingress", [{}], True),
        (POLICY, "spec.podSelector.matchLabels", {}, False),
        (deployment(1), "spec.paused", False, False),
        (deployment(1), f"{POD}.hostNetwork", False, False),
        (deployment(1), f"{POD}.securityContext.runAsUser", 0, True),
        (deployment(1), f"{POD}.containers.0.securityContext", {}, True),
        (deployment(1), f"{POD}.containers.0.resources", {}, False),
        (deployment(1), f"{POD}.containers.0.args", [""], True),
    ],
)
def test_an_empty_field_of_a_built_in_kind(obj, path, value, is_stored):
    edited = with_field(obj, path, value)
    assert bool(differences(obj, edited)) == bool(differences(edited, obj)) == is_stored


def test_a_generated_value_cannot_be_empty():
    first, second, empty = (widget("a", spec={"id": v}) for v in ("abcdefg", "hijklmn", ""))
    assert differences(first, empty, second) == ['Widget/a: spec.id="", not <generated>']


def test_a_generated_string_can_look_like_a_number():
    ids = ("3fa85f64", "b7e1c09d", "12345678")
    first, second, third = (widget("a", spec={"id": v, "url": f"https://db/{v}"}) for v in ids)
    assert differences(first, third, second) == []
    first, second, third = (manifest("v1", "ConfigMap", data={"shard": v}) for v in "120")
    assert differences(first, third, second) == []

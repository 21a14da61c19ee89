"""A ``List`` that is a dictionary means the same as its text."""

import json

import pytest

from kcm_lite import Cluster
from kcm_lite.sim.input.check import BadInput
from tests.support.manifests import config_map, crd, widget


def list_of(items, kind="List"):
    return {"apiVersion": "v1", "kind": kind, "items": items}


@pytest.mark.parametrize(
    "raw",
    [
        list_of([config_map("a"), list_of([config_map("b")])]),
        list_of([{"metadata": {"name": "a"}}], "ConfigMapList"),
        list_of([crd("lists", {}), widget("lists")]),
        list_of(None),
    ],
)
def test_a_dictionary_is_expanded_like_its_text(raw):
    assert str(Cluster().apply(raw)) == str(Cluster().apply(json.dumps(raw)))


@pytest.mark.parametrize("item", ["a.yaml", None, {"apiVersion": "v1", "kind": "ConfigMap"}])
def test_a_bad_item_is_named_and_nothing_is_applied(item):
    cluster = Cluster()
    with pytest.raises(BadInput, match=r"\[0\]\.items\[1\].*want a mapping"):
        cluster.apply(list_of([config_map("mine"), item]))
    assert "mine" not in str(cluster.get("configmaps"))


def test_another_kind_can_end_with_list():
    cluster = Cluster()
    definition = crd("lists", {})
    definition["spec"]["names"]["kind"] = "AllowList"
    cluster.apply([definition, widget("lists") | {"kind": "AllowList"}])
    assert len(cluster.read_all("widgets")) == 1

"""``kubectl apply``: what it sets, what it takes away, and what it leaves to others."""

import json
from collections.abc import Mapping
from typing import Any, ClassVar

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcm_lite import workload
from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.codec.yaml import dump
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.scheme import register, unregister
from kcm_lite.apiserver.patch import strategic_merge
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.sim.apply import three_way
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.kubectl import CommandError
from tests.support.manifests import deployment, replica_set
from tests.support.sim import run

pytestmark = pytest.mark.slow

# ---- the patch, as documents

NAMES = st.sampled_from("abcd")
LEAVES = st.sampled_from([0, 1, "x", True, "y"])


def items(key: str, fields: st.SearchStrategy[dict[str, Any]]) -> st.SearchStrategy[list[Any]]:
    """Return lists whose items have a key of their own."""
    item = st.tuples(NAMES, fields).map(lambda pair: {**pair[1], key: pair[0]})
    return st.lists(item, max_size=3, unique_by=lambda i: str(i[key]))


CONTAINER = st.fixed_dictionaries(
    {}, optional={"image": LEAVES, "args": st.lists(LEAVES), "env": items("name", st.just({}))}
)
VOLUME = st.dictionaries(st.sampled_from(["emptyDir", "secret", "hostPath"]), LEAVES, max_size=1)
MANIFESTS = st.fixed_dictionaries(
    {},
    optional={
        "metadata": st.fixed_dictionaries(
            {},
            optional={
                "labels": st.dictionaries(NAMES, LEAVES),
                "finalizers": st.lists(NAMES, unique=True),
            },
        ),
        "spec": st.fixed_dictionaries(
            {},
            optional={
                "replicas": LEAVES,
                "containers": items("name", CONTAINER),
                "volumes": items("name", VOLUME),
                "strategy": st.dictionaries(st.sampled_from(["type", "rollingUpdate"]), LEAVES),
            },
        ),
    },
)


@given(MANIFESTS, MANIFESTS)
def test_the_last_manifest_counts_if_nobody_else_writes(old: Any, new: Any) -> None:
    assert strategic_merge(old, three_way(old, new, old)) == new


@given(MANIFESTS, MANIFESTS)
def test_an_object_that_says_what_its_manifest_says_needs_no_patch(old: Any, new: Any) -> None:
    assert three_way(new, new, new) == {}
    live = strategic_merge(old, three_way({}, new, old))
    again = strategic_merge(live, three_way(new, new, live))
    assert again == live


@given(MANIFESTS, MANIFESTS)
def test_what_others_have_set_stays(old: Any, new: Any) -> None:
    theirs: dict[str, Any] = {
        "metadata": {"labels": {"theirs": "1"}, "finalizers": ["theirs"]},
        "spec": {"paused": True, "containers": [{"name": "theirs", "image": "sidecar"}]},
    }
    for manifest in (old, new):  # each says something about the same fields
        manifest.setdefault("metadata", {}).setdefault("labels", {})
        manifest["metadata"].setdefault("finalizers", [])
        manifest.setdefault("spec", {}).setdefault("containers", [])
    live = strategic_merge(old, theirs)
    done = strategic_merge(live, three_way(old, new, live))
    assert done["metadata"]["labels"] == new["metadata"]["labels"] | {"theirs": "1"}
    assert sorted(done["metadata"]["finalizers"]) == sorted(
        [*new["metadata"]["finalizers"], "theirs"]
    )
    assert done["spec"]["paused"] is True
    names = [c["name"] for c in done["spec"]["containers"]]
    assert sorted(names) == sorted([*(c["name"] for c in new["spec"]["containers"]), "theirs"])
    assert theirs["spec"]["containers"][0] in done["spec"]["containers"]


def named(*names: str) -> dict[str, Any]:
    return {"spec": {"containers": [{"name": name} for name in names]}}


@pytest.mark.parametrize(
    ("last", "new", "live", "patch"),
    [
        pytest.param(
            named("a", "b"),
            named("a"),
            named("a", "b", "theirs"),
            {
                "spec": {
                    "containers": [{"name": "b", "$patch": "delete"}],
                    "$setElementOrder/containers": [{"name": "a"}],
                }
            },
            id="an item that left the manifest goes",
        ),
        pytest.param(
            {},
            named("a"),
            named("a", "b"),
            {"spec": {"$setElementOrder/containers": [{"name": "a"}]}},
            id="an item that was never applied stays",
        ),
        pytest.param(
            {"spec": {"strategy": {"type": "RollingUpdate"}}},
            {"spec": {"strategy": {"type": "Recreate"}}},
            {"spec": {"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1}}}},
            {"spec": {"strategy": {"type": "Recreate", "$retainKeys": ["type"]}}},
            id="a choice excludes the fields of the other one",
        ),
        pytest.param(
            {"spec": {"ports": [{"containerPort": 53, "protocol": p} for p in ("TCP", "UDP")]}},
            {"spec": {"ports": [{"containerPort": 53, "protocol": p} for p in ("TCP", "UDP")]}},
            {"spec": {"ports": [{"containerPort": 53, "protocol": p} for p in ("TCP", "UDP")]}},
            {},
            id="two ports of one number that have not changed",
        ),
        pytest.param(
            {"metadata": {"finalizers": ["a", "b"]}},
            {"metadata": {"finalizers": ["b"]}},
            {"metadata": {"finalizers": ["a", "b", "c"]}},
            {
                "metadata": {
                    "$deleteFromPrimitiveList/finalizers": ["a"],
                    "$setElementOrder/finalizers": ["b"],
                }
            },
            id="a text that left a merged list goes",
        ),
        pytest.param(
            {"data": {"a": "1", "b": "2"}}, {"data": {"b": "3"}}, {"data": {"a": "1", "b": "2"}},
            {"data": {"a": None, "b": "3"}},
            id="fields of a mapping",
        ),
    ],
)  # fmt: skip
def test_the_patch_that_is_sent(last: Any, new: Any, live: Any, patch: Any) -> None:
    assert three_way(last, new, live) == patch


# ---- on a cluster


def containers(cluster: Cluster, ref: str = "deploy/web") -> list[str]:
    return [c.name for c in cluster.object(ref).spec.template.spec.containers]


def with_containers(*names: str, **spec: Any) -> dict[str, Any]:
    raw = deployment(1, **spec)
    raw["spec"]["template"]["spec"]["containers"] = [{"name": n, "image": "a:1"} for n in names]
    return raw


def test_a_container_that_left_the_manifest_is_gone_after_a_rollout() -> None:
    cluster = Cluster()
    cluster.apply(with_containers("a", "b"))
    cluster.run_for(10)
    cluster.apply(with_containers("a", "a-b"))
    cluster.run_for(20)
    assert [[c.name for c in p.spec.containers] for p in cluster.objects(Pod)] == [["a", "a-b"]]


def test_apply_leaves_what_kubectl_create_made_and_the_manifest_does_not_name() -> None:
    cluster = Cluster()
    cluster.create(decode(with_containers("a", "b")))
    cluster.apply(with_containers("a"))
    assert containers(cluster) == ["a", "b"]
    cluster.apply(with_containers("c"))  # now 'a' was applied, and 'b' was not
    assert containers(cluster) == ["b", "c"]


def test_an_object_that_came_again_is_not_compared_with_the_one_before() -> None:
    cluster = Cluster()
    cluster.apply(with_containers("a", "b"))
    cluster.delete("deploy/web")
    cluster.run_for(10)
    cluster.create(decode(with_containers("a", "b")))
    cluster.apply(with_containers("a"))
    assert containers(cluster) == ["a", "b"]


def test_recreate_after_rolling_update() -> None:
    cluster = Cluster()
    cluster.apply(deployment(strategy={"rollingUpdate": {"maxSurge": 2}}))
    cluster.apply(deployment(strategy={"type": "Recreate"}))
    strategy = cluster.object("deploy/web").spec.strategy
    assert (strategy.type, strategy.rolling_update) == ("Recreate", None)


def test_a_strategy_that_the_manifest_leaves_open_stays_as_others_set_it() -> None:
    cluster = Cluster()
    cluster.apply(deployment())
    cluster.patch("deploy/web", {"spec": {"strategy": {"rollingUpdate": {"maxSurge": 3}}}})
    for manifest in (deployment(), deployment(strategy={})):
        cluster.apply(manifest)
        assert cluster.object("deploy/web").spec.strategy.rolling_update.max_surge == 3


def test_what_the_manifest_spells_out_counts_though_it_is_the_default() -> None:
    cluster = Cluster()
    manifest = deployment(paused=False, minReadySeconds=0)
    cluster.apply(dump(manifest))
    cluster.rollout.pause("deploy/web")
    cluster.patch("deploy/web", {"spec": {"minReadySeconds": 9}})
    cluster.apply(deployment())  # says nothing of the two any more
    assert (cluster.object("deploy/web").spec.paused) is False
    cluster.rollout.pause("deploy/web")
    cluster.apply(deployment())
    assert cluster.object("deploy/web").spec.paused is True  # it is not in any manifest
    cluster.apply(manifest)
    assert cluster.object("deploy/web").spec.paused is False


def test_a_null_gives_a_field_back_to_its_default() -> None:
    cluster = Cluster()
    cluster.apply(deployment(3))
    cluster.apply({**deployment(), "spec": {**deployment()["spec"], "replicas": None}})
    assert cluster.object("deploy/web").spec.replicas == 1


def test_an_export_can_be_applied_here_and_elsewhere() -> None:
    cluster = Cluster()
    cluster.apply(with_containers("a", "b"))
    cluster.run_for(10)
    export = encode(cluster.object("deploy/web"))
    assert LAST_APPLIED in export["metadata"]["annotations"]
    again = cluster.apply(dump(export))
    cluster.run_for(10)
    assert len(cluster.objects(ReplicaSet)) == 1  # the template is the same
    assert (
        LAST_APPLIED
        not in json.loads(again[0].metadata.annotations[LAST_APPLIED])["metadata"]["annotations"]
    )
    other = Cluster()
    other.apply(dump(export))
    other.apply(with_containers("a"))
    assert containers(other) == ["a"]


def test_an_annotation_that_is_no_manifest_is_named() -> None:
    cluster = Cluster()
    made = decode({**deployment(), "metadata": {"name": "web", "annotations": {LAST_APPLIED: "{"}}})
    cluster.create(made)
    with pytest.raises(
        CommandError, match=r"Deployment/web: the annotation .* is not a JSON object"
    ):
        cluster.apply(deployment())


def test_the_same_object_twice_and_a_namespace_after_what_is_in_it() -> None:
    cluster = Cluster()
    inside = {**replica_set(1), "metadata": {"name": "web", "namespace": "shop"}}
    space = {
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {"name": "shop", "namespace": "shop", "labels": {"team": "a"}},
    }
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "web"}}
    old, new = ({**secret, "stringData": {"a": text}} for text in ("1", "2"))
    said = cluster.apply([inside, space, old, inside, new])
    assert str(said).splitlines() == [
        "replicaset.apps/web created",
        "namespace/shop configured",
        "Secret/web stored, not simulated",
        "replicaset.apps/web unchanged",
        "Secret/web stored, not simulated",
    ]
    assert [inert.raw for inert in cluster.inert] == [new]


def test_the_objects_of_a_scenario_are_applied() -> None:
    step = {"at": 5, "do": "apply", "object": with_containers("a", paused=False)}
    done = run(objects=[with_containers("a", "b"), with_containers("a", "b")], actions=[step])
    assert containers(done.cluster) == ["a"]
    told = str(done.cluster.timeline())
    assert LAST_APPLIED not in told
    assert "00:05.0  Deployment/web: user sets spec.template.spec.containers" in told


def test_the_action_patch_keeps_the_other_containers() -> None:
    image = {"spec": {"template": {"spec": {"containers": [{"name": "a", "image": "a:2"}]}}}}
    step = {"at": 5, "do": "patch", "kind": "deploy", "name": "web", "patch": image}
    for kind, names in (("strategic", ["a", "b"]), ("merge", ["a"])):
        done = run(objects=[with_containers("a", "b")], actions=[{**step, "type": kind}])
        assert containers(done.cluster) == names
    assert containers(run(objects=[with_containers("a", "b")], actions=[step]).cluster) == [
        "a",
        "b",
    ]


class Fleet(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    containers: tuple[Mapping[str, Any], ...] = ()
    size: Mapping[str, int] = {}


def test_of_a_custom_kind_lists_are_replaced_as_a_whole() -> None:
    register(Fleet, "fleets")
    try:
        cluster = Cluster()
        first = Fleet(metadata=ObjectMeta(name="f"), containers=({"name": "a"}, {"name": "b"}))
        cluster.apply(replace(first, size={"min": 1, "max": 2}))
        theirs = {"containers": [{"name": "a"}, {"name": "theirs"}], "size": {"theirs": 3}}
        cluster.server.patch(Fleet, "default", "f", theirs)
        cluster.apply(replace(first, containers=({"name": "a"},), size={"max": 4}))
        fleet = cluster.server.get(Fleet, "default", "f")
        assert fleet.containers == ({"name": "a"},)
        assert fleet.size == {"max": 4, "theirs": 3}
    finally:
        unregister(Fleet)


@pytest.mark.parametrize(
    ("old", "new"), [(1, True), (False, 0), ([1], [True]), ({"y": 0}, {"y": False})]
)
def test_a_change_between_a_number_and_a_boolean_is_applied(old, new):
    cluster = Cluster(controllers=[])
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"plural": "widgets", "kind": "Widget"}
    cluster.apply(
        {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "widgets.example.com"},
            "spec": {
                "group": "example.com",
                "scope": "Namespaced",
                "names": names,
                "versions": [version],
            },
        }
    )
    widget = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}}
    for value in (old, new):
        cluster.apply(widget | {"spec": {"x": value}})
    assert json.dumps(cluster.object("widget/w").extra["spec"]["x"]) == json.dumps(new)


def test_a_kind_without_a_class_is_reported_as_kubectl_does_if_the_simulator_acts_on_it():
    cluster = Cluster(controllers=[])
    storage_class = {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": "fast"},
        "provisioner": "disk.example.com",
    }
    changed = storage_class | {"allowVolumeExpansion": True}
    assert [str(cluster.apply(m)) for m in (storage_class, storage_class, changed)] == [
        f"storageclass.storage.k8s.io/fast {what}"
        for what in ("created", "unchanged", "configured")
    ]


def test_removing_replicas_scales_to_one_pod_once():
    with Cluster(controllers=[]) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=2))
        for expected in (1, 8):
            cluster.scale("deployment/web", 8)
            cluster.apply(workload("Deployment", "web"))
            assert cluster.object("deployment/web").spec.replicas == expected

"""The rules of chapter 3: owner references and selectors decide whose pod it is."""

from collections import defaultdict

import pytest

from kcm_lite.mini.controller import Controller
from kcm_lite.mini.informer import Informer
from kcm_lite.mini.ownership import by_index, watch_children
from kcm_lite.notebook import workload
from tests.mini.state import active_pods, nth_pod, status
from tests.support.manifests import config_map, pod

WEB = workload("ReplicaSet", "web", replicas=1)
LABELS = {"app": "web"}


def owners(sandbox, ref, namespace=""):
    metadata = sandbox.read(ref, namespace=namespace)["metadata"]
    return [reference["name"] for reference in metadata.get("ownerReferences", [])]


def reference_to_a_config_map(sandbox, **more):
    sandbox.apply(config_map("other"))
    uid = sandbox.read("configmap/other")["metadata"]["uid"]
    return {"apiVersion": "v1", "kind": "ConfigMap", "name": "other", "uid": uid, **more}


def test_a_new_pod_names_its_controller(start):
    sandbox = start(WEB)
    sandbox.run_for(1)
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
    owner["uid"] = sandbox.read("rs/web")["metadata"]["uid"]
    references = sandbox.read(nth_pod(sandbox, 1))["metadata"]["ownerReferences"]
    assert references == [owner | {"controller": True, "blockOwnerDeletion": True}]


def test_replica_sets_with_the_same_selector_keep_their_own_pods(start):
    sandbox = start(WEB)
    sandbox.run_for(10)
    sandbox.apply(WEB | {"metadata": {"name": "twin"}})
    sandbox.run_for(10)
    assert [owners(sandbox, nth_pod(sandbox, n)) for n in active_pods(sandbox)] == [
        ["web"],
        ["twin"],
    ]


def test_a_new_owner_with_the_same_name_does_not_count_the_old_pods(start):
    sandbox = start(WEB, controllers=[])  # no garbage collector
    sandbox.run_for(10)
    sandbox.delete("rs/web")
    sandbox.apply(WEB)
    sandbox.run_for(10)
    assert (active_pods(sandbox), status(sandbox, "rs/web", "replicas")) == ([1, 2], 1)


def test_orphans_are_adopted_instead_of_replaced(start):
    sandbox = start(WEB)
    sandbox.run_for(10)
    sandbox.delete("rs/web", propagation="Orphan")
    sandbox.run_for(10)
    assert owners(sandbox, nth_pod(sandbox, 1)) == []
    sandbox.apply(WEB)
    sandbox.run_for(10)
    assert (owners(sandbox, nth_pod(sandbox, 1)), sandbox.created("pods")) == (["web"], 1)


def test_a_new_orphan_triggers_a_sync_and_is_deleted_as_surplus(start):
    sandbox = start(WEB)
    sandbox.run_for(10)
    sandbox.apply(pod(labels=LABELS))
    sandbox.run_for(10)
    assert active_pods(sandbox) == [1]


def test_a_pod_that_stops_matching_is_released_and_keeps_its_other_owners(start):
    sandbox = start()
    sandbox.apply(pod(labels=LABELS, ownerReferences=[reference_to_a_config_map(sandbox)]))
    sandbox.apply(WEB)
    sandbox.run_for(10)
    assert owners(sandbox, "pod/lone") in (["other", "web"], ["web", "other"])
    sandbox.patch("pod/lone", {"metadata": {"labels": {"app": "debug"}}})
    sandbox.run_for(10)
    assert (owners(sandbox, "pod/lone"), active_pods(sandbox)) == (["other"], [1, 2])


def test_a_pod_that_is_taken_from_its_owner_is_replaced(start):
    sandbox = start(WEB)
    sandbox.run_for(10)
    sandbox.patch(nth_pod(sandbox, 1), {"metadata": {"labels": None, "ownerReferences": None}})
    sandbox.run_for(1)
    assert active_pods(sandbox) == [1, 2]


def test_a_pod_with_another_controller_is_not_adopted(start):
    sandbox = start()
    reference = reference_to_a_config_map(sandbox, controller=True)
    sandbox.apply([pod(labels=LABELS, ownerReferences=[reference]), WEB])
    sandbox.run_for(10)
    assert (owners(sandbox, "pod/lone"), active_pods(sandbox)) == (["other"], [1, 2])


def test_a_pod_in_another_namespace_is_not_adopted(start):
    sandbox = start(pod(labels=LABELS, namespace="kube-system"), WEB)
    sandbox.run_for(10)
    assert (owners(sandbox, "pod/lone", "kube-system"), sandbox.created("pods")) == ([], 2)


def test_a_terminating_pod_is_not_adopted(start):
    sandbox = start(pod(labels=LABELS, finalizers=["example.com/keep"]))
    sandbox.delete("pod/lone")
    sandbox.apply(WEB)
    sandbox.run_for(10)
    assert owners(sandbox, "pod/lone") == []


@pytest.mark.parametrize("fate", ["deleted", "terminating", "replaced"])
def test_an_owner_that_is_only_in_a_stale_cache_adopts_nothing(start, fate):
    finalizers = ["example.com/keep"] if fate == "terminating" else []
    sandbox = start(WEB | {"metadata": {"name": "web", "finalizers": finalizers}}, controllers=[])
    sandbox.run_for(10)
    sandbox.inject({"fault": "stallWatch", "resource": "replicasets", "for": 60})
    sandbox.run_for(1)
    sandbox.delete("rs/web")
    if fate == "replaced":
        sandbox.apply(WEB)
    sandbox.apply(pod(labels=LABELS))
    sandbox.run_for(10)
    assert owners(sandbox, "pod/lone") == []


@pytest.mark.parametrize(
    ("rule", "own", "adopted"),
    [
        ({"operator": "In", "values": ["a", "c"]}, {"tier": "c"}, ["a"]),
        ({"operator": "NotIn", "values": ["a"]}, {}, ["b", "none"]),
        ({"operator": "Exists"}, {"tier": "c"}, ["a", "b"]),
        ({"operator": "DoesNotExist"}, {}, ["none"]),
    ],
    ids=["In", "NotIn", "Exists", "DoesNotExist"],
)
def test_a_pod_must_match_the_labels_and_every_expression(start, rule, own, adopted):
    selector = {"matchLabels": LABELS, "matchExpressions": [{"key": "tier", **rule}]}
    manifest = workload("ReplicaSet", "web", replicas=4, selector=selector)
    manifest["spec"]["template"]["metadata"]["labels"] |= own
    labels = {"a": LABELS | {"tier": "a"}, "b": LABELS | {"tier": "b"}, "none": LABELS, "api": own}
    sandbox = start(*(pod(name, labels=labels[name]) for name in labels), manifest)
    sandbox.run_for(1)
    assert [name for name in labels if owners(sandbox, f"pod/{name}")] == adopted


def test_an_orphan_enqueues_only_the_owners_in_its_namespace_that_select_it():
    controller = Controller(None, defaultdict(Informer), "ReplicaSet", None)
    watch_children(controller, "Pod")
    for key, app in ("a/web", "web"), ("a/db", "db"), ("b/web", "web"):
        controller.cache[key] = {"spec": {"selector": {"matchLabels": {"app": app}}}}
    orphan = {"metadata": {"namespace": "a", "name": "orphan", "labels": LABELS}}
    controller.informers["Pod"].store("a/orphan", orphan)
    assert controller.queue.dirty == {"a/web"}


def test_a_cluster_scoped_owner_has_children_in_any_namespace_or_none():
    informer, references = Informer(), [{"name": "acme", "controller": True}]
    for namespace in "a", "b", "":
        metadata = {"namespace": namespace, "ownerReferences": references}
        informer.store(f"{namespace}/child", {"metadata": metadata})
    assert len(by_index(informer, "acme")) == 3


def test_a_selector_with_only_expressions_adopts_an_orphan(start):
    selector = {"matchExpressions": [{"key": "app", "operator": "Exists"}]}
    sandbox = start(pod(labels=LABELS))
    sandbox.apply(WEB | {"spec": WEB["spec"] | {"selector": selector}})
    sandbox.run_for(10)
    assert (owners(sandbox, nth_pod(sandbox, 1)), sandbox.created("pods")) == (["web"], 1)

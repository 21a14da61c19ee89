"""The parts of ownership that no request shows. `test_chapters.py` has the rest."""

from collections import defaultdict

import pytest

from kcm_lite import workload
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.informer import Informer
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.mini.ownership import by_index, watch_children

LABELS = {"app": "web"}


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


@pytest.mark.parametrize(("controls", "owners"), [(True, 1), (False, 2)])
def test_only_another_controller_prevents_an_adoption(sandbox, controls, owners):
    other = {"apiVersion": "v1", "kind": "ConfigMap"}
    sandbox.apply(other | {"metadata": {"name": "other"}})
    uid = sandbox.read("configmap/other")["metadata"]["uid"]
    reference = other | {"name": "other", "uid": uid, "controller": controls}
    web = workload("ReplicaSet", "web")
    template = web["spec"]["template"]
    metadata = template["metadata"] | {"name": "stray", "ownerReferences": [reference]}
    sandbox.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    sandbox.start(run, new_config()).apply(web)
    sandbox.run_for(1)
    assert len(sandbox.read("pod/stray")["metadata"]["ownerReferences"]) == owners


@pytest.mark.parametrize(("policy", "names"), [("Background", ["web"]), ("Orphan", [])])
def test_a_pod_can_still_name_its_deleted_owner(sandbox, policy, names):
    sandbox.start(run, new_config()).apply(workload("ReplicaSet", "web", command="sleep 1000"))
    sandbox.run_for(3)
    sandbox.delete("rs/web", propagation=policy)
    sandbox.run_for(3)
    (pod,) = sandbox.read_all("pods")
    assert [owner["name"] for owner in pod["metadata"].get("ownerReferences", [])] == names

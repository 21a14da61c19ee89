"""The parts of ownership that no request shows. `test_chapters.py` has the rest."""

from collections import defaultdict

from kcm_lite.mini.controller import Controller
from kcm_lite.mini.informer import Informer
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

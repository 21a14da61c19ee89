"""The side effects of request options. tests/fidelity/apiserver checks the responses."""

import pytest

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import ConfigMap, Pod
from kcm_lite.api.errors import Expired, StatusError, TooManyRequests
from kcm_lite.api.meta import replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.extensions import DEFINITIONS, Extensions
from kcm_lite.apiserver.requests.external import ORPHANED_PODS, respond
from tests.support.apiserver import Box, config, pod, replica_set
from tests.support.manifests import CONTAINER, crd, manifest, widget

LABEL = {"metadata": {"labels": {"a": "b"}}}


def request(verb, kind=Pod, name="a", **more):
    return Request(verb=verb, type=kind, namespace="default", name=name, **more)


def create(server, raw, **more):
    kind = server.kinds.find(raw["apiVersion"], raw["kind"]).type
    return server.handle(request("create", kind, body=decode(raw, kind), **more))


def set_status(server, kind, **status):
    server.patch(kind, "default", "a", {"status": status}, subresource="status")


def state(box):
    store = box.server.store
    objects = [obj for table in store.tables.values() for obj in table.objects.values()]
    return objects, store.revision, box.server.registry.rng.getstate(), len(box.trace.records)


WRITES = {
    "create": request("create", name="", body=pod("", generate_name="a-")),
    "update": request("update", ReplicaSet, body=replica_set("a", 9)),
    "patch": request("patch", body=LABEL, patch_type="merge"),
    "apply": request(
        "patch", ConfigMap, body=encode(config()), patch_type="apply", field_manager="me"
    ),
    "delete": request("delete"),
    "deletecollection": request("deletecollection", name=""),
    "evict": request("create", subresource="eviction"),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
def test_a_dry_run_changes_nothing(write):
    box = Box()
    box.server.create(pod())
    box.server.create(replica_set("a"))
    quota = create(box.server, manifest("v1", "ResourceQuota", spec={"hard": {"pods": "5"}}))
    set_status(box.server, type(quota), hard={"pods": "5"}, used={"pods": "1"})
    before = state(box)
    events = box.watch(write.type, resource_version=str(box.server.store.revision))
    box.server.handle(replace(write, dry_run=True))
    assert state(box) == before and not events
    box.server.handle(write)
    assert state(box) != before and events


def test_an_untyped_kind_is_announced_by_its_first_real_write():
    server = Box().server
    create(server, manifest("scheduling.k8s.io/v1", "PriorityClass", value=1), dry_run=True)
    assert not server.kinds.own
    create(server, manifest("scheduling.k8s.io/v1", "PriorityClass", value=1))
    assert [resource.kind for resource in server.kinds.own] == ["PriorityClass"]


def test_ownership_is_tracked_only_for_the_request_that_names_a_manager():
    server = Box(admission=()).server
    nested = []
    server.subscribe(ConfigMap, lambda event: nested.append(server.create(pod())))
    assert server.create(config(labels={"a": "b"}), field_manager="me").metadata.managed_fields
    assert not nested[0].metadata.managed_fields


def test_a_continue_token_expires_with_the_history():
    server = Box(history=2).server
    for name in "ab":
        server.create(config(name))
    token = server.list(ConfigMap, limit=1).continue_token
    for name in "cde":
        server.create(config(name))
    with pytest.raises(Expired):
        server.list(ConfigMap, continue_token=token)


@pytest.mark.parametrize("verb", ["get", "list"])
def test_a_read_from_the_future_is_rejected(verb):
    with pytest.raises(StatusError, match="Too large resource version"):
        Box().server.handle(request(verb, resource_version="999"))


@pytest.mark.parametrize("verb", ["delete", "deletecollection"])
def test_deleting_a_crd_deletes_its_objects_first(verb):
    box = Box()
    Extensions(box.server)
    name = create(box.server, crd("options", {})).metadata.name
    box.clock.run_for(1)
    with pytest.raises(StatusError, match='unknown field "typo"'):
        create(box.server, widget("options", typo=1), field_validation="Strict")
    events = box.watch(type(create(box.server, widget("options"))))
    box.server.handle(Request(verb=verb, type=DEFINITIONS.type, name=name))
    conditions = box.server.get(DEFINITIONS.type, "", name).status["conditions"]
    assert conditions[-1]["type"] == "Terminating"
    box.clock.run_for(1)
    assert events[-1].type == "DELETED" and not box.server.list(DEFINITIONS.type).items


def test_responses_carry_warnings():
    server = Box().server
    template = {"spec": {"restartPolicy": "Never", "containers": [CONTAINER]}}
    job = type(create(server, manifest("batch/v1", "Job", spec={"template": template})))
    typo = request("patch", job, body={"typo": 1}, patch_type="merge", field_validation="Warn")
    assert respond(server, typo)[1:] == (False, ['unknown field "typo"'])
    assert respond(server, request("delete", job)).warnings == [ORPHANED_PODS]


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_stale_budget_blocks_an_eviction(dry_run):
    server = Box().server
    server.create(pod())
    set_status(server, Pod, phase="Running", conditions=[{"type": "Ready", "status": "True"}])
    pdb = create(server, manifest("policy/v1", "PodDisruptionBudget", spec={"selector": {}}))
    set_status(server, type(pdb), disruptionsAllowed=1)
    eviction = replace(WRITES["evict"], dry_run=dry_run)
    with pytest.raises(TooManyRequests):
        server.handle(eviction)
    set_status(server, type(pdb), observedGeneration=1)
    server.handle(eviction)
    assert server.get(type(pdb), "default", "a").status.disruptions_allowed == int(dry_run)

"""A reader's own controller can use any kind: custom, cluster-scoped, or without a status."""

import asyncio
import logging
from contextlib import closing

import pytest

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.mini import client as client_module
from kcm_lite.mini.client import Client, UnknownKindError, list_all, path_of, plural_of
from kcm_lite.mini.controller import Controller, report_unsupported, update_status
from kcm_lite.mini.informer import Informer
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import changed, condition, key_of
from kcm_lite.mini.options import CONTROLLERS, new_config
from kcm_lite.mini.ownership import claim, owner_reference, selects, watch_children
from kcm_lite.mini.pods import create_pods, delete_pod, is_active, new_pod
from kcm_lite.notebook import workload
from kcm_lite.sim import Sandbox
from tests.package.mini.workloads import crd

ORPHAN = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "orphan"}}


@pytest.fixture(autouse=True)
def kinds(monkeypatch):
    for kind in ("Gadget", "Tenancy", "Cactus"):
        monkeypatch.setitem(client_module.API_VERSIONS, kind, "example.com/v1")


def custom(kind, name="one", **spec):
    return {"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def start(sandbox, kind, sync, *child_kinds):
    def build(client, informers):
        controller = Controller(client, informers, kind, sync)
        for child_kind in child_kinds:
            watch_children(controller, child_kind)
        return controller

    sandbox.start(run, new_config("--leader-elect=false", known={"own": build}))


def failures(sandbox):
    return [text for *_, text in sandbox.log if "failed" in text]


def test_the_plural_of_every_built_in_kind_needs_no_configuration():
    kinds = list(Kinds().entries())
    assert {each.kind: plural_of(each.kind) for each in kinds} == {
        each.kind: each.plural for each in kinds
    }


@pytest.mark.parametrize("plural", ["Meshes", "Batches", "Boxes", "Waltzes", "Classes"])
def test_the_plural_of_a_kind_that_ends_in_a_sibilant(plural):
    assert plural_of(plural.removesuffix("es")) == plural.lower()


@pytest.mark.parametrize("kind", ["Gateway", "Key", "Envoy", "Buy"])
def test_the_plural_keeps_a_y_after_a_vowel(kind):
    assert plural_of(kind) == f"{kind.lower()}s"


def test_a_reader_can_state_any_other_plural(monkeypatch):
    assert [plural_of(k) for k in ("Gateway", "Proxy", "Box")] == ["gateways", "proxies", "boxes"]
    monkeypatch.setitem(client_module.PLURALS, "Cactus", "cacti")
    assert path_of("Cactus", "shop/a") == "/apis/example.com/v1/namespaces/shop/cacti/a"
    assert path_of("Cactus", "shop") == "/apis/example.com/v1/namespaces/shop/cacti"


@pytest.mark.parametrize("kind", ["Namespace", "Node", "Tenancy"])
def test_a_cluster_scoped_object_can_be_created_read_updated_and_deleted(sandbox, kind):
    async def use(connection):
        client = Client(connection)
        await client.create(kind, {"metadata": {"name": "extra"}})
        await asyncio.sleep(1)
        obj = await client.get(kind, "extra")
        obj = await client.update(changed(obj, "metadata", labels={"color": "red"}))
        obj = await client.update(obj, "/status")
        listed = (await list_all(client, kind))[0][key_of(obj)]
        await client.delete(obj)
        return listed["metadata"]["labels"]["color"]

    sandbox.apply(crd("Tenancy", "tenancies", "Cluster"))
    assert sandbox.call(use) == "red"
    assert all(request.code == 200 for request in sandbox.requests)


@pytest.mark.parametrize(
    "spec", [{}, {"selector": None}, {"selector": "app=web"}, {"selector": {"app": "web"}}]
)
def test_an_owner_without_a_label_selector_selects_nothing(spec):
    child = {"metadata": {"labels": {"app": "web"}}}
    assert not selects({"spec": spec}, child) and not selects({}, child)


@pytest.mark.parametrize("scope", ["Namespaced", "Cluster"])
def test_an_owner_without_a_selector_keeps_and_repairs_its_children(sandbox, scope):
    async def sync(controller, key):
        gadget = controller.cache[key]
        owned = await claim(controller, gadget, "ConfigMap")
        present = {child["metadata"]["namespace"] for child in owned}
        for namespace in [each for each in namespaces if each not in present]:
            metadata = {"namespace": namespace, "name": "child"}
            metadata["ownerReferences"] = [owner_reference(gadget)]
            await controller.client.create("ConfigMap", {"metadata": metadata})

    namespaces = ["default", "kube-system"] if scope == "Cluster" else ["default"]
    sandbox.apply([crd("Gadget", "gadgets", scope), custom("Gadget"), ORPHAN])
    start(sandbox, "Gadget", sync, "ConfigMap")
    sandbox.run_for(5)
    sandbox.delete("configmap/child", namespace=namespaces[-1])
    sandbox.run_for(5)
    writes = [request.method for request in sandbox.requests if request.method != "GET"]
    assert writes == ["POST"] * (len(namespaces) + 1)
    assert "ownerReferences" not in sandbox.read("configmap/orphan")["metadata"]


def test_a_cluster_scoped_owner_adopts_pods_and_has_expectations():
    async def sync(controller, key):
        owner = controller.cache[key]
        pods = [pod for pod in await claim(controller, owner, "Pod") if is_active(pod)]
        pod = changed(new_pod(owner), "metadata", namespace="default")
        await create_pods(controller, pod, owner["spec"]["replicas"] - len(pods))
        for surplus in pods[owner["spec"]["replicas"] :]:
            await delete_pod(controller, surplus)

    spec = workload("ReplicaSet", "web", replicas=5)["spec"]
    orphan = changed(spec["template"], "metadata", name="old") | {"apiVersion": "v1", "kind": "Pod"}
    with closing(Sandbox(lag=1)) as sandbox:
        sandbox.apply([crd("Tenancy", "tenancies", "Cluster"), custom("Tenancy", **spec), orphan])
        start(sandbox, "Tenancy", sync, "Pod")
        sandbox.run_for(20)
        assert sandbox.created("pods") == 5
        assert sandbox.read("pod/old")["metadata"]["ownerReferences"][0]["name"] == "one"
        sandbox.patch("tenancy/one", {"spec": {"replicas": 2}})
        sandbox.run_for(20)
        assert (len(sandbox.read_all("pods")), sandbox.created("pods")) == (2, 5)


@pytest.mark.parametrize("status", [{"count": 3}, {"count": 0}, {"ready": False}, {"names": []}])
@pytest.mark.parametrize("scope", ["Namespaced", "Cluster"])
def test_the_first_status_is_written_once_even_if_it_is_zero(sandbox, scope, status):
    async def sync(controller, key):
        assert condition(controller.cache[key], "Ready") == {}
        await update_status(controller, controller.cache[key], **status)

    sandbox.apply([crd("Gadget", "gadgets", scope), custom("Gadget")])
    start(sandbox, "Gadget", sync)
    sandbox.run_for(5)
    assert sandbox.read("gadget/one")["status"] == status
    assert [request.method for request in sandbox.requests] == ["GET", "PUT"]


def test_an_event_can_be_about_an_object_without_a_namespace_or_a_generation(sandbox):
    async def report(connection):
        client = Client(connection)
        await report_unsupported(client, await client.get("Node", "node-1"), "No")

    sandbox.call(report)
    (event,) = sandbox.read_all("events")
    assert event["involvedObject"]["name"] == "node-1"


def test_a_bug_in_a_handler_is_logged_and_the_other_handlers_still_run(caplog):
    informer, seen = Informer(), []
    informer.handlers += [lambda old, new: new["oops"], lambda old, new: seen.append(new)]
    informer.store("orphan", ORPHAN)
    assert seen == [ORPHAN] and informer.cache == {"orphan": ORPHAN}
    assert "Traceback" in caplog.text and "KeyError: 'oops'" in caplog.text


def test_a_bug_in_a_handler_does_not_keep_the_controllers_from_starting(sandbox, monkeypatch):
    def buggy(client, informers):
        informers["ReplicaSet"].handlers.insert(0, lambda old, new: new["oops"])
        return CONTROLLERS["replicaset"](client, informers)

    logged = []  # the sandbox would stop at the traceback
    monkeypatch.setattr(
        logging.getLogger("controller-manager"), "exception", lambda *a: logged.append(a)
    )
    sandbox.apply(workload("ReplicaSet", "web", replicas=2))
    sandbox.start(run, new_config(known={"buggy": buggy})).run_for(5)
    assert logged and sandbox.created("pods") == 2


def test_an_unknown_kind_stops_the_startup_with_the_remedy(sandbox):
    start(sandbox, "Gizmo", None)
    with pytest.raises(UnknownKindError, match=r'set \S+\.client\.API_VERSIONS\["Gizmo"\]'):
        sandbox.run_for(5)
    assert sandbox.requests == []


def test_a_manager_with_its_own_lease_runs_next_to_another_one(sandbox):
    sandbox.ensure_namespace("mine")
    flags = "--leader-elect-resource-name=jobs", "--leader-elect-resource-namespace=mine"
    sandbox.start(run, new_config("--controllers=replicaset")).run_for(1)
    sandbox.start(run, new_config("--controllers=job", *flags)).run_for(30)
    holders = {
        key_of(lease): lease["spec"]["holderIdentity"]
        for lease in sandbox.read_all("leases", namespace="")
        if lease["metadata"]["namespace"] != "kube-node-lease"
    }
    assert holders == {"kube-system/kube-controller-manager": "manager-1", "mine/jobs": "manager-2"}
    assert failures(sandbox) == []


def test_a_field_that_the_api_server_drops_is_logged(sandbox):
    async def sync(controller, key):
        await update_status(controller, controller.cache[key], count=1, cuont=1)

    definition = crd("Gadget", "gadgets", "Namespaced")
    status = {"type": "object", "properties": {"count": {"type": "integer"}}}
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"] = {
        "status": status
    }
    sandbox.apply([definition, custom("Gadget")])
    start(sandbox, "Gadget", sync)
    sandbox.run_for(5)
    assert sandbox.log[-2][2].endswith('/one/status: unknown field "status.cuont"')


def test_a_cluster_scoped_object_is_created_despite_a_namespace(sandbox):
    async def create(connection):
        namespace = {"metadata": {"namespace": "default", "name": "shop"}}
        return await Client(connection).create("Namespace", namespace)

    assert key_of(sandbox.call(create)) == "shop"


def test_everything_after_the_namespace_is_checked_as_the_name(sandbox):
    async def read(connection):
        await Client(connection).get("Pod", "default/web/log")

    with pytest.raises(ValueError, match="'web/log' is not a name"):
        sandbox.call(read)

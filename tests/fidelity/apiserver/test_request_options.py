"""A `Request` means the same to an in-process server, to ``serve`` and to a real API server."""

import asyncio

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import ConfigMap, Namespace, Pod, ResourceQuota
from kcm_lite.api.errors import AlreadyExists, BadRequest, Conflict, Invalid, NotFound
from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.meta import DeleteOptions, ObjectMeta, replace
from kcm_lite.api.request import Request
from kcm_lite.api.services import ServiceAccount
from kcm_lite.apiserver.server import APIServer, Verbs
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import VirtualClock
from kcm_lite.remote.requests import call_of
from kcm_lite.remote.transport import HttpTransport
from tests.support.manifests import bound_pod, config_map, manifest

pytestmark = pytest.mark.slow


class Remote(Verbs):
    def __init__(self, kubeconfig):
        self.access = read_access(kubeconfig)

    def handle(self, request):
        async def call():
            async with HttpTransport(self.access) as transport:
                return await transport.call(request)

        return asyncio.run(call())


@pytest.fixture(params=["in_process", "simulated_server", "control_plane"])
def server(request, namespace):
    if request.param == "in_process":
        server = APIServer(VirtualClock())
    else:
        server = Remote(request.getfixturevalue(request.param).kubeconfig)
    server.create(Namespace(metadata=ObjectMeta(name=namespace)))
    return server


@pytest.fixture
def apply(server, namespace):
    def apply(manager, raw, kind=ConfigMap, **more):
        return server.patch(
            kind, namespace, "a", raw, patch_type="apply", field_manager=manager, **more
        )

    return apply


def config(namespace, name="a", **data):
    return ConfigMap(metadata=ObjectMeta(namespace=namespace, name=name), data=data)


def owners(obj):
    entries = obj.metadata.managed_fields
    return {(e["manager"], e["operation"]): set(e["fieldsV1"]["f:data"]) for e in entries}


def test_dry_run(server, namespace):
    assert server.create(config(namespace), dry_run=True).metadata.resource_version == ""
    stored = server.create(config(namespace, x="1"))
    with pytest.raises(AlreadyExists):
        server.create(config(namespace), dry_run=True)
    for preview in (
        server.update(config(namespace, x="2"), dry_run=True),
        server.patch(ConfigMap, namespace, "a", {"data": {"x": "2"}}, dry_run=True),
    ):
        assert preview.data == {"x": "2"}
        assert preview.metadata.resource_version == stored.metadata.resource_version
    for options in (None, DeleteOptions(grace_period_seconds=0)):
        server.delete(ConfigMap, namespace, "a", options, dry_run=True)
        request = Request(verb="deletecollection", type=ConfigMap, namespace=namespace)
        server.handle(replace(request, options=options, dry_run=True))
    assert server.get(ConfigMap, namespace, "a") == stored


def test_eviction(server, namespace):
    server.create(ServiceAccount(metadata=ObjectMeta(namespace=namespace, name="default")))
    request = Request(verb="create", type=Pod, namespace=namespace, name="a")
    stored = server.handle(replace(request, body=decode(bound_pod(), Pod)))
    request = replace(
        request, subresource="eviction", options=DeleteOptions(grace_period_seconds=0)
    )
    server.handle(replace(request, dry_run=True))
    assert server.get(Pod, namespace, "a") == stored
    server.handle(request)
    assert not server.list(Pod, namespace).items


def test_pages_show_one_snapshot(server, namespace):
    stored = tuple(server.create(config(namespace, name)) for name in "abcd")
    first = server.list(ConfigMap, namespace, limit=2)
    assert (first.items, first.remaining_item_count) == (stored[:2], 2)
    server.delete(ConfigMap, namespace, "c")
    server.update(config(namespace, "d", x="1"))
    server.create(config(namespace, "e"))
    for limit in (0, 2):
        last = server.list(ConfigMap, namespace, limit=limit, continue_token=first.continue_token)
        assert (last.items, last.continue_token) == (stored[2:], "")
        assert last.resource_version == first.resource_version
    exact = {"resource_version": first.resource_version, "resource_version_match": "Exact"}
    assert server.list(ConfigMap, namespace, **exact).items == stored


def test_server_side_apply(server, namespace, apply):
    created = apply("alice", config_map(x="1", y="1"))
    assert apply("alice", config_map(x="1", y="1")) == created
    with pytest.raises(Conflict, match=r'conflict with "alice": \.data\.x'):
        apply("bob", config_map(x="2"))
    apply("bob", config_map(x="2"), force=True)
    patched = server.patch(ConfigMap, namespace, "a", {"data": {"z": "3"}}, field_manager="carol")
    assert owners(patched) == {
        ("alice", "Apply"): {"f:y"},
        ("bob", "Apply"): {"f:x"},
        ("carol", "Update"): {"f:z"},
    }
    assert apply("alice", config_map(w="4")).data == {"w": "4", "x": "2", "z": "3"}
    stale = config_map(w="5")
    stale["metadata"]["resourceVersion"] = created.metadata.resource_version
    with pytest.raises(Conflict, match="has been modified"):
        apply("alice", stale)


def test_apply_to_status(apply):
    def quota(pods):
        return manifest("v1", "ResourceQuota", spec={"hard": pods}, status={"used": pods})

    with pytest.raises(NotFound):
        apply("me", quota({"pods": "1"}), ResourceQuota, subresource="status")
    assert not apply("me", quota({"pods": "1"}), ResourceQuota).status.used
    result = apply("me", quota({"pods": "2"}), ResourceQuota, subresource="status")
    assert (result.spec.hard, result.status.used) == ({"pods": "1"}, {"pods": "2"})


def test_apply_does_not_rename_an_object(apply):
    with pytest.raises(BadRequest, match="does not match the name on the URL"):
        apply("me", config_map("other"))


PATCH = {"verb": "patch", "name": "a", "patch_type": "merge", "body": {"typo": 1}}
UNSUPPORTED_FIELD = parse_field_selector("data.x!=1")


@pytest.mark.parametrize(
    ("options", "error", "message"),
    [
        (PATCH | {"force": False}, Invalid, "may not be specified for non-apply patch"),
        (PATCH | {"patch_type": "apply"}, Invalid, "is required for apply patch"),
        (PATCH | {"field_validation": "x"}, Invalid, "fieldValidation: Unsupported value"),
        (PATCH | {"field_validation": "Strict"}, Invalid, 'unknown field "typo"'),
        ({"verb": "list", "continue_token": "abcd"}, BadRequest, "continue key is not valid"),
        ({"verb": "list", "resource_version_match": "Exact"}, Invalid, "unless resourceVersion"),
        ({"verb": "deletecollection", "field_selector": UNSUPPORTED_FIELD}, BadRequest, "data.x"),
    ],
)
def test_rejected_options(server, namespace, options, error, message):
    stored = server.create(config(namespace))
    with pytest.raises(error, match=message):
        server.handle(Request(type=ConfigMap, namespace=namespace, **options))
    assert server.get(ConfigMap, namespace, "a") == stored


# Over HTTP, the API version is part of the URL, and always that of the object's class.
FIELDS = [name for name in Request.__struct_fields__ if name != "api_version" and name[0] != "_"]


@pytest.mark.parametrize("option", FIELDS[FIELDS.index("agent") + 1 :])
def test_the_remote_transport_sends_every_option(option):
    requests = Request(type=ConfigMap, **PATCH), Request(type=ConfigMap, verb="list")
    assert any(call_of(replace(r, **{option: "1"})) != call_of(r) for r in requests)

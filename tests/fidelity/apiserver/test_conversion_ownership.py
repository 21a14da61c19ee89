"""Field ownership across three versions of a CRD, each of which has its own name for a count."""

import json

import pytest

from tests.fidelity.apiserver.client import comparable
from tests.fidelity.apiserver.custom import INTEGER, fields, install
from tests.support.manifests import manifest
from tests.support.serve import MERGE, collection_of
from tests.support.webhooks import add, converted_crd, refuse, webhook_server

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
COUNTS = {"v1": "size", "v2": "replicas", "v3": "count"}


def rename(request, **more):
    """Convert the count in the spec and the status, and add ``more`` to both."""
    target, objects = request["desiredAPIVersion"], []
    for obj in request["objects"]:
        names = {COUNTS[obj["apiVersion"][-2:]]: COUNTS[target[-2:]]}
        parts = {
            part: {names.get(key, key): value for key, value in obj[part].items()} | more
            for part in ("spec", "status")
            if obj.get(part)
        }
        objects.append(obj | parts | {"apiVersion": target})
    return {"result": {"status": "Success"}, "convertedObjects": objects}


def version(name):
    part = fields(**{COUNTS[name]: INTEGER}, other=INTEGER)
    scale = {"specReplicasPath": f".spec.{COUNTS[name]}", "statusReplicasPath": ".status.other"}
    return {
        "name": name,
        "served": True,
        "storage": name == "v1",
        "schema": {"openAPIV3Schema": fields(spec=part, status=part)},
        "subresources": {"status": {}, "scale": scale},
    }


def with_owners(response):
    entries = response.json()["metadata"].get("managedFields", ())
    owners = sorted(json.dumps(entry | {"time": ""}, sort_keys=True) for entry in entries)
    return comparable(response), owners


class Widgets:
    """Sends each request to both servers, and compares the objects and their owners."""

    def __init__(self, both, hooks, namespace):
        self.both, self.hooks, self.namespace = both, hooks, namespace
        self.group = f"{namespace}.example.com"
        crd = converted_crd(self.group, hooks.client_config("convert", rename))
        crd["spec"]["versions"] = [version(name) for name in COUNTS]
        self.crd = install(both, crd)

    def send(self, method, version, rest, body=None, headers=None, view=with_owners):
        path = f"/apis/{self.group}/{version}/namespaces/{self.namespace}/widgets/{rest}"
        return self.both.compare(method, path, body, headers, view=view)

    def apply(self, manager, version, rest, query="", labels=None, **parts):
        body = manifest(f"{self.group}/{version}", "Widget", rest.partition("/")[0], **parts)
        body["metadata"] |= {"labels": labels} if labels else {}
        rest = f"{rest}?fieldManager={manager}{query}"
        return self.send("PATCH", version, rest, body, APPLY, view=outcome)

    def merge(self, manager, version, rest, **parts):
        return self.send("PATCH", version, f"{rest}?fieldManager={manager}", parts, MERGE)


def outcome(response):
    if response.status < 300:
        return with_owners(response)
    return response.status, response.json()["message"]


@pytest.fixture
def widgets(both, namespace):
    with webhook_server() as hooks:
        yield (widgets := Widgets(both, hooks, namespace))
        hooks.functions["convert"] = rename
        for client in both:
            client.request("DELETE", widgets.crd)
            client.wait_for(widgets.crd, lambda response: response.status == 404)


def spec(response):
    return response.json().get("spec") or {}


def test_owners_are_compared_in_their_own_versions(widgets):
    apply, merge = widgets.apply, widgets.merge

    apply("a", "v2", "conflict", spec={"replicas": 1})
    for query in ("", "&dryRun=All"):
        assert apply("b", "v1", "conflict", query, spec={"size": 3}).status == 409
    assert apply("b", "v3", "conflict", "&force=true", spec={"count": 3}).status == 200

    apply("a", "v1", "omitted", spec={"size": 1, "other": 1})
    assert spec(apply("a", "v2", "omitted", spec={"other": 1})) == {"other": 1}

    apply("a", "v1", "labeled", spec={"size": 1, "other": 1})
    apply("b", "v2", "labeled", labels={"a": "b"})
    assert spec(apply("a", "v1", "labeled", spec={"other": 1})) == {"other": 1}

    apply("a", "v1", "shared", spec={"size": 1, "other": 1})
    apply("b", "v3", "shared", spec={"count": 1})
    assert spec(apply("a", "v2", "shared", spec={"other": 1})) == {"replicas": 1, "other": 1}

    apply("a", "v1", "updated", spec={"size": 1, "other": 1})
    merge("b", "v2", "updated", spec={"replicas": 2})
    assert apply("a", "v3", "updated", spec={"count": 1}).status == 409
    assert spec(apply("a", "v1", "updated", spec={"other": 1})) == {"size": 2, "other": 1}
    widgets.send("PATCH", "v3", "updated?fieldManager=c", [add("/spec/count", 4)], JSON_PATCH)
    merge("d", "v1", "updated", spec={"size": None})

    apply("a", "v1", "parts", spec={"size": 1, "other": 1})
    apply("b", "v2", "parts/status", status={"replicas": 1, "other": 1})
    assert apply("c", "v3", "parts/status", status={"count": 2}).status == 409
    assert apply("b", "v3", "parts/status", status={"other": 1}).json()["status"] == {"other": 1}
    merge("c", "v1", "parts/status", status={"other": 2})
    scale = {"spec": {"replicas": 5}}
    widgets.send("PATCH", "v2", "parts/scale?fieldManager=d", scale, MERGE, view=comparable)
    widgets.send("GET", "v1", "parts")
    assert apply("a", "v1", "parts", spec={"size": 1}).status == 409


def test_an_owner_whose_version_cannot_be_reached(widgets):
    def check(name):
        assert widgets.apply("b", "v1", name, spec={"other": 1}).status == 500
        updated = widgets.merge("b", "v1", name, spec={"other": 1}).json()
        assert "managedFields" not in updated["metadata"]

    for name in ("failed", "undeclared", "removed"):
        widgets.apply("a", "v3", name, spec={"count": 1})
    widgets.hooks.functions["convert"] = refuse
    check("failed")
    widgets.hooks.functions["convert"] = lambda request: rename(request, unknown=1)
    check("undeclared")
    widgets.hooks.functions["convert"] = rename
    probe = manifest(f"{widgets.group}/v1", "Widget", "removed")
    path = f"{collection_of(probe, widgets.namespace)}/removed?fieldManager=b&dryRun=All"
    removal = [{"op": "remove", "path": "/spec/versions/2"}]
    for client in widgets.both:
        client.request("PATCH", widgets.crd, removal, JSON_PATCH)
    real = widgets.both.real  # it takes a moment to notice
    real.wait_for("/version", lambda _: real.request("PATCH", path, probe, APPLY).status == 500)
    check("removed")

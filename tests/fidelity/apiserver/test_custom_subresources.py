"""The subresources and selectable fields of each version, and server-side apply on custom kinds."""

import pytest

from tests.fidelity.apiserver.custom import (
    ANYTHING,
    INTEGER,
    STATUS,
    STRING,
    array,
    error_fields,
    fields,
    install,
    outcome,
)
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}


def scale(field):
    return {"scale": {"specReplicasPath": f".spec.{field}", "statusReplicasPath": ".status.n"}}


def define(both, namespace, schema, *versions):
    """Define the versions v1, v2 and so on, of which v1 is stored."""
    definition = crd(namespace, schema)
    definition["spec"]["versions"] = [
        {"name": f"v{i}", "served": True, "storage": i == 1, **more}
        | {"schema": {"openAPIV3Schema": schema | {"title": f"v{i}"}}}
        for i, more in enumerate(versions, 1)
    ]
    install(both, definition)


def apply(both, namespace, manager, spec, version="v1", view=outcome):
    obj = widget(namespace, spec=spec) | {"apiVersion": f"{namespace}.example.com/{version}"}
    path = f"{collection_of(obj, namespace)}/a?fieldManager={manager}"
    return both.compare("PATCH", path, obj, APPLY, view=view)


def test_each_version_has_its_own_subresources_and_selectable_fields(both, namespace):
    define(
        both,
        namespace,
        fields(spec=fields(a=INTEGER, b=INTEGER), status=fields(n=INTEGER)),
        {"subresources": scale("a")},
        {"subresources": STATUS | scale("b"), "selectableFields": [{"jsonPath": ".spec.a"}]},
        {},
    )
    path = install(both, widget(namespace, spec={"a": 1}, status={"n": 1}), namespace)

    def statuses(method, suffix, body=None):
        paths = (path.replace("/v1/", f"/v{i}/").removesuffix("/a") + suffix for i in (1, 2, 3))
        return [both.compare(method, one, body, MERGE, view=summary).status for one in paths]

    def summary(response):
        return outcome(response) if response.status == 200 else response.status

    assert statuses("GET", "/a/scale") == [200, 500, 404]  # spec.b is not set
    assert statuses("PATCH", "/a/scale", {"spec": {"replicas": 3}}) == [200, 200, 404]
    assert statuses("PATCH", "/a/status?dryRun=All", {"status": {"n": 2}}) == [404, 200, 404]
    assert statuses("PATCH", "/a?dryRun=All", {"status": {"n": 2}}) == [200, 200, 200]
    assert statuses("GET", "?fieldSelector=spec.a=9") == [400, 200, 400]


def test_apply_merges_lists_in_the_order_of_the_manifest(both, namespace):
    item = fields(name=STRING, port=INTEGER | {"default": 1}) | {"required": ["name"]}
    spec = fields(tags=array(STRING, "set"), ports=array(item, "map", "name", "port"))
    define(both, namespace, fields(spec=spec), {})
    for manager, tags in ("m", "ab"), ("m", "cb"), ("n", "xy"), ("n", "ybx"), ("m", "dcb"):
        ports = [{"name": name} for name in tags]
        assert apply(both, namespace, manager, {"tags": list(tags), "ports": ports}).status < 300


def test_apply_follows_the_schema(both, namespace):
    item = fields(k=STRING, a=INTEGER, b=INTEGER) | {"required": ["k"]}
    atomic = array(item | {"x-kubernetes-map-type": "atomic"}, "map", "k")
    spec = fields(metadata=ANYTHING, items=atomic, n=INTEGER, d=INTEGER | {"default": 1})
    define(both, namespace, fields(spec=spec), {}, {})
    first = {"metadata": {"own": 1}, "items": [{"k": "a", "a": 1}], "n": 1}
    assert apply(both, namespace, "m", first | {"n": None}, view=error_fields).status == 422
    assert apply(both, namespace, "m", first | {"d": None}).status == 201
    assert apply(both, namespace, "m", first | {"n": 2}, "v2").status == 200
    assert apply(both, namespace, "n", {"items": [{"k": "a", "b": 1}]}).status == 409
    assert apply(both, namespace, "n", {"metadata": None}).status == 200
    assert apply(both, namespace, "m", first | {"items": None}, view=error_fields).status == 422

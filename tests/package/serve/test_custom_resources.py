"""Kinds without a class: custom resources, and what charts bring along."""

import asyncio
from typing import Any, ClassVar

import pytest

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.custom.schemas import defaulted, pruned, unknown
from kcm_lite.api.errors import Invalid, NotFound
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import define, register, unregister
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import crd, manifest
from tests.support.schemas import check
from tests.support.serve import collection_of, served, served_cluster

SCHEMA: dict[str, Any] = {
    "type": "object",
    "properties": {
        "spec": {
            "type": "object",
            "required": ["size"],
            "properties": {
                "size": {"type": "integer", "minimum": 1, "default": 3},
                "colour": {"type": "string", "enum": ["red", "blue"]},
                "items": {
                    "type": "array",
                    "items": {
                        "type": "object",
                        "properties": {"on": {"type": "boolean", "default": True}},
                    },
                },
                "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
            },
        }
    },
}


def definition(kind: str = "Widget", schema: dict[str, Any] = SCHEMA) -> dict[str, Any]:
    plural = f"{kind.lower()}s"
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "schema": {"openAPIV3Schema": schema},
        "subresources": {"status": {}},
    }
    names = {"plural": plural, "kind": kind}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.example.com"},
        "spec": spec,
    }


def widget(**spec: Any) -> dict[str, Any]:
    head = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}}
    return {**head, "spec": spec}


def test_defaults_reach_into_lists_and_not_into_what_is_absent() -> None:
    assert defaulted(widget(items=[{}, {"on": False}]), SCHEMA)["spec"] == {
        "size": 3,
        "items": [{"on": True}, {"on": False}],
    }
    assert defaulted({}, SCHEMA) == {}


def test_null_is_a_value_only_where_a_schema_allows_it() -> None:
    text: dict[str, Any] = {"type": "string"}
    known = {
        "kept": text | {"nullable": True},
        "gone": text,
        "filled": text | {"default": "x"},
        "chosen": text | {"default": "x", "nullable": True},
    }
    schema = {"type": "object", "required": ["kept"], "properties": known}
    schema["properties"] = known | {"spec": {**schema, "type": "object"}}
    nulls = dict.fromkeys(known)
    want = {"kept": None, "filled": "x", "chosen": None}
    cluster = Cluster(nodes=0, controllers=())
    cluster.apply(definition(schema=schema))
    head = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}}
    kind = cluster.server.kinds.find("example.com/v1", "Widget")
    assert kind is not None
    made = cluster.create(decode({**head, **nulls, "spec": nulls}, kind.type))
    assert {key: value for key, value in encode(made).items() if key in known} == want
    assert encode(made)["spec"] == want
    cluster.close()


def test_finalizers_that_could_be_anybodys_are_taken_with_a_warning() -> None:
    async def main() -> None:
        async with served() as wire:
            root = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
            assert (await wire.ask("POST", root, definition())).status == 201
            path = "/apis/example.com/v1/namespaces/default/widgets"
            body = widget()
            body["metadata"] = {"name": "w", "finalizers": ["example.com/mine", "mine.example.com"]}
            made = await wire.ask("POST", path, body)
            warnings = made.headers.getall("Warning")
            assert len(warnings) == 1 and "mine.example.com" in warnings[0]
            merge = {"Content-Type": "application/merge-patch+json"}
            more = await wire.ask("PATCH", f"{path}/w", {"spec": {"size": 4}}, merge)
            assert more.status == 200 and "Warning" not in more.headers

    asyncio.run(main())


def test_what_a_schema_does_not_know_goes_unless_it_is_to_be_preserved() -> None:
    given = widget(size=1, extra=1, items=[{"on": 1, "off": 2}], free={"a": {"b": 1}})
    assert [*unknown(given, SCHEMA)] == ["spec.extra", "spec.items[0].off"]
    kept = {"size": 1, "items": [{"on": 1}], "free": {"a": {"b": 1}}}
    assert pruned(given, SCHEMA) == widget(**kept)


@pytest.mark.parametrize(
    ("spec", "told"),
    [
        ({}, "spec.size: Required value"),
        ({"size": 0}, "spec.size in body should be greater than or equal to 1"),
        ({"size": "1"}, 'spec.size in body must be of type integer: "string"'),
        ({"size": 1, "colour": "pink"}, 'Unsupported value: "pink": supported values: "red"'),
        ({"size": True}, "must be of type integer"),
    ],
)
def test_values_that_do_not_fit_are_told_in_kubernetes_words(spec: Any, told: str) -> None:
    causes = [f"{cause.field}: {cause.message}" for cause in check(widget(**spec), SCHEMA)]
    assert len(causes) == 1 and told in causes[0]


def test_definitions_belong_to_one_cluster() -> None:
    first, second = Cluster(nodes=0, controllers=()), Cluster(nodes=0, controllers=())
    first.apply(definition())
    kind = first.server.kinds.find("example.com/v1", "Widget")
    assert kind is not None and second.server.kinds.find("example.com/v1", "Widget") is None
    other = {**SCHEMA, "properties": {"spec": {"type": "object", "required": ["name"]}}}
    second.apply(definition(schema=other))
    elsewhere = second.server.kinds.find("example.com/v1", "Widget")
    assert elsewhere is not None
    made = first.create(decode(widget(size=2, extra=1), kind.type))
    assert encode(made)["spec"] == {"size": 2}
    with pytest.raises(Invalid, match=r"spec\.name: Required value"):
        second.create(decode(widget(size=2), elsewhere.type))


def test_what_is_not_simulated_can_be_read_and_is_collected_with_its_owner() -> None:
    cluster = Cluster(nodes=1)
    cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "owner"}})
    owner = cluster.object("cm/owner").metadata
    ref = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": owner.uid}
    role = {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "Role",
        "metadata": {"name": "reader", "ownerReferences": [ref]},
        "rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}],
    }
    assert "stored, not simulated" in str(cluster.apply(role))
    kind = cluster.server.kinds.find(role["apiVersion"], "Role")  # type: ignore[arg-type]
    assert kind is not None
    stored = cluster.server.get(kind.type, "default", "reader")
    assert encode(stored)["rules"] == role["rules"]
    cluster.run_for(5)
    cluster.delete("cm/owner")
    cluster.run_for(30)
    with pytest.raises(NotFound):
        cluster.server.get(kind.type, "default", "reader")


def test_a_definition_that_goes_takes_its_objects_along() -> None:
    async def main() -> None:
        async with served() as wire:
            root = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
            things = "/apis/example.com/v1/namespaces/default/widgets"
            assert (await wire.ask("POST", root, definition())).status == 201
            assert (await wire.ask("POST", things, widget(size=1))).status == 201
            assert (await wire.ask("DELETE", f"{root}/widgets.example.com")).status == 200
            assert (await wire.ask("GET", things)).status == 404
            assert (await wire.ask("POST", root, definition())).status == 201
            assert (await (await wire.ask("GET", things)).json())["items"] == []

    asyncio.run(main())


@pytest.mark.parametrize(
    ("path", "given", "filled"),
    [
        ("/api/v1/namespaces/default/secrets", {"stringData": {"a": "b"}}, {"data": {"a": "Yg=="}}),
        ("/api/v1/namespaces/default/secrets", {}, {"type": "Opaque"}),
        (
            "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
            {"spec": {"podSelector": {}, "egress": [{}]}},
            {"spec": {"podSelector": {}, "egress": [{}], "policyTypes": ["Ingress", "Egress"]}},
        ),
        (
            "/apis/storage.k8s.io/v1/storageclasses",
            {"provisioner": "p"},
            {"reclaimPolicy": "Delete"},
        ),
    ],
)
def test_a_server_fills_in_what_an_object_leaves_open(path: str, given: Any, filled: Any) -> None:
    async def main() -> None:
        async with served() as wire:
            response = await wire.ask("POST", path, {"metadata": {"name": "a"}, **given})
            found = await response.json()
            assert response.status == 201, found
            assert {key: found.get(key) for key in filled} == filled

    asyncio.run(main())


def test_other_versions_show_the_same_objects() -> None:
    event: dict[str, Any] = {
        "metadata": {"name": "e"},
        "regarding": {"kind": "Pod", "name": "p", "namespace": "default"},
        "note": "hello",
        "reason": "R",
        "action": "A",
        "type": "Normal",
        "reportingController": "example.com/c",
        "reportingInstance": "c-1",
        "eventTime": "2026-01-01T00:00:00.000000Z",
    }
    scaler: dict[str, Any] = {
        "metadata": {"name": "h"},
        "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"},
            "maxReplicas": 3,
            "targetCPUUtilizationPercentage": 70,
        },
    }
    pairs = (
        ("/apis/events.k8s.io/v1/{}/events", "/api/v1/{}/events/e", event, "note"),
        (
            "/apis/autoscaling/v1/{}/horizontalpodautoscalers",
            "/apis/autoscaling/v2/{}/horizontalpodautoscalers/h",
            scaler,
            "spec",
        ),
    )

    async def main() -> None:
        async with served() as wire:
            for old, new, body, part in pairs:
                here, there = old.format("namespaces/default"), new.format("namespaces/default")
                response = await wire.ask("POST", here, body)
                made = await response.json()
                assert response.status == 201, made
                assert made["apiVersion"] in here
                told = made[part]
                assert told == body[part] or body[part].items() <= told.items()
                kept = await (await wire.ask("GET", there)).json()
                assert kept["apiVersion"] in there
                assert kept["metadata"]["uid"] == made["metadata"]["uid"]
                assert kept.get("message") == "hello" or kept["spec"]["metrics"]

    asyncio.run(main())


def test_a_kind_that_does_not_join_has_a_class_of_its_own() -> None:
    one, other = (define("Widget", "example.com/v1", "widgets") for _ in "ab")
    assert one.type is not other.type


def test_a_registered_class_keeps_the_fields_that_only_its_crd_declares():
    class Widget(Object, frozen=True, kw_only=True):
        API_VERSION: ClassVar[str] = "typed.example.com/v1"

        size: int = 0

    fields = {"size": {"type": "integer", "default": 5}, "color": {"type": "string"}}
    definition = crd("typed", {"properties": fields})
    obj = manifest(Widget.API_VERSION, "Widget", size=0, color="red", other=1)
    path = collection_of(obj)

    async def main():
        async with served_cluster() as wire:
            await wire.ask("POST", collection_of(definition), definition)
            created = await (await wire.ask("POST", path, obj)).json()
            assert (created["color"], "other" in created) == ("red", False)
            assert wire.live.server.get(Widget, "default", "a").size == 0
            await wire.ask("PUT", f"{path}/a", created | {"size": 2, "color": "blue"})
            updated = await (await wire.ask("GET", f"{path}/a")).json()
            assert (updated["size"], updated["color"]) == (2, "blue")

    register(Widget, "widgets")
    try:
        asyncio.run(main())
    finally:
        unregister(Widget)

"""CRDs that change or are deleted, and custom resources with several versions."""

import json

import pytest

from kcm_lite.api.errors import Invalid
from kcm_lite.sim.cluster import Cluster
from tests.fidelity.apiserver.custom import (
    ANYTHING,
    INTEGER,
    STRING,
    array,
    fields,
    install,
    outcome,
)
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of

pytestmark = pytest.mark.slow


def version(name, schema, *, storage=False, **more):
    schema = {"openAPIV3Schema": schema}
    return {"name": name, "served": True, "storage": storage, "schema": schema, **more}


def with_versions(namespace, *versions):
    definition = crd(namespace, {})
    definition["spec"]["versions"] = list(versions)
    return definition


def set_versions(api, path, *versions):
    return api.request("PATCH", path, {"spec": {"versions": versions}}, MERGE)


def conditions(response):
    found = response.json()["status"]["conditions"] or ()
    return {c.get("type"): (c.get("status"), c.get("reason")) for c in found}


def test_each_version_has_its_own_schema(both, namespace):
    v1 = version("v1", fields(a=INTEGER, old=STRING, d=STRING | {"default": "1"}), storage=True)
    v2 = version("v2", fields(a=INTEGER | {"maximum": 5}, new=STRING, d=STRING | {"default": "2"}))
    install(both, with_versions(namespace, v1, v2))
    one = install(both, widget(namespace, a=9, old="x"), namespace)
    two = one.replace("/v1/", "/v2/")
    assert "old" not in both.compare("GET", two).json()
    assert both.compare("PATCH", two, {"a": 6}, MERGE, view=outcome).status == 422
    assert both.compare("PATCH", two, {"a": 5, "new": "y"}, MERGE, view=outcome).status == 200
    assert not {"old", "new"} & set(both.compare("GET", one).json())
    other = widget(namespace, "b", a=6, old="x") | {"apiVersion": f"{namespace}.example.com/v2"}
    path = collection_of(other, namespace)
    assert both.compare("POST", path, other, view=outcome).status == 422
    assert both.compare("POST", path, other | {"a": 1}, view=outcome).json()["d"] == "2"
    assert both.compare("POST", path, widget(namespace, "c"), view=outcome).status == 400


def test_deprecated_versions_and_their_order(both, namespace):
    old = {"deprecated": True}
    versions = [
        version("v1alpha1", fields(), **old, storage=True),
        version("v1beta1", fields(), **old, deprecationWarning="move on"),
        *(version(name, fields()) for name in ("other", "v1", "v2beta1")),
        version("v2", fields(), **old),
    ]
    install(both, with_versions(namespace, *versions))
    group = f"/apis/{namespace}.example.com"
    for one in versions:
        path = f"{group}/{one['name']}/widgets"
        # Each version has its own watch cache, and a list gets 429 until that is ready.
        both.real.wait_for(path, lambda response: response.status == 200)
        _, warnings, _ = outcome(both.compare("GET", path, view=outcome))
        assert len(warnings) == one.get("deprecated", False)
    both.real.wait_for(group, lambda response: response.status == 200)
    both.compare("GET", group)


def test_unchanged_values_pass_a_stricter_schema(api, namespace):
    def schema(text, **more):
        item = fields(name=STRING, text=text) | {"required": ["name"]}
        spec = fields(text=text, n=INTEGER, keyed=array(item, "map", "name"), plain=array(text))
        return version("v1", fields(spec=spec, **more), storage=True)

    definition = api.create(with_versions(namespace, schema(STRING)))
    item = {"name": "a", "text": "long"}
    spec = {"text": "long", "keyed": [item], "plain": ["long"]}
    path = api.create(widget(namespace, spec=spec), namespace)
    set_versions(api, definition, schema(STRING | {"maxLength": 1}, seen=INTEGER | {"default": 1}))
    api.wait_for(path, lambda response: "seen" in response.json())
    for patch, status in (
        ({"n": 1}, 200),
        ({"keyed": [{"name": "b", "text": "x"}, item]}, 200),
        ({"keyed": [item | {"name": "b"}]}, 422),
        ({"plain": ["long", "x"]}, 422),  # items without keys cannot be matched with old ones
        ({"text": "longer"}, 422),
    ):
        assert api.request("PATCH", f"{path}?dryRun=All", {"spec": patch}, MERGE).status == status


def test_a_read_applies_the_current_schema(api, namespace):
    first = version("v1", fields(a=STRING, size=STRING), storage=True)
    definition = api.create(with_versions(namespace, first))
    path = api.create(widget(namespace, a="x"), namespace)
    written = api.request("GET", path).json()
    set_versions(
        api, definition, version("v1", fields(size=STRING | {"default": "M"}), storage=True)
    )
    read = api.wait_for(path, lambda response: "size" in response.json()).json()
    assert (read["size"], "a" in read, read["metadata"]) == ("M", False, written["metadata"])
    set_versions(api, definition, first)
    assert api.wait_for(path, lambda response: "a" in response.json()).json() == written


def test_stored_versions(api, namespace):
    v1, v2 = version("v1", fields(a=STRING)), version("v2", fields(a=STRING), storage=True)
    definition = api.create(with_versions(namespace, v1 | {"storage": True}))
    path = api.create(widget(namespace, a="x"), namespace).replace("/v1/", "/v2/")
    changed = set_versions(api, definition, v1, v2).json()
    assert changed["status"]["storedVersions"] == ["v1", "v2"]
    assert changed["metadata"]["generation"] == 2
    assert "v1 was previously a storage version" in set_versions(api, definition, v2).text
    api.wait_for(path, lambda response: response.status == 200)
    assert api.request("PATCH", path, {"a": "y"}, MERGE).status == 200
    api.request("PATCH", f"{definition}/status", {"status": {"storedVersions": ["v2"]}}, MERGE)
    assert set_versions(api, definition, v2).status == 200
    api.wait_for(path.replace("/v2/", "/v1/"), lambda response: response.status == 404)
    assert api.request("GET", path).json()["a"] == "y"


@pytest.mark.parametrize("spec", [{"scope": "Cluster"}, {"names": {"kind": "Gadget"}}])
def test_immutable_fields(both, namespace, spec):
    path = install(both, crd(namespace, {}))
    assert both.compare("PATCH", path, {"spec": spec}, MERGE, view=outcome).status == 422


def test_an_established_crd_reads_back_as_written(both, namespace):
    def view(response):
        found = outcome(response)[2]
        return (
            found["metadata"],
            found["spec"],
            found["status"]["acceptedNames"],
            conditions(response),
        )

    size = INTEGER | {"default": 0, "minimum": 0, "example": 0, "description": "The size."}
    path = install(both, crd(namespace, fields(size=size), subresources={"status": {}}))
    assert "finalizers" not in both.compare("GET", path, view=view).json()["metadata"]


def test_deletion_waits_for_finalizers(api, namespace):
    definition = api.create(crd(namespace, {}))
    held = widget(namespace, metadata={"name": "a", "finalizers": ["example.com/a"]})
    path, other = api.create(held, namespace), api.create(widget(namespace, "b"), namespace)
    marked = api.request("DELETE", definition).json()
    assert marked["metadata"]["finalizers"] == ["customresourcecleanup.apiextensions.k8s.io"]
    api.wait_for(other, lambda response: response.status == 404)
    api.wait_for(path, lambda response: "deletionTimestamp" in response.json()["metadata"])
    found = conditions(api.request("GET", definition))
    assert found["Terminating"] == ("True", "InstanceDeletionInProgress")
    rejected = api.request("POST", collection_of(held, namespace), widget(namespace, "c"))
    assert rejected.status == 403
    assert "create not allowed while custom resource definition is terminating" in rejected.text
    assert api.request("PATCH", path, {"metadata": {"finalizers": None}}, MERGE).status == 200
    api.wait_for(definition, lambda response: response.status == 404)
    api.create(crd(namespace, {}))
    api.create(widget(namespace), namespace)


def test_a_crd_waits_for_a_name_that_is_in_use(api, namespace):
    first, second = crd(namespace, {}), crd(namespace, {})
    second["metadata"]["name"] = f"gadgets.{second['spec']['group']}"
    second["spec"]["names"] = {"kind": "Gadget", "plural": "gadgets", "shortNames": ["widget"]}
    taken, collection = api.create(first), collection_of(second, namespace)
    assert api.request("POST", collection, second).status == 201
    path, gadgets = (
        f"{collection}/{second['metadata']['name']}",
        f"/apis/{namespace}.example.com/v1/gadgets",
    )
    assert conditions(api.wait_for(path, conditions)) == {
        "NamesAccepted": ("False", "ShortNamesConflict"),
        "Established": ("False", "NotAccepted"),
    }
    assert api.request("GET", gadgets).status == 404
    api.request("DELETE", taken)
    api.wait_for(path, lambda response: conditions(response)["Established"][0] == "True")
    api.wait_for(gadgets, lambda response: response.status == 200)


def test_the_simulator_uses_the_schema_of_a_manifests_version():
    v1 = version("v1", fields(a=INTEGER), storage=True)
    v2 = version("v2", fields(a=INTEGER | {"maximum": 5}, new=STRING))
    cluster = Cluster()
    cluster.apply([with_versions("a", v1, v2), widget("a", a=9)])
    in_v2 = {"apiVersion": "a.example.com/v2"}
    cluster.apply(widget("a", a=5, new="x") | in_v2)
    with pytest.raises(Invalid, match="less than or equal to 5"):
        cluster.apply(widget("a", a=6) | in_v2)


def test_published_schemas(both, namespace):
    def schemas(client, path, *keys):
        """Return the schemas of the versions, without the text that only kubectl explain shows."""
        prefix = f"com.example.{namespace}."
        text = client.wait_for(path, lambda response: f"{prefix}v1.Widget" in response.text).text
        found = json.loads(text, object_hook=lambda d: {k: d[k] for k in d if k != "description"})
        for key in keys:
            found = found[key]
        return {k: v for k, v in found.items() if k.startswith(prefix) and k.endswith(".Widget")}

    schema = fields(
        maybe=array(STRING) | {"nullable": True},
        either=fields(a=INTEGER | {"default": 1}) | {"oneOf": [{"required": ["a"]}]},
        free=ANYTHING | fields(a=STRING),
        pod=fields(spec=ANYTHING) | {"x-kubernetes-embedded-resource": True},
    ) | {"required": ["maybe", "free"]}
    install(
        both, with_versions(namespace, version("v1", schema, storage=True), version("v2", ANYTHING))
    )
    for where in (
        ("/openapi/v2", "definitions"),
        (f"/openapi/v3/apis/{namespace}.example.com/v1", "components", "schemas"),
    ):
        assert schemas(both.ours, *where) == schemas(both.real, *where)

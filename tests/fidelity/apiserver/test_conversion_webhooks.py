"""A CRD's webhook converts custom resources for every verb: ``size`` in v1, ``replicas`` in v2."""

import json
from copy import deepcopy

import pytest

from tests.support.manifests import manifest
from tests.support.serve import MERGE
from tests.support.webhooks import (
    FIELDS,
    add,
    configuration,
    convert,
    converted_crd,
    patch,
    refuse,
    rule,
    webhook_server,
)

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}


class Widgets:
    """A CRD with its own API group."""

    def __init__(self, api, hooks, namespace):
        self.api, self.hooks, self.namespace = api, hooks, namespace
        self.group = f"{namespace}.example.com"
        self.crd = api.create(converted_crd(self.group, hooks.client_config("convert", convert)))

    def path(self, version, rest=""):
        return f"/apis/{self.group}/{version}/namespaces/{self.namespace}/widgets{rest}"

    def body(self, version, name, count, **metadata):
        obj = manifest(f"{self.group}/{version}", "Widget", spec={FIELDS[version]: count})
        return obj | {"metadata": {"name": name, **metadata}}

    def send(self, method, version, rest="", body=None, headers=None):
        response = self.api.request(method, self.path(version, rest), body, headers)
        assert response.status < 300, response.text
        assert "Warning" not in response.headers
        return response.json()

    def create(self, version, name, count, **metadata):
        return self.send("POST", version, "", self.body(version, name, count, **metadata))

    def specs(self, name):
        return [self.send("GET", version, f"/{name}")["spec"] for version in FIELDS]


@pytest.fixture
def widgets(api, namespace):
    with webhook_server() as hooks:
        yield (widgets := Widgets(api, hooks, namespace))
        hooks.functions["convert"] = convert
        api.request("DELETE", widgets.crd)
        api.wait_for(widgets.crd, lambda response: response.status == 404)


def both_forms(count):
    return [{"size": count}, {"replicas": count, "color": "red"}]


def test_reads_and_writes_in_either_version(widgets):
    widgets.create("v1", "a", 1)
    created = widgets.create("v2", "b", 2)
    assert (created["apiVersion"], created["spec"]) == (f"{widgets.group}/v2", both_forms(2)[1])
    assert (widgets.specs("a"), widgets.specs("b")) == (both_forms(1), both_forms(2))
    items = widgets.send("GET", "v2")["items"]
    assert [item["spec"]["replicas"] for item in items] == [1, 2]
    assert widgets.send("PUT", "v2", "/b", created) == created
    test = {"op": "test", "path": "/spec/replicas", "value": 4}
    writes = [
        ("PUT", "/b", created | {"spec": {"replicas": 3}}, None),
        ("PATCH", "/b", {"spec": {"replicas": 4}}, MERGE),
        ("PATCH", "/b", [test, add("/spec/replicas", 5)], JSON_PATCH),
        ("PATCH", "/b?fieldManager=me&force=true", widgets.body("v2", "b", 6), APPLY),
        ("PATCH", "/b/scale", {"spec": {"replicas": 7}}, MERGE),
    ]
    for count, (method, *rest) in enumerate(writes, 3):
        result = widgets.send(method, "v2", *rest)
        assert (result["spec"]["replicas"], widgets.specs("b")) == (count, both_forms(count))
        assert (
            widgets.send("GET", "v2", "/b/scale")["metadata"]["resourceVersion"]
            == result["metadata"]["resourceVersion"]
        )
    dry = widgets.send("PATCH", "v2", "/b?dryRun=All", {"spec": {"replicas": 0}}, MERGE)
    status = widgets.send("PATCH", "v2", "/b/status", {"status": {"ready": 1}}, MERGE)
    assert (dry["spec"]["replicas"], status["spec"]["replicas"]) == (0, 7)
    assert (status["status"], status["metadata"]["generation"]) == ({"ready": 1}, 6)
    assert widgets.api.request("PUT", widgets.path("v2", "/b"), created).status == 409
    assert widgets.api.request("POST", widgets.path("v2"), widgets.body("v2", "b", 1)).status == 409
    invalid = widgets.api.request("POST", widgets.path("v2"), widgets.body("v2", "c", -1))
    assert (invalid.status, "spec.replicas" in invalid.text) == (422, True)


def test_a_watch_and_deletions(widgets):
    start = widgets.create("v1", "a", 1)["metadata"]["resourceVersion"]
    widgets.create("v1", "b", 2, finalizers=["example.com/keep"])
    assert widgets.send("DELETE", "v2", "/b")["spec"]["replicas"] == 2
    released = widgets.send("PATCH", "v2", "/b", {"metadata": {"finalizers": None}}, MERGE)
    assert released["spec"]["replicas"] == 2
    assert [item["spec"]["replicas"] for item in widgets.send("DELETE", "v2")["items"]] == [1]
    query = f"?watch=1&resourceVersion={start}&timeoutSeconds=2"
    lines = widgets.api.watch(widgets.path("v2", query), at_least=4).text.splitlines()
    events = [(e["type"], e["object"]["spec"]["replicas"]) for e in map(json.loads, lines)]
    assert events == [("ADDED", 2), ("MODIFIED", 2), ("DELETED", 2), ("DELETED", 1)]


def test_nothing_is_deleted_if_conversion_fails(widgets):
    before = [
        widgets.create("v1", "a", 1),
        widgets.create("v1", "b", 2, finalizers=["example.com/keep"]),
    ]

    def delete(rest, body=None):
        return widgets.api.request("DELETE", widgets.path("v2", rest), body).status

    widgets.hooks.functions["convert"] = refuse
    for rest in ("/a", "/b", "/a?dryRun=All", "", "?labelSelector=a=b"):
        assert delete(rest) == 500, rest
    assert delete("/a", {"preconditions": {"uid": "other"}}) == 500
    assert (delete("/absent"), delete("/a?propagationPolicy=Odd")) == (404, 422)
    widgets.hooks.functions["convert"] = lambda request: (
        refuse if request["desiredAPIVersion"].endswith("v1") else convert
    )(request)
    assert (delete("/b"), delete("/a?propagationPolicy=Foreground")) == (500, 500)
    assert widgets.send("GET", "v1")["items"] == before
    widgets.hooks.functions["convert"] = refuse
    assert widgets.send("DELETE", "v1", "/a")["status"] == "Success"
    assert "deletionTimestamp" in widgets.send("DELETE", "v1", "/b")["metadata"]
    widgets.send("PATCH", "v1", "/b", {"metadata": {"finalizers": None}}, MERGE)


def test_a_converted_create_is_charged_once(widgets):
    hard = {f"count/widgets.{widgets.group}": "5"}
    quota = manifest("v1", "ResourceQuota", spec={"hard": hard})
    path = widgets.api.create(quota, widgets.namespace)
    status = {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}
    widgets.api.request("PATCH", f"{path}/status", status, MERGE)
    widgets.create("v2", "a", 1)
    assert widgets.api.request("GET", path).json()["status"]["used"] == dict.fromkeys(hard, "1")


def test_objects_keep_their_version_when_the_storage_version_changes(widgets):
    old = widgets.create("v1", "a", 1)
    flip = [add(f"/spec/versions/{i}/storage", bool(i)) for i in range(2)]
    assert widgets.api.request("PATCH", widgets.crd, flip, JSON_PATCH).status == 200

    def is_migrated(_):  # a write without changes stores the object in the new version
        new = widgets.send("PATCH", "v1", "/a", {}, MERGE)
        return new["metadata"]["resourceVersion"] != old["metadata"]["resourceVersion"]

    assert widgets.specs("a") == both_forms(1)
    widgets.api.wait_for("/version", is_migrated)
    widgets.create("v1", "b", 2)
    assert (widgets.specs("a"), widgets.specs("b")) == (both_forms(1), both_forms(2))
    none = {"spec": {"conversion": {"strategy": "None", "webhook": None}}}
    assert widgets.api.request("PATCH", widgets.crd, none, MERGE).status == 200
    widgets.api.wait_for(widgets.path("v1", "/b"), lambda r: r.json().get("spec") == {})
    assert widgets.send("PATCH", "v2", "/b", {}, MERGE)["spec"]["replicas"] == 2


def test_an_admission_webhook_gets_the_version_that_it_names(widgets):
    def double(request):
        assert request["oldObject"] is None or "size" in request["oldObject"]["spec"]
        return patch(add("/spec/size", 2 * request["object"]["spec"]["size"]))

    rules = rule("widgets", "CREATE UPDATE", widgets.group, "v1")
    hook = widgets.hooks.hook("double", double, rules)
    path = widgets.api.create(configuration(widgets.namespace, "Mutating", hook))
    probe = "POST", "v2", "?dryRun=All", widgets.body("v2", "a", 1)
    widgets.api.wait_for("/version", lambda _: widgets.send(*probe)["spec"]["replicas"] == 2)
    assert widgets.create("v2", "a", 3)["spec"]["replicas"] == 6
    widgets.send("PATCH", "v2", "/a", {"spec": {"replicas": 5}}, MERGE)
    assert widgets.specs("a") == both_forms(10)
    widgets.api.request("DELETE", path)


def test_invalid_conversions(widgets):
    widgets.create("v1", "a", 1)

    def with_metadata(**changes):
        def answer(request):
            response = deepcopy(convert(request))
            response["convertedObjects"][0]["metadata"].update(changes)
            return response

        return answer

    def get(answer):
        widgets.hooks.functions["convert"] = answer
        return widgets.api.request("GET", widgets.path("v2", "/a"))

    source = f"conversion webhook for {widgets.group}/v1, Kind=Widget"
    for answer, text in [
        (refuse, "failed: no"),
        (lambda _: {}, "failed: response.result.status was '', not 'Success'"),
        (lambda _: {"result": {"status": "Success"}}, "returned 0 objects, expected 1"),
        (with_metadata(name="b"), "returned invalid object: must have the same name: a != b"),
    ]:
        response = get(answer)
        assert (response.status, response.json()["message"]) == (500, f"{source} {text}")
        assert "reason" not in response.json()
    metadata = get(with_metadata(labels={"a": "b"}, generation=9)).json()["metadata"]
    assert (metadata["labels"], metadata["generation"]) == ({"a": "b"}, 1)
    assert get(with_metadata(labels={"a": "?"})).status == 500
    widgets.hooks.functions["convert"] = lambda _: {}
    assert widgets.api.request("POST", widgets.path("v2"), widgets.body("v2", "b", 1)).status == 500
    assert len(widgets.send("GET", "v1")["items"]) == 1

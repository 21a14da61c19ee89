"""Writes to the untyped parts of a custom resource, and the responses that a CRD configures."""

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
    mismatches,
    outcome,
    try_create,
)
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
EMBEDDED = ANYTHING | {"x-kubernetes-embedded-resource": True}


def define(both, namespace, schema, **version):
    definition = crd(namespace, schema)
    definition["spec"]["versions"][0] |= version
    install(both, definition)


@pytest.mark.parametrize("part", ["spec", "status"])
@pytest.mark.parametrize("how", ["update", "merge", "json", "apply"])
def test_a_boolean_differs_from_a_number(both, namespace, how, part):
    define(both, namespace, fields(spec=ANYTHING, status=ANYTHING), subresources=STATUS)
    obj = widget(namespace, spec={})
    path = install(both, obj, namespace) + ("/status" if part == "status" else "")
    for client in both:
        seen = []
        for value in (1, True, 1, [{"a": 0}], [{"a": False}], [{"a": False}]):
            change, stored = {part: {"x": value}}, client.request("GET", path).json()
            method, body, headers = {
                "update": ("PUT", stored | change, {}),
                "merge": ("PATCH", change, MERGE),
                "json": (
                    "PATCH",
                    [{"op": "add", "path": f"/{part}", "value": change[part]}],
                    JSON_PATCH,
                ),
                "apply": ("PATCH", obj | change, APPLY),
            }[how]
            assert client.request(method, f"{path}?fieldManager=a", body, headers).status == 200
            now = client.request("GET", path).json()
            assert repr(now[part]["x"]) == repr(value)
            seen.append(now["metadata"]["generation"])
        assert seen == ([2, 3, 4, 5, 6, 6] if part == "spec" else [1] * 6)


def test_a_boolean_conflicts_with_a_number(both, namespace):
    define(both, namespace, fields(spec=ANYTHING))
    path = install(both, widget(namespace, spec={"x": 1}), namespace)
    obj, test = (
        widget(namespace, spec={"x": True}),
        [{"op": "test", "path": "/spec/x", "value": True}],
    )
    assert (
        both.compare("PATCH", f"{path}?fieldManager=b", obj, APPLY, view=error_fields).status == 409
    )
    assert both.compare("PATCH", path, test, JSON_PATCH, view=error_fields).status == 422


def test_apply_accepts_some_fields_that_are_then_pruned(both, namespace):
    closed = fields(a=INTEGER)
    schemas = {
        "open": {"type": "object", "additionalProperties": True},
        "empty": {"type": "object"},
        "below": fields(x=closed) | ANYTHING,
        "embedded": fields(x=closed) | EMBEDDED,
        "closed": fields(x=closed),
        "map": {"type": "object", "additionalProperties": closed},
    }
    define(both, namespace, fields(spec=fields(**schemas)))

    def compare(name, status):
        head = {"apiVersion": "v1", "kind": "K"} if name == "embedded" else {}
        obj = widget(namespace, spec={name: head | {"x": {"a": 1, "b": {"c": 2}}}})
        path = f"{collection_of(obj, namespace)}/a?fieldManager=a&dryRun=All"
        assert both.compare("PATCH", path, obj, APPLY, view=view).status == status

    def view(response):
        body = response.json()
        return response.status, body.get("spec"), body.get("message", "").partition("): ")[2]

    cases = [(name, 500 if name in ("closed", "map") else 201) for name in schemas]
    assert not (found := mismatches(cases, compare)), found


def test_a_status_update_does_not_validate_embedded_labels(both, namespace):
    define(both, namespace, fields(status=fields(x=EMBEDDED)), subresources=STATUS)
    path = install(both, widget(namespace), namespace)
    for label, accepted in (("a b", True), (1, False)):
        inner = {"apiVersion": "v1", "kind": "K", "metadata": {"labels": {"a": label}}}
        body = {"status": {"x": inner}}
        for client in both:
            assert (
                client.request("PATCH", f"{path}/status", body, MERGE).status == 200
            ) == accepted


def test_a_list_has_the_kind_that_the_crd_names(both, namespace):
    definition = crd(namespace, ANYTHING)
    definition["spec"]["names"]["listKind"] = "Catalog"
    install(both, definition)
    install(both, obj := widget(namespace), namespace)
    for method in ("GET", "DELETE"):
        path = collection_of(obj, namespace)
        assert (
            both.compare(method, path, view=lambda r: r.json()["kind"]).json()["kind"] == "Catalog"
        )


def test_a_conversion_needs_a_strategy(both, namespace):
    definition = crd(namespace, ANYTHING)
    definition["spec"]["conversion"] = {}
    assert try_create(both, namespace, definition, outcome).status == 422


def test_printer_columns_with_comparisons_slices_and_recursion(both, namespace):
    tests = (
        "a!='x'",
        "b>1",
        "b < 2",
        "b>=2",
        "b<=0",
        'a>"x"',
        "b=='1'",
        "b<'a'",
        "c",
        "c==true",
        "c!=true",
    )
    slices = ("0:1", "1:", ":2", "-2:", ":-1", "1:3:2", "1:1", "0:9", "9:", "2:1", "::0")
    paths = [
        *(f".spec.l[?(@.{test})].a" for test in tests),
        *(f".spec.l[{part}].a" for part in slices),
        *("..c", ".spec..a", ".spec.l..b", "..missing"),
    ]
    columns = [{"name": path, "type": "string", "jsonPath": path} for path in paths]
    item = fields(a=STRING, b=INTEGER, c={"type": "boolean"})
    define(both, namespace, fields(spec=fields(l=array(item))), additionalPrinterColumns=columns)
    items = [{"a": "x", "b": 1}, {"a": "y", "b": 2}, {"a": "z", "b": 3, "c": True}]
    path = install(both, widget(namespace, spec={"l": items}), namespace)
    table = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}

    def cells(response):
        return dict(zip(paths, response.json()["rows"][0]["cells"][1:], strict=True))

    assert cells(both.compare("GET", path, None, table, view=cells))[".spec.l[?(@.b>1)].a"] == "y"


def test_a_json_patch_can_test_the_requested_version(both, namespace):
    definition = crd(namespace, ANYTHING)
    versions = definition["spec"]["versions"]
    versions.append(versions[0] | {"name": "v2", "storage": False})
    install(both, definition)
    path = install(both, widget(namespace), namespace).replace("/v1/", "/v2/")
    for version, status in (("v2", 200), ("v3", 422)):
        test = [
            {"op": "test", "path": "/apiVersion", "value": f"{namespace}.example.com/{version}"}
        ]
        assert both.compare("PATCH", path, test, JSON_PATCH, view=error_fields).status == status


def test_requests_that_only_one_server_accepts(both, namespace):
    """Each pair has the status codes of kcm-lite and kube-apiserver."""

    def codes(*request):
        return [client.request(*request).status for client in both]

    scalar_items = crd(namespace, fields(a=STRING | {"items": 0}))
    assert codes("POST", f"{collection_of(scalar_items)}?dryRun=All", scalar_items) == [400, 201]
    define(both, namespace, fields(spec=fields(n=INTEGER)))
    path = install(both, widget(namespace, spec={"n": 1}), namespace)
    assert codes("PATCH", path, {"kind": None}, MERGE) == [200, 422]

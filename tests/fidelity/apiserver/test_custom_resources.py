"""CRD schemas: patterns, the root object, and definitions that the server cannot use."""

import pytest

from tests.support.manifests import crd, widget
from tests.support.serve import TABLE, collection_of

pytestmark = pytest.mark.slow

STRING = {"type": "string"}

# A pattern, a value that matches it, and one that does not.
PATTERNS = [
    (r"^(?i)(abort|warn)?$", "Warn", "other"),
    (r"^[\p{L}\p{N}]+$", "é1", "a-b"),
    (r"^\p{L}{1,1000}$", "é", "1"),
    (r"^[\w-.]+$", "a-b.c", "é"),
    (r"^[[:alnum:]]+$", "a", ":]"),
    (r"^[a-z]+$", "abc", "abc\n"),
    (r"^\d\z", "1", "٣"),
    (r"\Qa.b\E", "-a.b-", "axb"),
    (r"^(?<name>.)\x{41}$", "éA", "éB"),
    (r"^([a-z0-9]+-?)*$", "a-b", "a" * 60 + "_"),  # exponential with backtracking
]


def post(api, namespace, obj):
    return api.request("POST", f"{collection_of(obj, namespace)}?dryRun=All", obj)


def rejected_fields(response):
    assert response.status == 422, response.text
    return {cause["field"] for cause in response.json()["details"]["causes"]}


def test_patterns_are_re2(api, namespace):
    rows = {f"f{i}": row for i, row in enumerate(PATTERNS)}
    schemas = {name: STRING | {"pattern": row[0]} for name, row in rows.items()}
    api.create(crd(namespace, {"properties": schemas}))
    good, bad = (widget(namespace, **{name: row[i] for name, row in rows.items()}) for i in (1, 2))
    assert post(api, namespace, good).status == 201
    assert rejected_fields(post(api, namespace, bad)) == set(rows)


def test_the_root_schema_sees_the_whole_object(api, namespace):
    properties = {
        "apiVersion": STRING,
        "kind": STRING | {"enum": ["Widget"]},
        "metadata": {"type": "object", "properties": {"name": STRING | {"maxLength": 3}}},
        "spec": {"type": "object", "additionalProperties": STRING},
        "size": {"x-kubernetes-int-or-string": True, "pattern": "^[0-9]+Gi$"},
        "list": {"type": "array", "items": STRING | {"default": "x"}},
    }
    required = ["apiVersion", "kind", "metadata", "spec"]
    api.create(crd(namespace, {"required": required, "properties": properties}))
    created = post(api, namespace, widget(namespace, spec={"": "a"}, size=1, list=[None])).json()
    assert (created["spec"], created["list"]) == ({"": "a"}, ["x"])
    response = post(api, namespace, widget(namespace, "long", size="1GB"))
    assert rejected_fields(response) == {"metadata.name", "spec", "size"}


@pytest.mark.parametrize(
    ("schema", "status"),
    [
        (None, 422),
        (STRING | {"pattern": "("}, 422),
        (STRING | {"pattern": "^(?!x)"}, 422),
        (STRING | {"pattern": r"(a)\1"}, 422),
        (STRING | {"anyOf": [{"pattern": "("}]}, 422),
        ({"type": "array", "items": STRING | {"pattern": "("}}, 422),
        ({"type": "array", "items": [STRING]}, 422),
        ({"type": "array", "items": STRING | {"maxLength": "x"}}, 400),
        ({"type": "object", "additionalProperties": "x"}, 400),
        ({"type": "object", "additionalProperties": {}}, 422),
        ({"type": "object", "additionalProperties": True}, 201),
        ({"type": "object", "properties": None, "maxProperties": None}, 201),
    ],
)
def test_schemas(api, namespace, schema, status):
    assert post(api, namespace, crd(namespace, {"properties": {"f": schema}})).status == status


@pytest.mark.parametrize(
    "version",
    [
        {"name": None},
        {"additionalPrinterColumns": [None]},
        {"additionalPrinterColumns": [{"type": "string", "jsonPath": ".a"}]},
        {"additionalPrinterColumns": [{"name": "A", "type": "string"}]},
        {"additionalPrinterColumns": [{"name": "A", "type": "int", "jsonPath": ".a"}]},
        {"selectableFields": [{}]},
        {"subresources": {"scale": {}}},
        {"subresources": {"scale": {"specReplicasPath": ".a", "statusReplicasPath": ".status.a"}}},
    ],
)
def test_unusable_versions_are_rejected(api, namespace, version):
    assert post(api, namespace, crd(namespace, {}, **version)).status == 422


def test_null_properties_and_a_column_that_is_not_a_date(api, namespace):
    column = {"name": "Since", "type": "date", "jsonPath": ".metadata.name"}
    api.create(crd(namespace, {"properties": None}, additionalPrinterColumns=[column]))
    assert api.request("GET", "/openapi/v3").status == 200
    table = api.request("GET", api.create(widget(namespace), namespace), None, TABLE).json()
    assert table["rows"][0]["cells"] == ["a", "<invalid>"]

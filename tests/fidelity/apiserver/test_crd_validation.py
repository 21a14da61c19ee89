"""A CRD that a real server does not install is rejected with the same errors."""

import struct

import pytest

from tests.fidelity.apiserver.custom import (
    ANYTHING,
    INTEGER,
    STATUS,
    STRING,
    array,
    error_fields,
    fields,
    mismatches,
    outcome,
    try_create,
)
from tests.support.extras import needs_cel
from tests.support.manifests import crd
from tests.support.serve import collection_of

pytestmark = pytest.mark.slow

A = fields(a=STRING)
EMBEDDED = {"x-kubernetes-embedded-resource": True}
INT_OR_STRING = {"x-kubernetes-int-or-string": True}

FIELDS = [
    *({}, {"type": "int"}, {"type": "null"}, {"type": "array"}, array({}), {"$ref": "#/a"}),
    *(STRING | {"id": "a"}, A | {"patternProperties": {"a": STRING}}),
    {"anyOf": [STRING, {"type": "null"}]},
    {"type": "array", "items": [STRING]},
    *(A | {"additionalProperties": value} for value in (False, True, STRING)),
    array(STRING) | {"uniqueItems": True},
    A | {"x-kubernetes-preserve-unknown-fields": False},
    {"x-kubernetes-preserve-unknown-fields": True},
    # Logical operators
    INT_OR_STRING | {"anyOf": [INTEGER, STRING]},
    INT_OR_STRING | {"anyOf": [STRING, INTEGER]},
    INT_OR_STRING | {"allOf": [{"anyOf": [INTEGER, STRING]}, {"pattern": "a"}]},
    INT_OR_STRING | {"x-kubernetes-preserve-unknown-fields": True},
    A | {"oneOf": [{"properties": {"a": {"default": "", "description": "a", "nullable": True}}}]},
    A | {"not": {"properties": {"b": {"minimum": 1}, "metadata": {}}}},
    A | {"allOf": [{"additionalProperties": True, "x-kubernetes-validations": [{"rule": "true"}]}]},
    # Lists and maps
    *(array(A, "map"), array(A, "map", "a"), array(A, "map", "b"), array(STRING, "map", "a")),
    array(A | {"required": ["a"]}, "map", "a", "a"),
    array(fields(a=STRING | {"default": "", "nullable": True}), "map", "a"),
    array(fields(a=A) | {"required": ["a"], "nullable": True}, "map", "a"),
    *(array(A, "set"), array(array(STRING, "set"), "set"), array(A, "bag"), array(A, None, "a")),
    STRING | {"x-kubernetes-list-type": "set", "x-kubernetes-map-type": "merge"},
    # Embedded resources
    *(EMBEDDED, STRING | EMBEDDED, ANYTHING | EMBEDDED, fields(kind=INTEGER) | EMBEDDED),
    ANYTHING | EMBEDDED | {"additionalProperties": True},
    # Defaults
    *(INTEGER | {"default": "x"}, INTEGER | {"default": 0, "minimum": 1}),
    *(A | {"default": {"b": 1}}, A | {"default": {}, "required": ["a"]}, A | {"default": {"a": 1}}),
    *(array(STRING | {"default": 1}), ANYTHING | EMBEDDED | {"default": {}}),
]

ROOTS = [
    *({"type": "string"}, {"type": None}, {"nullable": True}, {"additionalProperties": STRING}),
    *(fields(kind=INTEGER), fields(metadata=STRING), fields(kind=STRING | {"default": "Widget"})),
    fields(metadata=fields(name=STRING | {"maxLength": 3}, generateName=STRING)),
    fields(metadata=fields(labels=ANYTHING)),
    fields(metadata={"type": "object", "description": "a"}),
    A | {"anyOf": [{"properties": {"b": {"items": {}}, "a": {"items": {}}}}]},
]

COLUMN = {"name": "A", "type": "string", "jsonPath": ".a"}
VERSIONS = [
    *({"name": "V1"}, {"deprecationWarning": "a"}),
    *({"deprecated": True, "deprecationWarning": text} for text in ("", "a\nb", "a" * 257, "a")),
    *(
        {"additionalPrinterColumns": [COLUMN | {key: "int"}]}
        for key in ("type", "format", "jsonPath")
    ),
    *({"selectableFields": [{"jsonPath": path}] * 2} for path in (".a", ".b", "a", "['a']", ".o")),
    {"subresources": {"scale": {"specReplicasPath": "a", "statusReplicasPath": ".spec.a"}}},
]

NAMES = {"kind": "Widget", "plural": "widgets"}
SERVICE = {"service": {"namespace": "a", "name": "a"}}
SPECS = [
    *({"scope": "namespaced"}, {"scope": ""}, {"preserveUnknownFields": True}),
    *({"group": name} for name in ("nodot", "A.io", "a.k8s.io", "kubernetes.io", "a.x-k8s.io")),
    {"names": NAMES | {"singular": "A", "shortNames": ["1"], "categories": ["a.b"]}},
    *({"names": NAMES | names} for names in ({"listKind": "Widget"}, {"kind": "A_"}, {"kind": ""})),
    *({"conversion": {"strategy": name}} for name in ("Webhook", "Other")),
    *(
        {
            "conversion": {
                "strategy": name,
                "webhook": {"clientConfig": config, "conversionReviewVersions": [version]},
            }
        }
        for name, config, version in (
            ("Webhook", SERVICE, "v1"),
            ("Webhook", {}, "v2"),
            ("None", SERVICE, "v1"),
        )
    ),
]


def test_definitions(both, namespace):
    definitions = [crd(namespace, fields(f=schema)) for schema in FIELDS]
    definitions += [crd(namespace, schema) for schema in ROOTS]
    definitions += [crd(namespace, fields(a=STRING, o=A), **version) for version in VERSIONS]
    for spec in SPECS:
        definitions.append(definition := crd(namespace, A))
        definition["spec"] |= spec
        definition["metadata"]["name"] = f"widgets.{definition['spec']['group']}"
    for text in ("https://example.com/1", "unapproved, a test", "yes"):
        definitions.append(definition := crd(namespace, A))
        definition["spec"]["group"] = "a.k8s.io"
        annotations = {"api-approved.kubernetes.io": text}
        definition["metadata"] = {"name": "widgets.a.k8s.io", "annotations": annotations}
    statuses = set()

    def compare(definition):
        statuses.add(try_create(both, namespace, definition).status)

    assert not (found := mismatches(zip(definitions), compare)), found
    assert statuses == {201, 422}


def test_errors_whose_message_quotes_a_go_struct(both, namespace):
    v1 = crd(namespace, A)["spec"]["versions"][0]
    v2 = v1 | {"name": "v2", "storage": False}
    untyped = v2 | {"schema": {"openAPIV3Schema": fields(a={})}}
    for versions in (
        [],
        [v2],
        [v1, v1 | {"storage": False}],
        [v1, v2 | {"storage": True}],
        [v1, untyped],
        [v1, v2 | {"schema": None}],
    ):
        definition = crd(namespace, A)
        definition["spec"]["versions"] = versions
        assert try_create(both, namespace, definition, error_fields).status == 422
    definition = crd(namespace, A | {"anyOf": [{"required": ["a"]}]}, subresources=STATUS)
    assert try_create(both, namespace, definition, error_fields).status == 422


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, *parts):
    data = b"".join(parts)
    return varint(number << 3 | 2) + varint(len(data)) + data


def flag(number, value=1):
    return varint(number << 3) + varint(value)


@needs_cel
def test_a_crd_in_protobuf_reads_back_as_written(both):
    text, a_map = field(5, b"string"), field(5, b"object")
    limit = varint(9 << 3 | 1) + struct.pack("<d", 5)
    properties = {
        b"list": field(5, b"array") + field(24, field(1, text)) + field(42, b"set") + flag(17, 0),
        b"map": a_map + field(30, flag(1), field(2, text)),
        b"any": a_map + field(30, flag(1)),
        b"none": a_map + field(30, flag(1, 0)),
        b"open": a_map + flag(38) + flag(39, 0) + field(44, field(1, b"true"), field(2)),
        b"number": field(5, b"integer")
        + limit
        + field(8, field(1, b"0"))
        + field(20, field(1, b"0")),
    }
    schema = a_map + b"".join(field(29, field(1, k), field(2, v)) for k, v in properties.items())
    version = field(1, b"v1") + flag(2) + flag(3) + field(4, field(1, schema)) + field(5, field(1))
    names = field(3, field(1, b"ps"), field(4, b"P"))
    spec = field(1, b"x.io") + names + field(4, b"Cluster") + field(7, version)
    head = field(1, field(1, b"apiextensions.k8s.io/v1"), field(2, b"CustomResourceDefinition"))
    body = b"k8s\0" + head + field(2, field(1, field(1, b"ps.x.io")), field(2, spec))
    path = f"{collection_of(crd('a', {}), '')}?dryRun=All"
    headers = {"Content-Type": "application/vnd.kubernetes.protobuf"}
    assert both.compare("POST", path, body, headers, view=outcome).status == 201


def test_conversion_webhook_addresses(both, namespace):
    def compare(config, versions=("v1",)):
        definition = crd(namespace, {})
        webhook = {"clientConfig": config, "conversionReviewVersions": versions}
        definition["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
        try_create(both, namespace, definition)

    service = {"name": "a", "namespace": "b"}
    urls = ("https://a.example/b", "http://a.example", "https://", "https://u@a.example/?q#f")
    changes = ({}, {"name": "", "namespace": ""}, {"port": 0}, {"path": "a"}, {"path": "/a//B/"})
    cases = [({"url": url},) for url in urls] + [({"service": service | c},) for c in changes]
    cases.append(({"service": service}, ["v1", "v1"]))
    assert not (found := mismatches(cases, compare)), found


def test_ignored_and_unsupported_keywords(both, namespace):
    def compare(schema):
        try_create(both, namespace, crd(namespace, fields(f=schema)))

    keywords = ({"format": "int32"}, {"$schema": "a"}, {"additionalItems": False})
    assert not (found := mismatches([(STRING | one,) for one in keywords], compare)), found


def test_versions_that_share_a_schema_cannot_differ_in_selectable_fields(both, namespace):
    definition = crd(namespace, fields(a=STRING))
    versions = definition["spec"]["versions"]
    selectable = {"selectableFields": [{"jsonPath": ".a"}]}
    versions.append(versions[0] | {"name": "v2", "storage": False} | selectable)
    assert try_create(both, namespace, definition).status == 422

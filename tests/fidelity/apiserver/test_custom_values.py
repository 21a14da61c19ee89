"""Custom resources are validated, pruned and defaulted with the real server's results."""

import json

import pytest

from tests.fidelity.apiserver.custom import (
    ANYTHING,
    INTEGER,
    NUMBER,
    STATUS,
    STRING,
    array,
    fields,
    install,
    mismatches,
    outcome,
    try_create,
)
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of

pytestmark = pytest.mark.slow

UUID = "a987fbc9-4bed-{}078-{}f07-9141ba07c9f3"
FORMATS = {
    "bsonobjectid": ["507f1f77bcf86cd799439011", "507f"],
    "byte": ["YQ==", "YWJj", "YQ", "", "a-_b"],
    "cidr": ["10.0.0.1/8", "010.0.0.0/08", "::/0", "10.0.0.0", "10.0.0.0/33", "::/129"],
    "creditcard": ["4111 1111 1111 1111", "4111111111111112", "0000"],
    "date": ["2024-02-29", "2026-02-29", "0000-01-01", "2026-1-1", "2026-01-01T00:00:00Z"],
    "date-time": [
        *("2026-01-01T10:00:00Z", "2026-01-01t10:00:00.5+01:00", "2026-01-01 10:00:00"),
        *("2026-01-01T10:00:00", "2026-01-01T24:00:00Z", "2026-13-01T00:00:00Z", ""),
    ],
    "duration": ["1h30m", "0", "3 days", "1w", "5", "soon", "2 parsecs", "-1.5s", "P1D"],
    "email": ["a@b", "A B <a.b@c.de>", '"a b"@c', "a", "a b@c", "a@", "a..b@c", "é@é"],
    "hexcolor": ["#fff", "00ff00", "#ffff"],
    "hostname": ["a", "a-b", "ab-c", "my-host.example.com", "é.fr", "a.b", "a_b.com", "1.2.3.4"],
    "ipv4": ["1.2.3.4", "01.2.3.4", "::ffff:1.2.3.4", "1.2.3", "256.0.0.1", "::1"],
    "ipv6": ["::1", "::ffff:1.2.3.4", "1.2.3.4", "fe80::1%eth0", ":::"],
    "isbn": ["0321751043", "978-0321751041", "0321751044", "9780321751042"],
    "isbn10": ["0-8044-2957-X", "9780321751041"],
    "isbn13": ["9780321751041", "0321751043"],
    "mac": ["00:00:5e:00:53:01", "0000.5e00.5301", "00-00-5e-00-53-01", "00:00:5e:00:53"],
    "password": ["", "x"],
    "rgbcolor": ["rgb(0, 128,255)", "rgb(0,0,256)"],
    "ssn": ["123-45-6789", "123 45 6789", "123456789"],
    "uri": [
        "https://a/b?c",
        "/a",
        "mailto:a",
        "a/b",
        "",
        "http://a b",
        "http://a:b",
        "/%zz",
        "a.com",
    ],
    "uuid": [UUID.format(3, "c"), UUID.format(3, "c").replace("-", "").upper(), "a987fbc9"],
    "uuid3": [UUID.format(3, "c"), UUID.format(4, 8)],
    "uuid4": [UUID.format(4, 8), UUID.format(4, "c")],
    "uuid5": [UUID.format(5, "b"), UUID.format(4, 8)],
    "no-such-format": ["x"],
}

AB = fields(a=INTEGER, b=INTEGER)
NAMED = fields(name=STRING, port=INTEGER | {"default": 80}) | {"required": ["name"]}
EMBEDDED = {"x-kubernetes-embedded-resource": True}
POD = {"apiVersion": "v1", "kind": "Pod"}
QUANTITY = {"x-kubernetes-int-or-string": True, "anyOf": [INTEGER, STRING], "pattern": "^[0-9]+Gi$"}
A_OR_B = [{"required": ["a"]}, {"required": ["b"]}]
SMALL_A = {"properties": {"a": {"maximum": 1}}}

# A schema, and values for it.
KEYWORDS = [
    (STRING, ["a", 1, 1.5, True, [], {}, None]),
    (INTEGER, [1, 2.0, "1", True]),
    (INTEGER | {"format": "int64"}, ["1", 2**62]),
    (NUMBER, [1, 1.5, "1", False]),
    ({"type": "boolean"}, [True, 0, "true"]),
    (STRING | {"format": "date-time"}, [1, True, {}]),
    (STRING | {"minLength": 2, "maxLength": 3, "pattern": "^é"}, ["a", "ééé", "aaaa", "aa"]),
    (STRING | {"enum": ["a", "b"]}, ["a", "c", 1.5]),
    (INTEGER | {"enum": [1, 2]}, [1, 3, True]),
    (array(STRING | {"enum": ["a"], "nullable": True}), [["a"], [None]]),
    (INTEGER | {"minimum": 1, "maximum": 2_000_000, "multipleOf": 2}, [0, 3, 4, 3_000_000]),
    (INTEGER | {"minimum": 1, "exclusiveMinimum": True}, [1, 2]),
    (NUMBER | {"maximum": 1.5, "exclusiveMaximum": True}, [1.25, 1.5, 2]),
    (NUMBER | {"maximum": 2_000_000, "minimum": 0.00001}, [2_000_000.5, -0.5]),
    (NUMBER | {"multipleOf": 0.1}, [0.3, 0.35, 1.1, 1]),
    (QUANTITY, ["1Gi", "1GB", 1, 1.5, True]),
    (array(INTEGER) | {"minItems": 1, "maxItems": 2}, [[], [1], [1, "a", None], {}]),
    (array(STRING, "set"), [["a", "b"], ["a", "b", "a", "a", "b"]]),
    (
        array(AB | {"x-kubernetes-map-type": "atomic"}, "set"),
        [[{"a": 1, "b": 2}, {"b": 2, "a": 1}]],
    ),
    (array(NAMED, "map", "name"), [[{"name": "a"}, {"name": "a", "port": 1}], [{}, {}], [1, 2]]),
    (
        array(NAMED, "map", "port", "name"),
        [[{"name": "a"}, {"name": "a", "port": p}] for p in (1, 80)],
    ),
    (AB | {"minProperties": 1, "maxProperties": 1}, [{}, {"a": 1}, {"a": 1, "b": 1}, {"c": 1}]),
    (AB | {"oneOf": A_OR_B}, [{}, {"a": 1}, {"a": 1, "b": 1}]),
    (AB | {"anyOf": A_OR_B}, [{}, {"b": 1}]),
    (AB | {"anyOf": [A_OR_B[1], SMALL_A]}, [{"a": 2}]),
    (AB | {"allOf": A_OR_B}, [{}, {"a": 1}, {"a": 1, "b": 1}]),
    (AB | {"not": A_OR_B[0]}, [{}, {"a": 1}]),
    (STRING | {"anyOf": [{"format": "ipv4"}, {"format": "ipv6"}]}, ["::1", "x"]),
    ({"type": "object", "additionalProperties": INTEGER}, [{"a": "x", "b": None}]),
    ({"type": "object", "additionalProperties": array(STRING, "set")}, [{"a": ["x", "x"]}]),
    ({"type": "object", "additionalProperties": True}, [{"a": 1, "b": {"c": 1}, "d": None}]),
    ({"type": "object", "additionalProperties": False}, [{}, {"a": 1}]),
    ({"type": "object", "additionalProperties": INTEGER | {"default": 1}}, [{"a": None}]),
    (ANYTHING | {"properties": {"a": AB}}, [{"a": {"z": 1}, "z": {"y": None}}]),
    (array(AB) | {"x-kubernetes-preserve-unknown-fields": True}, [[{"z": 1}]]),
    (fields(a=NAMED | {"default": {"name": "n"}}), [{}, {"a": None}, {"a": {"port": None}}]),
    (fields(a=STRING | {"nullable": True, "default": "x"}), [{}, {"a": None}]),
    (
        ANYTHING | EMBEDDED,
        [
            *({"a": 1}, POD, {"apiVersion": "a/b/c", "kind": "a b"}, POD | {"kind": ""}),
            POD | {"metadata": {"name": "a/b", "labels": {"a": "-"}}},
            POD | {"metadata": {"name": "A", "colour": "red"}},
        ],
    ),
    (fields(spec=AB) | EMBEDDED, [POD | {"metadata": {"name": "a"}, "spec": {"z": 1}, "z": 1}]),
]


def compare_values(both, namespace, rows):
    install(both, crd(namespace, fields(**{f"f{i}": row[0] for i, row in enumerate(rows)})))
    cases = [
        (f"f{i}", schema, value) for i, (schema, values) in enumerate(rows) for value in values
    ]
    statuses = set()

    def compare(name, schema, value):
        statuses.add(try_create(both, namespace, widget(namespace, **{name: value})).status)

    assert not (found := mismatches(cases, compare)), found
    assert statuses == {201, 422}


def test_formats(both, namespace):
    compare_values(both, namespace, [(STRING | {"format": k}, v) for k, v in FORMATS.items()])


def test_keywords(both, namespace):
    compare_values(both, namespace, KEYWORDS)


def test_numbers_must_fit_their_format(simulated_server, namespace):
    """Kubernetes 1.36 checks this, and 1.34 does not."""
    simulated_server.create(crd(namespace, fields(f=INTEGER | {"format": "int32"})))
    path = collection_of(widget(namespace))
    response = simulated_server.request("POST", path, widget(namespace, f=2**31))
    assert "must be of type integer with format int32 in f" in response.json()["message"]
    assert simulated_server.request("POST", path, widget(namespace, f=2**31 - 1)).status == 201


def test_status_writes(both, namespace):
    status = fields(count=INTEGER | {"minimum": 0}, phase=STRING | {"default": "New"})
    install(both, crd(namespace, fields(spec=AB, status=status), subresources=STATUS))
    path = install(both, widget(namespace, spec={"a": 1}), namespace)
    for patch, code in (
        ({"status": {"other": "b"}}, 200),
        ({"status": {"count": -1}}, 422),
        ({"status": {"count": 1}, "spec": {"a": 2}, "metadata": {"labels": {"a": "b"}}}, 200),
        ({"status": None}, 200),
    ):
        assert both.compare("PATCH", f"{path}/status", patch, MERGE, view=outcome).status == code


def test_an_update_needs_a_resource_version(both, namespace):
    install(both, crd(namespace, ANYTHING, subresources=STATUS))
    path = install(both, widget(namespace), namespace)
    for url in (path, f"{path}/status"):
        assert both.compare("PUT", url, widget(namespace, a=1)).status == 422


def test_a_body_needs_its_type(both, namespace):
    install(both, crd(namespace, ANYTHING))
    good = widget(namespace)
    path = collection_of(good, namespace)
    for missing in (["kind"], ["apiVersion"], ["kind", "apiVersion"]):
        body = {key: value for key, value in good.items() if key not in missing}
        text = json.dumps(body, separators=(",", ":")).encode()
        assert both.compare("POST", path, text, view=outcome).status == 400
    assert both.compare("POST", path, good | {"apiVersion": "a.io/v1"}, view=outcome).status == 400


def test_unknown_fields_in_metadata(both, namespace):
    install(both, crd(namespace, fields(pod=ANYTHING | EMBEDDED)))
    obj = widget(namespace, z=1, a=1, pod=POD | {"metadata": {"b": 1}})
    obj["metadata"]["c"] = 1
    assert try_create(both, namespace, obj).status == 201
    path = f"{collection_of(obj, namespace)}?fieldValidation=Strict"
    assert both.compare("POST", path, obj, view=outcome).status == 400


def test_server_side_apply_rejects_undeclared_fields(both, namespace):
    pod = ANYTHING | EMBEDDED
    install(both, crd(namespace, fields(spec=AB, list=array(AB), free=ANYTHING, pod=pod)))
    path = f"{collection_of(widget(namespace), namespace)}/a?fieldManager=test&dryRun=All"
    headers = {"Content-Type": "application/apply-patch+yaml"}
    for content, status in (
        ({"spec": {"a": 1}, "free": {"z": 1}}, 201),
        ({"z": 1}, 500),
        ({"spec": {"z": 1}}, 500),
        ({"list": [{"z": 1}]}, 500),
        ({"metadata": {"name": "a", "z": 1}}, 500),
        ({"pod": POD | {"metadata": {"z": 1}}}, 500),
    ):
        obj = widget(namespace, **content)
        obj["metadata"]["namespace"] = namespace
        for option in ("", "&fieldValidation=Strict"):
            assert both.compare("PATCH", path + option, obj, headers, view=outcome).status == status


def test_the_metadata_of_an_embedded_resource_is_normalized(both, namespace):
    install(both, crd(namespace, fields(f=ANYTHING | {"x-kubernetes-embedded-resource": True})))
    for metadata in None, {"name": "", "labels": {}, "creationTimestamp": None}:
        embedded = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
        response = try_create(both, namespace, widget(namespace, f=embedded))
        assert response.json()["f"]["metadata"] == {}

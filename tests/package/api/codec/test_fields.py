"""The table of all fields: what a release knows, and what is said of the rest."""

from typing import Any

import pytest

from kcm_lite.api.codec.fieldcheck import DEFAULT_READING, Reading, check_fields
from kcm_lite.api.codec.fieldtable import (
    CRD_SCHEMA,
    field_types,
    fields_of,
    kinds,
    manifest_fields,
    type_of,
)
from kcm_lite.api.codec.serial import PARTIAL_TYPES
from kcm_lite.api.kinds.catalog import Release

COMPLETE = Reading(complete=True)


def manifest(version: str, kind: str, **rest: Any) -> dict[str, Any]:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "a"}, **rest}


def found(raw: dict[str, Any], reading: Reading = DEFAULT_READING) -> list[str]:
    return [str(error) for error in check_fields(raw, reading)]


SERVICE = manifest("v1", "Service", spec={"ports": [{"port": 80, "targetPort": "web"}]})


@pytest.mark.parametrize(
    ("raw", "problem"),
    [
        (SERVICE | {"spce": {}}, "spce: unknown field"),
        (
            manifest("v1", "Service", spec={"ports": [{"port": "80"}]}),
            "spec.ports[0].port: expected int, got str",
        ),
        (
            manifest("v1", "Service", spec={"selector": {"app": True}}),
            "spec.selector[app]: expected str, got bool",
        ),
        (
            manifest("v1", "Service", spec={"ports": {"port": 80}}),
            "spec.ports: expected list, got map",
        ),
        (manifest("v1", "Service", spec=[]), "spec: expected map, got list"),
        (manifest("v1", "Secret", data={"key": "plain text"}), "data[key]: illegal base64 data"),
        (manifest("v1", "Secret", data={"key": 1}), "data[key]: expected str, got int"),
        (
            manifest("autoscaling/v2", "HorizontalPodAutoscaler", spec={"maxReplicas": 2**31}),
            "spec.maxReplicas: expected a number between -2147483648 and 2147483647, "
            "got 2147483648",
        ),
        (
            manifest("v1", "PersistentVolumeClaim", spec={"resources": {"requests": {"x": "1GB"}}}),
            "spec.resources.requests[x]: ",
        ),
        (
            manifest("v1", "Service", spec={"ports": [{1: 2}]}),
            "spec.ports[0]: expected a string key",
        ),
    ],
)
def test_what_a_strict_reading_refuses(raw: dict[str, Any], problem: str) -> None:
    (text,) = found(raw)
    assert text.startswith(problem)


def test_every_problem_is_named_and_null_is_none() -> None:
    raw = manifest("v1", "Service", spec={"a": 1, "ports": [None, {"port": "x"}], "type": None})
    assert found(raw) == [
        "spec.a: unknown field",
        "spec.ports[1].port: expected int, got str",
    ]


def test_what_is_no_mistake() -> None:
    assert not found(SERVICE, COMPLETE)
    assert not found(manifest("example.org/v1", "Backup", spec={"any": 1}), COMPLETE)
    secret = manifest("v1", "Secret", data={"a": "aGVsbG8=\n"}, stringData={"b": "plain"})
    assert not found(secret, COMPLETE)


def test_a_lenient_reading_ignores_names_but_not_types() -> None:
    raw = manifest("v1", "Service", spec={"a": 1, "type": 5})
    assert found(raw, Reading(strict=False)) == ["spec.type: expected str, got int"]


@pytest.mark.parametrize(
    ("spec", "problems"),
    [
        (
            {"rules": [{"http": {"paths": [{"path": "/", "backend": {}}]}}]},
            ["Required value: pathType must be specified"],
        ),
        (
            {"rules": [{"http": {"paths": [{"pathType": "prefix", "backend": {}}]}}]},
            [
                'Unsupported value: "prefix": supported values: "Exact", '
                '"ImplementationSpecific", "Prefix"'
            ],
        ),
    ],
)
def test_what_is_missing_and_what_no_word_is(spec: dict[str, Any], problems: list[str]) -> None:
    raw = manifest("networking.k8s.io/v1", "Ingress", spec=spec)
    assert not found(raw)
    where = "spec.rules[0].http.paths[0].pathType"
    assert found(raw, COMPLETE) == [f"{where}: {problem}" for problem in problems]


@pytest.mark.parametrize(
    ("release", "problems"),
    [
        ((1, 25), ['in 1.25: Kubernetes added it in 1.28; use Cluster(release="1.28")']),
        ((1, 27), ['in 1.27: Kubernetes added it in 1.28; use Cluster(release="1.28")']),
        ((1, 28), []),
        ((1, 36), []),
        ((1, 20), []),  # not in the table: read as today
    ],
)
def test_a_release_knows_its_own_fields(release: Release, problems: list[str]) -> None:
    raw = manifest("batch/v1", "Job", spec={"backoffLimitPerIndex": 1})
    where = "spec.backoffLimitPerIndex"
    wanted = [f"{where}: unknown field {problem}" for problem in problems]
    assert found(raw, Reading(release)) == wanted


def test_a_release_has_forgotten_fields() -> None:
    raw = manifest("networking.k8s.io/v1", "NetworkPolicy", status={})
    assert found(raw) == ["status: unknown field in 1.36: Kubernetes last supported it in 1.27"]


def test_every_type_of_the_table_can_be_read() -> None:
    for (version, kind), (_, life) in kinds().items():
        raw = {"apiVersion": version, "kind": kind}
        check_fields(raw | {"metadata": {}, "spec": {}}, Reading(life.until, complete=True))


def test_types_that_are_modelled_in_part_name_only_fields_that_exist() -> None:
    for struct, name in PARTIAL_TYPES.items():
        modelled = {*struct.__struct_encode_fields__} - {"extra", "unknownFields"}
        assert modelled <= field_types(name).keys(), struct


def test_the_table_is_what_its_tool_writes() -> None:
    pytest.importorskip("kubernetes_validate")
    from tools.fields import OpenAPI

    # The rest of the table needs a Kubernetes checkout: python tools/fields.py --check CHECKOUT
    openapi = OpenAPI()
    for name, expected in openapi.types.items():
        fields = {(field.name, field.json_type): field for field in manifest_fields(name)}
        assert fields.keys() == expected.keys(), name
        for key, field in fields.items():
            assert field.required == (f"{name}.{field.name}" in openapi.required)
            # An inlined struct can be older than the type, so compare only the type's releases.
            minors = set().union(*expected.values())
            assert {m for m in minors if field.releases.has((1, m))} == expected[key], (name, key)


def test_field_names_can_contain_punctuation() -> None:
    fields = fields_of(CRD_SCHEMA)
    assert {"$ref", "x-kubernetes-list-type"} <= fields.keys()
    assert fields["type"].number == 5


def test_a_custom_group_is_not_mistaken_for_a_built_in_one() -> None:
    assert type_of("batch/v1", "Job") == "batch.v1.Job"
    assert type_of("batch.example.com/v1", "Job") == ""

"""The sandbox accepts the same request bodies as the HTTP connection and an API server."""

from collections import ChainMap, OrderedDict
from dataclasses import make_dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import Enum, IntEnum, StrEnum
from pathlib import PurePath
from uuid import UUID

import pytest

from kcm_lite.sim import Sandbox

CIRCULAR = []
CIRCULAR.append(CIRCULAR)
NOT_JSON = [
    b"hunter2",
    bytearray(b"hunter2"),
    datetime(2030, 1, 1, tzinfo=UTC),
    date(2030, 1, 1),
    timedelta(1),
    {"hunter2"},
    frozenset(),
    UUID(int=1),
    Decimal(1),
    PurePath("hunter2"),
    Enum("Color", {"RED": "hunter2"}).RED,
    make_dataclass("Login", ["password"])("hunter2"),
    ChainMap({"a": "hunter2"}),
]
REJECTED = [
    *((value, TypeError, f" has type {type(value).__name__}, ") for value in NOT_JSON),
    ([{"a": b"hunter2"}], TypeError, "[0].a has type bytes"),
    ({b"hunter2": ""}, TypeError, " has type bytes"),
    ("hunter2\udcff", ValueError, " is not valid Unicode"),
    (CIRCULAR, ValueError, "[0] is a circular reference"),
]
WRITES = [("POST", ""), ("PUT", "/a"), ("PATCH", "/a"), ("PATCH", "/a?fieldManager=a&force=true")]


def test_a_value_that_cannot_be_sent(on_server):
    async def story(connection, namespace):
        path = f"/api/v1/namespaces/{namespace}/secrets"
        for value, error, _ in REJECTED:
            for method, suffix in [*WRITES, ("DELETE", "/a")]:
                with pytest.raises(error):
                    await connection.request(method, path + suffix, {"data": {"pin": value}})

    on_server(story)


def test_values_that_json_converts_and_numbers_that_it_lacks(on_server):
    class Text(str):
        pass

    async def story(connection, namespace):
        await connection.request("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        path = f"/api/v1/namespaces/{namespace}/configmaps"
        data = OrderedDict({80: Text("a"), True: StrEnum("Mode", "b").b, None: "c", 1.5: "d"})
        data[IntEnum("Port", {"TLS": 443}).TLS] = "e"
        body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}
        created = await connection.request("POST", path, body | {"data": data})
        assert created["data"] == {"80": "a", "true": "b", "null": "c", "1.5": "d", "443": "e"}
        for number in ("nan", "-inf"):
            for method, suffix in WRITES[:3]:
                sent = body | {"unknown": float(number)}
                assert (await connection.request(method, path + suffix, sent))["code"] == 400

    on_server(story)


@pytest.mark.parametrize(("value", "error", "problem"), REJECTED, ids=range(len(REJECTED)))
def test_the_error_has_the_place_and_not_the_value(value, error, problem):
    path, body = "/api/v1/namespaces/default/secrets", {"data": {"pin": value}}
    with pytest.raises(error, match=f"cannot send POST {path}: ") as caught:
        Sandbox().call(lambda connection: connection.request("POST", path, body))
    assert f"data.pin{problem}" in str(caught.value)
    assert "hunter2" not in repr([caught.value, caught.value.__context__])


def test_apply_accepts_yaml_timestamps():
    sandbox, moment = Sandbox(), "2030-01-01T00:00:00.000000Z"
    lease = "apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: a}"
    sandbox.apply(f"{{{lease}, spec: {{renewTime: {moment}}}}}\n")
    assert sandbox.read("lease/a")["spec"]["renewTime"].startswith("2030-01-01T00:00:00")

"""Maps and lists of stored objects: nobody changes them, and everything else works."""

import copy
import json
import pickle
from collections.abc import Callable, Mapping
from typing import Any

import msgspec
import pytest
import yaml

from kcm_lite.api.apps import ControllerRevision, ReplicaSet, ReplicaSetSpec
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import ConfigMap, Container, Node, NodeStatus, Pod, PodSpec, PodTemplateSpec
from kcm_lite.api.meta import LabelSelector, Object, ObjectMeta, replace
from kcm_lite.api.objects.frozen import FrozenDict, FrozenList, frozen
from kcm_lite.api.services import EndpointAddress, Endpoints, EndpointSubset
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock


@pytest.fixture
def server() -> APIServer:
    return APIServer(VirtualClock())


def config_map(**data: str) -> ConfigMap:
    return ConfigMap(metadata=ObjectMeta(namespace="default", name="a"), data=data)


def pod_spec(**more: Any) -> PodSpec:
    return PodSpec(containers=(Container(name="c", image="i"),), **more)


DICT_CHANGES: dict[str, Callable[[Any], Any]] = {
    "set": lambda d: d.__setitem__("a", "2"),
    "delete": lambda d: d.__delitem__("a"),
    "|=": lambda d: d.__ior__({"a": "2"}),
    "clear": lambda d: d.clear(),
    "pop": lambda d: d.pop("a"),
    "popitem": lambda d: d.popitem(),
    "setdefault": lambda d: d.setdefault("b", "2"),
    "update": lambda d: d.update(a="2"),
}


@pytest.mark.parametrize("change", DICT_CHANGES.values(), ids=DICT_CHANGES)
def test_no_change_reaches_the_store(server: APIServer, change: Callable[[Any], Any]) -> None:
    server.create(config_map(a="1"))
    with pytest.raises(TypeError, match=r"ConfigMap\.data .* replace\(old, data=\{\*\*old\.data"):
        change(server.get(ConfigMap, "default", "a").data)
    assert server.get(ConfigMap, "default", "a").data == {"a": "1"}


def test_every_way_to_change_a_dict_or_a_list_is_refused() -> None:
    """What a later Python adds to dict or list shows up here."""
    frozen_map = frozen(config_map(a="1")).data
    frozen_list = frozen(ControllerRevision(data={"l": [3, 1]})).data["l"]
    for plain, held in (({"a": "1"}, frozen_map), ([3, 1], frozen_list)):
        changing = set()
        for name in dir(type(plain)):
            method = getattr(type(plain), name)
            if name.startswith("__") and name not in ("__ior__", "__iadd__", "__imul__"):
                continue
            for args in ((), ("a",), (0,), ("b", "2"), (0, 1), ([1],), ({"b": 1},), (2,)):
                trial = copy.copy(plain)
                try:
                    method(trial, *args)
                except TypeError, LookupError, ValueError:
                    continue
                if trial != plain:
                    changing.add(name)
        assert changing
        for name in changing:
            with pytest.raises(TypeError, match="cannot be changed in place"):
                getattr(held, name)()


def parts(value: Any) -> list[Any]:
    """Every map and list in a value, at any depth."""
    if isinstance(value, msgspec.Struct):
        return [p for name in value.__struct_fields__ for p in parts(getattr(value, name))]
    if isinstance(value, Mapping):
        return [value, *(p for item in value.values() for p in parts(item))]
    if isinstance(value, list | tuple):
        inner = [p for item in value for p in parts(item)]
        return [value, *inner] if isinstance(value, list) else inner
    return []


LABELS = {"app": "web"}
RAW: dict[str, Any] = {"deep": [{"er": ["x"]}]}
VOLUME: dict[str, Any] = {"name": "v", "emptyDir": {}}


def aliases(*names: str) -> dict[str, Any]:
    return {"hostAliases": [{"ip": "10.0.0.1", "hostnames": [*names]}]}


OBJECTS: list[Object] = [
    config_map(a="1"),
    config_map(),
    Pod(
        metadata=ObjectMeta(namespace="default", name="a", labels=LABELS, managed_fields=(RAW,)),
        spec=pod_spec(extra=aliases("x"), volumes=(VOLUME,), node_selector=LABELS),
    ),
    ReplicaSet(
        metadata=ObjectMeta(namespace="default", name="a", finalizers=["x/y"]),  # type: ignore[arg-type]
        spec=ReplicaSetSpec(
            selector=LabelSelector(match_labels=LABELS),
            template=PodTemplateSpec(metadata=ObjectMeta(labels=LABELS), spec=pod_spec()),
        ),
    ),
    Node(metadata=ObjectMeta(name="a"), status=NodeStatus(capacity={"cpu": "1"})),
    ControllerRevision(metadata=ObjectMeta(namespace="default", name="a"), data=RAW, revision=1),
]


@pytest.mark.parametrize("obj", OBJECTS, ids=lambda obj: f"{obj.KIND}")
def test_whatever_comes_in_is_frozen_at_any_depth(server: APIServer, obj: Object) -> None:
    namespace = obj.metadata.namespace
    seen: list[Object] = []
    server.subscribe(type(obj), lambda event: seen.append(event.object))
    stored = server.create(obj)
    where = type(obj), namespace, "a"
    labelled = replace(stored, metadata=replace(stored.metadata, labels={"b": "1"}))
    seen += [
        server.update(labelled),
        server.patch(*where, {"metadata": {"annotations": {"c": "1"}}}),
    ]
    for one in (stored, *seen, *server.list(type(obj)).items):
        kinds = {type(part) for part in parts(one)}
        assert kinds <= {FrozenDict, FrozenList}, kinds


def test_a_dict_that_a_program_keeps_is_not_the_one_in_the_store(server: APIServer) -> None:
    labels, extra = {"app": "web"}, aliases("x")
    inner = extra["hostAliases"][0]["hostnames"]
    spec = pod_spec(node_selector=labels, extra=extra)
    for name, app in (("a", "web"), ("b", "api")):
        labels["app"] = app
        inner[0] = app
        meta = ObjectMeta(namespace="default", name=name, labels=labels)
        server.create(Pod(metadata=meta, spec=spec))
    labels.clear()
    inner.clear()
    for name, app in (("a", "web"), ("b", "api")):
        pod = server.get(Pod, "default", name)
        assert pod.metadata.labels == pod.spec.node_selector == {"app": app}
        assert pod.spec.extra == aliases(app)


def test_what_is_frozen_is_shared() -> None:
    stored = frozen(OBJECTS[2])
    assert frozen(stored) is stored
    assert frozen(replace(stored, metadata=ObjectMeta())).spec is stored.spec  # type: ignore[attr-defined]


def test_pods_of_one_spec_share_it_in_the_store(server: APIServer) -> None:
    spec = pod_spec(node_selector={"a": "b"})
    metas = [ObjectMeta(namespace="default", name=name) for name in "ab"]
    one, two = [server.create(Pod(metadata=meta, spec=spec)) for meta in metas]
    assert one.spec is two.spec


def test_an_object_is_its_makers_until_it_is_stored(server: APIServer) -> None:
    mine: Any = config_map()
    mine.data["a"] = "1"
    assert server.create(mine).data == {"a": "1"}


def test_a_copy_can_be_changed(server: APIServer) -> None:
    stored = server.create(OBJECTS[5])
    copies: list[Any] = [copy.deepcopy(stored), pickle.loads(pickle.dumps(stored))]
    for copied in copies:
        copied.data["deep"][0]["er"].append("y")
        assert copied.data["deep"] == [{"er": ["x", "y"]}]
    assert stored.data == RAW  # type: ignore[attr-defined]
    data: Any = server.create(config_map(a="1")).data
    for changed in (dict(data), {**data}, data | {}, data.copy(), copy.copy(data)):
        changed["a"] = "2"
    assert data == {"a": "1"}


def test_in_all_other_ways_they_are_dicts_and_lists() -> None:
    held: Any = frozen(ControllerRevision(data=RAW)).data
    assert isinstance(held, dict) and isinstance(held, Mapping)
    assert held == RAW and held == RAW and repr(held) == repr(RAW)
    assert json.dumps(held) == json.dumps(RAW)
    assert msgspec.json.encode(held) == msgspec.json.encode(RAW)
    assert yaml.safe_dump(held) == yaml.dump(held) == yaml.safe_dump(RAW)


def test_the_wire_form_can_be_changed_and_read_again(server: APIServer) -> None:
    stored = server.create(OBJECTS[2])
    raw = encode(stored)
    assert decode(raw) == stored
    raw["metadata"]["labels"]["app"] = "other"
    assert stored.metadata.labels == LABELS


def test_parts_that_were_left_out_are_shared_and_frozen(server: APIServer) -> None:
    server.create(OBJECTS[2])
    with pytest.raises(TypeError, match=r"ObjectMeta\.labels"):
        Pod().metadata.labels["a"] = "b"  # type: ignore[index]
    assert Pod().metadata.labels == {}


def test_lists_in_endpoints_are_frozen():
    subset = EndpointSubset(addresses=[EndpointAddress(ip="10.0.0.1")])
    (stored,) = frozen(Endpoints(subsets=(subset,))).subsets
    with pytest.raises(TypeError, match="cannot be changed in place"):
        stored.addresses.clear()

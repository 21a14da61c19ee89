"""A kind that has both a CRD and a registered class behaves as it does on a real server."""

import json
from typing import ClassVar

import pytest

from kcm_lite import Cluster
from kcm_lite.api import (
    Condition,
    Invalid,
    NotFound,
    Object,
    ObjectMeta,
    Struct,
    register,
    replace,
    to_wire,
    unregister,
)
from kcm_lite.cli import main
from kcm_lite.sim.input.check import BadInput
from tests.support.manifests import crd, widget


class WidgetSpec(Struct, frozen=True, kw_only=True):
    replicas: int = 0
    draft: str = ""  # the CRD lacks it


class WidgetStatus(Struct, frozen=True, kw_only=True):
    replicas: int = 0
    conditions: tuple[Condition, ...] = ()


class Widget(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "typed.example.com/v1"

    spec: WidgetSpec = WidgetSpec()
    status: WidgetStatus = WidgetStatus()


def fields(required=(), **properties):
    return {"type": "object", "required": [*required], "properties": properties}


STRING = {"type": "string"}
SCHEMA = fields(
    spec=fields(replicas={"type": "integer", "default": 3, "maximum": 5}, color=STRING),
    status=fields(
        conditions={
            "type": "array",
            "items": fields(["message"], type=STRING, status=STRING, message=STRING),
        }
    ),
)
SCALE = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
CRD = crd("typed", SCHEMA, subresources={"status": {}, "scale": SCALE})


@pytest.fixture
def cluster():
    register(Widget, "widgets", has_status=True, has_scale=True)
    cluster = Cluster(controllers=[])
    cluster.apply([widget("typed", spec={"color": "red", "replicas": 0}), CRD])
    yield cluster
    unregister(Widget)


def spec(cluster):
    return to_wire(cluster.object("widget/a").spec)


def test_a_status_is_validated(cluster):
    def report(**more):
        status = WidgetStatus(conditions=(Condition(type="Ready", status="True", **more),))
        new = replace(cluster.object("widget/a"), status=status)
        return cluster.server.update(new, subresource="status")

    with pytest.raises(Invalid, match=r"status.conditions\[0\].message: Required value"):
        report()
    assert report(message="up").status.conditions[0].message == "up"


def test_fields_that_the_class_lacks_survive_every_write(cluster):
    cluster.patch("widget/a", {"spec": {"replicas": 1}})
    cluster.scale("widget/a", 2)
    current = cluster.object("widget/a")
    cluster.server.update(replace(current, spec=replace(current.spec, replicas=4, draft="pruned")))
    assert spec(cluster) == {"replicas": 4, "color": "red"}
    cluster.apply(widget("typed", spec={"color": "blue"}))
    assert spec(cluster) == {"replicas": 3, "color": "blue"}
    applied = widget("typed", spec={"color": "green"})
    cluster.server.patch(Widget, "default", "a", applied, patch_type="apply", field_manager="me")
    assert spec(cluster) == {"replicas": 3, "color": "green"}
    assert cluster.object("widget/a").metadata.generation == 6


def test_an_explicit_zero_stays_until_an_update_omits_it(cluster):
    cluster.patch("widget/a", {"metadata": {"labels": {"a": "b"}}})
    current = cluster.object("widget/a")
    assert (current.spec.replicas, current.metadata.generation) == (0, 1)
    assert cluster.server.update(current).spec.replicas == 3


def test_every_write_is_validated(cluster):
    generated = Widget(metadata=ObjectMeta(generate_name="a-"), spec=WidgetSpec(replicas=5))
    assert cluster.create(generated).metadata.name.startswith("a-")
    for write in (
        lambda: cluster.create(replace(generated, spec=WidgetSpec(replicas=6))),
        lambda: cluster.patch("widget/a", {"spec": {"replicas": 6}}),
        lambda: cluster.scale("widget/a", 6),
    ):
        with pytest.raises(Invalid, match="less than or equal to 5"):
            write()


@pytest.mark.parametrize("field", ["colour", "draft"])
def test_a_manifest_may_have_only_the_fields_of_the_crd(cluster, field):
    with pytest.raises(BadInput, match=f"spec.{field}: unknown field"):
        cluster.apply(json.dumps(widget("typed", spec={field: "a"})))


def test_the_crd_must_have_the_subresource(cluster):
    cluster.apply(crd("typed", SCHEMA))
    with pytest.raises(NotFound, match="lacks the status subresource"):
        cluster.server.update(cluster.object("widget/a"), subresource="status")


def test_the_schema_belongs_to_one_cluster(cluster):
    other = Cluster(controllers=[])
    assert other.apply(widget("typed", spec={"replicas": 6}))[0].spec.replicas == 6


@pytest.mark.parametrize(("replicas", "rejected"), [(5, False), (6, True)])
def test_simulate_applies_the_schema(cluster, tmp_path, capsys, replicas, rejected):
    documents = widget("typed", spec={"color": "red", "replicas": replicas}), CRD
    (path := tmp_path / "a.yaml").write_text("\n---\n".join(map(json.dumps, documents)))
    assert bool(main(["simulate", str(path)])) is rejected
    assert ("less than or equal to 5" in capsys.readouterr().err) is rejected


def test_controllers_accepts_a_star_and_exclusions():
    def running(names):
        return Cluster(controllers=names).controllers

    everything = running(None)
    assert running(["*", "job"]) == everything
    assert running(["*", "-job"]) == [name for name in everything if name != "job-controller"]
    with pytest.raises(BadInput, match=r"controllers\[1\]"):
        running(["*", "-jbo"])

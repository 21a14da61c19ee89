"""The released names of the table printers and merge keys still work."""

from datetime import UTC, datetime

from kcm_lite.api.serial import decode

from kcm_lite.apiserver import patch
from kcm_lite.serve import columns, jsonpath, storedcolumns
from kcm_lite.serve import tables as served_tables
from kcm_lite.sim.report import services, tables
from tests.support.manifests import bound_pod, manifest, workload

NOW = datetime(2026, 1, 1, 0, 5, tzinfo=UTC)


def row(obj):
    metadata = {"name": "a", "creationTimestamp": "2026-01-01T00:00:00Z"}
    return columns.Row(obj | {"metadata": metadata}, NOW)


def test_views_of_the_wire_format():
    view, deployment = columns.VIEWS["Deployment"], row(workload("Deployment", replicas=2))
    assert view.columns == "Ready, Up-to-date, Available, Age | Containers, Images, Selector"
    assert view.cells(deployment) == ("0/2", 0, 0, "5m", "app", "app:1", "app=deployment")
    assert (view.name(deployment), deployment.age, deployment.status) == ("a", "5m", {})
    assert columns.workload(deployment.spec) == ("app", "app:1", "app=deployment")
    assert columns.containers(deployment.spec["template"]) == ("app", "app:1")
    assert served_tables.POD.cells(row(bound_pod())) == ("<none>", "absent", "<none>", "<none>")
    runtime = row(manifest("node.k8s.io/v1", "RuntimeClass", handler="runc"))
    assert storedcolumns.STORED["RuntimeClass"].cells(runtime) == ("runc", "5m")
    assert storedcolumns.CREATED.cells(runtime) == ("2026-01-01T00:00:00Z",)


def test_views_of_objects():
    service = decode(manifest("v1", "Service", spec={"type": "ClusterIP", "ports": []}))
    headings, cells = tables.VIEWS["Service"]
    assert headings[:2] == ("NAME", "TYPE")
    assert cells(service, NOW) == ("a", *services.service_cells(service), "<unknown>")


def test_jsonpath():
    assert next(jsonpath.look({"a": [{}, {"b": 1}]}, ".a[*].b")) == 1


def test_merge_keys_by_field_name():
    assert None not in patch.MERGE_KEYS.values()
    assert patch.MERGE_KEYS["spec.ports"] == "port"
    assert patch.merge_key("containers.ports") == "containerPort"

"""A second ``kubectl apply``, and ``kubectl get``, give the same results as on a real server."""

import json
import os
import re
import subprocess

import pytest

from kcm_lite import Cluster
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Node
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client, Pair
from tests.fidelity.apiserver.conftest import prepared
from tests.fidelity.apiserver.samples import NAME, manifests
from tests.support.manifests import crd, manifest, widget
from tests.support.programs import require
from tests.support.serve import JSON_PATCH, STRATEGIC, collection_of

pytestmark = [
    pytest.mark.slow,
    # Some samples have CEL expressions, which Python 3.15 cannot check yet.
    pytest.mark.filterwarnings("ignore:(?s).*skipped the CEL expressions"),
]

TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
NEW_COLUMNS = {"ServiceAccount"}  # 1.36 no longer has the Secrets column


each_sample = pytest.mark.parametrize("obj", manifests(1), ids=lambda obj: obj["kind"])


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    home = tmp_path_factory.mktemp("home")

    def run(api, *args, objects=()):
        env = {**os.environ, "HOME": str(home), "KUBECONFIG": str(api.kubeconfig)}
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        command = [require("kubectl"), "-n", NAME, *args]
        return subprocess.check_output(command, input=text, env=env, text=True)

    return run


@pytest.fixture(scope="module")
def servers(control_plane, kubectl):
    with served(controllers="-*", nodes=0, disable="attacher") as ours:
        pair = Pair(prepared(Client(ours.kubeconfig), NAME), prepared(control_plane, NAME))
        for api in pair:
            for index in (0, 1):
                kubectl(api, "apply", "-f-", objects=manifests(index))
        # Only serve starts a kubelet for the node, so copy the status that it reports.
        node = f"/api/v1/nodes/{NAME}"
        status = pair.ours.wait_for(node, lambda r: '"Ready"' in r.text).json()["status"]
        pair.real.request("PATCH", f"{node}/status", {"status": status}, STRATEGIC)
        yield pair
    kubectl(control_plane, "delete", "--wait=false", "-f-", objects=manifests(1))


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(controllers=[], nodes=0, namespace=NAME)
    for index in (0, 1):
        cluster.apply(manifests(index))
    return cluster


def path_of(obj):
    return f"{collection_of(obj, NAME)}/{NAME}"


def specified(live, applied):
    """Drop the fields that a manifest does not mention, but keep every list item."""
    if isinstance(live, dict):
        return {key: specified(live.get(key), value) for key, value in applied.items()}
    if isinstance(live, list) and len(live) == len(applied):
        return list(map(specified, live, applied))
    return live


def without_times(text):
    return re.sub(r"\b(\d+[ms])+\b|\d{4}-[\d:T-]+Z", "TIME", text)


def table(response):
    body = json.loads(without_times(response.text))
    columns = [column | {"description": ""} for column in body["columnDefinitions"]]
    return columns, [row["cells"] for row in body["rows"] or ()]


@each_sample
def test_second_apply(servers, obj):
    for api in servers:
        assert specified(api.request("GET", path_of(obj)).json(), obj) == obj


@each_sample
def test_second_apply_to_a_cluster(cluster, obj):
    resource = cluster.server.kinds.find(obj["apiVersion"], obj["kind"])
    live = cluster.server.get(resource.type, NAME if resource.namespaced else "", NAME)
    assert specified(encode(live), obj) == obj


@each_sample
def test_a_json_patch_sees_the_empty_fields_that_a_client_sees(servers, obj):
    for api in servers:
        live = api.request("GET", path_of(obj)).json()
        parts = {key: value for key, value in live.items() if key != "metadata"}
        tests = [{"op": "test", "path": f"/{key}", "value": value} for key, value in parts.items()]
        response = api.request("PATCH", path_of(obj), tests, JSON_PATCH)
        assert response.status == 200
        if api is servers.ours:  # a real server writes a new version of a PersistentVolumeClaim
            assert response.json() == live


def test_a_patch_replaces_the_selector_of_a_disruption_budget(api, namespace):
    old, new = ({"selector": {"matchLabels": {key: "a"}}} for key in ("old", "new"))
    path = api.create(manifest("policy/v1", "PodDisruptionBudget", spec=old), namespace)
    assert api.request("PATCH", path, {"spec": new}, STRATEGIC).json()["spec"] == new


def test_the_columns_of_every_kind(servers):
    ours, real = {}, {}
    for entry in BUILT_IN.values():
        # A real server answers for ComponentStatus by probing other components.
        if entry.kind in {*NEW_COLUMNS, "ComponentStatus"}:
            continue
        path = collection_of(manifest(entry.api_version, entry.kind), NAME)
        responses = [api.request("GET", path, headers=TABLE) for api in servers]
        if responses[1].status == 200:
            ours[path], real[path] = (table(response)[0] for response in responses)
    assert len(real) > 50
    assert ours == real


@each_sample
def test_cells(servers, obj):
    ours, real = (table(api.request("GET", path_of(obj), headers=TABLE))[1] for api in servers)
    assert ours == ([[NAME, "TIME"]] if obj["kind"] in NEW_COLUMNS else real)


@pytest.mark.parametrize("wide", [False, True])
def test_a_cluster_prints_what_kubectl_prints(servers, cluster, kubectl, wide):
    status = servers.real.request("GET", f"/api/v1/nodes/{NAME}").json()["status"]
    cluster.server.patch(Node, "", NAME, {"status": status}, subresource="status")
    objects = [obj for obj in manifests(1) if obj["kind"] not in NEW_COLUMNS]
    output = kubectl(servers.real, "get", "-f-", *["-owide"] * wide, objects=objects)
    tables = re.sub(rf"\S+/{NAME}", NAME, output).split("\n\n")
    ours, real = {}, {}
    for obj, text in zip(objects, tables, strict=True):
        kind = obj["kind"]
        ours[kind] = without_times(str(cluster.get(kind, wide=wide))).split()
        real[kind] = without_times(text).split()
    assert ours == real


def test_the_printer_columns_of_a_crd(servers):
    items = [{"k": "a"}, {"k": "b", "v": 1}, {"k": "c", "v": 2}]
    spec = {"text": "a", "int": 3, "float": 2.5, "bool": False, "items": items, "a.b": "dot"}
    paths = [f".spec.{name}" for name in (*spec, r"a\.b", "items[*].v", "items[-1]", "items[7]")]
    paths += ['.spec.items[?(@.k=="c")].v', ".kind", ".metadata.labels"]
    columns = [
        {"name": f"{type}: {i}, b", "type": type, "jsonPath": path, "priority": i % 3}
        for i, path in enumerate([*paths, ".metadata.creationTimestamp"])
        for type in ("string", "integer", "number", "boolean", "date")
    ]
    schema = {"x-kubernetes-preserve-unknown-fields": True}
    definition = crd(NAME, schema, additionalPrinterColumns=columns)
    obj = widget(NAME, NAME, spec=spec)
    for api in servers:
        api.create(definition)
        api.create(obj, NAME)
    servers.compare("GET", path_of(obj), headers=TABLE, view=table)


@each_sample
def test_an_update_without_a_resource_version(servers, obj):
    def is_rejected(api):
        path = f"{collection_of(obj, NAME)}/{NAME}"
        current = api.request("GET", path).json()
        del current["metadata"]["resourceVersion"]
        return "must be specified" in api.request("PUT", f"{path}?dryRun=All", current).text

    assert is_rejected(servers.ours) == is_rejected(servers.real)

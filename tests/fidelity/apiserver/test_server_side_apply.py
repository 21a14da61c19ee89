"""Server-side apply is strict, and writes to subresources take ownership of fields."""

import pytest

from kcm_lite.api.apps import Deployment
from kcm_lite.api.errors import Conflict
from kcm_lite.api.request import Request
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import CONTAINER, autoscaler, crd, manifest, widget, workload
from tests.support.serve import JSON_PATCH, collection_of

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}
YAML = {"Content-Type": "application/yaml"}
MERGE = {"Content-Type": "application/merge-patch+json"}


def outcome(response):
    return response.status, response.json().get("message"), response.headers.get_all("Warning")


def owners(response):
    return {
        (entry["manager"], entry["operation"], entry.get("subresource")): entry["fieldsV1"]
        for entry in response.json()["metadata"]["managedFields"]
    }


def deployment(**container):
    found = workload("Deployment", replicas=1)
    found["spec"]["template"]["spec"]["containers"] = [CONTAINER | container]
    return found


def scale(replicas, **more):
    return manifest("autoscaling/v1", "Scale", spec={"replicas": replicas, **more})


def apply(both, namespace, body, query=""):
    name = body["metadata"]["name"]
    path = f"{collection_of(body, namespace)}/{name}?fieldManager=a{query}"
    body = body | {"metadata": body["metadata"] | {"namespace": namespace}}
    return both.compare("PATCH", path, body, APPLY, view=outcome)


@pytest.mark.parametrize("validation", ["Ignore", "Warn", "Strict"])
@pytest.mark.parametrize(
    "body",
    [
        deployment(env=[{"name": "A"}, {"name": "A"}]),
        deployment(ports=[{"containerPort": 1}, {"containerPort": 1, "protocol": "TCP"}]),
        deployment(imagePolicy="Always"),
        workload("StatefulSet", volumeClaimTemplates=[{"spec": {"size": 1}}]),
        manifest("v1", "Secret", datum={}),
        manifest("v1", "Secret", metadata={"name": "a", "finalizers": ["a/b", "a/b"]}),
    ],
)
def test_unknown_fields_and_duplicate_items_are_rejected(both, namespace, body, validation):
    assert apply(both, namespace, body, f"&fieldValidation={validation}").status == 500


def test_a_manifest_cannot_set_managed_fields(both, namespace):
    body = manifest("v1", "Secret", metadata={"name": "a", "managedFields": [{"manager": "b"}]})
    assert apply(both, namespace, body).status == 400


def test_a_custom_resource_cannot_repeat_a_key(both, namespace):
    tags = {"type": "array", "items": {"type": "string"}, "x-kubernetes-list-type": "set"}
    for server in both:
        server.create(crd(namespace, {"properties": {"tags": tags}}))
    assert apply(both, namespace, widget(namespace, tags=["a", "a"])).status == 500
    assert apply(both, namespace, widget(namespace, tags=["a", "b"])).status == 201


def test_every_error_is_listed(api, namespace):
    body = deployment(env=[{"name": "A"}] * 2, volumeMounts=[{"name": "a", "mountPath": "/a"}] * 2)
    path = f"{collection_of(body, namespace)}/a?fieldManager=a"
    message = api.request("PATCH", path, body, APPLY).json()["message"]
    assert "errors:\n" in message and message.count("duplicate entries") == 2


def test_scaling_takes_the_replica_count(both, namespace):
    path = f"{collection_of(deployment(), namespace)}/a"
    apply(both, namespace, deployment())
    both.compare("PATCH", f"{path}/scale?fieldManager=b", scale(2), MERGE, view=outcome)
    both.compare("GET", path, view=owners)
    assert apply(both, namespace, deployment()).status == 409
    assert apply(both, namespace, deployment(), "&force=true").status == 200
    both.compare("GET", path, view=owners)


def test_an_autoscaler_takes_the_replica_count():
    cluster = Cluster()
    request = Request(
        verb="patch",
        type=Deployment,
        namespace="default",
        name="a",
        body=deployment(),
        patch_type="apply",
        field_manager="helm",
    )
    cluster.server.handle(request)
    cluster.apply([autoscaler("a", minReplicas=2)])
    cluster.run_for(60)
    with pytest.raises(Conflict, match='"kube-controller-manager" with subresource "scale"'):
        cluster.server.handle(request)
    cluster.close()


def test_the_scale_subresource_can_be_applied(both, namespace):
    path = f"{collection_of(deployment(), namespace)}/a"
    apply(both, namespace, deployment())
    for query, body, code in [
        ("", scale(1), 200),
        ("", scale(2), 409),
        ("&force=true", scale(2), 200),
        ("", scale(3, size=1), 500),
    ]:
        url = f"{path}/scale?fieldManager=b{query}"
        assert both.compare("PATCH", url, body, APPLY, view=lambda r: r.status).status == code
        both.compare("GET", path, view=lambda r: (owners(r), r.json()["spec"]["replicas"]))


def test_the_spec_and_the_status_keep_their_owners(both, namespace):
    path = f"{collection_of(deployment(), namespace)}/a"
    status = manifest("apps/v1", "Deployment", status={"replicas": 3})
    apply(both, namespace, deployment())
    patch = {"status": {"replicas": 2}}
    both.compare("PATCH", f"{path}/status?fieldManager=b", patch, MERGE, view=owners)
    both.compare("PATCH", f"{path}?fieldManager=c", {"spec": {"paused": True}}, MERGE, view=owners)
    url = f"{path}/status?fieldManager=a"
    assert both.compare("PATCH", url, status, APPLY, view=outcome).status == 409
    both.compare("PATCH", f"{url}&force=true", status, APPLY, view=owners)
    apply(both, namespace, deployment(image="app:2"))
    both.compare("GET", path, view=owners)


@pytest.mark.parametrize(("validation", "code"), [("Ignore", 201), ("Warn", 201), ("Strict", 400)])
def test_repeated_json_keys(both, namespace, validation, code):
    path, query = f"/api/v1/namespaces/{namespace}/configmaps", f"?fieldValidation={validation}"
    body = b"""{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"},
                "x": 1, "data": {"a": "1", "a": "2"}}"""
    assert both.compare("POST", path + query, body, view=outcome).status == code
    both.compare("POST", path, manifest("v1", "ConfigMap", "b"))
    patch = b'{"data": {"a": "1", "a": "2"}}'
    both.compare("PATCH", f"{path}/b{query}", patch, MERGE, view=lambda r: outcome(r)[::2])


@pytest.mark.parametrize("validation", ["Ignore", "Warn", "Strict"])
@pytest.mark.parametrize(
    "body",
    [
        b"---\napiVersion: v1\nkind: Secret\nmetadata: {name: a}\ntype: a\ntype:\n  b\ntype: c\n",
        b'{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"},\n"type":"a","type":"c"}',
    ],
)
def test_repeated_yaml_keys(both, namespace, body, validation):
    path = f"/api/v1/namespaces/{namespace}/secrets"
    query = f"?fieldManager=a&dryRun=All&fieldValidation={validation}"
    for response in (
        both.compare("PATCH", f"{path}/a{query}", body, APPLY, view=outcome),
        both.compare("POST", path + query, body, YAML, view=outcome),
    ):
        assert response.status == 400 if validation == "Strict" else response.json()["type"] == "c"


@pytest.mark.parametrize(
    "body",
    [
        workload("Deployment", replicas="1"),
        workload("Deployment", paused="true"),
        deployment(env=[{"name": "A", "value": 1}]),
        deployment(args="a"),
        deployment(args=[True]),
        deployment(resources="a"),
        manifest("v1", "ConfigMap", data={"a": 1.5}),
        manifest("v1", "ConfigMap", metadata={"name": "a", "labels": {"a": True}}),
    ],
)
def test_values_of_the_wrong_type_are_rejected(both, namespace, body):
    assert apply(both, namespace, body).status == 500


def test_a_custom_resource_needs_values_of_the_right_type(both, namespace):
    for server in both:
        server.create(crd(namespace, {"properties": {"size": {"type": "integer"}}}))
    assert apply(both, namespace, widget(namespace, size="1")).status == 500


def test_a_json_patch_can_scale_up_from_zero(api, namespace):
    path = api.create(workload("Deployment", replicas=0), namespace)
    patch = [{"op": "add", "path": "/spec/replicas", "value": 1}]
    assert api.request("PATCH", f"{path}/scale", patch, JSON_PATCH).status == 200


def test_applied_addresses_of_managed_endpoints_are_checked(api, namespace):
    labels = {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}
    body = manifest("v1", "Endpoints", metadata={"name": "a", "labels": labels})
    path = api.create(body, namespace)
    body["subsets"] = [{"addresses": [{"ip": "x"}]}]
    headers = APPLY | {"User-Agent": "endpoint-controller"}
    assert api.request("PATCH", f"{path}?fieldManager=a", body, headers).status == 422


def test_an_entrys_time_is_that_of_its_own_managers_last_change(api, namespace):
    past = "2020-01-01T00:00:00Z"
    path = api.create(deployment(), namespace)

    def write_status(manager, **status):
        url = f"{path}/status?fieldManager={manager}"
        return api.request("PATCH", url, {"status": status}, MERGE).json()["metadata"]

    def recent(metadata):
        return {entry["manager"] for entry in metadata["managedFields"] if entry["time"] != past}

    entries = write_status("first", replicas=2, updatedReplicas=1)["managedFields"]
    backdated = [entry | {"time": past} for entry in entries]
    # A real server ignores a write that changes only the times.
    metadata = {"managedFields": backdated, "labels": {"new": "label"}}
    api.request("PATCH", f"{path}?fieldManager=labeler", {"metadata": metadata}, MERGE)

    assert "first" not in recent(write_status("first", updatedReplicas=1))
    assert recent(write_status("second", replicas=3)) & {"first", "second"} == {"second"}
    assert "first" in recent(write_status("first", updatedReplicas=2))

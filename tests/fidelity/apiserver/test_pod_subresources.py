"""Resizing, ephemeral containers and logs agree with a real API server."""

import pytest

from tests.fidelity.apiserver.client import comparable
from tests.support.manifests import CONTAINER, bound_pod, manifest
from tests.support.serve import APPLY, MERGE, STRATEGIC

pytestmark = pytest.mark.slow

RESOURCES = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"memory": "2Gi"}}
DEBUG = {"name": "debug", "image": "busybox"}


def create(both, obj, namespace):
    both.real.create(obj, namespace)
    return both.ours.create(obj, namespace)


@pytest.fixture
def pod(both, namespace):
    spec = {
        "containers": [CONTAINER | {"resources": RESOURCES}],
        "initContainers": [{"name": "side", "image": "a", "restartPolicy": "Always"}],
        "volumes": [{"name": "v", "emptyDir": {}}],
    }
    return create(both, bound_pod(**spec), namespace)


def resources(**fields):
    return {"containers": [{"name": "app", "resources": fields}]}


def test_resize(both, pod):
    assert both.compare("GET", f"{pod}/resize").status == 200
    policy = [{"resourceName": "cpu", "restartPolicy": "RestartContainer"}]
    for spec, status in [
        (resources(requests={"cpu": "2"}), 200),
        ({"initContainers": [{"name": "side", "resources": {"requests": {"cpu": "1"}}}]}, 200),
        ({"containers": [{"name": "app", "image": "ignored"}]}, 200),
        ({"containers": [{"name": "app", "resizePolicy": policy}]}, 422),
        ({"activeDeadlineSeconds": 5}, 200),
        (resources(requests={"memory": "3Gi"}), 422),
        (resources(requests={"cpu": None}), 422),
        (resources(limits=None), 422),
        (resources(requests={"ephemeral-storage": "1Gi"}), 422),
        ({"containers": [DEBUG]}, 422),
    ]:
        patch = {"metadata": {"labels": {"ignored": "a"}}, "spec": spec}
        assert both.compare("PATCH", f"{pod}/resize", patch, STRATEGIC).status == status, spec


def test_resize_keeps_the_qos_class(both, namespace):
    pod = create(both, bound_pod(), namespace)
    patch = {"spec": resources(requests={"cpu": "1"})}
    assert "QOS Class" in both.compare("PATCH", f"{pod}/resize", patch, STRATEGIC).text


def test_a_running_pod_is_resized_only_if_its_kubelet_reports_resources(both, pod):
    running = CONTAINER | {"imageID": "", "ready": True, "state": {"running": {}}}
    for reported, status in (({}, 422), ({"resources": RESOURCES}, 200)):
        update = {"status": {"containerStatuses": [running | reported]}}
        for client in both:
            assert client.request("PATCH", f"{pod}/status", update, MERGE).status == 200
        patch = {"spec": resources(requests={"cpu": "2"})}
        assert both.compare("PATCH", f"{pod}/resize", patch, STRATEGIC).status == status


def test_resize_is_subject_to_limit_ranges_and_quotas(both, namespace):
    pod = create(both, bound_pod(containers=[CONTAINER | {"resources": RESOURCES}]), namespace)
    limits = {"limits": [{"type": "Pod", "min": {"cpu": "500m"}}]}
    quota = {"hard": {"requests.cpu": "3"}, "used": {"requests.cpu": "1"}}
    for client in both:
        client.create(manifest("v1", "LimitRange", spec=limits), namespace)
        path = client.create(
            manifest("v1", "ResourceQuota", spec={"hard": quota["hard"]}), namespace
        )
        client.request("PATCH", f"{path}/status", {"status": quota}, MERGE)
    for cpu, status in (("100m", 403), ("4", 403), ("3", 200)):
        patch = {"spec": resources(requests={"cpu": cpu})}
        assert both.compare("PATCH", f"{pod}/resize", patch, STRATEGIC).status == status


def test_ephemeral_containers(both, pod):
    def add(container, **options):
        patch = {"spec": {"ephemeralContainers": [container], "activeDeadlineSeconds": 5}}
        path = f"{pod}/ephemeralcontainers"
        return both.compare("PATCH", path, patch, STRATEGIC, **options).status

    for wrong in (
        {"name": "app"},
        {"image": ""},
        {"targetContainerName": "absent"},
        {"ports": [{"containerPort": 80}]},
        {"volumeMounts": [{"name": "absent", "mountPath": "/a"}]},
        {"volumeMounts": [{"name": "v", "mountPath": "/a", "subPath": "a"}]},
    ):
        assert add(DEBUG | wrong) == 422, wrong
    assert add(DEBUG | {"targetContainerName": "app", "stdin": True}) == 200
    assert add(DEBUG | {"name": "second"}) == 200
    assert add({"name": "debug", "$patch": "delete"}) == 422
    # Upstream's message ends with a diff of its internal types.
    changed = DEBUG | {"image": "other"}
    assert add(changed, view=lambda r: r.json()["message"].partition("\n")[0]) == 422
    assert both.compare("PATCH", pod, {"metadata": {"labels": {"a": "b"}}}, MERGE).status == 200
    for client in both:
        current = client.request("GET", f"{pod}/ephemeralcontainers").json()
        assert client.request("PUT", f"{pod}/ephemeralcontainers", current).json() == current


def test_the_writer_of_a_subresource_owns_its_fields(both, pod):
    def owners(response):
        entries = response.json()["metadata"]["managedFields"]
        mine = [(e["subresource"], e["fieldsV1"]) for e in entries if e["manager"] == "mine"]
        return comparable(response), mine

    path, spec = f"{pod}/resize?fieldManager=mine", resources(requests={"cpu": "2"})
    both.compare("PATCH", path, {"spec": spec}, STRATEGIC, view=owners)
    applied = manifest("v1", "Pod", spec=resources(requests={"cpu": "3"}))
    assert both.compare("PATCH", f"{path}&force=true", applied, APPLY, view=owners).status == 200


def test_an_unscheduled_pod_has_an_empty_log(both, namespace):
    pod = create(both, bound_pod(nodeName=""), namespace)
    assert both.compare("GET", f"{pod}/log", view=lambda r: (r.status, r.text)).status == 204

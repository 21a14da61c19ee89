"""``serve --envtest`` behaves like an API server that no controller or kubelet writes to."""

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client, Pair
from tests.support.manifests import manifest
from tests.support.serve import MERGE

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def envtest():
    with served(envtest=True) as cluster:
        yield Client(cluster.kubeconfig)


def test_a_new_node_is_tainted_and_has_no_conditions(envtest, control_plane, namespace):
    both = Pair(envtest, control_plane)
    path, _ = (client.create(manifest("v1", "Node", namespace)) for client in both)
    node = both.compare("GET", path, view=lambda r: (r.json()["spec"], r.json()["status"])).json()
    assert node["spec"]["taints"] and "conditions" not in node["status"]
    both.compare("DELETE", path, view=lambda response: response.status)


def test_it_starts_empty_and_pods_need_no_service_account(envtest):
    for path in ("/api/v1/serviceaccounts", "/apis/storage.k8s.io/v1/storageclasses"):
        assert envtest.request("GET", path).json()["items"] == []
    spec = {"serviceAccountName": "absent", "containers": [{"name": "a", "image": "a"}]}
    path = envtest.create(manifest("v1", "Pod", spec=spec))
    pod = envtest.request("GET", path).json()
    assert "volumes" not in pod["spec"] and pod["status"].keys() == {"phase", "qosClass"}
    envtest.request("PATCH", f"{path}/status", {"status": {"phase": "Running"}}, MERGE)
    assert envtest.request("GET", path).json()["status"]["phase"] == "Running"


def test_metrics_count_the_stored_objects(api):
    api.wait_for("/metrics", lambda r: 'apiserver_storage_objects{resource="namespaces"}' in r.text)

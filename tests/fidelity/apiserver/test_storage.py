"""The defaults, validation and admission of storage objects match a real API server."""

import pytest

from tests.fidelity.controllers.cluster import stable
from tests.support.manifests import manifest
from tests.support.storage import claim, in_zone, storage_class, volume

pytestmark = pytest.mark.slow

VOLUMES, STORAGE = "/api/v1/persistentvolumes", "/apis/storage.k8s.io/v1"
CLASSES = f"{STORAGE}/storageclasses"
APPLY = {"Content-Type": "application/apply-patch+yaml"}
MERGE = {"Content-Type": "application/merge-patch+json"}


def outcome(response):
    """Return the object, or the invalid fields and why."""
    body = response.json()
    if response.status == 422:
        return {(cause["field"], cause["reason"]) for cause in body["details"]["causes"]}
    return response.status, body.get("message") or stable(body)


def invalid_fields(response):
    return [cause["field"] for cause in response.json().get("details", {}).get("causes", ())]


@pytest.fixture
def create(both):
    """Create cluster-scoped objects on both servers for one test."""
    paths = []

    def create(made):
        paths.extend(client.create(made) for client in both)
        return paths[-1]

    yield create
    for client, path in zip([*both] * len(paths), paths, strict=False):
        client.request("PATCH", path, {"metadata": {"finalizers": None}}, MERGE)
        client.request("DELETE", path)


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"csi": None, "hostPath": {"path": "/a"}},
        {"size": "1024Mi"},
        {"size": "0"},
        {"capacity": {"cpu": "1"}},
        {"modes": ["ReadWriteOnce", "ReadWriteOncePod"]},
        {"persistentVolumeReclaimPolicy": "Keep"},
        {"nodeAffinity": {}},
        {"nodeAffinity": {"required": {"nodeSelectorTerms": []}}},
        {"nodeAffinity": in_zone("a")},
        {"csi": None, "local": {"path": "/a"}},
        {"csi": {"driver": "a"}},
    ],
    ids=str,
)
def test_a_new_volume(both, fields):
    made = volume(**fields) | {"status": {"phase": "Bound"}}
    both.compare("POST", f"{VOLUMES}?dryRun=All", made, view=outcome)


@pytest.mark.parametrize(
    "spec",
    [
        {"capacity": {"storage": "2Gi"}},
        {"csi": {"volumeHandle": "other"}},
        {"csi": {"controllerExpandSecretRef": {"name": "a", "namespace": "b"}}},
        {"volumeMode": "Block"},
        {"nodeAffinity": in_zone("b")},
    ],
    ids=str,
)
def test_a_changed_volume(both, create, spec):
    path = create(volume(nodeAffinity=in_zone("a")))
    both.compare("PATCH", path, {"spec": spec}, MERGE, view=outcome)


@pytest.mark.parametrize(
    "change",
    [
        {"allowVolumeExpansion": True},
        {"parameters": {"type": "ssd"}},
        {"provisioner": "other", "reclaimPolicy": "Retain"},
        {"volumeBindingMode": "WaitForFirstConsumer"},
    ],
    ids=str,
)
def test_a_changed_class(both, create, change):
    path = create(storage_class())
    # Only the fields are compared, because v1.34 calls them Forbidden and v1.36 calls them Invalid.
    both.compare("PATCH", path, change, MERGE, view=invalid_fields)


def test_the_defaults_of_a_driver(both):
    driver = manifest("storage.k8s.io/v1", "CSIDriver", "disk.example.com", spec={})
    both.compare(
        "POST", f"{STORAGE}/csidrivers?dryRun=All", driver, view=lambda r: r.json()["spec"]
    )


def test_the_default_class_and_expansion_of_a_claim(api, namespace):
    claims = f"/api/v1/namespaces/{namespace}/persistentvolumeclaims"
    larger = {"spec": {"resources": {"requests": {"storage": "2Gi"}}}}

    def class_for(**spec):
        made = claim(meta={"namespace": namespace}, **spec)
        return (
            api.request("POST", f"{claims}?dryRun=All", made).json()["spec"].get("storageClassName")
        )

    # The name sorts first, in case the server's own default class is from the same second.
    path = api.create(storage_class("a", "kubernetes.io/no-provisioner", default=True))
    try:
        api.wait_for(path, lambda _: class_for() == "a")  # admission reads a cache
        assert class_for(storageClassName="") == ""
        data, made = f"{claims}/data", claim(meta={"namespace": namespace}, volumeName="absent")
        for _ in range(2):  # the second apply must not remove what admission added
            applied = api.request("PATCH", f"{data}?fieldManager=test", made, APPLY).json()
            assert applied["spec"]["storageClassName"] == "a" and applied["metadata"]["finalizers"]
        api.request("PATCH", f"{data}/status", {"status": {"phase": "Bound"}}, MERGE)
        assert "must support resize" in api.request("PATCH", data, larger, MERGE).text
        api.request("PATCH", path, {"allowVolumeExpansion": True}, MERGE)
        api.wait_for(data, lambda _: api.request("PATCH", data, larger, MERGE).status == 200)
    finally:
        api.request("DELETE", path)

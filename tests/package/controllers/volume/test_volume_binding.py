"""Which volume a PVC gets in a whole cluster. `test_volumes.py` runs the controllers alone."""

import pytest

from kcm_lite import Cluster
from kcm_lite.trace import ApiWrite
from tests.support.library import cluster_after
from tests.support.manifests import manifest
from tests.support.storage import claim, storage_class, volume

STORAGE = [storage_class("standard", default=True), volume("classless")]


@pytest.mark.parametrize(("spec", "binds"), [({}, False), ({"storageClassName": ""}, True)])
def test_only_an_empty_class_avoids_the_default(spec, binds):
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.apply(claim("web", **spec))
        cluster.run_for(20)
        assert (cluster.object("pvc/web").spec.volume_name == "classless") == binds


def test_a_binding_also_writes_both_statuses():
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.run_until(10)
        cluster.apply(claim("web", storageClassName=""))
        cluster.run_for(5)
        writes = cluster.trace.of(ApiWrite, agent="persistent-volume-binder", code=200)
        assert [(w.resource, w.subresource) for w in writes if w.t >= 10] == [
            ("persistentvolumes", ""),
            ("persistentvolumes", "status"),
            ("persistentvolumeclaims", ""),
            ("persistentvolumeclaims", "status"),
        ]


def test_a_volume_without_the_uid_stays_reserved_for_the_name():
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.apply(claim("web", storageClassName=""))
        cluster.run_for(20)
        cluster.delete("pvc/web")
        cluster.run_for(20)
        cluster.patch("pv/classless", {"spec": {"claimRef": {"uid": None}}})
        for name, phase in [("other", "Pending"), ("web", "Bound")]:
            cluster.apply(claim(name, storageClassName=""))
            cluster.run_for(20)
            assert cluster.object(f"pvc/{name}").status.phase == phase


@pytest.mark.parametrize("name", ["", "standard"])
def test_only_a_claim_with_a_class_gets_a_provisioner(name):
    with Cluster() as cluster:
        cluster.apply([*STORAGE, claim("web", modes=["ReadWriteMany"], storageClassName=name)])
        cluster.run_for(5)
        annotations = cluster.object("pvc/web").metadata.annotations
        assert ("volume.kubernetes.io/storage-provisioner" in annotations) == bool(name)


@pytest.mark.parametrize(("modes", "chosen"), [([], "reserved"), (["ReadOnlyMany"], "classless")])
def test_a_reservation_outranks_class_and_size_but_not_access_modes(modes, chosen):
    reference = {"namespace": "default", "name": "web"}
    reserved = volume(
        "reserved", "2Gi", ["ReadWriteOnce", *modes], claimRef=reference, storageClassName="other"
    )
    with Cluster() as cluster:
        cluster.apply([*STORAGE, reserved])
        cluster.run_for(5)
        cluster.apply(claim("web", storageClassName=""))
        cluster.run_for(5)
        assert cluster.object("pvc/web").spec.volume_name == chosen


@pytest.mark.parametrize(
    ("provisioner", "phase"),
    [("example.com/disk", "Bound"), ("kubernetes.io/no-provisioner", "Pending")],
)
def test_the_driver_replaces_only_external_provisioners(provisioner, phase):
    storage = manifest("storage.k8s.io/v1", "StorageClass", "web", provisioner=provisioner)
    spec = {
        "storageClassName": "web",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    cluster = cluster_after([storage, manifest("v1", "PersistentVolumeClaim", "web", spec=spec)], 5)
    assert cluster.read("pvc/web")["status"]["phase"] == phase

"""A served cluster assumes no storage, and its simulated components can be turned off."""

from kcm_lite.api.objects.storage import VOLUME_ATTACHMENT
from kcm_lite.serve.command import begin
from kcm_lite.sim.scenario.parse import Scenario
from tests.support.manifests import manifest
from tests.support.storage import claim
from tests.support.volumes import node_of, user, why_pending


def test_a_served_cluster_assumes_no_claim_and_has_a_default_class():
    cluster = begin(Scenario("default"))
    cluster.apply(user())
    cluster.run_for(5)
    assert why_pending(cluster) == 'persistentvolumeclaim "data" not found'
    cluster.apply(claim())
    cluster.run_for(5)
    bound = cluster.object("pvc/data")
    assert node_of(cluster) and (bound.spec.storage_class_name, bound.status.phase) == (
        "standard",
        "Bound",
    )


def test_without_the_provisioner_there_is_no_default_class():
    cluster = begin(Scenario("default"), disabled=["provisioner"])
    cluster.apply([claim(), user()])
    cluster.run_for(5)
    assert why_pending(cluster) == "pod has unbound immediate PersistentVolumeClaims"


def test_without_the_attacher_a_pod_waits_for_a_client_to_attach():
    cluster = begin(Scenario("default"), disabled=["attacher"])
    cluster.apply([claim(), user()])
    cluster.run_for(10)
    assert not node_of(cluster)
    (attachment,) = cluster.objects(VOLUME_ATTACHMENT)
    patch = {"status": {"attached": True}}
    cluster.server.patch(
        VOLUME_ATTACHMENT, "", attachment.metadata.name, patch, subresource="status"
    )
    cluster.run_for(5)
    assert node_of(cluster)


def test_a_volume_is_attached_only_when_it_exists():
    cluster = begin(Scenario("default"))
    spec = {"attacher": "a.io", "nodeName": "node-1", "source": {"persistentVolumeName": "disk"}}
    cluster.apply(manifest("storage.k8s.io/v1", "VolumeAttachment", spec=spec))
    cluster.run_for(5)
    assert not cluster.object("volumeattachment/a").status
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}}
    spec["csi"] = {"driver": "a.io", "volumeHandle": "disk"}
    cluster.apply(manifest("v1", "PersistentVolume", "disk", spec=spec))
    cluster.run_for(5)
    assert cluster.object("volumeattachment/a").status == {"attached": True}


def test_without_the_scheduler_pods_are_left_alone():
    cluster = begin(Scenario("default"), disabled=["scheduler"])
    cluster.apply(user(volumes=[], containers=[{"name": "c", "image": "a"}]))
    cluster.run_for(30)
    pod = cluster.object("pod/new")
    assert not pod.spec.node_name and not pod.status.conditions


def test_leases_are_renewed_for_another_node_lifecycle_controller():
    cluster = begin(Scenario("default", nodes=2), ())
    cluster.run_for(15)
    cluster.kubelets.fall_silent("node-2")
    cluster.run_for(20)
    leases = (cluster.object(f"lease/node-{n}", namespace="kube-node-lease") for n in (1, 2))
    assert [(cluster.clock.now() - lease.spec.renew_time).seconds for lease in leases] == [5, 25]

"""A pod starts once its volumes are attached, and its node reports them as in use."""

import pytest

from kcm_lite.api.core import Event, Node
from kcm_lite.api.objects.storage import volumes_attached, volumes_in_use
from tests.support.manifests import manifest
from tests.support.placement import ZONE
from tests.support.storage import DRIVER, claim, volume
from tests.support.volumes import node_of, only, user, zoned

NAME = f"kubernetes.io/csi/{DRIVER}^pv"


def two_users(*objects):
    cluster = zoned(*objects, user("old", nodeName="node-1"))
    cluster.run_for(5)
    cluster.apply(user(nodeName="node-2"))
    cluster.run_for(10)
    assert node_of(cluster, "old")
    return cluster


def test_a_disk_moves_when_its_pod_has_stopped():
    cluster = two_users(volume(), claim())
    (status,) = cluster.object("pod/new").status.container_statuses
    assert status.state.waiting == {"reason": "ContainerCreating"}
    first = cluster.object("node/node-1")
    assert volumes_in_use(first) == volumes_attached(first) == (NAME,)
    cluster.delete("pod/old")
    cluster.run_for(10)
    first = cluster.object("node/node-1")
    assert node_of(cluster) and volumes_in_use(first) == volumes_attached(first) == ()


@pytest.mark.slow
@pytest.mark.parametrize(
    "objects",
    [
        [volume(modes=["ReadWriteMany"]), claim(modes=["ReadWriteMany"])],
        [volume(csi=None, nfs={"server": "nas", "path": "/"}), claim()],
        [
            manifest("storage.k8s.io/v1", "CSIDriver", DRIVER, spec={"attachRequired": False}),
            volume(),
            claim(),
        ],
    ],
)
def test_volumes_that_two_nodes_can_use(objects):
    assert node_of(two_users(*objects))


def test_a_volume_that_no_container_mounts_is_not_awaited():
    cluster = two_users(volume(), claim())
    cluster.apply(user("idle", nodeName="node-3", containers=[{"name": "c", "image": "a"}]))
    cluster.run_for(3)
    assert node_of(cluster, "idle") and not volumes_in_use(cluster.object("node/node-3"))


def test_a_failed_node_keeps_its_volumes_in_use_until_it_returns():
    cluster = two_users(volume(), claim())
    cluster.kubelets.fall_silent("node-1")
    cluster.delete("pod/old", grace_period_seconds=0)
    cluster.run_for(120)
    assert volumes_in_use(cluster.object("node/node-1")) == (NAME,) and not node_of(cluster)
    cluster.kubelets.resume("node-1")
    cluster.run_for(10)
    assert node_of(cluster)


@pytest.mark.parametrize(
    ("objects", "message"),
    [
        (
            [volume(size="1Mi", storageClassName="x"), claim(storageClassName="x")],
            "PVC is not bound",
        ),
        ([volume(nodeAffinity=only(ZONE, "b")), claim()], "no matching NodeSelectorTerms"),
    ],
)
def test_the_kubelet_checks_a_pod_that_bypasses_the_scheduler(objects, message):
    cluster = zoned(*objects, user(nodeName="node-1"))
    cluster.run_for(5)
    (event,) = (e for e in cluster.objects(Event) if e.reason == "FailedMount")
    assert event.message.endswith(message) and not node_of(cluster)


def test_a_cluster_without_volumes_does_not_touch_its_nodes():
    cluster = zoned(claim(), user())
    before = cluster.objects(Node)
    cluster.run_for(5)
    assert node_of(cluster) and cluster.objects(Node) == before

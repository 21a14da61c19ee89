"""The summary says why volumes hold a pod back, and what to do."""

import json

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.objects.storage import BIND_COMPLETED
from kcm_lite.cli.report import report
from kcm_lite.sim.diagnosis.assumptions import multi_attach_warnings
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input
from tests.support.placement import HOSTNAME, REQUIRED, ZONE, term
from tests.support.sim import run
from tests.support.storage import claim, storage_class, volume
from tests.support.volumes import (
    DELAYED,
    DISKS,
    MANUAL,
    database,
    node_of,
    only,
    topologies,
    user,
    wiki,
    zoned,
)

UPDATE = {"at": 10, "do": "setImage", "kind": "Deployment", "name": "wiki", "image": "app:2"}
DEATH = {"at": 10, "do": "setNodeReady", "node": 1, "ready": False, "stopHeartbeat": True}
TAINT = "taint it with node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"


def summary(*objects, actions=(), until=30, **more):
    done = run(id="default", objects=list(objects), actions=list(actions), until=until, **more)
    return done.cluster, "\n".join(report(done)).partition("\nafter ")[2]


def test_a_rolling_update_hangs_on_a_disk():
    _, text = summary(DISKS, claim(), wiki(), actions=[UPDATE], until=700)
    assert "Deployment/wiki is stuck" in text and "{type: Recreate}" in text
    assert "Multi-Attach error: the volume of PVC data is still attached to node-1, where" in text


def test_the_remedy_works():
    _, text = summary(DISKS, claim(), wiki(strategy={"type": "Recreate"}), actions=[UPDATE])
    assert "Deployment/wiki finished" in text and "Multi-Attach" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objects", "actions", "hint"),
    [
        (
            [claim(), wiki()],
            [
                {"at": 5, "do": "delete", "kind": "PersistentVolumeClaim", "name": "data"},
                {"at": 6, "do": "deletePod", "pick": "all"},
            ],
            '"data" not found.\n  create the PVC data, or correct claimName',
        ),
        (
            [MANUAL, volume(size="1Mi", storageClassName="manual"), database(1, "manual")],
            [],
            "no available volume of the StorageClass manual offers 1Gi, ReadWriteOnce (pv: "
            "requested PV is too small); add a PersistentVolume",
        ),
        (
            [volume(size="1Mi"), claim(volumeName="pv"), user()],
            [],
            "PVC data cannot be bound to the volume pv: requested PV is too small",
        ),
        (
            [DISKS, database()],
            [{"at": 10, "do": "drain", "node": 1}],
            f"for PVC data-db-0 is restricted to nodes with {ZONE}=a (node-1); make room",
        ),
        (
            [volume(nodeAffinity=only("disk", "ssd")), claim(), user()],
            [],
            "restricted to nodes with disk=ssd, and there are none; add one with --node-label",
        ),
        (
            [storage_class(allowedTopologies=topologies("x"), **DELAYED), database(1, "fast")],
            [],
            "no node matches allowedTopologies of the StorageClass fast",
        ),
        (
            [DISKS, claim(selector={"matchLabels": {"a": "b"}}), user()],
            [],
            "waiting for PVC data to be bound\n  failed to provision volume",
        ),
        (
            [claim(modes=["ReadWriteOncePod"]), wiki()],
            [UPDATE],
            "is using it; use strategy: {type: Recreate}",
        ),
    ],
)
def test_an_unschedulable_pod_gets_a_remedy(objects, actions, hint):
    _, text = summary(*objects, actions=actions, node={"labels": {ZONE: ["a", "b", "c"]}})
    assert "cannot schedule 1 pod" in text and hint in text
    assert "not simulated" not in text


def test_a_statefulset_waits_forever_on_a_failed_node():
    cluster, text = summary(DISKS, database(), actions=[DEATH], until=1500)
    assert cluster.object("pod/db-0").metadata.deletion_timestamp and TAINT in text


@pytest.mark.slow
def test_a_deployment_waits_forever_for_the_disk_of_a_failed_node():
    cluster, text = summary(DISKS, claim(), wiki(), actions=[DEATH], until=1500)
    assert sorted(pod.status.phase for pod in cluster.objects(Pod)) == ["Pending", "Running"]
    assert TAINT in text


@pytest.mark.parametrize(("until", "said"), [(455, "detached by force"), (470, "db-0 waited 361")])
def test_a_forced_deletion_is_followed_by_a_forced_detach(until, said):
    force = {"at": 100, "do": "deletePod", "pick": "all", "gracePeriodSeconds": 0}
    cluster, text = summary(DISKS, database(), actions=[DEATH, force], until=until)
    assert said in text and (node_of(cluster, "db-0") is None) == (until < 460)


def test_a_deleted_node_keeps_its_volume_for_a_while():
    removal = {"at": 10, "do": "removeNode", "node": 1}
    _, text = summary(DISKS, database(), actions=[removal], until=200)
    assert "is still attached to node-1, which no longer exists" in text


def test_the_out_of_service_taint_skips_the_wait():
    taint = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
    action = {"at": 100, "do": "taintNode", "node": 1, "taints": [taint]}
    cluster, text = summary(DISKS, database(), actions=[DEATH, action], until=140)
    assert node_of(cluster, "db-0") not in (None, "node-1") and "Multi-Attach" not in text


NEXT_TO_EACH_OTHER = {"affinity": {"podAffinity": {REQUIRED: [term("wiki")]}}}


@pytest.mark.parametrize(
    ("objects", "risk"),
    [
        ([claim(), wiki()], "a rolling update of Deployment/wiki"),
        ([claim(), wiki(2, {"nodeSelector": {ZONE: "a"}})], "they happened to share node-1"),
        ([claim(), wiki(strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}})], ""),
        ([claim(), wiki(2, {"nodeSelector": {HOSTNAME: "node-1"}})], ""),
        ([claim(), wiki(2, NEXT_TO_EACH_OTHER)], ""),
        ([volume(csi=None, hostPath={"path": "/data"}), claim(), wiki()], ""),
    ],
)
def test_the_risk_is_named_wherever_the_pods_are(objects, risk):
    cluster = zoned(*objects)
    cluster.run_for(10)
    assert [risk in line for line in multi_attach_warnings(cluster)] == [True] * bool(risk)


@pytest.mark.parametrize("with_volume", [True, False])
def test_an_exported_claim_is_neither_lost_nor_released(tmp_path, with_volume):
    ref = {"namespace": "default", "name": "data", "uid": "1", "resourceVersion": "7"}
    meta = {"uid": "2", "annotations": {"pv.kubernetes.io/provisioned-by": "disk.example.com"}}
    spec = {"persistentVolumeReclaimPolicy": "Delete", "nodeAffinity": only(ZONE, "us-east-1a")}
    exported = [
        DISKS,
        claim(meta={"uid": "1", "annotations": {BIND_COMPLETED: "yes"}}, volumeName="pv"),
        *[volume(meta=meta, claimRef=ref, **spec)] * with_volume,
        user(),
    ]
    path = tmp_path / "export.json"
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": exported}))
    done = run_scenario(read_input(Options((str(path),), None)))
    assert node_of(done.cluster)
    assert done.cluster.object("pvc/data").status.phase == ("Bound" if with_volume else "Pending")
    assert any("export the nodes too" in note for note in done.scenario.notes) == with_volume

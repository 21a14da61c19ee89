"""The scheduler's rules for PVCs, and the stand-in provisioner."""

import random

import pytest

from kcm_lite.api.core import Event, Pod
from kcm_lite.api.objects.storage import PERSISTENT_VOLUME, SELECTED_NODE, spec_of
from kcm_lite.api.scheduling.volumes import is_accessible, is_candidate
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.statefulset import tracker
from kcm_lite.sim.diagnosis.assumptions import assumptions_of
from kcm_lite.sim.scheduler.scheduler import Scheduler
from tests.support.placement import HOSTNAME, REQUIRED, ZONE, priority_class, term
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
    why_pending,
    zoned,
)

pytestmark = pytest.mark.slow

UNBOUND = "pod has unbound immediate PersistentVolumeClaims"
NO_VOLUMES = "3 node(s) didn't find available persistent volumes to bind"


def manual(name="pv", size="1Gi", **spec):
    return volume(name, size, storageClassName="manual", **spec)


@pytest.mark.parametrize(
    ("objects", "missing"),
    [
        ([], ["PersistentVolumeClaim/data"]),
        ([claim()], ["a default StorageClass exists"]),
        ([claim(), MANUAL, manual()], ["a default StorageClass exists"]),
        ([claim(storageClassName="gp3"), DISKS], ["StorageClass/gp3"]),
        ([claim(storageClassName="")], []),
        ([claim(volumeName="elsewhere"), DISKS], ["PersistentVolume/elsewhere"]),
    ],
)
def test_what_the_input_never_mentions_is_assumed(objects, missing):
    cluster = zoned(*objects, user())
    cluster.run_for(1.5)
    assert node_of(cluster)
    found = assumptions_of(cluster)
    assert [*found["granted"], *found["missing"]] == ["volume claims are bound", *missing]


def test_a_claim_is_assumed_once_another_has_taken_the_only_volume():
    cluster = zoned(volume(), claim("a"), claim("b"), user("a", "a"), user("b", "b"))
    cluster.run_for(5)
    assert node_of(cluster, "a") and node_of(cluster, "b")
    assert "a default StorageClass exists" in assumptions_of(cluster)["granted"]


def test_a_class_that_only_volumes_name_has_no_provisioner():
    cluster = zoned(manual(), database(2, "manual"))
    cluster.run_for(20)
    assert node_of(cluster, "db-0") and why_pending(cluster, "db-1") == UNBOUND
    cluster.apply(manual("second"))
    cluster.run_for(20)
    assert node_of(cluster, "db-1")


@pytest.mark.parametrize("late", [claim(), DISKS])
def test_what_an_action_creates_is_not_assumed_before(late):
    objects = [each for each in (claim(), DISKS, user()) if each != late]
    pending = {"at": 9, "pods": {"phase": "Pending"}, "count": 1}
    expect = [pending, {"pods": {"ready": True}, "count": 1}]
    assert run(
        id="default",
        objects=objects,
        actions=[{"at": 10, "do": "apply", "object": late}],
        expect=expect,
    ).ok


def test_a_terminating_or_deleted_claim_holds_a_pod_until_it_is_created_again():
    cluster = zoned(claim(), user("old"))
    cluster.run_for(3)
    cluster.delete("pvc/data")
    cluster.apply(user())
    cluster.run_for(3)
    assert why_pending(cluster) == 'persistentvolumeclaim "data" is being deleted'
    cluster.delete("pod/old")
    cluster.run_for(5)
    assert why_pending(cluster) == 'persistentvolumeclaim "data" not found'
    cluster.apply(claim())
    cluster.run_for(3)
    assert node_of(cluster)


@pytest.mark.parametrize(
    "placed",
    [
        {"nodeAffinity": only(ZONE, "c")},
        {"meta": {"labels": {ZONE: "x__c"}}},
        {"meta": {"labels": {"failure-domain.beta.kubernetes.io/zone": "c"}}},
    ],
)
def test_a_pod_follows_its_volume(placed):
    cluster = zoned(manual(**placed), claim(storageClassName="manual"), user())
    cluster.run_for(5)
    assert node_of(cluster) == "node-3"


def test_a_delayed_claim_gets_the_smallest_volume_on_a_node_that_suits_the_pod():
    volumes = [
        manual("elsewhere", "1Gi", nodeAffinity=only(ZONE, "a")),
        manual("large", "9Gi", nodeAffinity=only(ZONE, "b")),
        manual("small", "2Gi", nodeAffinity=only(ZONE, "b")),
    ]
    cluster = zoned(MANUAL, *volumes, claim(storageClassName="manual"))
    cluster.run_for(5)
    assert cluster.object("pvc/data").status.phase == "Pending"
    cluster.apply(user(nodeSelector={ZONE: "b"}))
    cluster.run_for(5)
    assert (node_of(cluster), cluster.object("pvc/data").spec.volume_name) == ("node-2", "small")


def test_two_claims_of_a_pod_need_two_volumes_on_one_node():
    volumes = [manual(zone, nodeAffinity=only(ZONE, zone)) for zone in "ab"]
    claims = [claim(name, storageClassName="manual") for name in ("x", "y")]
    cluster = zoned(MANUAL, *volumes, *claims, user("new", "x", "y"))
    cluster.run_for(5)
    assert why_pending(cluster) == NO_VOLUMES
    cluster.apply(manual("b2", nodeAffinity=only(ZONE, "b")))
    cluster.run_for(5)
    assert node_of(cluster) == "node-2"


def test_a_pod_keeps_its_place_while_its_volume_is_provisioned():
    apart = {"affinity": {"podAntiAffinity": {REQUIRED: [term("db", ZONE)]}}}
    nodes = {"nodes": 6, "zones": "aabbcc"}
    cluster = zoned(DISKS, database(4, None, apart, podManagementPolicy="Parallel"), **nodes)
    cluster.run_for(10)
    running = [node for pod in range(4) if (node := node_of(cluster, f"db-{pod}"))]
    assert sorted(cluster.machines.by_name[n].labels[ZONE] for n in running) == ["a", "b", "c"]
    assert len(cluster.objects(PERSISTENT_VOLUME)) == 3


def test_a_pod_that_is_deleted_while_it_waits_frees_its_place():
    port = {
        "containers": [{"name": "c", "image": "a", "ports": [{"containerPort": 1, "hostPort": 1}]}]
    }
    cluster = zoned(DISKS, claim(), nodes=1)
    cluster.driver.provisions = False
    cluster.apply([user("first", **port), user("new", volumes=[], **port)])
    cluster.run_for(5)
    assert cluster.object("pvc/data").metadata.annotations[SELECTED_NODE] == "node-1"
    assert "free ports" in why_pending(cluster)
    cluster.delete("pod/first")
    cluster.run_for(5)
    assert node_of(cluster)


def test_a_provisioner_can_ask_for_another_node():
    cluster = zoned(DISKS, claim())
    cluster.driver.provisions = False
    cluster.apply(user())
    cluster.run_for(5)
    first = cluster.object("pvc/data").metadata.annotations[SELECTED_NODE]
    cluster.patch(f"node/{first}", {"spec": {"unschedulable": True}})
    cluster.driver.provisions = True
    cluster.patch("pvc/data", {"metadata": {"annotations": {SELECTED_NODE: None}}})
    cluster.run_for(5)
    assert node_of(cluster) not in (None, first)


@pytest.mark.parametrize("mode", ["Immediate", "WaitForFirstConsumer"])
def test_allowed_topologies(mode):
    limited = storage_class(volumeBindingMode=mode, allowedTopologies=topologies("b", "c"))
    cluster = zoned(limited, database(4, "fast"))
    cluster.run_for(30)
    assert {node_of(cluster, f"db-{i}") for i in range(4)} == {"node-2", "node-3"}


@pytest.mark.parametrize(("mode", "zonal"), [("ReadWriteOnce", True), ("ReadWriteMany", False)])
def test_disks_are_zonal_but_shared_volumes_are_not(mode, zonal):
    cluster = zoned(DISKS, claim(modes=[mode]), user())
    cluster.run_for(5)
    (made,) = cluster.objects(PERSISTENT_VOLUME)
    assert spec_of(made).get("nodeAffinity") == (only(ZONE, "a") if zonal else None)
    assert any("one zone" in text for text in assumptions_of(cluster)["granted"]) == zonal


@pytest.mark.parametrize(("policy", "left"), [("Delete", 0), ("Retain", 1)])
def test_a_volume_is_expanded_and_reclaimed(policy, left):
    fast = storage_class(reclaimPolicy=policy, allowVolumeExpansion=True)
    cluster = zoned(fast, claim(storageClassName="fast"))
    cluster.run_for(2)
    cluster.patch("pvc/data", {"spec": {"resources": {"requests": {"storage": "3Gi"}}}})
    cluster.run_for(2)
    (made,) = cluster.objects(PERSISTENT_VOLUME)
    assert (
        spec_of(made)["capacity"]
        == cluster.object("pvc/data").status.capacity
        == {"storage": "3Gi"}
    )
    cluster.delete("pvc/data")
    cluster.run_for(20)
    assert len(cluster.objects(PERSISTENT_VOLUME)) == left


@pytest.mark.parametrize("name", ["kubernetes.io/aws-ebs", "rancher.io/local-path", "A.b/c_d"])
def test_any_provisioner_name(name):
    cluster = zoned(storage_class(provisioner=name), claim(storageClassName="fast"), user())
    cluster.run_for(5)
    assert node_of(cluster)


def test_a_claim_with_a_selector_is_not_provisioned():
    cluster = zoned(DISKS, claim(selector={"matchLabels": {"a": "b"}}), user())
    cluster.run_for(60)
    (event,) = (e for e in cluster.objects(Event) if e.reason == "ProvisioningFailed")
    assert event.message.endswith("claim Selector is not supported") and not node_of(cluster)


@pytest.mark.parametrize("level", ["low", "high"])
def test_read_write_once_pod(level):
    classes = [priority_class("low", 1), priority_class("high", 2)]
    old = user("old", priorityClassName="low")
    cluster = zoned(*classes, DISKS, claim(modes=["ReadWriteOncePod"]), old)
    cluster.run_for(5)
    cluster.apply(user(priorityClassName=level))
    cluster.run_for(10)
    if level == "low":
        assert "ReadWriteOncePod access mode already in-use" in why_pending(cluster)
        cluster.delete("pod/old")
        cluster.run_for(10)
    assert [pod.metadata.name for pod in cluster.objects(Pod)] == ["new"] and node_of(cluster)


def ephemeral():
    made = user()
    made["spec"]["volumes"] = [
        {"name": "data", "ephemeral": {"volumeClaimTemplate": {"spec": claim()["spec"]}}}
    ]
    return made


def test_an_ephemeral_volume_lives_as_long_as_its_pod():
    cluster = zoned(DISKS, ephemeral())
    cluster.run_for(6)
    assert node_of(cluster) and cluster.object("pvc/new-data").status.phase == "Bound"
    cluster.delete("pod/new")
    cluster.run_for(60)
    assert not cluster.objects(PERSISTENT_VOLUME)


def test_an_ephemeral_volume_does_not_use_a_foreign_claim():
    cluster = zoned(DISKS, claim("new-data"), ephemeral())
    cluster.run_for(5)
    assert why_pending(cluster).endswith("for pod default/new (pod is not owner)")


@pytest.mark.parametrize("off", ["binder", "attach-detach", "ephemeral", "volume"])
def test_pods_do_not_wait_for_controllers_that_do_not_run(off):
    names = [name for name in CONTROLLERS if off not in name]
    objects = DISKS, manual(), claim(storageClassName="manual"), user("static"), ephemeral()
    cluster = zoned(*objects, database(), controllers=names)
    cluster.run_for(10)
    assert all(node_of(cluster, name) for name in ("static", "new", "db-0"))


@pytest.mark.parametrize("seed", range(6))
def test_every_pod_can_reach_its_own_volume(seed):
    rng = random.Random(seed)
    places = [only(HOSTNAME, f"node-{n}") for n in (1, 2, 3, 4)] + [only(ZONE, "b"), None]
    count = rng.randint(3, 9)
    volumes = [
        manual(f"pv-{i}", f"{rng.randint(1, 3)}Gi", nodeAffinity=rng.choice(places))
        for i in range(count)
    ]
    policy = rng.choice(["Parallel", "OrderedReady"])
    cluster = zoned(MANUAL, *volumes, database(6, "manual", podManagementPolicy=policy), nodes=4)
    cluster.run_for(60)
    running = [pod for pod in cluster.objects(Pod) if pod.status.phase == "Running"]
    names = [cluster.object(f"pvc/data-{pod.metadata.name}").spec.volume_name for pod in running]
    assert len(set(names)) == min(count, 6)
    for pod, name in zip(running, names, strict=True):
        labels = cluster.machines.by_name[pod.spec.node_name].labels
        assert is_accessible(cluster.object(f"pv/{name}"), labels)


@pytest.mark.parametrize("seed", range(4))
def test_the_index_of_volumes_finds_all_that_suit_a_pvc(seed):
    rng, cluster = random.Random(seed), zoned(MANUAL)
    storage, found = cluster.storage, 0
    selector = {"matchLabels": {"tier": "a"}}
    cluster.apply(claim("large", "2Gi", storageClassName="manual"))
    cluster.apply(claim("shared", modes=["ReadWriteMany"], storageClassName="manual"))
    cluster.apply(claim("labeled", storageClassName="manual", selector=selector))
    for step in range(40):
        if storage.volumes and rng.random() < 0.3:
            cluster.delete(f"pv/{rng.choice(list(storage.volumes))}")
        else:
            modes = [rng.choice(["ReadWriteOnce", "ReadWriteMany"])]
            meta = {"labels": {"tier": rng.choice("ab")}}
            cluster.apply(manual(f"pv-{step}", f"{rng.randint(1, 2)}Gi", modes=modes, meta=meta))
        cluster.run_for(1)
        for pvc in storage.claims.values():
            suitable = [v for v in storage.volumes.values() if is_candidate(v, pvc)]
            indexed = [v.metadata.name for v in storage.candidates(pvc, 100)]
            assert sorted(indexed) == sorted(v.metadata.name for v in suitable)
            assert any(storage.candidates(pvc)) == bool(suitable)
            found += len(suitable)
    assert found > 40


@pytest.mark.parametrize("mode", [{}, DELAYED])
def test_the_work_per_pod_does_not_depend_on_the_pods_that_wait(monkeypatch, mode):
    attempts, pick = [], Scheduler.pick
    monkeypatch.setattr(Scheduler, "pick", lambda *args: attempts.append(1) or pick(*args))
    visits, process = [], tracker.process_replica
    monkeypatch.setattr(tracker, "process_replica", lambda *a: visits.append(1) or process(*a))
    cluster = zoned(storage_class(**mode), database(60, "fast", podManagementPolicy="Parallel"))
    cluster.run_for(120)
    assert cluster.object("sts/db").status.ready_replicas == 60
    assert len(attempts) <= 4 * 60 and len(visits) <= 20 * 60


@pytest.mark.parametrize(
    ("mode", "key", "value"),
    [("ReadWriteMany", ZONE, "b"), ("ReadWriteOnce", "kubernetes.io/os", "linux")],
)
def test_allowed_topologies_decide_whether_a_volume_has_a_zone(mode, key, value):
    terms = [{"matchLabelExpressions": [{"key": key, "values": [value]}]}]
    limited = storage_class(default=True, allowedTopologies=terms)
    with zoned(limited, claim(modes=[mode])) as cluster:
        cluster.run_for(5)
        (volume,) = cluster.read_all("persistentvolumes")
    assert volume["spec"]["nodeAffinity"] == only(key, value)

"""The volume controllers alone on an API server. The tests play the kubelet and the CSI driver."""

import random
from collections import Counter
from contextlib import closing, suppress

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import Event, Node, PersistentVolumeClaim, Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.api.objects import storage
from kcm_lite.api.scheduling.volumes import bound_to
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.transport import InMemoryTransport, Latency
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.context import CONTROLLERS, TODAY
from kcm_lite.controllers.volume.attachdetach.state import attachment_name
from kcm_lite.reconcile.loop import ControllerContext
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.process import Process
from tests.support.storage import (
    DRIVER,
    claim,
    consumer,
    storage_class,
    volume,
    with_ephemeral_volume,
)

PV, PVC, VA = storage.PERSISTENT_VOLUME, PersistentVolumeClaim, storage.VOLUME_ATTACHMENT
NAME = f"kubernetes.io/csi/{DRIVER}^pv"
FOR_DATA = {"namespace": "default", "name": "data"}


class Rig:
    def __init__(self):
        self.clock = VirtualClock()
        self.server = APIServer(self.clock)
        self.process = None
        self.restart()

    def restart(self, settings=None, watch_lag=0.005):
        if self.process:
            self.process.kill()
        wire = InMemoryTransport(self.server, self.clock, latency=Latency(watch=watch_lag))
        self.process = Process(self.clock, wire, "manager")
        clock = self.process.clock
        client = Client(self.process.transport, clock)
        informers = SharedInformerFactory(client, clock)
        context = ControllerContext(
            clock,
            None,
            lambda agent: Client(client.transport, clock, agent=agent),
            informers,
            TODAY,
            random.Random(0),
            settings or {},
        )
        runs = [build(context) for name, build in CONTROLLERS.items() if "volume" in name]
        informers.start()
        for run in runs:
            clock.spawn(run(), name="controller")
        self.clock.run_for(5)

    def decoded(self, raw):
        return decode(raw, Kinds().find(raw["apiVersion"], raw["kind"]).type)

    def create(self, *manifests, wait=5):
        for raw in manifests:
            self.server.create(self.decoded(raw) if isinstance(raw, dict) else raw)
        self.clock.run_for(wait)

    def where(self, kind):
        return "default" if kind in (PVC, Pod) else ""

    def get(self, kind, name):
        return self.server.get(kind, self.where(kind), name)

    def all(self, kind):
        return self.server.list(kind).items

    def patch(self, kind, name, patch, wait=5):
        subresource = "status" if "status" in patch else ""
        self.server.patch(kind, self.where(kind), name, patch, subresource=subresource)
        self.clock.run_for(wait)

    def delete(self, kind, name, wait=5):
        options = DeleteOptions(grace_period_seconds=0)
        self.server.delete(kind, self.where(kind), name, options=options)
        self.clock.run_for(wait)

    def events(self, name):
        return [(e.reason, e.message) for e in self.all(Event) if e.involved_object.name == name]

    def phase(self, name="pv"):
        return storage.phase_of(self.get(PV, name))

    def binding(self, name="data"):
        found = self.get(PVC, name)
        return found.status.phase, found.spec.volume_name

    def add_node(self, name, managed=True):
        annotations = {storage.CONTROLLER_MANAGED_ATTACH: "true"} if managed else {}
        metadata = {"name": name, "annotations": annotations}
        status = {"conditions": [{"type": "Ready", "status": "True"}]}
        self.create({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": status})

    def attachments(self):
        return {storage.spec_of(found)["nodeName"]: found for found in self.all(VA)}

    def attach(self, node):
        self.patch(VA, self.attachments()[node].metadata.name, {"status": {"attached": True}})

    def listed(self, node):
        return storage.volumes_attached(self.get(Node, node))


@pytest.fixture
def rig():
    made = Rig()
    with closing(made.clock):
        yield made


# --- the binder -----------------------------------------------------------------------------------


@pytest.mark.parametrize("gap", [0, 0.5])
def test_a_claim_gets_the_smallest_of_the_volumes_that_follow_it(rig, gap):
    rig.create(claim(size="2Gi"), volume("large", "9Gi"), wait=gap)
    rig.create(volume("tiny"), volume("small", "3Gi"))
    assert rig.binding() == ("Bound", "small")
    assert rig.get(PVC, "data").status.capacity == {"storage": "3Gi"}
    assert [rig.phase(name) for name in ("large", "small")] == ["Available", "Bound"]


def test_no_volume_is_given_to_two_claims_while_the_cache_is_stale(rig):
    rig.restart(watch_lag=3)
    rig.create(*(volume(f"v{i}") for i in range(3)), wait=20)
    rig.create(*(claim(f"c{i}") for i in range(4)), wait=2 * 3)
    found = sorted(rig.binding(f"c{i}") for i in range(4))
    assert found == [("Bound", "v0"), ("Bound", "v1"), ("Bound", "v2"), ("Pending", "")]


@pytest.mark.parametrize("delay", [0.012, 0.022, 0.032])
def test_a_restart_completes_a_binding_that_is_half_done(rig, delay):
    rig.create(volume("a"), volume("b"))
    rig.create(claim(), wait=delay)
    assert rig.binding()[0] == "Pending" and storage.claim_key_of(rig.get(PV, "a"))
    rig.restart()
    assert (rig.binding(), rig.phase("b")) == (("Bound", "a"), "Available")


def test_a_released_volume_is_not_bound_again_until_its_reference_is_removed(rig):
    rig.create(volume(), claim())
    rig.delete(PVC, "data")
    rig.create(claim())
    assert (rig.phase(), rig.binding()) == ("Released", ("Pending", ""))
    rig.patch(PV, "pv", {"spec": {"claimRef": None}})
    assert rig.binding() == ("Bound", "pv")


def test_a_volume_is_not_released_because_its_claim_is_missing_from_the_cache(rig):
    rig.restart(watch_lag=3)
    rig.create(volume(), wait=1)
    rig.create(claim(), wait=0)
    rig.server.update(bound_to(rig.get(PV, "pv"), rig.get(PVC, "data")))
    rig.clock.run_for(20)
    assert (rig.phase(), rig.binding()) == ("Bound", ("Bound", "pv"))


@pytest.mark.parametrize(
    ("policy", "source", "phase", "message"),
    [
        ("Delete", {}, "Released", None),
        ("Delete", {"csi": None, "nfs": {"server": "a", "path": "/"}}, "Failed", "no deletable"),
        ("Delete", {"csi": None, "hostPath": {"path": "/tmp/a"}}, "Failed", "kcm-lite does not"),
        ("Recycle", {"csi": None, "hostPath": {"path": "/a"}}, "Failed", "kcm-lite does not"),
        ("Recycle", {}, "Failed", "No recycler plugin"),
    ],
)
def test_a_reclaim_policy_that_nothing_carries_out_is_reported(rig, policy, source, phase, message):
    rig.create(volume(persistentVolumeReclaimPolicy=policy, **source), claim())
    rig.delete(PVC, "data", wait=60)
    assert rig.phase() == phase
    assert [message in text for _, text in rig.events("pv")] == [True] * bool(message)


def test_a_deleted_volume_stays_while_it_is_bound_and_then_its_claim_is_lost(rig):
    rig.create(volume(), claim())
    rig.delete(PV, "pv")
    assert rig.phase() == "Bound"
    rig.patch(PV, "pv", {"metadata": {"finalizers": None}})
    assert rig.binding() == ("Lost", "pv") and not rig.get(PVC, "data").status.capacity
    rig.create(volume())
    assert rig.binding() == ("Bound", "pv")
    rig.delete(PV, "pv")
    rig.delete(PVC, "data")
    assert not rig.all(PV)


def test_a_volume_whose_claim_is_bound_elsewhere_is_freed_or_released(rig):
    rig.create(volume(), claim())
    data, provisioned = rig.get(PVC, "data"), {"annotations": {storage.PROVISIONED_BY: DRIVER}}
    extra = (
        volume("chosen"),
        volume("reserved", claimRef=FOR_DATA),
        volume("provisioned", meta=provisioned, persistentVolumeReclaimPolicy="Delete"),
    )
    rig.create(*(bound_to(rig.decoded(raw), data) for raw in extra))
    found = {
        v.metadata.name: (storage.phase_of(v), storage.claim_key_of(v), storage.claim_uid_of(v))
        for v in rig.all(PV)
    }
    assert found["chosen"] == ("Available", "", "")
    assert found["reserved"] == ("Available", "default/data", "")
    assert found["provisioned"] == ("Released", "default/data", data.metadata.uid)


def test_a_claim_waits_for_the_scheduler_and_then_for_the_provisioner(rig):
    lazy = storage_class(default=True, volumeBindingMode="WaitForFirstConsumer")
    rig.create(claim())
    rig.create(lazy, volume(storageClassName="fast"), wait=20)
    rig.create(consumer(), wait=20)
    assert storage.STORAGE_PROVISIONER not in rig.get(PVC, "data").metadata.annotations
    rig.patch(PVC, "data", {"metadata": {"annotations": {storage.SELECTED_NODE: "a"}}})
    assert rig.get(PVC, "data").metadata.annotations[storage.STORAGE_PROVISIONER] == DRIVER
    reasons = "FailedBinding WaitForFirstConsumer WaitForPodScheduled ExternalProvisioning"
    assert [reason for reason, _ in rig.events("data")] == reasons.split()


def test_dynamic_provisioning_can_be_disabled(rig):
    rig.restart({"enable-dynamic-provisioning": False})
    rig.create(storage_class(default=True), claim())
    assert not rig.get(PVC, "data").metadata.annotations


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_random_changes_end_in_mutual_bindings_with_no_usable_volume_left(rig, seed):
    rng = random.Random(seed)
    for i in range(40):
        size, wait = f"{rng.randint(1, 3)}Gi", rng.choice((0, 0.01, 0.03, 2))
        if rng.random() < 0.1:
            rig.restart(watch_lag=rng.choice((0.005, 1)))
        if rng.random() < 0.25:
            with suppress(NotFound):
                rig.delete(PVC, f"c{rng.randrange(i + 1)}", wait=wait)
        rig.create(rng.choice((volume(f"v{i}", size), claim(f"c{i}", size))), wait=wait)
    rig.clock.settle()
    claims, volumes = rig.all(PVC), rig.all(PV)
    bound = {c.spec.volume_name: c.metadata.uid for c in claims if c.status.phase == "Bound"}
    by_phase = Counter(map(storage.phase_of, volumes))
    assert bound == {
        v.metadata.name: storage.claim_uid_of(v) for v in volumes if v.metadata.name in bound
    }
    assert len(bound) == by_phase["Bound"] == sum(c.status.phase != "Pending" for c in claims) > 0
    for free in (v for v in volumes if storage.phase_of(v) == "Available"):
        waiting = (c for c in claims if c.status.phase == "Pending")
        assert all(storage.request_of(c) > storage.capacity_of(free) for c in waiting)


# --- attach and detach ----------------------------------------------------------------------------


@pytest.fixture
def mounted(rig):
    """The pod "old" uses the volume on node a, and the pod "new" needs it on node b."""
    rig.add_node("a")
    rig.add_node("b")
    rig.create(volume(), claim(), consumer("old", nodeName="a"))
    assert not rig.listed("a")
    rig.attach("a")
    rig.patch(Node, "a", {"status": {"volumesInUse": [NAME]}})
    rig.create(consumer("new", nodeName="b"))
    assert rig.listed("a") == (NAME,)
    return rig


def fail_node(rig):
    rig.patch(Node, "a", {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}})


@pytest.mark.parametrize("restart", [False, True])
def test_a_volume_moves_only_after_its_node_has_unmounted_it(mounted, restart):
    rig = mounted
    message = 'Multi-Attach error for volume "pv" Volume is already used by pod(s) old'
    assert rig.events("new") == [("FailedAttachVolume", message)]
    rig.delete(Pod, "old")
    if restart:
        rig.restart()
    rig.clock.run_for(600)
    assert [*rig.attachments()] == ["a"]
    name = rig.attachments()["a"].metadata.name
    rig.patch(VA, name, {"metadata": {"finalizers": ["example.com/attacher"]}})
    rig.patch(Node, "a", {"status": {"volumesInUse": None}})
    assert [*rig.attachments()] == ["a"] and not rig.listed("a")
    rig.patch(VA, name, {"metadata": {"finalizers": None}})
    rig.attach("b")
    assert [*rig.attachments()] == ["b"] and rig.listed("b") == (NAME,)


@pytest.mark.parametrize("lose", [fail_node, lambda rig: rig.delete(Node, "a")])
def test_a_volume_is_taken_from_a_lost_node_six_minutes_after_its_pod_is_gone(mounted, lose):
    lose(mounted)
    mounted.clock.run_for(600)
    mounted.delete(Pod, "old", wait=359)
    assert [*mounted.attachments()] == ["a"]
    mounted.clock.run_for(2)
    assert [*mounted.attachments()] == ["b"]


def test_without_the_timeout_only_the_out_of_service_taint_forces_a_detach(mounted):
    mounted.restart({"disable-force-detach-on-timeout": True})
    fail_node(mounted)
    mounted.delete(Pod, "old", wait=900)
    assert [*mounted.attachments()] == ["a"]
    taint = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
    mounted.patch(Node, "a", {"spec": {"taints": [taint]}})
    assert [*mounted.attachments()] == ["b"]


def test_a_stale_cache_does_not_detach_a_volume_that_the_node_has_just_mounted(mounted):
    mounted.patch(Node, "a", {"status": {"volumesInUse": None}})
    mounted.restart(watch_lag=3)
    mounted.delete(Pod, "old", wait=2)
    mounted.patch(Node, "a", {"status": {"volumesInUse": [NAME]}}, wait=30)
    assert [*mounted.attachments()] == ["a"] and mounted.listed("a") == (NAME,)


@pytest.mark.parametrize(("mode", "count"), [("ReadWriteOnce", 1), ("ReadWriteMany", 2)])
def test_the_access_mode_limits_the_attachments_even_with_a_stale_cache(rig, mode, count):
    rig.add_node("a")
    rig.add_node("b")
    rig.create(volume(modes=[mode]), claim(modes=[mode]))
    rig.restart(watch_lag=3)
    rig.create(consumer("b", nodeName="b"), wait=1)
    rig.create(consumer("a", nodeName="a"), wait=30)
    assert len(rig.attachments()) == count


@pytest.mark.parametrize("disabled", [False, True])
def test_a_deleted_attachment_is_replaced(mounted, disabled):
    mounted.delete(Pod, "new")
    mounted.restart({"disable-attach-detach-reconcile-sync": disabled})
    mounted.delete(VA, mounted.attachments()["a"].metadata.name)
    assert (bool(mounted.attachments()), bool(mounted.listed("a"))) == (not disabled, disabled)


def test_only_managed_nodes_and_drivers_that_require_it_get_attachments(rig):
    rig.add_node("a", managed=False)
    rig.create(volume(), claim(), consumer(nodeName="a"))
    assert not rig.attachments()
    rig.patch(Node, "a", {"metadata": {"annotations": {storage.CONTROLLER_MANAGED_ATTACH: "true"}}})
    assert rig.attachments()
    metadata, spec = {"name": DRIVER}, {"attachRequired": False}
    rig.create(decode({"metadata": metadata, "spec": spec}, storage.CSI_DRIVER))
    assert not rig.attachments()


def test_a_pod_learns_of_an_attacher_that_is_absent_or_fails(rig):
    rig.add_node("a")
    rig.create(volume(), claim(), consumer(nodeName="a"), wait=130)
    status = {"attached": False, "attachError": {"message": "no such disk"}}
    rig.patch(VA, rig.attachments()["a"].metadata.name, {"status": status})
    absent, failed = (message.partition(" : ")[2] for _, message in rig.events("app"))
    assert absent.startswith("timed out waiting for external-attacher") and failed == "no such disk"


def test_an_in_tree_volume_is_reported_and_its_attachment_is_left_alone(rig):
    rig.add_node("a")
    disk = volume(csi=None, awsElasticBlockStore={"volumeID": "vol-1"})
    rig.create(disk, claim())
    name = "kubernetes.io/csi/ebs.csi.aws.com^vol-1"
    spec = {
        "attacher": "ebs.csi.aws.com",
        "nodeName": "a",
        "source": {"persistentVolumeName": "pv"},
    }
    metadata = {"name": attachment_name(name, "a")}
    rig.create(decode({"metadata": metadata, "spec": spec}, VA), consumer(nodeName="a"))
    rig.patch(Node, "a", {"status": {"volumesAttached": [{"name": name, "devicePath": ""}]}})
    assert rig.attachments() and rig.listed("a") == (name,)
    assert rig.events("app") == [
        ("FailedAttachVolume", storage.unsupported("kubernetes.io/aws-ebs"))
    ]


# --- ephemeral volumes and expansion --------------------------------------------------------------


def test_a_pod_does_not_take_over_a_claim_with_the_name_of_its_ephemeral_volume(rig):
    rig.create(claim("app-scratch"), with_ephemeral_volume())
    assert rig.events("app")[0][1].endswith("(pod is not owner)")
    rig.delete(PVC, "app-scratch")
    assert not storage.foreign_claim(rig.get(Pod, "app"), rig.get(PVC, "app-scratch"))


def test_an_ephemeral_claim_is_protected_until_its_pod_has_shut_down(rig):
    rig.create(with_ephemeral_volume(nodeName="a", meta={"finalizers": ["example.com/keep"]}))
    rig.delete(PVC, "app-scratch")
    assert rig.get(PVC, "app-scratch").metadata.deletion_timestamp
    rig.delete(Pod, "app")
    assert rig.all(Pod) and not rig.all(PVC)


def test_a_larger_request_waits_for_the_external_resizer(rig):
    rig.create(storage_class(allowVolumeExpansion=True), volume(storageClassName="fast"))
    rig.create(claim(storageClassName="fast"))
    rig.patch(PVC, "data", {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
    assert [reason for reason, _ in rig.events("data")] == ["ExternalExpanding"]
    assert rig.get(PVC, "data").status.capacity == {"storage": "1Gi"}


def test_a_simulation_starts_the_binder_with_the_first_volume_and_still_settles():
    with closing(Cluster(nodes=1)) as cluster:
        cluster.apply([claim(storageClassName=""), claim("other", "9Gi", storageClassName="")])
        cluster.run_for(60)
        assert "FailedBinding" not in [event.reason for event in cluster.objects(Event)]
        cluster.apply(volume())
        assert cluster.settle(until=600) < 70
        assert cluster.object("pvc/data").status.phase == "Bound"
        assert "no persistent volumes available" in str(cluster.explain("pvc/other"))


def test_deviations_an_unsupported_volume_gets_an_event_for_an_attach_but_not_a_detach():
    disk = volume(csi=None, awsElasticBlockStore={"volumeID": "vol-1"})
    name = "kubernetes.io/csi/ebs.csi.aws.com^vol-1"
    attached = [{"name": name, "devicePath": ""}]
    spec = {
        "attacher": "ebs.csi.aws.com",
        "nodeName": "a",
        "source": {"persistentVolumeName": "pv"},
    }
    metadata = {"name": attachment_name(name, "a")}
    attachment = {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "VolumeAttachment",
        "metadata": metadata,
        "spec": spec,
    }
    rig = Rig()
    with closing(rig.clock):
        rig.add_node("a")
        rig.create(disk, claim())
        rig.create(attachment, consumer(nodeName="a"))
        rig.patch(Node, "a", {"status": {"volumesAttached": attached}})
        rig.delete(Pod, "app", wait=400)
        assert rig.attachments()
        assert [event.reason for event in rig.server.list(Event).items] == ["FailedAttachVolume"]

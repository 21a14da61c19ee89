"""PersistentVolumes. The stories play the CSI driver, and the kubelet's part in detaching."""

from tests.fidelity.controllers.cluster import stable, status_is
from tests.fidelity.controllers.story import story
from tests.support.storage import (
    claim,
    consumer,
    storage_class,
    volume,
    with_ephemeral_volume,
)

PV, PVC, VA = "PersistentVolume", "PersistentVolumeClaim", "VolumeAttachment"
BINDER = "persistentvolume-binder-controller"
ATTACH_DETACH = "persistentvolume-attach-detach-controller"
RESYNC = 15


def add_volume(cluster, suffix="pv", *args, **fields):
    """Create a volume in the story's own class, and return its name."""
    name = f"{cluster.namespace}-{suffix}"
    cluster.create(volume(name, *args, **{"storageClassName": cluster.namespace} | fields))
    cluster.wait_for(PV, name, status_is(phase="Available"))
    return name


def add_claim(cluster, *args, **fields):
    fields = {"storageClassName": cluster.namespace} | fields
    return cluster.create(claim(*args, meta={"namespace": cluster.namespace}, **fields))


def add_pod(cluster, name, build=consumer, **spec):
    return cluster.create(build(name, meta={"namespace": cluster.namespace}, **spec))


def in_phase(cluster, kind, name, phase):
    return stable(cluster.wait_for(kind, name, status_is(phase=phase), timeout=RESYNC))


@story(BINDER, ci=True)
def claims_bind_to_volumes(cluster):
    """Claims get the smallest volume that fits, or the one that is reserved or named."""
    reserved = {"namespace": cluster.namespace, "name": "reserved"}
    volumes = [
        add_volume(cluster, "tiny", "1Gi"),
        add_volume(cluster, "shared", "2Gi", ["ReadWriteOnce", "ReadWriteMany"]),
        add_volume(cluster, "block", "2Gi", volumeMode="Block"),
        add_volume(cluster, "small", "3Gi"),
        add_volume(cluster, "named", "8Gi"),
        add_volume(cluster, "labelled", "9Gi", meta={"labels": {"a": "b"}}),
        add_volume(cluster, "reserved", "9Gi", claimRef=reserved, storageClassName="other"),
    ]
    demands = {
        "any": {},
        "reserved": {},
        "labelled": {"selector": {"matchLabels": {"a": "b"}}},
        "named": {"volumeName": volumes[4]},
    }
    for name, fields in demands.items():
        add_claim(cluster, name, "2Gi", **fields)
    claims = [in_phase(cluster, PVC, name, "Bound") for name in demands]
    add_claim(cluster, "too-large", "2Gi", volumeName=volumes[0])
    add_claim(cluster, "taken", volumeName=volumes[4])
    add_claim(cluster, "no-class", "999Ti", storageClassName="")
    add_claim(cluster, "unknown-class", "999Ti")
    events = [
        cluster.wait_for_event(PVC, "too-large", "VolumeMismatch"),
        cluster.wait_for_event(PVC, "taken", "FailedBinding"),
        cluster.wait_for_event(PVC, "no-class", "FailedBinding"),
        cluster.wait_for_event(PVC, "unknown-class", "ProvisioningFailed"),
    ]
    return claims, [stable(cluster.get(PV, name)) for name in volumes], events


@story(BINDER)
def volumes_are_reclaimed(cluster):
    """A volume whose claim is deleted is released, or fails if nothing can reclaim it."""
    nfs = {"csi": None, "nfs": {"server": "nfs.example.com", "path": "/"}}
    ebs = {"csi": None, "awsElasticBlockStore": {"volumeID": "vol-1"}}
    migrated = {
        "annotations": {"pv.kubernetes.io/provisioned-by": "kubernetes.io/aws-ebs"},
        "finalizers": ["kubernetes.io/pv-controller"],
    }
    cases = {
        "retain": ("Retain", {}, "Released"),
        "delete": ("Delete", {}, "Released"),
        "migrated": ("Delete", ebs | {"meta": migrated}, "Released"),
        "nfs": ("Delete", nfs, "Failed"),
        "ebs": ("Delete", ebs, "Failed"),
        "recycle": ("Recycle", {}, "Failed"),
    }
    outcome = {}
    for case, (policy, fields, phase) in cases.items():
        name = add_volume(cluster, case, persistentVolumeReclaimPolicy=policy, **fields)
        add_claim(cluster, case, volumeName=name)
        in_phase(cluster, PVC, case, "Bound")
        cluster.delete(PVC, case)
        outcome[case] = in_phase(cluster, PV, name, phase)
    return outcome


@story(BINDER)
def claims_are_handed_to_provisioners(cluster):
    """A claim goes to its provisioner once its pod is scheduled, and binds to the new volume."""
    own = cluster.namespace
    cluster.create(storage_class(own, volumeBindingMode="WaitForFirstConsumer"))
    cluster.create(storage_class(f"{own}-ebs", "kubernetes.io/aws-ebs"))
    cluster.create(storage_class(f"{own}-static", "kubernetes.io/no-provisioner"))
    add_claim(cluster, "ebs", storageClassName=f"{own}-ebs")
    add_claim(cluster, "static", storageClassName=f"{own}-static")
    uid = add_claim(cluster)["metadata"]["uid"]
    events = [cluster.wait_for_event(PVC, "data", "WaitForFirstConsumer")]
    add_pod(cluster, "app", nodeSelector={"kubernetes.io/hostname": "node-1"})
    events += [cluster.wait_for_event(PVC, c, "ExternalProvisioning") for c in ("data", "ebs")]
    cluster.wait(lambda: "no volume plugin matched" in str(cluster.list("Event")), timeout=RESYNC)
    reference = {"namespace": own, "name": "data", "uid": uid}
    cluster.create(volume(own, storageClassName=own, claimRef=reference))
    cluster.wait_for("Pod", "app", lambda pod: pod["spec"]["nodeName"])
    return events, in_phase(cluster, PVC, "data", "Bound"), stable(cluster.get(PVC, "ebs"))


@story(BINDER, exclusive=True)
def default_class_is_retroactive(cluster):
    """A claim without a class gets a default class that is created later."""
    cluster.create(claim(size="999Ti", meta={"namespace": cluster.namespace}))
    cluster.wait_for_event(PVC, "data", "FailedBinding")
    cluster.create(storage_class(cluster.namespace, default=True))
    try:
        found = cluster.wait_for(
            PVC, "data", lambda c: c["metadata"]["annotations"], timeout=RESYNC
        )
    finally:
        cluster.delete("StorageClass", cluster.namespace)
    return stable(found)


@story("persistentvolume-protection-controller", BINDER, ci=True)
def bound_volume_is_protected(cluster):
    """A deleted volume stays until its claim is deleted. If it is removed, the claim is lost."""
    kept, removed = add_volume(cluster, "kept"), add_volume(cluster, "removed")
    for name, volume_name in (("kept", kept), ("lost", removed)):
        add_claim(cluster, name, volumeName=volume_name)
        in_phase(cluster, PVC, name, "Bound")
        cluster.delete(PV, volume_name)
    cluster.patch(PV, removed, {"metadata": {"finalizers": None}})
    lost = in_phase(cluster, PVC, "lost", "Lost"), cluster.wait_for_event(PVC, "lost", "ClaimLost")
    protected = stable(cluster.get(PV, kept))
    cluster.delete(PVC, "kept")
    cluster.wait_gone(PV, kept)
    return lost, protected


def attachment_on(cluster, node):
    """Wait until the story's volume has one attachment, on this node, and return it."""

    def own():
        return [a for a in cluster.list(VA) if a["spec"]["nodeName"].startswith(cluster.namespace)]

    found = cluster.wait_until(own, lambda found: [a["spec"]["nodeName"] for a in found] == [node])
    return found[0]


def contend_for_volume(cluster):
    """Mount a ReadWriteOnce volume on one node, and start a pod that needs it on another."""
    first, second = cluster.add_node("a"), cluster.add_node("b")
    add_volume(cluster)
    add_claim(cluster)
    in_phase(cluster, PVC, "data", "Bound")
    add_pod(cluster, "old", nodeName=first)
    attachment = attachment_on(cluster, first)
    cluster.patch(VA, attachment["metadata"]["name"], {"status": {"attached": True}}, "status")
    node = cluster.wait_for("Node", first, lambda node: node["status"]["volumesAttached"])
    attached = node["status"]["volumesAttached"]
    cluster.patch("Node", first, {"status": {"volumesInUse": [attached[0]["name"]]}}, "status")
    add_pod(cluster, "new", nodeName=second)
    events = [
        cluster.wait_for_event("Pod", "old", "SuccessfulAttachVolume"),
        cluster.wait_for_event("Pod", "new", "FailedAttachVolume"),
    ]
    return first, second, (stable(attachment), attached, events)


@story(ATTACH_DETACH, ci=True)
def volume_moves_after_unmount(cluster):
    """A ReadWriteOnce volume gets a Multi-Attach error, and moves once it is unmounted."""
    first, second, before = contend_for_volume(cluster)
    cluster.delete("Pod", "old")
    cluster.wait_gone("Pod", "old")
    attachment_on(cluster, first)
    cluster.patch("Node", first, {"status": {"volumesInUse": None}}, "status")
    moved = attachment_on(cluster, second)
    status = {"attached": False, "attachError": {"message": "no such disk"}}
    cluster.patch(VA, moved["metadata"]["name"], {"status": status}, "status")
    failures = cluster.wait(
        lambda: [e["message"] for e in cluster.list("Event") if "no such disk" in e["message"]]
    )
    left = cluster.get("Node", first)["status"].get("volumesAttached")
    return before, stable(moved), failures[0], left


@story(ATTACH_DETACH)
def out_of_service_node_loses_volume(cluster):
    """A mounted volume is detached from a node with the out-of-service taint."""
    first, second, _ = contend_for_volume(cluster)
    taint = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}
    cluster.patch("Node", first, [{"op": "add", "path": "/spec/taints/-", "value": taint}])
    moved = stable(attachment_on(cluster, second))
    status = cluster.get("Node", first)["status"]
    return moved, status.get("volumesAttached"), status["volumesInUse"]


@story(ATTACH_DETACH, exclusive=True)
def attachments_survive_restart(cluster):
    """A restarted manager keeps the attachments that pods need, and removes the others."""
    first, second, _ = contend_for_volume(cluster)
    uid = attachment_on(cluster, first)["metadata"]["uid"]
    cluster.managers.restart()
    add_pod(cluster, "newer", nodeName=second)
    cluster.delete("Pod", "new", gracePeriodSeconds=0)
    add_claim(cluster, "probe", "999Ti", storageClassName="")
    cluster.wait_for_event(PVC, "probe", "FailedBinding")
    kept = attachment_on(cluster, first)["metadata"]["uid"] == uid
    cluster.managers.stop()
    cluster.delete("Pod", "old", gracePeriodSeconds=0)
    cluster.patch("Node", first, {"status": {"volumesInUse": None}}, "status")
    cluster.managers.restart()
    return kept, stable(attachment_on(cluster, second))


@story("ephemeral-volume-controller", ci=True)
def ephemeral_volume_gets_a_claim(cluster):
    """A pod's ephemeral volume gets a claim that is deleted with it, but never another's claim."""
    add_claim(cluster, "other-scratch", storageClassName="")
    for name in ("app", "other"):
        add_pod(cluster, name, with_ephemeral_volume)
    created = stable(cluster.wait_for(PVC, "app-scratch"))
    cluster.delete("Pod", "app")
    cluster.wait_gone(PVC, "app-scratch")
    return created, cluster.wait_for_event("Pod", "other", "FailedBinding")


@story("persistentvolume-expander-controller", ci=True)
def expansion_waits_for_the_resizer(cluster):
    """A claim that requests more storage waits for the resizer of its CSI driver."""
    cluster.create(storage_class(cluster.namespace, allowVolumeExpansion=True))
    sources = {"csi": {}, "ebs": {"csi": None, "awsElasticBlockStore": {"volumeID": "vol-1"}}}
    events = []
    for name, source in sources.items():
        add_claim(cluster, name, volumeName=add_volume(cluster, name, **source))
        in_phase(cluster, PVC, name, "Bound")
        cluster.patch(PVC, name, {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
        events.append(cluster.wait_for_event(PVC, name, "ExternalExpanding"))
    resizer = "volume.kubernetes.io/storage-resizer"
    cluster.wait_for(PVC, "ebs", lambda found: found["metadata"]["annotations"][resizer])
    return events, stable(cluster.list(PVC))

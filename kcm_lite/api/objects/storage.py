"""The storage kinds, their annotations, and accessors for their fields.

Only PersistentVolumeClaims (PVCs) have a class. The other kinds are untyped, so their fields are in
``extra``. See: k8s.io/component-helpers ``storage/volume`` and ``storage/ephemeral``.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api.core import Node, PersistentVolumeClaim, Pod
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object, OpenObject, controller_of, replace
from kcm_lite.api.quantity import Quantity, parse_quantity

PERSISTENT_VOLUME = untyped("v1", "PersistentVolume")
STORAGE_CLASS = untyped("storage.k8s.io/v1", "StorageClass")
VOLUME_ATTACHMENT = untyped("storage.k8s.io/v1", "VolumeAttachment")
CSI_DRIVER = untyped("storage.k8s.io/v1", "CSIDriver")

BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
"""On a PVC: the binder has bound it, so a missing volume now means that the PVC is lost."""
BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
"""On a PVC or a volume: a controller set the reference to the other object, not a user."""
SELECTED_NODE = "volume.kubernetes.io/selected-node"
"""On a PVC: the node that the scheduler chose, for which the volume should be provisioned."""
STORAGE_PROVISIONER = "volume.kubernetes.io/storage-provisioner"
"""On a PVC: the provisioner that should create its volume."""
BETA_STORAGE_PROVISIONER = "volume.beta.kubernetes.io/storage-provisioner"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
"""On a volume: the provisioner that created it, and that will delete it."""
MIGRATED_TO = "pv.kubernetes.io/migrated-to"
"""On a PVC or a volume: the CSI driver that replaces its in-tree plugin."""
BETA_STORAGE_CLASS = "volume.beta.kubernetes.io/storage-class"
"""On a PVC or a volume: the legacy way to name a class. It overrides ``storageClassName``."""
PRE_RESIZE_CAPACITY = "volume.alpha.kubernetes.io/pre-resize-capacity"
"""On an expanded volume: its size until the kubelet has also expanded the file system."""
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
BETA_DEFAULT_CLASS = "storageclass.beta.kubernetes.io/is-default-class"
CONTROLLER_MANAGED_ATTACH = "volumes.kubernetes.io/controller-managed-attach-detach"
"""On a node: the attach/detach controller attaches its volumes, not the kubelet."""

NO_PROVISIONER = "kubernetes.io/no-provisioner"
"""The provisioner of a class whose volumes are all created by hand."""
VOLUME_PROTECTION = "kubernetes.io/pv-protection"
"""The finalizer that blocks deletion of a volume while it is bound."""


def with_annotations[O: Object](obj: O, changes: Mapping[str, str | None]) -> O:
    """Return a copy with the given annotations set. A value of None removes the annotation."""
    merged = {**obj.metadata.annotations, **changes}
    annotations = {key: value for key, value in merged.items() if value is not None}
    return replace(obj, metadata=replace(obj.metadata, annotations=annotations))


# --- volumes and PVCs -----------------------------------------------------------------------------


def spec_of(obj: OpenObject) -> Mapping[str, Any]:
    """Return the spec of an untyped object."""
    return obj.extra.get("spec") or {}


def phase_of(volume: OpenObject) -> str:
    """Return a volume's phase: Pending, Available, Bound, Released or Failed."""
    return (volume.status or {}).get("phase") or "Pending"


def capacity_of(volume: OpenObject) -> Quantity:
    """Return a volume's size."""
    return parse_quantity((spec_of(volume).get("capacity") or {}).get("storage") or 0)


def request_of(claim: PersistentVolumeClaim) -> Quantity:
    """Return the size that a PVC requests."""
    return parse_quantity(claim.spec.resources.requests.get("storage", 0))


def access_modes_of(volume: OpenObject) -> frozenset[str]:
    """Return the access modes that a volume supports."""
    return frozenset(spec_of(volume).get("accessModes") or ())


def claim_key_of(volume: OpenObject) -> str:
    """Return ``namespace/name`` of the PVC in a volume's ``claimRef``, or an empty string."""
    ref = spec_of(volume).get("claimRef")
    return "" if ref is None else f"{ref.get('namespace') or ''}/{ref.get('name') or ''}"


def claim_uid_of(volume: OpenObject) -> str:
    """Return the UID in a volume's ``claimRef``. It is empty until the volume is bound."""
    return (spec_of(volume).get("claimRef") or {}).get("uid") or ""


def with_claim_ref(volume: OpenObject, ref: Mapping[str, Any] | None) -> OpenObject:
    """Return a copy of a volume with another ``claimRef``, or with none."""
    spec = {key: value for key, value in spec_of(volume).items() if key != "claimRef"}
    if ref is not None:
        spec["claimRef"] = ref
    return replace(volume, extra={**volume.extra, "spec": spec})


# --- StorageClasses -------------------------------------------------------------------------------


def claim_class(claim: PersistentVolumeClaim) -> str:
    """Return the name of a PVC's StorageClass, or an empty string."""
    return claim.metadata.annotations.get(BETA_STORAGE_CLASS, claim.spec.storage_class_name or "")


def volume_class(volume: OpenObject) -> str:
    """Return the name of a volume's StorageClass, or an empty string."""
    name = spec_of(volume).get("storageClassName") or ""
    return volume.metadata.annotations.get(BETA_STORAGE_CLASS, name)


def waits_for_consumer(storage_class: OpenObject | None) -> bool:
    """Return whether a class leaves the choice of a volume to the scheduler."""
    mode = None if storage_class is None else storage_class.extra.get("volumeBindingMode")
    return mode == "WaitForFirstConsumer"


def default_class(classes: Iterable[OpenObject]) -> OpenObject | None:
    """Return the default StorageClass. Of several, the newest wins, and then the first by name."""
    defaults = (
        found
        for found in sorted(classes, key=lambda found: found.metadata.name)
        if "true" in map(found.metadata.annotations.get, (DEFAULT_CLASS, BETA_DEFAULT_CLASS))
    )
    return max(defaults, key=_created, default=None)


def _created(obj: Object) -> float:
    time = obj.metadata.creation_timestamp
    return 0.0 if time is None else time.timestamp()


def with_default_class(
    claim: PersistentVolumeClaim, classes: Iterable[OpenObject]
) -> PersistentVolumeClaim:
    """Give the default class to a PVC that names none. An empty name counts as a name."""
    named = claim.spec.storage_class_name is not None
    if named or BETA_STORAGE_CLASS in claim.metadata.annotations:
        return claim
    if (default := default_class(classes)) is None:
        return claim
    return replace(claim, spec=replace(claim.spec, storage_class_name=default.metadata.name))


# --- pods -----------------------------------------------------------------------------------------


def pod_claims(pod: Pod) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the name of each PVC that a pod uses, with its entry in ``spec.volumes``."""
    for volume in pod.spec.volumes:
        if source := volume.get("persistentVolumeClaim"):
            yield source.get("claimName") or "", volume
        elif volume.get("ephemeral"):
            yield f"{pod.metadata.name}-{volume.get('name')}", volume


def has_ephemeral_volume(pod: Pod) -> bool:
    """Return whether a pod has a volume whose PVC is created with the pod."""
    return bool(pod.spec.volumes) and any(volume.get("ephemeral") for volume in pod.spec.volumes)


def uses_claim(pod: Pod, claim: PersistentVolumeClaim, *, ephemeral: bool = True) -> bool:
    """Return whether a pod refers to a PVC, or optionally owns it as an ``ephemeral`` volume."""
    return pod.metadata.namespace == claim.metadata.namespace and any(
        not volume.get("ephemeral") or (ephemeral and not foreign_claim(pod, claim))
        for name, volume in pod_claims(pod)
        if name == claim.metadata.name
    )


POD_CLAIM_INDEX = "podClaim"


def claims_of(pod: Object) -> tuple[str, ...]:
    """Return the keys of the PVCs that a pod uses. This is the function of `POD_CLAIM_INDEX`."""
    assert isinstance(pod, Pod)
    if not pod.spec.volumes:
        return ()
    return tuple(f"{pod.metadata.namespace}/{name}" for name, _ in pod_claims(pod))


def needs_volumes(pod: Pod) -> bool:
    """Return whether a pod has containers that are running or that may still start."""
    status = pod.status
    if status.phase in ("Failed", "Succeeded"):
        return False
    states = (c.state for c in (*status.init_container_statuses, *status.container_statuses))
    return pod.metadata.deletion_timestamp is None or any(
        state.waiting is None and state.terminated is None for state in states
    )


def foreign_claim(pod: Pod, claim: PersistentVolumeClaim) -> str:
    """Return why a PVC cannot serve as a pod's ephemeral volume, or an empty string if it can."""
    owner = controller_of(claim)
    if owner is not None and owner.uid == pod.metadata.uid:
        return ""
    ours, theirs = pod.metadata, claim.metadata
    return (
        f"PVC {theirs.namespace}/{theirs.name} was not created for pod "
        f"{ours.namespace}/{ours.name} (pod is not owner)"
    )


# --- attachments ----------------------------------------------------------------------------------

CSI_PREFIX = "kubernetes.io/csi/"


def unique_name(volume: OpenObject) -> str:
    """Return a CSI volume's name in ``volumesAttached`` and ``volumesInUse`` of a node's status.

    The name is empty for any other volume.
    """
    csi = spec_of(volume).get("csi")
    return f"{CSI_PREFIX}{csi.get('driver')}^{csi.get('volumeHandle')}" if csi else ""


def attachable_name(volume: OpenObject, drivers: Mapping[str, OpenObject]) -> str:
    """Return a volume's `unique_name`, or an empty string if it is mounted without attachment.

    Args:
        volume: A PersistentVolume.
        drivers: The CSIDriver objects by name. A driver without one requires attachment.
    """
    driver = drivers.get((spec_of(volume).get("csi") or {}).get("driver", ""))
    skip = driver is not None and spec_of(driver).get("attachRequired") is False
    return "" if skip else unique_name(volume)


def volumes_attached(node: Node) -> tuple[str, ...]:
    """Return the unique names of the volumes that are attached to a node."""
    return tuple(
        entry.get("name") or "" for entry in node.status.extra.get("volumesAttached") or ()
    )


def volumes_in_use(node: Node) -> tuple[str, ...]:
    """Return the unique names of the volumes that a node's kubelet has mounted or will mount."""
    return tuple(node.status.extra.get("volumesInUse") or ())


def allows_multi_attach(volume: OpenObject) -> bool:
    """Return whether a volume can be attached to several nodes concurrently."""
    return not access_modes_of(volume).isdisjoint(("ReadWriteMany", "ReadOnlyMany"))


# --- in-tree plugins ------------------------------------------------------------------------------

MIGRATED_PLUGINS = {
    "kubernetes.io/aws-ebs": "ebs.csi.aws.com",
    "kubernetes.io/azure-disk": "disk.csi.azure.com",
    "kubernetes.io/azure-file": "file.csi.azure.com",
    "kubernetes.io/cinder": "cinder.csi.openstack.org",
    "kubernetes.io/gce-pd": "pd.csi.storage.gke.io",
    "kubernetes.io/portworx-volume": "pxd.portworx.com",
    "kubernetes.io/vsphere-volume": "csi.vsphere.vmware.com",
}
"""The CSI driver that replaces each in-tree plugin."""

_PLUGINS = {
    "awsElasticBlockStore": "aws-ebs",
    "azureDisk": "azure-disk",
    "azureFile": "azure-file",
    "cinder": "cinder",
    "fc": "fc",
    "flexVolume": "flexvolume",
    "gcePersistentDisk": "gce-pd",
    "hostPath": "host-path",
    "iscsi": "iscsi",
    "nfs": "nfs",
    "portworxVolume": "portworx-volume",
    "vsphereVolume": "vsphere-volume",
}


def in_tree_plugin(source: Mapping[str, Any]) -> str:
    """Return the plugin in kube-controller-manager for a PersistentVolume's spec or a pod's volume.

    The result is a name such as ``kubernetes.io/nfs``, or empty for CSI and local volumes.
    """
    names = (name for field, name in _PLUGINS.items() if source.get(field) is not None)
    return next((f"kubernetes.io/{name}" for name in names), "")


def unsupported(plugin: str) -> str:
    """Return the message for work that upstream would do with an in-tree plugin."""
    return f"kcm-lite does not implement the in-tree volume plugin {plugin}; use a CSI driver"

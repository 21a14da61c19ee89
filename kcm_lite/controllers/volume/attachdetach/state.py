"""The attach/detach controller's state, and the lookups of desired and actual attachments."""

from asyncio import TimerHandle
from dataclasses import dataclass, field
from hashlib import sha256

from kcm_lite.api.core import Node, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.objects import storage
from kcm_lite.client.informer import Cache
from kcm_lite.controllers.volume.cache import MutationCache
from kcm_lite.reconcile.loop import ControlLoop


@dataclass(slots=True)
class Placement:
    """A volume on one node: the pods that need it there, and its VolumeAttachment, if any.

    The goal is to attach the volume if there are such pods, and otherwise to detach it.

    Attributes:
        name: The volume's unique name.
        since: When the controller started to wait for the current goal.
        volume_name: The PersistentVolume through which the pods use the volume.
        multi_attach: Whether that PersistentVolume can be attached to several nodes.
        abandoned: Whether the volume was in use when the node was deleted.
        reported: The UID of a pod and the subject of each event that it has been sent.
        timer: Requeues the volume when the wait times out.
    """

    name: str
    node: str
    attachment: OpenObject | None
    since: float
    pods: list[Pod] = field(default_factory=list)
    volume_name: str = ""
    multi_attach: bool = False
    abandoned: bool = False
    reported: set[tuple[str, str]] = field(default_factory=set)
    timer: TimerHandle | None = None


@dataclass(slots=True, eq=False)
class AttachDetach:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        force_detach: Whether to detach a mounted volume from an unhealthy node after a timeout.
        verify: Whether to attach a volume again if its VolumeAttachment disappears.
        placements: The result of each volume's last sync, by unique name and then by node.
        deleted: The UIDs of the deleted VolumeAttachments that may still be in the cache.
    """

    loop: ControlLoop
    pods: Cache[Pod]
    claims: Cache[PersistentVolumeClaim]
    drivers: Cache[OpenObject]
    volumes: MutationCache[OpenObject]
    nodes: MutationCache[Node]
    attachments: MutationCache[OpenObject]
    force_detach: bool
    verify: bool
    placements: dict[str, dict[str, Placement]] = field(default_factory=dict)
    deleted: set[str] = field(default_factory=set)


def by_unique_name(volume: OpenObject) -> tuple[str, ...]:
    """Index a PersistentVolume by its unique name, which several of them can share."""
    return (storage.unique_name(volume),)


def source_of(attachment: OpenObject) -> str:
    """Return the name of a VolumeAttachment's PersistentVolume, or empty for an inline volume."""
    return (storage.spec_of(attachment).get("source") or {}).get("persistentVolumeName") or ""


def by_source(attachment: OpenObject) -> tuple[str, ...]:
    """Index a VolumeAttachment by the name of its PersistentVolume."""
    return (source_of(attachment),)


def driver_and_handle(name: str) -> tuple[str, str]:
    """Split a volume's unique name."""
    driver, _, handle = name.removeprefix(storage.CSI_PREFIX).partition("^")
    return driver, handle


def attachment_name(name: str, node: str) -> str:
    """Return the name under which the kubelet looks up a volume's VolumeAttachment."""
    driver, handle = driver_and_handle(name)
    return f"csi-{sha256(f'{handle}{driver}{node}'.encode()).hexdigest()}"


def is_managed(node: Node) -> bool:
    """Return whether a node's kubelet leaves attaching to this controller."""
    return storage.CONTROLLER_MANAGED_ATTACH in node.metadata.annotations


def consumers(adc: AttachDetach, volume: OpenObject) -> list[Pod]:
    """Return the scheduled pods that need a PersistentVolume to be attached."""
    key = storage.claim_key_of(volume)
    claim = adc.claims.indexer.get(key)
    if (
        claim is None
        or claim.status.phase != "Bound"
        or claim.spec.volume_name != volume.metadata.name
        or claim.metadata.uid != storage.claim_uid_of(volume)
        or not storage.attachable_name(volume, adc.drivers.indexer.items)
    ):
        return []
    pods = adc.pods.indexer.by_index(storage.POD_CLAIM_INDEX, key)
    return [
        pod
        for pod in sorted(pods, key=lambda pod: pod.metadata.name)
        if pod.spec.node_name and storage.needs_volumes(pod) and storage.uses_claim(pod, claim)
    ]

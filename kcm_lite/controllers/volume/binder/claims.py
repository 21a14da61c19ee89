"""Sync a PersistentVolumeClaim (PVC): bind it, hand it to a provisioner, or mark it as lost."""

from kcm_lite.api.core import PersistentVolumeClaim, PersistentVolumeClaimStatus
from kcm_lite.api.meta import OpenObject, object_key, replace
from kcm_lite.api.objects import storage
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheduling.volumes import bound_to, find_volume, is_reserved_for, mismatch
from kcm_lite.controllers.volume.binder.state import (
    Binder,
    by_claim,
    no_plugin,
    save_claim,
    save_volume,
    set_phase,
    with_migration,
)

_CURRENT_ATTRIBUTES = "currentVolumeAttributesClassName"


async def sync_claim(binder: Binder, key: str) -> None:
    """Reconcile the PVC with this key."""
    if (claim := binder.claims.get(key)) is None:
        return
    annotations = claim.metadata.annotations
    provisioner = annotations.get(
        storage.STORAGE_PROVISIONER, annotations.get(storage.BETA_STORAGE_PROVISIONER)
    )
    claim = await save_claim(binder, claim, with_migration(claim, provisioner))
    if storage.BIND_COMPLETED in annotations:
        await _sync_bound(binder, claim)
    elif claim.spec.volume_name:
        await _sync_pre_bound(binder, claim)
    else:
        await _sync_unbound(binder, claim)


async def _sync_unbound(binder: Binder, claim: PersistentVolumeClaim) -> None:
    """Find a volume for a PVC that accepts any."""
    class_name, key = storage.claim_class(claim), object_key(claim)
    delayed = storage.waits_for_consumer(binder.classes.indexer.get(class_name))
    volumes = binder.volumes.select(by_claim, key) + binder.volumes.select(by_claim, "")
    volume = find_volume(claim, volumes, delayed=delayed)
    reserved = volume is not None and is_reserved_for(volume, claim)
    if not (delayed or reserved) and any(_is_about_to_fit(v, claim) for v in volumes):
        return  # that volume may be the best one, and the PVC is requeued when it is Available
    if volume is not None:
        await _bind(binder, volume, claim)
    elif (defaulted := storage.with_default_class(claim, binder.classes.indexer.list())) != claim:
        await save_claim(binder, claim, defaulted)
    elif delayed and storage.SELECTED_NODE not in claim.metadata.annotations:
        await _keep_pending(binder, claim, "Normal", *_consumer_event(binder, key))
    elif not class_name:
        message = "no persistent volumes available for this claim and no storage class is set"
        await _keep_pending(binder, claim, "Normal", "FailedBinding", message)
    elif binder.provisioning:
        await _provision(binder, claim, class_name)


def _is_about_to_fit(volume: OpenObject, claim: PersistentVolumeClaim) -> bool:
    """Whether a volume would satisfy a PVC, but is too new to be marked as Available."""
    is_new = storage.phase_of(volume) == "Pending" and not storage.claim_key_of(volume)
    return is_new and not mismatch(volume, claim)


def _consumer_event(binder: Binder, key: str) -> tuple[str, str]:
    """Return the reason and message for a PVC that waits for the scheduler."""
    pods = binder.pods.indexer.by_index(storage.POD_CLAIM_INDEX, key)
    names = sorted(
        p.metadata.name for p in pods if not p.spec.node_name and storage.needs_volumes(p)
    )
    if not names:
        return "WaitForFirstConsumer", "waiting for first consumer to be created before binding"
    noun = "pod" if len(names) == 1 else "pods"
    return "WaitForPodScheduled", f"waiting for {noun} {','.join(names)} to be scheduled"


async def _provision(binder: Binder, claim: PersistentVolumeClaim, class_name: str) -> None:
    """Annotate a PVC with the external provisioner that should create its volume."""
    if (storage_class := binder.classes.indexer.get(class_name)) is None:
        message = f'storageclass.storage.k8s.io "{class_name}" not found'
        _report(binder, claim, "Warning", "ProvisioningFailed", message)
        return
    name = storage_class.extra.get("provisioner") or ""
    name = storage.MIGRATED_PLUGINS.get(name, name)
    if name.startswith("kubernetes.io/"):
        _report(binder, claim, "Warning", "ProvisioningFailed", no_plugin(name))
        return
    if claim.metadata.annotations.get(storage.STORAGE_PROVISIONER) != name:
        keys = storage.BETA_STORAGE_PROVISIONER, storage.STORAGE_PROVISIONER
        annotated = storage.with_annotations(claim, dict.fromkeys(keys, name))
        claim = await save_claim(binder, claim, annotated)
    message = (
        f"Waiting for a volume to be created either by the external provisioner '{name}' or "
        "manually by the system administrator. If volume creation is delayed, please verify that "
        "the provisioner is running and correctly registered."
    )
    _report(binder, claim, "Normal", "ExternalProvisioning", message)


async def _sync_pre_bound(binder: Binder, claim: PersistentVolumeClaim) -> None:
    """Bind a PVC to the volume that its creator named."""
    name = claim.spec.volume_name
    if (volume := binder.volumes.get(name)) is None:
        binder.loop.decide(object_key(claim), "wait", f'volume "{name}" does not exist')
        await _set_unbound(binder, claim, "Pending")
    elif is_reserved_for(volume, claim):
        await _bind(binder, volume, claim)
    elif storage.claim_key_of(volume):
        message = f'volume "{name}" already bound to a different claim.'
        await _keep_pending(binder, claim, "Warning", "FailedBinding", message)
    elif problem := mismatch(volume, claim):
        message = f'Cannot bind to requested volume "{name}": {problem}'
        await _keep_pending(binder, claim, "Warning", "VolumeMismatch", message)
    else:
        await _bind(binder, volume, claim)


async def _sync_bound(binder: Binder, claim: PersistentVolumeClaim) -> None:
    """Repair the binding of a PVC, or mark the PVC as lost."""
    volume = binder.volumes.get(claim.spec.volume_name)
    if volume is None:
        lost = "its" if claim.spec.volume_name else "reference to"
        reason = "ClaimLost"
        message = f"Bound claim has lost {lost} PersistentVolume. Data on the volume is lost!"
    elif storage.claim_key_of(volume) and storage.claim_uid_of(volume) != claim.metadata.uid:
        reason = "ClaimMisbound"
        message = "Two claims are bound to the same volume, this one is bound incorrectly"
    else:
        await _bind(binder, volume, claim)
        return
    if claim.status.phase != "Lost":
        await _set_unbound(binder, claim, "Lost")
        _report(binder, claim, "Warning", reason, message)


async def _bind(binder: Binder, volume: OpenObject, claim: PersistentVolumeClaim) -> None:
    """Make the writes that a binding still lacks. The PV comes first, which reserves it."""
    volume = await save_volume(binder, volume, bound_to(volume, claim))
    volume = await set_phase(binder, volume, "Bound")
    name, bound = volume.metadata.name, claim
    if storage.BIND_COMPLETED not in claim.metadata.annotations:
        binder.loop.decide(object_key(claim), "bind", f'volume "{name}" satisfies the claim')
        bound = storage.with_annotations(bound, {storage.BIND_COMPLETED: "yes"})
    if claim.spec.volume_name != name:
        bound = storage.with_annotations(bound, {storage.BOUND_BY_CONTROLLER: "yes"})
        bound = replace(bound, spec=replace(bound.spec, volume_name=name))
    claim = await save_claim(binder, claim, bound)
    await _save_status(binder, claim, _bound_status(claim.status, volume))


def _bound_status(
    status: PersistentVolumeClaimStatus, volume: OpenObject
) -> PersistentVolumeClaimStatus:
    """Return the status of a PVC that is bound to a volume."""
    spec = storage.spec_of(volume)
    attributes = spec.get("volumeAttributesClassName")
    if status.phase == "Pending" and attributes:
        status = replace(status, extra={**status.extra, _CURRENT_ATTRIBUTES: attributes})
    if status.phase != "Bound":  # afterwards, only a resizer or the kubelet changes the capacity
        status = replace(status, phase="Bound", capacity={"storage": _usable_size(volume)})
    return replace(status, access_modes=tuple(spec.get("accessModes") or ()))


def _usable_size(volume: OpenObject) -> str:
    """Return a volume's size, or its earlier size if its file system has not been expanded yet."""
    try:
        return str(parse_quantity(volume.metadata.annotations[storage.PRE_RESIZE_CAPACITY]))
    except KeyError, ValueError:
        return str(storage.capacity_of(volume))


async def _keep_pending(
    binder: Binder, claim: PersistentVolumeClaim, type: str, reason: str, message: str
) -> None:
    _report(binder, claim, type, reason, message)
    await _set_unbound(binder, claim, "Pending")


async def _set_unbound(binder: Binder, claim: PersistentVolumeClaim, phase: str) -> None:
    """Set a PVC's phase, and clear the status fields that describe a volume."""
    extra = {key: value for key, value in claim.status.extra.items() if key != _CURRENT_ATTRIBUTES}
    status = replace(claim.status, phase=phase, access_modes=(), capacity={}, extra=extra)
    await _save_status(binder, claim, status)


async def _save_status(
    binder: Binder, claim: PersistentVolumeClaim, status: PersistentVolumeClaimStatus
) -> None:
    if status != claim.status:
        binder.claims.record(await binder.loop.client.update_status(replace(claim, status=status)))


def _report(
    binder: Binder, claim: PersistentVolumeClaim, type: str, reason: str, message: str
) -> None:
    """Tell the user why a PVC has no volume, in an event and in the trace."""
    binder.loop.decide(object_key(claim), "wait", message)
    binder.loop.recorder.event(claim, type, reason, message)

"""Sync a PersistentVolume (PV): set its phase, and reclaim it when its claim is gone."""

from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import OpenObject, object_key, replace
from kcm_lite.api.objects import storage
from kcm_lite.api.scheduling.volumes import same_volume_mode
from kcm_lite.controllers.volume.binder.state import (
    HOST_PATH,
    RECYCLING_PLUGINS,
    Binder,
    no_plugin,
    save_volume,
    set_phase,
    with_migration,
)

_IN_TREE_FINALIZER = "kubernetes.io/pv-controller"
_RELEASED = ("Released", "Failed")


async def sync_volume(binder: Binder, name: str) -> None:
    """Reconcile the PV with this name."""
    if (volume := binder.volumes.get(name)) is None:
        return
    volume = await save_volume(binder, volume, _migrated(volume))
    if not storage.claim_uid_of(volume):  # free, or reserved for a claim by name only
        await set_phase(binder, volume, "Available")
    elif (claim := await _find_claim(binder, volume)) is None:
        await _release(binder, volume)
    elif not claim.spec.volume_name:
        _await_claim(binder, volume, claim)
    elif claim.spec.volume_name == name:
        await set_phase(binder, volume, "Bound")
    elif storage.PROVISIONED_BY in volume.metadata.annotations and _policy(volume) == "Delete":
        await _release(binder, volume)  # it was provisioned for a claim that got another volume
    else:
        volume = await save_volume(binder, volume, _unbound(volume))
        await set_phase(binder, volume, "Available")


def _migrated(volume: OpenObject) -> OpenObject:
    """Hand a PV that an in-tree plugin provisioned over to the plugin's CSI driver."""
    volume = with_migration(volume, volume.metadata.annotations.get(storage.PROVISIONED_BY))
    meta = volume.metadata
    if meta.annotations.get(storage.PROVISIONED_BY) not in storage.MIGRATED_PLUGINS:
        return volume
    finalizers = tuple(name for name in meta.finalizers if name != _IN_TREE_FINALIZER)
    return replace(volume, metadata=replace(meta, finalizers=finalizers))


async def _find_claim(binder: Binder, volume: OpenObject) -> PersistentVolumeClaim | None:
    """Return the claim that a PV is bound to, or None if it has been deleted."""
    key, uid = storage.claim_key_of(volume), storage.claim_uid_of(volume)
    claim = binder.claims.get(key)
    if claim is not None and claim.metadata.uid == uid:
        return claim
    namespace, _, name = key.partition("/")
    if storage.phase_of(volume) in _RELEASED or not (namespace and name):
        return None
    try:  # releasing a volume can delete its data, so a stale cache must not decide
        claim = await binder.loop.client.get(PersistentVolumeClaim, namespace, name)
    except NotFound:
        return None
    return claim if claim.metadata.uid == uid else None


def _await_claim(binder: Binder, volume: OpenObject, claim: PersistentVolumeClaim) -> None:
    """Let the claim's sync complete a binding, or report why it cannot."""
    if same_volume_mode(volume, claim):
        binder.loop.queue.add(object_key(claim))
        return
    message = (
        "Cannot bind PersistentVolume {}to requested PersistentVolumeClaim {}"
        "due to incompatible volumeMode."
    )
    event = binder.loop.recorder.event
    event(volume, "Warning", "VolumeMismatch", message.format("", f'"{claim.metadata.name}" '))
    event(claim, "Warning", "VolumeMismatch", message.format(f'"{volume.metadata.name}" ', ""))


def _unbound(volume: OpenObject) -> OpenObject:
    """Return a PV without its binding. A reservation that a user made is kept."""
    if storage.BOUND_BY_CONTROLLER in volume.metadata.annotations:
        volume = storage.with_annotations(volume, {storage.BOUND_BY_CONTROLLER: None})
        return storage.with_claim_ref(volume, None)
    ref = storage.spec_of(volume)["claimRef"]
    return storage.with_claim_ref(volume, {key: ref[key] for key in ref if key != "uid"})


def _policy(volume: OpenObject) -> str:
    return storage.spec_of(volume).get("persistentVolumeReclaimPolicy") or ""


async def _release(binder: Binder, volume: OpenObject) -> None:
    """Mark a PV as Released, and then as Failed if nothing can carry out its reclaim policy."""
    if storage.phase_of(volume) not in _RELEASED:
        volume = await set_phase(binder, volume, "Released")
    if storage.phase_of(volume) != "Failed" and (failure := _reclaim_failure(volume)):
        reason, message = failure
        volume = await set_phase(binder, volume, "Failed", message)
        binder.loop.recorder.event(volume, "Warning", reason, message)


def _reclaim_failure(volume: OpenObject) -> tuple[str, str] | None:
    """Return an event's reason and message, or None if the PV is retained or deleted externally."""
    annotations, spec = volume.metadata.annotations, storage.spec_of(volume)
    plugin = storage.in_tree_plugin(spec)
    if _policy(volume) == "Retain" or annotations.get(storage.MIGRATED_TO):
        return None
    if _policy(volume) == "Recycle":
        unknown = "No recycler plugin found for the volume!"
        return "VolumeFailedRecycle", no_plugin(plugin) if plugin in RECYCLING_PLUGINS else unknown
    if provisioner := annotations.get(storage.PROVISIONED_BY):
        in_tree = provisioner.startswith("kubernetes.io/")
        return ("VolumeFailedDelete", no_plugin(provisioner)) if in_tree else None
    if spec.get("csi"):
        return None
    if plugin == HOST_PATH:
        return "VolumeFailedDelete", no_plugin(plugin)
    cause = f"no {'deletable ' if plugin in RECYCLING_PLUGINS else ''}volume plugin matched"
    problem = f'error getting deleter volume plugin for volume "{volume.metadata.name}"'
    return "VolumeFailedDelete", f"{problem}: {cause}"

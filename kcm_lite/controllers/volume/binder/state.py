"""The binder's state, and the writes that both of its sync functions make."""

from dataclasses import dataclass

from kcm_lite.api.codec.serial import format_time
from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects.storage import (
    BIND_COMPLETED,
    MIGRATED_PLUGINS,
    MIGRATED_TO,
    claim_key_of,
    phase_of,
    unsupported,
    with_annotations,
)
from kcm_lite.client.informer import Cache
from kcm_lite.controllers.volume.cache import MutationCache
from kcm_lite.reconcile.loop import ControlLoop

HOST_PATH = "kubernetes.io/host-path"
RECYCLING_PLUGINS = (HOST_PATH, "kubernetes.io/nfs")


@dataclass(slots=True, eq=False)
class Binder:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        loop: The control loop, whose own queue holds the keys of PVCs.
        provisioning: Whether to hand PVCs without a volume to their provisioner.
    """

    loop: ControlLoop
    claims: MutationCache[PersistentVolumeClaim]
    volumes: MutationCache[OpenObject]
    classes: Cache[OpenObject]
    pods: Cache[Pod]
    provisioning: bool


def by_claim(volume: OpenObject) -> tuple[str, ...]:
    """Index a PV by the key of its PVC. The key of a free PV is empty."""
    return (claim_key_of(volume),)


def by_volume(claim: PersistentVolumeClaim) -> tuple[str, ...]:
    """Index a PVC by the name of its PV, and also by the empty string until it is bound."""
    name = claim.spec.volume_name
    return (name,) if BIND_COMPLETED in claim.metadata.annotations or not name else (name, "")


async def save_claim(
    binder: Binder, old: PersistentVolumeClaim, new: PersistentVolumeClaim
) -> PersistentVolumeClaim:
    """Update a PVC if it has changed, and return its latest state."""
    return old if new == old else binder.claims.record(await binder.loop.client.update(new))


async def save_volume(binder: Binder, old: OpenObject, new: OpenObject) -> OpenObject:
    """Update a PV if it has changed, and return its latest state."""
    return old if new == old else binder.volumes.record(await binder.loop.client.update(new))


async def set_phase(
    binder: Binder, volume: OpenObject, phase: str, message: str = ""
) -> OpenObject:
    """Move a PV to a phase, unless it is already in it, and return its latest state."""
    if phase_of(volume) == phase:
        return volume
    now = format_time(binder.loop.clock.timestamp())
    status = {"phase": phase, "lastPhaseTransitionTime": now} | (
        {"message": message} if message else {}
    )
    updated = await binder.loop.client.update_status(replace(volume, status=status))
    return binder.volumes.record(updated)


def with_migration[O: Object](obj: O, provisioner: str | None) -> O:
    """Annotate a PV or PVC with the CSI driver that replaces its in-tree provisioner, if any."""
    if provisioner is None:
        return obj
    return with_annotations(obj, {MIGRATED_TO: MIGRATED_PLUGINS.get(provisioner)})


def no_plugin(name: str) -> str:
    """Return why an in-tree plugin cannot provision, recycle or delete a volume."""
    if name in RECYCLING_PLUGINS:  # the only ones with which upstream can do any of this
        return unsupported(name)
    return f"no volume plugin matched name: {name}"

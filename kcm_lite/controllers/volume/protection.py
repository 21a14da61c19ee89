"""Use a finalizer to keep a deleted PersistentVolume (PV) until it is no longer bound.

See: upstream ``pkg/controller/volume/pvprotection``.
"""

from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.storage import PERSISTENT_VOLUME, VOLUME_PROTECTION, phase_of
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run


def _needs_sync(volume: OpenObject) -> bool:
    """Whether a live PV lacks the finalizer, or a deleted PV still has it."""
    meta = volume.metadata
    return (VOLUME_PROTECTION in meta.finalizers) is (meta.deletion_timestamp is not None)


def build(context: ControllerContext) -> Run:
    """Build the PV protection controller."""
    loop = ControlLoop(context, "pv-protection-controller", queue="pvprotection")
    volumes = loop.reconciles(PERSISTENT_VOLUME, on=("add", "update"), when=_needs_sync)

    async def sync(name: str) -> None:
        volume = volumes.indexer.get(name)
        if volume is None or not _needs_sync(volume):
            return
        meta = volume.metadata
        if meta.deletion_timestamp is None:
            finalizers = (*meta.finalizers, VOLUME_PROTECTION)
        elif phase_of(volume) == "Bound":
            loop.decide(name, "keep", "it is still bound to a claim")
            return
        else:
            finalizers = tuple(f for f in meta.finalizers if f != VOLUME_PROTECTION)
        await loop.client.update(replace(volume, metadata=replace(meta, finalizers=finalizers)))

    loop.add_workers(sync)
    return loop.run

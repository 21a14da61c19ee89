"""Report that a PersistentVolumeClaim (PVC) is waiting for its volume to be expanded.

A CSI driver's external resizer does the expansion. For a volume of a migrated in-tree plugin, this
controller names that resizer in an annotation.

See: upstream ``pkg/controller/volume/expand``.
"""

from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.meta import object_key
from kcm_lite.api.objects import storage
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

_RESIZER = "volume.kubernetes.io/storage-resizer"
_WORKERS = 10


def _size(claim: PersistentVolumeClaim) -> Quantity:
    return parse_quantity(claim.status.capacity.get("storage", 0))


def _needs_expansion(claim: PersistentVolumeClaim) -> bool:
    return claim.status.phase == "Bound" and storage.request_of(claim) > _size(claim)


def build(context: ControllerContext) -> Run:
    """Build the volume expansion controller."""
    loop = ControlLoop(
        context, "expand-controller", queue="volume_expand", event_source="volume_expand"
    )
    claims = loop.reconciles(PersistentVolumeClaim, on=("add",), when=_needs_expansion)

    def on_update(old: PersistentVolumeClaim, new: PersistentVolumeClaim) -> None:
        grew = storage.request_of(new) > storage.request_of(old) or _size(new) > _size(old)
        if grew and _needs_expansion(new):
            loop.queue.add(object_key(new))

    async def sync(key: str) -> None:
        claim = claims.indexer.get(key)
        if claim is None or not _needs_expansion(claim):
            return
        meta = claim.metadata
        volume = await loop.client.get(storage.PERSISTENT_VOLUME, "", claim.spec.volume_name)
        if storage.claim_uid_of(volume) != meta.uid:
            return  # the binder reports the PVC as lost
        plugin = storage.in_tree_plugin(storage.spec_of(volume))
        type, message = "Normal", "waiting for an external controller to expand this PVC"
        if driver := storage.MIGRATED_PLUGINS.get(plugin):
            message = f"CSI migration enabled for {plugin}; "
            message += "waiting for external resizer to expand the pvc"
            # The controller's RBAC role allows it to write only the status subresource.
            patch = {"metadata": {"annotations": {_RESIZER: driver}}}
            await loop.client.patch(
                PersistentVolumeClaim, meta.namespace, meta.name, patch, subresource="status"
            )
        elif plugin == "kubernetes.io/flexvolume":
            type, message = "Warning", storage.unsupported(plugin)
        loop.recorder.event(claim, type, "ExternalExpanding", message)

    claims.add_event_handler(None, on_update)
    loop.add_workers(sync, _WORKERS)
    return loop.run

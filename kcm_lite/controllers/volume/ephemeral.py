"""Create a PersistentVolumeClaim (PVC) for each generic ephemeral volume of a pod.

The pod owns the PVC, so the garbage collector deletes it with the pod.

See: upstream ``pkg/controller/volume/ephemeral``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import PersistentVolumeClaim, Pod, VolumeClaimTemplate
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import ObjectMeta, object_key
from kcm_lite.api.objects.storage import (
    POD_CLAIM_INDEX,
    claims_of,
    foreign_claim,
    has_ephemeral_volume,
    pod_claims,
)
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import new_controller_ref


def _new_claim(pod: Pod, name: str, volume: Mapping[str, Any]) -> PersistentVolumeClaim:
    template = convert(volume["ephemeral"].get("volumeClaimTemplate") or {}, VolumeClaimTemplate)
    metadata = ObjectMeta(
        name=name,
        namespace=pod.metadata.namespace,
        labels=template.metadata.labels,
        annotations=template.metadata.annotations,
        owner_references=(new_controller_ref(pod),),
    )
    return PersistentVolumeClaim(metadata=metadata, spec=template.spec)


def build(context: ControllerContext) -> Run:
    """Build the ephemeral volume controller."""
    loop = ControlLoop(
        context,
        "ephemeral-volume-controller",
        queue="ephemeral_volume",
        event_source="ephemeral_volume",
    )
    pods = loop.reconciles(Pod, on=("add",), when=has_ephemeral_volume)
    pods.add_indexers({POD_CLAIM_INDEX: claims_of})

    def users(claim: PersistentVolumeClaim) -> list[str]:
        found = pods.indexer.by_index(POD_CLAIM_INDEX, object_key(claim))
        return [object_key(pod) for pod in found if has_ephemeral_volume(pod)]

    claims = loop.watches(PersistentVolumeClaim, users, on=("delete",))

    async def ensure_claim(pod: Pod, name: str, volume: Mapping[str, Any]) -> str:
        """Create a volume's PVC if it is missing. Return what went wrong, if anything."""
        if (claim := claims.indexer.get(f"{pod.metadata.namespace}/{name}")) is not None:
            return foreign_claim(pod, claim)
        try:
            await loop.client.create(_new_claim(pod, name, volume))
        except StatusError as error:
            return f"create PVC {name}: {error}"
        return ""

    async def sync(key: str) -> None:
        pod = pods.indexer.get(key)
        if pod is None or pod.metadata.deletion_timestamp is not None:
            return
        for name, volume in pod_claims(pod):
            if volume.get("ephemeral") and (problem := await ensure_claim(pod, name, volume)):
                message = f"ephemeral volume {volume['name']}: {problem}"
                loop.recorder.event(pod, "Warning", "FailedBinding", message)
                raise RuntimeError(message)

    loop.add_workers(sync, context.setting("concurrent-ephemeralvolume-syncs", 5))
    return loop.run

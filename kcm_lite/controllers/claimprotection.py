"""Use a finalizer to keep a deleted PersistentVolumeClaim (PVC) until no pod uses it.

See: upstream ``pkg/controller/volume/pvcprotection``.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import PROTECTION, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile._decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.trace import Trace

AGENT = "pvc-protection-controller"
POD_CLAIM_INDEX = "podClaim"


@dataclass(slots=True, eq=False)
class ClaimProtection:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    claims: Cache[PersistentVolumeClaim]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None


def claims_of(pod: Object) -> tuple[str, ...]:
    """Return the keys of the PVCs that a pod references."""
    assert isinstance(pod, Pod)
    if not pod.spec.volumes:
        return ()
    names = (volume.get("persistentVolumeClaim") for volume in pod.spec.volumes)
    return tuple(f"{pod.metadata.namespace}/{n.get('claimName')}" for n in names if n)


async def process_claim(cp: ClaimProtection, key: str) -> None:
    """Add the finalizer to a live PVC, or remove it from a deleted PVC that is not in use."""
    claim = cp.claims.indexer.get(key)
    if claim is None or not _needs_sync(claim):
        return
    meta = claim.metadata
    if meta.deletion_timestamp is None:
        finalizers = (*meta.finalizers, PROTECTION)
    elif await is_used(cp, key):
        return
    else:
        decide(cp, key, "release", "no pod uses it")
        finalizers = tuple(f for f in meta.finalizers if f != PROTECTION)
    await cp.client.update(replace(claim, metadata=replace(meta, finalizers=finalizers)))


async def is_used(cp: ClaimProtection, key: str) -> bool:
    """Whether a scheduled pod uses a PVC. If the cache shows none, check the API server."""
    known = cp.pods.indexer.by_index(POD_CLAIM_INDEX, key)
    users = [pod for pod in known if pod.spec.node_name]
    if not users:
        live = (await cp.client.list(Pod, key.partition("/")[0])).items
        users = [pod for pod in live if pod.spec.node_name and key in claims_of(pod)]
    if users:
        decide(cp, key, "keep", f"Pod/{object_key(users[0])} uses it")
    return bool(users)


def decide(cp: ClaimProtection, key: str, what: str, reason: str) -> None:
    """Record in the trace why a PVC is kept or released."""
    record_decision(cp, AGENT, key, what, reason, f"PersistentVolumeClaim/{key}")


def _needs_sync(claim: PersistentVolumeClaim) -> bool:
    """Whether a live PVC lacks the finalizer, or a deleted PVC still has it."""
    meta = claim.metadata
    return (PROTECTION in meta.finalizers) is (meta.deletion_timestamp is not None)


def _update_pod(cp: ClaimProtection, old: Pod, cur: Pod) -> None:
    """Enqueue an updated pod's PVCs if the pod has finished or is unscheduled."""
    if old.metadata.uid != cur.metadata.uid:
        _enqueue_claims(cp, old)
    if cur.status.phase in ("Failed", "Succeeded") or not cur.spec.node_name:
        _enqueue_claims(cp, cur)


def _enqueue_claims(cp: ClaimProtection, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue the PVCs of a pod that no longer uses them."""
    for key in claims_of(last_state(obj)):
        cp.queue.add(key)


def build(context: ControllerContext) -> Run:
    """Build the PVC protection controller."""
    loop = ControlLoop(context, AGENT, queue="pvcprotection")
    claims = loop.reconciles(PersistentVolumeClaim, on=("add", "update"), when=_needs_sync)
    pods = loop.informer(Pod)
    cp = ClaimProtection(loop.client, claims, pods, loop.queue, loop.clock, loop.trace)
    pods.add_indexers({POD_CLAIM_INDEX: claims_of})
    pods.add_event_handler(
        None, partial(_update_pod, cp), partial(_enqueue_claims, cp), needs=claims.indexer
    )
    loop.add_workers(partial(process_claim, cp))
    return loop.run

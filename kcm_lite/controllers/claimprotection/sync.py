"""Use a finalizer to keep a deleted PersistentVolumeClaim (PVC) until no pod uses it.

See: upstream ``pkg/controller/volume/pvcprotection``.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from kcm_lite.api.claims import PROTECTION, PersistentVolumeClaim
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, object_key, replace
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.client.metrics import Registry, queue_metrics
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.trace import Decision, Trace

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
    if claim is None:
        return
    meta = claim.metadata
    protected, deleted = PROTECTION in meta.finalizers, meta.deletion_timestamp is not None
    if protected is not deleted:
        return
    if not deleted:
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
    if cp.trace is not None and cp.trace.detail:
        subject = f"{PersistentVolumeClaim.KIND}/{key}"
        cp.trace.write(Decision(cp.clock.time(), AGENT, key, what, subject, reason))


def see_claim(cp: ClaimProtection, claim: PersistentVolumeClaim, initial: bool = False) -> None:
    """Enqueue a new or updated PVC if its finalizer must be added or removed."""
    meta = claim.metadata
    if (PROTECTION in meta.finalizers) is (meta.deletion_timestamp is not None):
        cp.queue.add(object_key(claim))


def see_pod(cp: ClaimProtection, old: Pod, cur: Pod) -> None:
    """Enqueue an updated pod's PVCs if the pod has finished or is unscheduled."""
    if old.metadata.uid != cur.metadata.uid:
        pod_gone(cp, old)
    if cur.status.phase in ("Failed", "Succeeded") or not cur.spec.node_name:
        pod_gone(cp, cur)


def pod_gone(cp: ClaimProtection, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue the PVCs of a pod that no longer uses them."""
    for key in claims_of(last_state(obj)):
        cp.queue.add(key)


def new_claim_protection(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> ClaimProtection:
    """Build the controller and add its event handlers. ``run`` starts it."""
    claims, pods = informers.informer(PersistentVolumeClaim), informers.informer(Pod)
    name = "pvcprotection"
    told = queue_metrics(metrics, name, clock)
    queue: RateLimitingQueue[str] = RateLimitingQueue(name, clock=clock, trace=trace, metrics=told)
    cp = ClaimProtection(client, claims, pods, queue, clock, trace)
    pods.add_indexers({POD_CLAIM_INDEX: claims_of})
    claims.add_event_handler(partial(see_claim, cp), lambda old, cur: see_claim(cp, cur))
    pods.add_event_handler(None, partial(see_pod, cp), partial(pod_gone, cp), needs=claims.indexer)
    return cp


async def run(cp: ClaimProtection) -> None:
    """Start a worker once the caches have synced."""
    await cp.claims.processor.synced.wait()
    await cp.pods.processor.synced.wait()
    start_workers(
        cp.queue, partial(process_claim, cp), 1, clock=cp.clock, trace=cp.trace, controller=AGENT
    )

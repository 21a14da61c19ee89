"""Use a finalizer to keep a deleted PersistentVolumeClaim (PVC) until no pod uses it.

See: upstream ``pkg/controller/volume/pvcprotection``.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from kcm_lite.api.core import PROTECTION, PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.api.objects.conditions import find_condition, has_condition
from kcm_lite.api.objects.storage import POD_CLAIM_INDEX, claims_of, needs_volumes, uses_claim
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.setup.gates import CLAIM_PROTECTION, ClaimProtectionGates
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.trace import Trace

AGENT = "pvc-protection-controller"
UNUSED = "Unused"


@dataclass(slots=True, eq=False)
class ClaimProtection:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    claims: Cache[PersistentVolumeClaim]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    clock: Clock
    trace: Trace | None = None
    gates: ClaimProtectionGates = CLAIM_PROTECTION


async def process_claim(cp: ClaimProtection, key: str) -> None:
    """Add the finalizer to a live PVC, or remove it from a deleted PVC that is not in use."""
    claim = cp.claims.indexer.get(key)
    if claim is not None and _reports_use(cp.gates, claim):
        claim = await _update_unused_condition(cp, claim)
    if claim is None or not needs_sync(claim):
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
    claim = cp.claims.indexer.get(key)
    if claim is None:
        return False
    users = await _find_users(cp, claim, lambda pod: _blocks(pod, claim))
    if users:
        decide(cp, key, "keep", f"Pod/{object_key(users[0])} uses it")
    return bool(users)


async def _find_users(
    cp: ClaimProtection, claim: PersistentVolumeClaim, uses: Callable[[Pod], bool]
) -> list[Pod]:
    if users := [*filter(uses, cp.pods.indexer.by_index(POD_CLAIM_INDEX, object_key(claim)))]:
        return users
    return [*filter(uses, (await cp.client.list(Pod, claim.metadata.namespace)).items)]


def _reports_use(gates: ClaimProtectionGates, claim: PersistentVolumeClaim) -> bool:
    """Whether a PVC gets the Unused condition. Before it is bound, the updates would conflict."""
    bound = claim.status.phase == "Bound"
    return gates.unused_condition and bound and claim.metadata.deletion_timestamp is None


async def _update_unused_condition(
    cp: ClaimProtection, claim: PersistentVolumeClaim
) -> PersistentVolumeClaim:
    """Record whether any unfinished pod refers to a PVC, and return the stored PVC."""
    if await _find_users(cp, claim, lambda pod: needs_volumes(pod) and uses_claim(pod, claim)):
        value, reason, message = "False", "PodUsingPVC", "A pod is currently referencing this PVC"
    else:
        value, reason = "True", "NoPodsUsingPVC"
        message = "No pods are currently referencing this PVC"
    if has_condition(claim, UNUSED, value):
        return claim
    now = cp.clock.timestamp()
    new = Condition(
        type=UNUSED, status=value, reason=reason, message=message, last_transition_time=now
    )
    conditions = (*(c for c in claim.status.conditions if c.type != UNUSED), new)
    status = replace(claim.status, conditions=conditions)
    return await cp.client.update_status(replace(claim, status=status))


def _blocks(pod: Pod, claim: PersistentVolumeClaim) -> bool:
    """Whether a pod blocks the deletion of a PVC."""
    # A pod that has shut down must release the PVCs that it owns. Otherwise, in a foreground
    # deletion, each would wait for the other.
    shut_down = pod.metadata.deletion_grace_period_seconds == 0
    return bool(pod.spec.node_name) and uses_claim(pod, claim, ephemeral=not shut_down)


def decide(cp: ClaimProtection, key: str, what: str, reason: str) -> None:
    """Record in the trace why a PVC is kept or released."""
    record_decision(cp, AGENT, key, what, reason, f"PersistentVolumeClaim/{key}")


def needs_sync(claim: PersistentVolumeClaim) -> bool:
    """Whether a live PVC lacks the finalizer, or a deleted PVC still has it."""
    meta = claim.metadata
    return (PROTECTION in meta.finalizers) is (meta.deletion_timestamp is not None)


def _update_pod(cp: ClaimProtection, old: Pod, cur: Pod) -> None:
    """Enqueue an updated pod's PVCs if their finalizer or Unused condition may have to change."""
    if old.metadata.uid != cur.metadata.uid:
        _enqueue_claims(cp, old)
    shut_down = cur.metadata.deletion_grace_period_seconds == 0
    if shut_down or cp.gates.unused_condition or not (cur.spec.node_name and needs_volumes(cur)):
        _enqueue_claims(cp, cur)


def _enqueue_claims(cp: ClaimProtection, obj: Pod | Tombstone[Pod]) -> None:
    """Enqueue the PVCs of a pod."""
    for key in claims_of(last_state(obj)):
        cp.queue.add(key)


def build(context: ControllerContext) -> Run:
    """Build the PVC protection controller."""
    loop = ControlLoop(context, AGENT, queue="pvcprotection")
    gates = context.gates.of(ClaimProtectionGates)

    def is_stale(claim: PersistentVolumeClaim) -> bool:
        return needs_sync(claim) or (
            _reports_use(gates, claim) and not find_condition(claim.status.conditions, UNUSED)
        )

    claims = loop.reconciles(PersistentVolumeClaim, on=("add", "update"), when=is_stale)
    pods = loop.informer(Pod)
    cp = ClaimProtection(loop.client, claims, pods, loop.queue, loop.clock, loop.trace, gates)
    pods.add_indexers({POD_CLAIM_INDEX: claims_of})
    on_add = (lambda pod, initial: _enqueue_claims(cp, pod)) if gates.unused_condition else None
    pods.add_event_handler(
        on_add, partial(_update_pod, cp), partial(_enqueue_claims, cp), needs=claims.indexer
    )
    loop.add_workers(partial(process_claim, cp))
    return loop.run

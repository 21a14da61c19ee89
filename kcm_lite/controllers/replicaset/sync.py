# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""The ReplicaSet controller, which maintains the desired number of pods from one template.

See: chapter *ReplicaSet in depth*; upstream ``pkg/controller/replicaset``.
"""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import Selector, SelectorError
from kcm_lite.client.cache import CONTROLLER_UID_INDEX, index_by_controller_uid
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformer, SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.clock import Clock
from kcm_lite.controllers.replicaset import handlers
from kcm_lite.controllers.replicaset.manage import manage_replicas
from kcm_lite.controllers.replicaset.status import (
    calculate_status,
    plan_availability_check,
    update_replica_set_status,
)
from kcm_lite.controllers.replicaset.types import (
    BURST_REPLICAS,
    REPLICA_SET,
    TODAY,
    Found,
    ReplicaSetController,
    ReplicaSetGates,
    ReplicaSetMetrics,
    W,
    WorkloadKind,
    decide,
)
from kcm_lite.controllers.setup.standalone import standalone_context
from kcm_lite.reconcile.consistency import ConsistencyStore, ensure_ready, note_write
from kcm_lite.reconcile.expectations import UIDTrackingControllerExpectations
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import RealPodControl, new_controller_ref
from kcm_lite.reconcile.podtally import ACTIVE, ENDED, PodState, keep_tally, state_of
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_active_pods,
    filter_claimed_pods,
    filter_pods_by_owner,
    filter_terminating_pods,
    index_by_pod_controller,
)
from kcm_lite.reconcile.refmanager import (
    ControllerRefManager,
    claim_objects,
    recheck_deletion_timestamp,
)
from kcm_lite.reconcile.trackers.mirrors import is_as_tested
from kcm_lite.trace import Trace


# %% book/kubernetes/09_replicaset_in_depth.ipynb#432dfe47
async def sync_replica_set(rsc: ReplicaSetController[W], key: str) -> None:
    """Reconcile one ReplicaSet's pods with its replica count, then update its status.

    Raises:
        ConsistencyError: The caches do not contain the last sync's writes; nothing was done.
        Exception: Claiming, creating or deleting a pod failed, or the status update failed.
    """
    # 1. Fail if the caches lack the previous sync's writes.
    _ensure_ready(rsc, key)
    rs = rsc.sets.indexer.get(key)
    if rs is None:
        rsc.consistency.clear(key)
        rsc.expectations.delete_expectations(key)
        return

    # 2. Check the expectations, and only then find the pods.
    satisfied = rsc.expectations.satisfied_expectations(key)
    try:
        selector = rsc.kind.selector(rs)
    except SelectorError:
        return  # a retry would not help
    found = find_pods(rsc, rs, selector)
    if found is None:
        found = await claim_pods(rsc, rs, selector)

    # 3. Create or delete pods.
    error = None
    if not satisfied:
        _record_wait(rsc, key)
    elif rs.metadata.deletion_timestamp is None:
        error = await manage_replicas(rsc, rs, found)

    # 4. Report the pods of step 2, and any error of step 3.
    now = rsc.clock.now()
    status = calculate_status(rsc, rs, found, error, now)
    updated = await update_replica_set_status(rsc, rs, status)
    _remember_write(rsc, key, rs, updated)  # for step 1 of the next sync

    # 5. Raise that error, so that the worker requeues the key with backoff.
    if error is not None:
        raise error
    plan_availability_check(rsc, updated, found, now)  # for minReadySeconds


# %% book/kubernetes/09_replicaset_in_depth.ipynb#432dfe01
def _record_wait(rsc: ReplicaSetController[W], key: str) -> None:
    counts = rsc.expectations.get(key)
    if counts is not None:
        text = f"not yet observed: {counts.add} creations, {counts.dele} deletions"
        decide(rsc, key, "wait", key, text)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#rs-consistency
def _ensure_ready(rsc: ReplicaSetController[W], key: str) -> None:
    """Raise ``ConsistencyError`` if a cache is stale, and count that in the metrics."""
    stale_syncs = None if rsc.metrics is None else rsc.metrics.stale_syncs
    ensure_ready(rsc.consistency, key, stale_syncs)


def _remember_write(rsc: ReplicaSetController[W], key: str, rs: W, updated: W) -> None:
    """Record the ``resourceVersion`` that the cache must reach before the next sync."""
    resource = resource_of(rs).group_resource
    rsc.consistency.wrote_at(key, rs.metadata.uid, resource, updated.metadata.resource_version)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#rs-claim
async def claim_pods(rsc: ReplicaSetController[W], rs: W, selector: Selector) -> Found:
    """Adopt matching orphans, release pods that no longer match, and return the owned pods."""
    every = filter_pods_by_owner(rsc.pods.indexer, rs, orphans=True)
    active: list[Pod] = await _claim_active_pods(rsc, rs, selector, filter_active_pods(every))
    terminating: list[Pod] = filter_claimed_pods(rs, selector, filter_terminating_pods(every))
    states: Counter[PodState] = Counter(state_of(pod) for pod in [*active, *terminating])
    return Found(states, active)


async def _claim_active_pods(
    rsc: ReplicaSetController[W], rs: W, selector: Selector, pods: list[Pod]
) -> list[Pod]:
    """Return those of ``pods`` that the ReplicaSet owns after adopting and releasing."""
    key = object_key(rs)

    async def patch(pod: Pod, body: dict[str, Any]) -> None:
        await rsc.pod_control.patch_pod(pod.metadata.namespace, pod.metadata.name, body)
        what = "adopt" if controller_of(pod) is None else "release"
        why = "matches" if what == "adopt" else "no longer matches"
        decide(rsc, key, what, object_key(pod), f"{why} the selector {selector}")

    async def can_adopt() -> None:
        await recheck_deletion_timestamp(rsc.client, rs)

    return await claim_objects(ControllerRefManager(rs, selector, can_adopt, patch), pods)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#6923024b
def find_pods(rsc: ReplicaSetController[W], rs: W, selector: Selector) -> Found | None:
    """Return the tally's pod counts, or None if it is bypassed or ownership must change."""
    if not is_as_tested("replicaset"):
        return None
    meta, matches = rs.metadata, dict[frozenset[tuple[str, str]], bool]()

    def selected(state: PodState) -> bool:
        if state.labels not in matches:
            matches[state.labels] = selector.matches(dict(state.labels))
        return matches[state.labels]

    mine = rsc.tally.of(meta.namespace, new_controller_ref(rs))
    orphans = rsc.tally.of(meta.namespace, None)
    if any(state.phase == ACTIVE and not selected(state) for state in mine):
        return None
    if any(state.phase == ACTIVE and selected(state) for state in orphans):
        return None
    counted = {s: n for s, n in mine.items() if s.phase != ENDED and selected(s)}
    return Found(counted)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#rs-run
def build(
    context: ControllerContext,
    kind: WorkloadKind[Any] = REPLICA_SET,
    workers_flag: str = "concurrent-replicaset-syncs",
) -> Run:
    """Build the controller. The result starts the workers once both caches have synced."""
    loop = ControlLoop(context, kind.agent, queue=kind.queue)
    rsc = _new_controller(context, loop, kind)
    loop.add_workers(partial(sync_replica_set, rsc), context.setting(workers_flag, 5))
    return loop.run


# %% book/kubernetes/09_replicaset_in_depth.ipynb#e4056436
def caches_of(sets: Cache[W], pods: Cache[Pod]) -> dict[str, Callable[[], str]]:
    """Map each resource that the controller writes to a getter for its cache's resourceVersion."""
    return {
        "pods": lambda: pods.last_resource_version,
        resource_of(sets.kind).group_resource: lambda: sets.last_resource_version,
    }


def subscribe(
    rsc: ReplicaSetController[W], sets: SharedInformer[W], pods: SharedInformer[Pod]
) -> None:
    """Add the controller's indexes and event handlers to the informers."""
    sets.add_indexers({CONTROLLER_UID_INDEX: index_by_controller_uid})
    pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
    sets.add_event_handler(
        partial(handlers.add_rs, rsc),
        partial(handlers.update_rs, rsc),
        partial(handlers.delete_rs, rsc),
    )
    pods.add_event_handler(
        partial(handlers.add_pod, rsc),
        partial(handlers.update_pod, rsc),
        partial(handlers.delete_pod, rsc),
        owner=rsc.kind.type.KIND,
    )


# %% book/kubernetes/09_replicaset_in_depth.ipynb#74f6fbe4
def _new_controller(
    context: ControllerContext, loop: ControlLoop, kind: WorkloadKind[W]
) -> ReplicaSetController[W]:
    """Create the controller's state, and register its event handlers."""
    sets, pods = loop.informer(kind.type), loop.informer(Pod)
    gates = context.gates.of(ReplicaSetGates)
    guarded = kind.consistency and gates.stale_controller_consistency
    consistency = ConsistencyStore(caches_of(sets, pods) if guarded else {})
    rsc = ReplicaSetController(
        kind=kind,
        client=loop.client,
        pod_control=RealPodControl(loop.client, loop.recorder, partial(note_write, consistency)),
        sets=sets,
        pods=pods,
        tally=keep_tally(pods, kind.type.KIND),
        queue=loop.queue,
        expectations=UIDTrackingControllerExpectations(
            loop.clock, trace=loop.trace, controller=kind.agent
        ),
        consistency=consistency,
        clock=loop.clock,
        gates=gates,
        trace=loop.trace,
        metrics=None if context.metrics is None else ReplicaSetMetrics(context.metrics),
    )
    subscribe(rsc, sets, pods)
    return rsc


# %% book/kubernetes/09_replicaset_in_depth.ipynb#f08422b2
def new_replica_set_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    burst_replicas: int = BURST_REPLICAS,
    gates: ReplicaSetGates = TODAY,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> ReplicaSetController[ReplicaSet]:
    """Return a controller without workers, so that you can call `sync_replica_set` yourself."""
    context = standalone_context(
        client, informers, clock, gates=gates, trace=trace, metrics=metrics
    )
    rsc = _new_controller(context, ControlLoop(context, REPLICA_SET.agent), REPLICA_SET)
    rsc.burst_replicas = burst_replicas
    return rsc

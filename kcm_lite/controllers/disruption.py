"""The disruption controller computes how many evictions each PodDisruptionBudget (PDB) allows.

PDBs are enforced by the API server's eviction subresource, not by this controller.
See: upstream ``pkg/controller/disruption``.
"""

from asyncio import TimerHandle
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import NamedTuple

from kcm_lite.api.apps import Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.errors import Conflict, NotFound, StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import Condition, OwnerReference, controller_of, object_key, replace
from kcm_lite.api.objects.budgets import desired_healthy
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.api.policy import (
    SYNC_FAILED,
    PodDisruptionBudget,
    PodDisruptionBudgetStatus,
    with_condition,
)
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector, selector_text
from kcm_lite.client.cache import Indexer, key_of, last_state
from kcm_lite.client.clientset import Client, get_scale
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.labelindex import CandidateFeed, candidate_selectors, required_labels, select
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.monitors import refresh_for_scale
from kcm_lite.reconcile.owners import resolve_owner
from kcm_lite.reconcile.podstatus import DISRUPTION_TARGET, update_pod_condition
from kcm_lite.reconcile.podutil import is_pod_ready, is_pod_terminal
from kcm_lite.reconcile.trackers import Projection, SortedGroups, should_track_selector
from kcm_lite.trace import Trace

AGENT = "disruption-controller"
QUEUE = "disruption"


@dataclass(slots=True, eq=False)
class DisruptionController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        queue: The keys of PDBs that need a sync.
        stale: The keys of pods whose DisruptionTarget condition may be stale.
        reminders: The timers for delayed requeues, by queue name and key.
    """

    client: Client
    budgets: Cache[PodDisruptionBudget]
    pods: Cache[Pod]
    controllers: Cache[ReplicationController]
    sets: Cache[ReplicaSet]
    deployments: Cache[Deployment]
    clock: Clock
    recorder: EventRecorder
    queue: RateLimitingQueue[str]
    stale: RateLimitingQueue[str]
    trace: Trace | None = None
    reminders: dict[tuple[str, str], TimerHandle] = field(default_factory=dict)
    stateful_sets: Cache[StatefulSet] = field(default_factory=lambda: Cache(StatefulSet))
    kinds: Kinds = field(default_factory=Kinds)
    _trackers: dict[str, _PodTracker] = field(default_factory=dict, init=False, repr=False)


def _requeue_after(
    dc: DisruptionController, queue: RateLimitingQueue[str], key: str, after: float
) -> None:
    """Requeue a key after a delay, unless a requeue is already scheduled."""
    if (queue.name, key) not in dc.reminders:

        def add() -> None:
            del dc.reminders[queue.name, key]
            queue.add(key)

        dc.reminders[queue.name, key] = dc.clock.call_later(after, add)


def _cancel_requeue(dc: DisruptionController, queue: RateLimitingQueue[str], key: str) -> None:
    """Cancel a delayed requeue that is no longer needed."""
    if (timer := dc.reminders.pop((queue.name, key), None)) is not None:
        timer.cancel()


# ---- the status of a PDB

DELETION_TIMEOUT = timedelta(minutes=2)
"""How long a pod counts as disrupted after its eviction is granted, if it is not deleted."""

STALE_AFTER = timedelta(minutes=2)
"""How long a pod keeps its DisruptionTarget condition if it is not deleted."""

UNMANAGED = (
    "Pods selected by this PodDisruptionBudget (selector: {}) were found to be unmanaged. As a "
    "result, the status of the PDB cannot be calculated correctly, which may result in undefined "
    'behavior. To account for these pods please set ".spec.minAvailable" field of the PDB to an '
    "integer value."
)


async def _sync_budget(dc: DisruptionController, key: str) -> None:
    """Update a PDB's status. If it cannot be computed, disallow all disruptions.

    Raises:
        StatusError: The API server rejected the status update.
        OSError: The API server is unreachable.
    """
    pdb = dc.budgets.indexer.get(key)
    if pdb is None:
        return
    try:
        await try_sync(dc, pdb)
    except Conflict:
        raise
    except (LookupError, ValueError, StatusError, OSError) as error:
        status = replace(pdb.status, disruptions_allowed=0)
        why = str(error.args[0]) if error.args else type(error).__name__
        failed = with_condition(status, dc.clock.timestamp(), SYNC_FAILED, why)
        if failed != pdb.status:
            await dc.client.update_status(replace(pdb, status=failed))


async def try_sync(dc: DisruptionController, pdb: PodDisruptionBudget) -> None:
    """Count a PDB's pods and write the number of allowed disruptions."""
    pods = _select_pods(dc, pdb)
    if not pods.total:
        dc.recorder.event(pdb, "Normal", "NoPods", "No matching pods found")
    try:
        expected, desired, unmanaged = await get_expected_pod_count(
            dc, pdb, pods.by_owner, pods.total
        )
    except (LookupError, ValueError, StatusError, OSError) as error:
        text = f"Failed to calculate the number of expected pods: {error}"
        dc.recorder.event(pdb, "Warning", "CalculateExpectedPodCountFailed", text)
        raise
    if unmanaged:
        text = UNMANAGED.format(selector_text(pdb.spec.selector))
        dc.recorder.event(pdb, "Warning", "UnmanagedPods", text)
    now = dc.clock.timestamp()
    disrupted = build_disrupted_pods(dc, pdb, pods.evicted, now)
    healthy = pods.other_healthy + count_healthy_pods(pods.evicted, disrupted)
    await update_status(dc, pdb, healthy, desired, expected, disrupted)
    if disrupted:
        wait = min(disrupted.values()) + DELETION_TIMEOUT - dc.clock.now()
        _requeue_after(dc, dc.queue, object_key(pdb), wait.total_seconds() + 1)
    else:
        _cancel_requeue(dc, dc.queue, object_key(pdb))


def get_pods_for_budget(dc: DisruptionController, pdb: PodDisruptionBudget) -> list[Pod]:
    """Return the pods that a PDB selects."""
    selector = label_selector_as_selector(pdb.spec.selector)
    return select(dc.pods.indexer, pdb.metadata.namespace, selector)


async def get_expected_pod_count(
    dc: DisruptionController, pdb: PodDisruptionBudget, pods: list[Pod], total: int | None = None
) -> tuple[int, int, list[str]]:
    """Return the expected and desired healthy pod counts, and the names of unmanaged pods.

    Args:
        total: The number of selected pods, if ``pods`` has only one for each owner.

    Raises:
        LookupError: The expected pod count cannot be determined.
        ValueError: The limit is neither a number nor a percentage.
    """
    min_available, max_unavailable = pdb.spec.min_available, pdb.spec.max_unavailable
    if max_unavailable is None and isinstance(min_available, int):
        return len(pods) if total is None else total, min_available, []
    if max_unavailable is None and min_available is None:
        return 0, 0, []
    expected, unmanaged = await get_expected_scale(dc, pods)
    return expected, desired_healthy(pdb, expected), unmanaged


def build_disrupted_pods(
    dc: DisruptionController, pdb: PodDisruptionBudget, pods: list[Pod], now: datetime
) -> dict[str, datetime]:
    """Return the eviction time of each pod that was evicted but has not been deleted yet."""
    out = {}
    for pod in pods if pdb.status.disrupted_pods else ():
        granted = pdb.status.disrupted_pods.get(pod.metadata.name)
        if granted is None or pod.metadata.deletion_timestamp is not None:
            continue
        if granted + DELETION_TIMEOUT < now:
            text = f"Pod was expected by PDB {object_key(pdb)} to be deleted but it wasn't"
            dc.recorder.event(pod, "Warning", "NotDeleted", text)
        else:
            out[pod.metadata.name] = granted
    return out


def count_healthy_pods(pods: list[Pod], disrupted: Mapping[str, datetime]) -> int:
    """Count the ready pods that are neither terminating nor being evicted."""
    return sum(
        pod.metadata.deletion_timestamp is None
        and pod.metadata.name not in disrupted
        and is_pod_ready(pod)
        for pod in pods
    )


async def update_status(
    dc: DisruptionController,
    pdb: PodDisruptionBudget,
    healthy: int,
    desired: int,
    expected: int,
    disrupted: Mapping[str, datetime],
) -> None:
    """Write the status if it changed. A PDB that expects no pods allows no disruptions."""
    allowed = max(healthy - desired, 0) if expected > 0 else 0
    status = PodDisruptionBudgetStatus(
        observed_generation=pdb.metadata.generation,
        disrupted_pods=disrupted,
        disruptions_allowed=allowed,
        current_healthy=healthy,
        desired_healthy=desired,
        expected_pods=expected,
        conditions=pdb.status.conditions,
    )
    status = with_condition(status, dc.clock.timestamp())
    if status == pdb.status:
        return
    reason = f"{healthy} healthy pods, {desired} needed: {allowed} can be evicted"
    record_decision(dc, AGENT, object_key(pdb), "budget", reason)
    await dc.client.update_status(replace(pdb, status=status))


# ---- the pods of a PDB


class _Selection(NamedTuple):
    """What a sync needs to know about a PDB's pods. The lists are in the order of the cache.

    Attributes:
        total: The number of pods.
        by_owner: At least the first pod of each owner, and the first unmanaged pod.
        evicted: At least the pods in ``status.disruptedPods``.
        other_healthy: The number of healthy pods that are not in ``evicted``.
    """

    total: int
    by_owner: list[Pod]
    evicted: list[Pod]
    other_healthy: int


class _PodTracker:
    """The pods that one selector matches, grouped by owner, and the number of healthy ones."""

    def __init__(self, pdb: PodDisruptionBudget, pods: Indexer[Pod]) -> None:
        self.selector, self._healthy = pdb.spec.selector, 0
        self._matches = label_selector_as_selector(self.selector).matches
        feed = CandidateFeed(pods, pdb.metadata.namespace, required_labels(self.selector))
        self._pods = Projection(feed, self._row)
        self._owners = SortedGroups[Pod]()

    def _row(self, pod: Pod, rank: int) -> tuple[int, Pod, str | None, int] | None:
        if not self._matches(pod.metadata.labels):
            return None
        ref = controller_of(pod)
        return rank, pod, None if ref is None else ref.uid, count_healthy_pods([pod], {})

    def select(self, pdb: PodDisruptionBudget) -> _Selection:
        """Catch up with the cache, and summarize the pods."""
        removed, added = self._pods.update()
        for rank, _, owner, healthy in removed:
            self._owners.remove(owner, rank)
            self._healthy -= healthy
        for rank, pod, owner, healthy in added:
            self._owners.add(owner, rank, pod)
            self._healthy += healthy
        rows, namespace = self._pods.values, pdb.metadata.namespace
        evicted, other_healthy = [], self._healthy
        if pdb.status.disrupted_pods:
            keys = [f"{namespace}/{name}" for name in pdb.status.disrupted_pods]
            evicted = [row[1] for row in sorted(rows[key] for key in keys if key in rows)]
            other_healthy -= count_healthy_pods(evicted, {})
        first = sorted([(pods.keys[0], pods.values[0]) for pods in self._owners.values()])
        return _Selection(len(rows), [pod for _, pod in first], evicted, other_healthy)


def _select_pods(dc: DisruptionController, pdb: PodDisruptionBudget) -> _Selection:
    """Summarize a PDB's cached pods, from its tracker if possible."""
    labels = required_labels(pdb.spec.selector)
    if not should_track_selector("disruption", dc.pods.indexer, pdb.metadata.namespace, labels):
        pods = get_pods_for_budget(dc, pdb)
        return _Selection(len(pods), pods, pods, 0)
    key = object_key(pdb)
    if key not in dc._trackers or dc._trackers[key].selector != pdb.spec.selector:
        dc._trackers[key] = _PodTracker(pdb, dc.pods.indexer)
    return dc._trackers[key].select(pdb)


# ---- stale DisruptionTarget conditions


def stale_condition(pod: Pod) -> Condition | None:
    """Return a pod's DisruptionTarget condition if it is true but the pod is not terminating."""
    condition = find_condition(pod.status.conditions, DISRUPTION_TARGET)
    if condition is None or pod.metadata.deletion_timestamp is not None or is_pod_terminal(pod):
        return None
    by_kubelet = condition.reason == "TerminationByKubelet"
    return condition if condition.status == "True" and not by_kubelet else None


async def sync_stale_pod(dc: DisruptionController, key: str) -> None:
    """Reset the DisruptionTarget condition of a pod that was not deleted in time.

    Raises:
        StatusError: The API server rejected the status update.
        OSError: The API server is unreachable.
    """
    pod = dc.pods.indexer.get(key)
    found = stale_condition(pod) if pod is not None else None
    if pod is None or found is None:
        return
    left = time_left(dc, found)
    if left > 0:
        _requeue_after(dc, dc.stale, key, left)
        return
    generation = pod.metadata.generation or None
    condition = Condition(type=DISRUPTION_TARGET, status="False", observed_generation=generation)
    status = update_pod_condition(pod.status, condition, dc.clock.timestamp())
    await dc.client.update_status(replace(pod, status=status))


def time_left(dc: DisruptionController, mark: Condition) -> float:
    """Return the seconds until a DisruptionTarget condition becomes stale."""
    since = mark.last_transition_time or dc.clock.now()
    return max((since + STALE_AFTER - dc.clock.now()).total_seconds(), 0.0)


def matches(pdb: PodDisruptionBudget, pod: Pod) -> bool:
    """Whether a PDB selects a pod in the same namespace."""
    try:
        return label_selector_as_selector(pdb.spec.selector).matches(pod.metadata.labels)
    except SelectorError:
        return False


# ---- the expected pod count


async def get_expected_scale(
    dc: DisruptionController, pods: Iterable[Pod]
) -> tuple[int, list[str]]:
    """Return the controllers' total desired replicas, and the names of unmanaged pods.

    Raises:
        LookupError: A pod's controller cannot be found or has no scale subresource.
    """
    desired: dict[str, int] = {}
    unmanaged, counted = [], set[str]()  # `desired` omits ReplicaSets owned by a Deployment
    for pod in pods:
        ref = controller_of(pod)
        if ref is None:
            unmanaged.append(pod.metadata.name)
        elif ref.uid not in counted and ref.uid not in desired:
            counted.add(ref.uid)
            found = await find_scale(dc, ref, pod.metadata.namespace)
            if found is None:
                raise LookupError(f"found no controllers for pod {quote(pod.metadata.name)}")
            desired[found[0]] = found[1]
    return sum(desired.values()), unmanaged


async def find_scale(
    dc: DisruptionController, ref: OwnerReference, namespace: str
) -> tuple[str, int] | None:
    """Return the UID and desired replicas of the owning workload, or None if it is gone.

    Raises:
        LookupError: The owner's kind is unknown or has no scale subresource.
    """
    if (cached := _cached_scale(dc, ref, namespace)) is not None:
        return cached
    await refresh_for_scale(dc.kinds, ref.api_version, ref.kind)
    resource = dc.kinds.find(ref.api_version, ref.kind)
    if resource is None:
        kind, version = quote(ref.kind), quote(ref.api_version)
        raise LookupError(f"no matches for kind {kind} in version {version}")
    if not resource.has_scale:
        raise LookupError(f"{resource.group_resource} does not implement the scale subresource")
    try:
        scale = await get_scale(dc.client, resource.type, namespace, ref.name)
    except NotFound:
        return None
    return (ref.uid, scale.spec.replicas) if scale.metadata.uid == ref.uid else None


def _cached_scale(
    dc: DisruptionController, ref: OwnerReference, namespace: str
) -> tuple[str, int] | None:
    """Look up an owner's scale in the caches. A ReplicaSet resolves to its Deployment, if any."""
    owner: ReplicationController | StatefulSet | ReplicaSet | Deployment | None = (
        resolve_owner(dc.controllers, namespace, ref)
        or resolve_owner(dc.stateful_sets, namespace, ref)
        or resolve_owner(dc.sets, namespace, ref)
    )
    above = controller_of(owner) if isinstance(owner, ReplicaSet) else None
    if above is not None and above.kind == Deployment.KIND:
        owner = resolve_owner(dc.deployments, namespace, above)
    if owner is None:
        return None
    return owner.metadata.uid, 1 if owner.spec.replicas is None else owner.spec.replicas


# ---- event handlers and startup


def _check_disruption_target(dc: DisruptionController, pod: Pod) -> None:
    """Schedule or cancel the cleanup of a pod's DisruptionTarget condition."""
    for condition in pod.status.conditions:  # inlined, because this runs for every pod event
        if condition.type == DISRUPTION_TARGET and (mark := stale_condition(pod)) is not None:
            _requeue_after(dc, dc.stale, object_key(pod), time_left(dc, mark))
            return
    if dc.reminders:
        _cancel_requeue(dc, dc.stale, object_key(pod))


def _enqueue_budget(dc: DisruptionController, pod: Pod) -> None:
    """Enqueue the PDB that selects a pod. If several do, use the first."""
    budgets = candidate_selectors(dc.budgets.indexer, pod).values()
    found = [pdb for pdb in budgets if matches(pdb, pod)]
    if len(found) > 1:
        meta, name = pod.metadata, found[0].metadata.name
        text = f'Pod "{meta.namespace}"/"{meta.name}" matches multiple PodDisruptionBudgets.'
        text += f'  Chose "{name}" arbitrarily.'
        dc.recorder.event(pod, "Warning", "MultiplePodDisruptionBudgets", text)
    for pdb in found[:1]:
        dc.queue.add(object_key(pdb))


def build(context: ControllerContext) -> Run:
    """Build the disruption controller."""
    loop = ControlLoop(context, AGENT, queue=QUEUE, event_source="controllermanager")
    budgets = loop.reconciles(PodDisruptionBudget, on=("add", "update"))
    pods = loop.informer(Pod)
    dc = DisruptionController(
        client=loop.client,
        budgets=budgets,
        pods=pods,
        controllers=loop.informer(ReplicationController),
        sets=loop.informer(ReplicaSet),
        deployments=loop.informer(Deployment),
        stateful_sets=loop.informer(StatefulSet),
        clock=loop.clock,
        recorder=loop.recorder,
        queue=loop.queue,
        stale=loop.new_queue("stale_pod_disruption"),
        trace=loop.trace,
        kinds=context.kinds,
    )
    pods.add_event_handler(
        lambda pod, initial: _enqueue_budget(dc, pod),
        lambda old, pod: _enqueue_budget(dc, pod),
        lambda gone: _enqueue_budget(dc, last_state(gone)),
        needs=budgets.indexer,
    )
    pods.add_event_handler(
        lambda pod, initial: _check_disruption_target(dc, pod),
        lambda old, pod: _check_disruption_target(dc, pod),
    )
    budgets.add_event_handler(None, None, lambda gone: dc._trackers.pop(key_of(gone), None))
    loop.add_workers(partial(_sync_budget, dc), context.setting("concurrent-disruption-syncs", 1))
    loop.add_workers(partial(sync_stale_pod, dc), queue=dc.stale)
    return loop.run

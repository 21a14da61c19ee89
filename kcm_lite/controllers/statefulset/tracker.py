"""Track which of a StatefulSet's pods need attention, so that a sync can skip the others.

A pod is *settled* if it is available and `process_replica` has nothing to repair. It stays settled
until it or one of its PVCs changes. With the Parallel policy, the same holds for a pod that is
*waiting*: it is Pending, for example until its volume is provisioned.
"""

from collections.abc import Iterable
from datetime import datetime
from itertools import filterfalse, islice

from kcm_lite.api.apps import StatefulSet, StatefulSetStatus
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import object_key, replace
from kcm_lite.api.selectors import Selector
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.client.feed import Feed
from kcm_lite.controllers.statefulset.claims import has_unexpected_controller, known, owners_match
from kcm_lite.controllers.statefulset.identity import (
    identity_matches,
    new_pod,
    ordinal,
    ordinals,
    revision_of,
    storage_matches,
)
from kcm_lite.controllers.statefulset.replicas import (
    is_ordered,
    max_unavailable,
    process_replica,
    run_for_all,
    update_replicas,
)
from kcm_lite.controllers.statefulset.status import COMPARED, calculate_status, is_running_and_ready
from kcm_lite.controllers.statefulset.types import StatefulSetController, SyncState
from kcm_lite.reconcile.podutil import is_pod_active, is_pod_available
from kcm_lite.reconcile.refmanager import Claim, classify
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch
from kcm_lite.reconcile.trackers import (
    LARGE_SCALE_UP,
    Projection,
    SortedGroups,
    SortedValues,
    adoptable_pods,
    owned_pods,
    should_track,
    with_counts,
)


class ReplicaTracker:
    """The pods of a StatefulSet with one spec.

    Attributes:
        replicas: The pods in the desired range, by ordinal.
        settled: The settled replicas, by revision and ordinal.
        waiting: The waiting replicas, by revision and ordinal.
        unsettled: The other replicas, by ordinal.
    """

    def __init__(self, ssc: StatefulSetController, sts: StatefulSet, selector: Selector) -> None:
        self._ssc, self.sts, self._selector = ssc, sts, selector
        self._pods = Projection(owned_pods(ssc.pods.indexer, sts), self._numbered)
        self._orphans = adoptable_pods(ssc.pods.indexer, sts, selector)
        self._claims = Feed(ssc.claims.indexer, NAMESPACE_INDEX, sts.metadata.namespace)
        self.replicas: dict[int, Pod] = {}
        self.settled = SortedGroups[Pod]()
        self.waiting = SortedGroups[Pod]()
        self.unsettled: dict[int, Pod] = {}
        self._now = ssc.clock.now()

    def _numbered(self, pod: Pod, rank: int) -> tuple[int | None, Pod]:
        """Return a pod with its ordinal, or with None if it must be released or scaled away."""
        sts, number = self.sts, ordinal(pod)
        named = number in ordinals(sts) and pod.metadata.name == f"{sts.metadata.name}-{number}"
        return number if named and classify(sts, self._selector, pod) is Claim.MINE else None, pod

    def read_pods(self, now: datetime) -> bool:
        """Catch up with the pod cache, and return whether all of the pods are replicas."""
        removed, added = self._pods.update()
        for number, _ in removed:
            if number is not None:
                self._unsettle(number)
                del self.replicas[number], self.unsettled[number]
        for number, pod in added:
            if number is not None:
                self.replicas[number] = self.unsettled[number] = pod
        self.read_claims()
        self.read_clock(now)
        for number, pod in [*self.unsettled.items()]:
            if self._is_settled(pod, now):
                self.settled.add(revision_of(pod), number, self.unsettled.pop(number))
            elif self._is_waiting(pod):
                self.waiting.add(revision_of(pod), number, self.unsettled.pop(number))
        self._orphans.update()
        return len(self.replicas) == len(self._pods.values) and not self._orphans.values

    def read_claims(self) -> None:
        """Unsettle the replicas whose PVCs may have changed. A PVC's name ends in the ordinal."""
        if self.sts.spec.volume_claim_templates:
            keys = self._claims.read()
            suffixes = (key.rpartition("-")[2] for key in keys or ())
            for number in self.replicas if keys is None else filter(str.isdecimal, suffixes):
                self._unsettle(int(number))

    def read_clock(self, now: datetime) -> None:
        """Unsettle all replicas if the clock was set back, which can make them unavailable."""
        if now < self._now:
            for number in self.replicas:
                self._unsettle(number)
        self._now = now

    def _unsettle(self, number: int) -> None:
        if number in self.replicas and number not in self.unsettled:
            pod = self.unsettled[number] = self.replicas[number]
            group = self.waiting if pod.status.phase == "Pending" else self.settled
            group.remove(revision_of(pod), number)

    def _is_settled(self, pod: Pod, now: datetime) -> bool:
        return (
            is_running_and_ready(pod)
            and is_pod_available(pod, self.sts.spec.min_ready_seconds, now)
            and self._needs_no_repair(pod)
        )

    def _is_waiting(self, pod: Pod) -> bool:
        sts = self.sts
        if pod.status.phase != "Pending" or is_ordered(sts):
            return False
        usable = sum(
            not claim.metadata.deletion_timestamp and not has_unexpected_controller(claim, sts, pod)
            for claim in known(self._ssc, sts, pod)
        )
        return usable == len(sts.spec.volume_claim_templates) and self._needs_no_repair(pod)

    def _needs_no_repair(self, pod: Pod) -> bool:
        sts = self.sts
        return (
            is_pod_active(pod)
            and identity_matches(sts, pod)
            and storage_matches(sts, pod)
            and owners_match(self._ssc, sts, pod)
        )

    def _groups(self) -> list[SortedValues[Pod]]:
        return [*self.settled.values(), *self.waiting.values()]

    def sample(self) -> list[Pod]:
        """Return the unsettled replicas, and one settled and one waiting replica per revision."""
        return [*self.unsettled.values(), *(pods.values[0] for pods in self._groups())]

    def status(self, state: SyncState) -> StatefulSetStatus:
        """Return the result of `calculate_status` for all replicas."""
        status = calculate_status(state, self.unsettled.values())
        for pods in self._groups():
            each = calculate_status(state, pods.values[:1])
            status = with_counts(status, each, len(pods), COMPARED[:5])
        return status


def track(
    ssc: StatefulSetController, sts: StatefulSet, selector: Selector
) -> ReplicaTracker | None:
    """Return an up-to-date tracker, or None if this sync must examine every pod."""
    key, desired = object_key(sts), len(ordinals(sts))
    if not should_track("statefulset", desired) or sts.metadata.deletion_timestamp is not None:
        return None
    if sts.spec.update_strategy.type == "Recreate":
        return None
    tracker: ReplicaTracker | None = ssc._trackers.get(key)
    if not tracker or (tracker.sts.metadata.uid, tracker.sts.spec) != (sts.metadata.uid, sts.spec):
        tracker = ssc._trackers[key] = ReplicaTracker(ssc, sts, selector)
    if not tracker.read_pods(ssc.clock.now()):
        return None
    in_bursts = not is_ordered(sts) and desired - len(tracker.replicas) > LARGE_SCALE_UP
    return None if in_bursts else tracker


async def manage_tracked_replicas(
    ssc: StatefulSetController, state: SyncState, tracker: ReplicaTracker
) -> tuple[StatefulSetStatus, Exception | None]:
    """Do what `manage_replicas` does, without visiting the settled replicas."""
    sts, desired = state.sts, ordinals(state.sts)
    tracker.read_clock(state.now)
    missing = len(desired) - len(tracker.replicas)
    creating = min(missing, 1) if is_ordered(sts) else missing
    numbers = islice(filterfalse(tracker.replicas.__contains__, desired), creating)
    new = {number: new_pod(state, number) for number in numbers}

    def pending(among: range) -> list[Pod]:
        tracker.read_claims()  # they can change while an earlier pod waits for the API server
        pods = tracker.unsettled | new
        return [pods[number] for number in sorted(pods) if number in among]

    stop, error = False, None
    if is_ordered(sts):
        while not stop and (pods := pending(desired)[:1]):
            stop, error = await run_for_all(sts, pods, lambda pod: process_replica(ssc, state, pod))
            desired = range(ordinal(pods[0]) + 1, desired.stop)
    else:
        size = SLOW_START_INITIAL_BATCH_SIZE
        while not stop and (batch := desired[:size]):
            error = await _process_batch(ssc, state, pending(batch), len(batch))
            stop, desired, size = error is not None, desired[size:], 2 * size
    status = tracker.status(state)
    if stop or sts.spec.update_strategy.type == "OnDelete":
        return status, error
    pods_by_ordinal = tracker.unsettled | new
    for revision, settled in tracker.settled.items():
        if revision != state.update.metadata.name:  # the update could delete these in this sync
            pods_by_ordinal.update(settled.last(max_unavailable(sts)))
    for revision, waiting in tracker.waiting.items():
        # This many unavailable pods already block an update, but all may be counted or replaced.
        replaced = ssc.gates.unavailable_first and revision != state.update.metadata.name
        limit = len(waiting) if replaced or ssc.metrics is not None else max_unavailable(sts)
        pods_by_ordinal.update(waiting.last(limit))
    replicas = [pods_by_ordinal[number] for number in sorted(pods_by_ordinal)]
    return await update_replicas(ssc, _repartitioned(state, pods_by_ordinal), replicas, status)


async def _process_batch(
    ssc: StatefulSetController, state: SyncState, pods: list[Pod], size: int
) -> Exception | None:
    """Process the unsettled pods of a slow-start batch of ``size`` pods, and return any error."""
    remaining = iter(pods)

    async def step() -> None:
        if (pod := next(remaining, None)) is not None:
            await process_replica(ssc, state, pod)

    # A batch of two or more yields to the event loop, which affects the order of writes.
    calls = max(len(pods), min(size, 2))
    return (await slow_start_batch(calls, calls, step))[1]


def _repartitioned(state: SyncState, numbers: Iterable[int]) -> SyncState:
    """Adjust the partition, which is a position in the list of replicas, to a partial list."""
    sts, strategy = state.sts, state.sts.spec.update_strategy
    rolling = strategy.rolling_update
    if rolling is None or not rolling.partition:
        return state
    below = ordinals(sts)[: rolling.partition]
    rolling = replace(rolling, partition=sum(number in below for number in numbers))
    spec = replace(sts.spec, update_strategy=replace(strategy, rolling_update=rolling))
    return SyncState(
        replace(sts, spec=spec), state.current, state.update, state.collisions, state.now
    )

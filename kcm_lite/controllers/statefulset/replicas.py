# Generated from book/kubernetes/21_statefulset_daemonset.ipynb by tools/tangle.py; edit it there.

"""Decide which StatefulSet pod to create, wait for, delete or replace next.

With the ``OrderedReady`` policy, the controller changes one pod at a time and waits for it. With
``Parallel``, it does not wait. A rolling update starts at the highest ordinal and, under either
policy, waits for replaced pods before it continues.

See: chapter *StatefulSet and DaemonSet*; upstream ``stateful_set_control.go``.
"""

from collections.abc import Awaitable, Callable, Sequence
from itertools import islice

from kcm_lite.api.apps import StatefulSet, StatefulSetStatus
from kcm_lite.api.core import Pod
from kcm_lite.api.intstr import get_scaled_value_from_int_or_percent
from kcm_lite.api.meta import replace
from kcm_lite.controllers.statefulset.claims import (
    create_claims,
    has_stale_claim,
    owners_match,
    set_owners,
)
from kcm_lite.controllers.statefulset.identity import (
    identity_matches,
    new_pod,
    ordinal,
    ordinals,
    revision_of,
    storage_matches,
)
from kcm_lite.controllers.statefulset.pods import create_pod, delete_pod, update_owners, update_pod
from kcm_lite.controllers.statefulset.status import (
    calculate_status,
    is_created,
    is_running_and_ready,
)
from kcm_lite.controllers.statefulset.types import (
    StatefulSetController,
    SyncState,
    decide,
    metric_labels,
)
from kcm_lite.reconcile.podutil import TERMINAL, is_pod_available
from kcm_lite.reconcile.slowstart import SLOW_START_INITIAL_BATCH_SIZE, slow_start_batch
from kcm_lite.reconcile.trackers import LARGE_SCALE_UP


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-availability
def is_ordered(sts: StatefulSet) -> bool:
    """Whether the pod management policy is ``OrderedReady``."""
    return sts.spec.pod_management_policy != "Parallel"


def is_available(view: SyncState, pod: Pod) -> bool:
    """Whether a pod has been ready for ``minReadySeconds``."""
    return is_pod_available(pod, view.sts.spec.min_ready_seconds, view.now)


def is_unavailable(view: SyncState, pod: Pod) -> bool:
    """Whether a pod is terminating or not available."""
    return not is_available(view, pod) or pod.metadata.deletion_timestamp is not None


def _blocking_reason(view: SyncState, pod: Pod) -> str:
    """Return why a pod blocks the following pods, or an empty string if it does not."""
    if pod.metadata.deletion_timestamp is not None:
        return "it is being deleted"
    if not is_running_and_ready(pod):
        return "it is not ready"
    if not is_available(view, pod):
        return f"it has not been ready for {view.sts.spec.min_ready_seconds} s"
    return ""


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-process-replica
async def process_replica(ssc: StatefulSetController, view: SyncState, pod: Pod) -> bool:
    """Create, wait for or repair a pod whose ordinal is in the desired range."""
    sts, ordered = view.sts, is_ordered(view.sts)
    # The replacement needs the same name, so a finished pod must be deleted first.
    if pod.status.phase in TERMINAL:
        if pod.metadata.deletion_timestamp is None:
            reason = f"its phase is {pod.status.phase}; it will be recreated"
            decide(ssc, sts, "delete", pod, reason)
            await delete_pod(ssc, sts, pod)
        return True
    if not is_created(pod):
        if has_stale_claim(ssc, sts, pod):
            decide(ssc, sts, "wait", pod, "its old PVC has not been deleted yet")
            return True
        decide(ssc, sts, "create", pod, f"it is missing; using revision {revision_of(pod)}")
        await create_pod(ssc, sts, pod)
        if ordered:
            return True
    if pod.status.phase == "Pending":
        # A PVC may have been deleted since, and the pod cannot start without it.
        await create_claims(ssc, sts, pod)
        await update_owners(ssc, sts, pod)
    if ordered and (reason := _blocking_reason(view, pod)):
        decide(ssc, sts, "wait", pod, f"{reason}, which blocks the next pod")
        return True
    if not (
        identity_matches(sts, pod) and storage_matches(sts, pod) and owners_match(ssc, sts, pod)
    ):
        await update_pod(ssc, sts, pod)
    return False


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-process-condemned
async def process_condemned(
    ssc: StatefulSetController, view: SyncState, pod: Pod, first_unwell: Pod | None
) -> bool:
    """Delete an excess pod. With ``OrderedReady``, it may have to wait for an unhealthy pod."""
    sts, ordered = view.sts, is_ordered(view.sts)
    if pod.metadata.deletion_timestamp is not None:
        if ordered:
            decide(ssc, sts, "wait", pod, "it is being deleted, which blocks the next deletion")
        return ordered
    # The lowest unhealthy pod is exempt, or a broken pod could never be scaled away.
    if ordered and pod is not first_unwell and (reason := _blocking_reason(view, pod)):
        decide(ssc, sts, "wait", pod, f"{reason}, and a pod with a lower ordinal is also unhealthy")
        return True
    decide(ssc, sts, "delete", pod, f"the desired replica count is {sts.spec.replicas}")
    await delete_pod(ssc, sts, pod)
    return True


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-run-for-all
Step = Callable[[Pod], Awaitable[bool]]
"""Processes one pod, and returns whether an ``OrderedReady`` sync must stop there."""

# Upstream builds every missing pod in one sync. Here that would block the API server, which shares
# the thread, so a scale-up by more than LARGE_SCALE_UP pods proceeds in syncs of _BURST pods.
_BURST = 500


async def run_for_all(
    sts: StatefulSet, pods: Sequence[Pod], step: Step
) -> tuple[bool, Exception | None]:
    """Call ``step`` for each pod, according to the pod management policy.

    With ``OrderedReady``, pods are processed in order until a call returns True or fails. With
    ``Parallel``, they are processed in slow-start batches.
    """
    if is_ordered(sts):
        for pod in pods:
            try:
                if await step(pod):
                    return True, None
            except Exception as error:
                return True, error
        return False, None
    remaining = iter(pods)
    _, failure = await slow_start_batch(
        len(pods), SLOW_START_INITIAL_BATCH_SIZE, lambda: step(next(remaining))
    )
    return failure is not None, failure


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-manage-replicas
async def manage_replicas(
    ssc: StatefulSetController, view: SyncState, pods: Sequence[Pod]
) -> tuple[StatefulSetStatus, Exception | None]:
    """Create, delete and update pods to move a StatefulSet toward its desired state.

    Returns:
        The resulting status, and the error if a step failed.
    """
    sts, desired = view.sts, ordinals(view.sts)
    if sts.metadata.deletion_timestamp is not None:
        return calculate_status(view, pods), None
    by_ordinal = {ordinal(pod): pod for pod in pods}
    missing = len(desired) - sum(number in desired for number in by_ordinal)
    burst = _BURST if missing > LARGE_SCALE_UP else missing
    creating = 1 if is_ordered(sts) else burst  # OrderedReady creates one pod per sync
    for number in islice((n for n in desired if n not in by_ordinal), creating):
        by_ordinal[number] = new_pod(view, number)
    replicas = [by_ordinal[number] for number in sorted(by_ordinal) if number in desired]
    condemned = [
        by_ordinal[n] for n in sorted(by_ordinal, reverse=True) if n not in desired and n >= 0
    ]
    unhealthy = [pod for pod in [*replicas, *reversed(condemned)] if is_unavailable(view, pod)]

    async def sync_replica(pod: Pod) -> bool:
        return await process_replica(ssc, view, pod)

    async def sync_claim_owners(pod: Pod) -> bool:
        if not owners_match(ssc, sts, pod):
            await set_owners(ssc, sts, pod)
        return False

    async def scale_down(pod: Pod) -> bool:
        return await process_condemned(ssc, view, pod, unhealthy[0] if unhealthy else None)

    steps: tuple[tuple[Sequence[Pod], Step], ...] = (
        (replicas, sync_replica),
        # A pod must own its PVCs before it is deleted, or they are not garbage collected.
        (condemned, sync_claim_owners),
        (condemned, scale_down),
    )
    error: Exception | None = None
    for group, step in steps:
        stop, error = await run_for_all(sts, group, step)
        if stop:
            return calculate_status(view, [*replicas, *condemned]), error
    status = calculate_status(view, [*replicas, *condemned])
    if sts.spec.update_strategy.type in ("OnDelete", "Recreate") or creating < missing:
        return status, None
    return await update_replicas(ssc, view, replicas, status)


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-max-unavailable
def max_unavailable(sts: StatefulSet) -> int:
    """Resolve ``maxUnavailable`` to a number of pods, which is at least 1."""
    rolling = sts.spec.update_strategy.rolling_update
    if rolling is None or rolling.max_unavailable is None:
        return 1
    desired = sts.spec.replicas or 0
    return max(1, get_scaled_value_from_int_or_percent(rolling.max_unavailable, desired, False))


def _next_batch(
    ssc: StatefulSetController, view: SyncState, replicas: Sequence[Pod], candidates: Sequence[Pod]
) -> list[Pod]:
    """Return the outdated candidates that ``maxUnavailable`` allows this sync to delete."""
    sts, update = view.sts, view.update.metadata.name
    unavailable = [pod for pod in replicas if is_unavailable(view, pod)]
    if ssc.metrics is not None:
        ssc.metrics.unavailable.with_labels(*metric_labels(sts)).set(len(unavailable))
    outdated = [pod for pod in candidates if revision_of(pod) != update]
    outdated = [pod for pod in outdated if pod.metadata.deletion_timestamp is None]
    count = max(0, max_unavailable(sts) - len(unavailable))
    if ssc.gates.unavailable_first and not is_ordered(sts):
        # Replacing a pod that is already unavailable does not reduce availability.
        outdated.sort(key=lambda pod: is_available(view, pod))
        count += sum(not is_available(view, pod) for pod in outdated)
    if outdated and not count:
        reason = _blocking_reason(view, unavailable[-1])
        decide(ssc, sts, "wait", unavailable[-1], f"{reason}, which blocks the rolling update")
    return outdated[:count]


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-update-replicas
async def update_replicas(
    ssc: StatefulSetController, view: SyncState, replicas: Sequence[Pod], status: StatefulSetStatus
) -> tuple[StatefulSetStatus, Exception | None]:
    """Delete the next outdated pods, so that they are recreated from the update revision.

    The first ``partition`` pods are skipped. Higher ordinals normally go first.
    """
    sts, rolling = view.sts, view.sts.spec.update_strategy.rolling_update
    partition = (rolling.partition or 0) if rolling is not None else 0
    candidates = replicas[partition:][::-1]
    budget = 1
    if ssc.gates.max_unavailable:
        candidates = _next_batch(ssc, view, replicas, candidates)
        budget = len(candidates)
    for pod in candidates:
        if budget <= 0:
            break
        outdated = revision_of(pod) != view.update.metadata.name
        if outdated and pod.metadata.deletion_timestamp is None:
            decide(ssc, sts, "update", pod, f"from {revision_of(pod)} to {status.update_revision}")
            try:
                await delete_pod(ssc, sts, pod)
            except Exception as error:
                return status, error
            status = replace(status, current_replicas=status.current_replicas - 1)
            budget -= 1
        elif is_unavailable(view, pod):
            reason = _blocking_reason(view, pod)
            decide(ssc, sts, "wait", pod, f"{reason}, which blocks the rolling update")
            break
    return status, None

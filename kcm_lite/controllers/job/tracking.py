# Generated from book/kubernetes/11_job_in_depth.ipynb by tools/tangle.py; edit it there.

"""Count every pod exactly once: record its UID, remove its finalizer, then increment the counter.

See: chapter *Job in depth*; upstream ``trackJobStatusAndRemoveFinalizers``.
"""

import asyncio
from collections.abc import Collection, Container
from typing import Any

from kcm_lite.api.batch import (
    TRACKING_FINALIZER,
    JobStatus,
    UncountedTerminatedPods,
    is_indexed,
)
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import object_key, replace
from kcm_lite.controllers.job.indexes import completion_index, format_indexes, has_index, total
from kcm_lite.controllers.job.metrics import count_ended_pods, count_policy_actions
from kcm_lite.controllers.job.pods import has_tracking_finalizer, has_valid_index, is_pod_failed
from kcm_lite.controllers.job.policies import match_pod_failure_policy
from kcm_lite.controllers.job.status import (
    add_interim_condition,
    enact_job_finished,
    record_job_finished,
)
from kcm_lite.controllers.job.types import (
    CRITERIA_MET,
    NOTHING,
    JobController,
    SyncState,
    decide,
    write_status,
)

# %% book/kubernetes/11_job_in_depth.ipynb#0d46c7c8
MAX_UNCOUNTED_PODS = 500
"""The most pods that one sync counts, because their UIDs must fit into the status."""


def note_ended_pods(view: SyncState, waiting: Container[str]) -> tuple[list[Pod], bool, bool]:
    """Add the UIDs of finished pods to ``uncountedTerminatedPods`` in ``view.status``.

    Returns:
        The pods whose finalizer can be removed, whether `MAX_UNCOUNTED_PODS` was reached, and
        whether a new index has succeeded.
    """
    job, indexed = view.job, is_indexed(view.job)
    lists = view.status.uncounted_terminated_pods or NOTHING
    succeeded, failed = [*lists.succeeded], [*lists.failed]
    known_good, known_bad = frozenset(view.uncounted.succeeded), frozenset(view.uncounted.failed)
    over = view.end is not None and view.end.type != CRITERIA_MET
    free: list[Pod] = []
    new_indexes, full = 0, False
    for pod in sorted(view.pods, key=completion_index) if indexed else view.pods:
        uid = pod.metadata.uid
        if uid not in waiting:
            continue
        bad = is_pod_failed(pod, job)
        if not can_remove_finalizer(view, pod, bad):
            continue
        free.append(pod)
        if pod.status.phase == "Succeeded" and uid not in known_bad:
            if not indexed and uid not in known_good:
                succeeded.append(uid)
            elif indexed and has_valid_index(pod, job):
                new_indexes += not has_index(view.indexes_before, completion_index(pod))
        elif (bad or over) and uid not in known_bad and counts_as_failed(view, pod):
            failed.append(uid)
        if full := new_indexes + len(succeeded) + len(failed) >= MAX_UNCOUNTED_PODS:
            break
    uncounted = UncountedTerminatedPods(succeeded=tuple(succeeded), failed=tuple(failed))
    view.status = replace(view.status, uncounted_terminated_pods=uncounted)
    return free, full, new_indexes > 0


# %% book/kubernetes/11_job_in_depth.ipynb#022d4efe
REMOVE_FINALIZER: dict[str, Any] = {
    "metadata": {"$deleteFromPrimitiveList/finalizers": [TRACKING_FINALIZER]}
}


async def remove_tracking_finalizers(
    jc: JobController, key: str, pods: Collection[Pod]
) -> tuple[set[str], Exception | None]:
    """Remove the finalizer from pods concurrently. A pod that no longer exists is not an error.

    Returns:
        The UIDs of the pods that no longer have the finalizer, and the first error.
    """
    jc.removals.expect(key, (pod.metadata.uid for pod in pods))
    freed, errors = set[str](), list[Exception]()

    async def remove(pod: Pod) -> None:
        meta = pod.metadata
        try:
            await jc.pod_control.patch_pod(meta.namespace, meta.name, REMOVE_FINALIZER)
        except Exception as error:
            jc.removals.observed(key, meta.uid)
            if not isinstance(error, NotFound):
                errors.append(error)
                return
        freed.add(meta.uid)
        decide(jc, key, "finalizer", object_key(pod), _why_free(pod))

    await asyncio.gather(*[remove(pod) for pod in pods])
    return freed, errors[0] if errors else None


# %% book/kubernetes/11_job_in_depth.ipynb#793b5525
def with_counted(status: JobStatus, waiting: Container[str]) -> JobStatus:
    """Return a status in which the recorded pods are counted, except those in ``waiting``.

    Args:
        status: The current status.
        waiting: UIDs of the pods that still have their finalizer.
    """
    uncounted = status.uncounted_terminated_pods or NOTHING
    succeeded = tuple(uid for uid in uncounted.succeeded if uid in waiting)
    failed = tuple(uid for uid in uncounted.failed if uid in waiting)
    new = (len(uncounted.succeeded) - len(succeeded), len(uncounted.failed) - len(failed))
    if new == (0, 0):
        return status
    return replace(
        status,
        succeeded=status.succeeded + new[0],
        failed=status.failed + new[1],
        uncounted_terminated_pods=UncountedTerminatedPods(succeeded=succeeded, failed=failed),
    )


# %% book/kubernetes/11_job_in_depth.ipynb#b6d07375
async def track(jc: JobController, view: SyncState, *, flush: bool) -> None:
    """Count finished pods, remove their finalizers, and finish the Job if it is done.

    Args:
        flush: Write the status even if there is nothing to count.

    Raises:
        Exception: A status write or a finalizer removal failed.
    """
    waiting = {
        pod.metadata.uid
        for pod in view.pods
        if pod.metadata.uid not in view.removals and has_tracking_finalizer(pod)
    }
    before = view.status
    # An interrupted sync may have left UIDs that only need write 3.
    view.status = with_counted(view.status, waiting)
    ended, full, new = note_ended_pods(view, waiting)
    note_indexes(view)
    add_interim_condition(jc, view)
    if flush or new or view.status != before:
        await write_and_count(jc, view, before)  # write 1
        jc.backoff[view.key] = view.record
        before = view.status
    if jc.metrics is not None:
        count_policy_actions(jc.metrics, view.actions)
    written = view.status
    freed, error = await remove_tracking_finalizers(jc, view.key, ended)  # write 2
    view.status = with_counted(view.status, waiting - freed)
    if error is not None:
        if view.status is not written:
            await write_status(jc, view)
        raise error
    finished = not full and enact_job_finished(jc, view)
    if view.status is not written:
        await write_and_count(jc, view, before)  # write 3
        if finished:
            record_job_finished(jc, view)


# %% book/kubernetes/11_job_in_depth.ipynb#f5e6a102
def can_remove_finalizer(view: SyncState, pod: Pod, failed: bool) -> bool:
    """Whether a pod's finalizer can be removed, because the pod or its whole Job is done."""
    if view.job.metadata.deletion_timestamp is not None or view.end is not None:
        return True
    if pod.status.phase == "Succeeded":
        return True
    return failed and view.delayed.get(completion_index(pod)) is not pod


def counts_as_failed(view: SyncState, pod: Pod) -> bool:
    """Whether a failed pod counts: its index must be valid, and no policy rule may ignore it."""
    if not has_valid_index(pod, view.job):
        return False
    match = match_pod_failure_policy(view.job.spec.pod_failure_policy, pod)
    if match.action:
        view.actions.append(match.action)
    return match.counts


def note_indexes(view: SyncState) -> None:
    """Record an Indexed Job's succeeded and failed indexes in ``view.status``."""
    if not is_indexed(view.job):
        return
    failed = None if view.failed_indexes is None else format_indexes(view.failed_indexes)
    view.status = replace(
        view.status,
        succeeded=total(view.indexes),
        completed_indexes=format_indexes(view.indexes),
        failed_indexes=failed,
    )


async def write_and_count(jc: JobController, view: SyncState, before: JobStatus) -> None:
    """Write the status, and add the newly counted pods to the metrics."""
    await write_status(jc, view)
    if jc.metrics is not None:
        count_ended_pods(jc.metrics, view.job, before)


def _why_free(pod: Pod) -> str:
    phase = pod.status.phase
    ended = phase in ("Succeeded", "Failed")
    return (
        f"it is recorded as {phase}" if ended else f"it is {phase}, and its Job no longer tracks it"
    )

# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Exponential backoff: how long a Job waits before it replaces a failed pod.

>>> [remaining_time(failures, 0.0) for failures in range(1, 8)]
[10.0, 20.0, 40.0, 80.0, 160.0, 320.0, 600.0]

See: chapter *Job parallelism and failure policies*;
upstream ``pkg/controller/job/backoff_utils.go``.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime

from kcm_lite.api.batch import INDEX_FAILURE_COUNT, INDEX_IGNORED_FAILURE_COUNT
from kcm_lite.api.core import ContainerStatus, Pod
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.controllers.job.indexes import number_in
from kcm_lite.reconcile.podutil import pod_ready_condition


# %% book/kubernetes/12_job_policies.ipynb#af4d4e34
@dataclass(frozen=True, slots=True)
class BackoffRecord:
    """A Job's consecutive pod failures.

    Attributes:
        failures: The number of failures since the last success.
        last_failure: The time of the most recent one.
    """

    failures: int = 0
    last_failure: datetime | None = None


def next_record(
    record: BackoffRecord, succeeded: Iterable[Pod], failed: Iterable[Pod]
) -> BackoffRecord:
    """Return the record, updated with newly finished pods. A success resets the count."""
    failure_times = sorted(map(finished_time, failed))
    last_success = max(map(finished_time, succeeded), default=None)
    if last_success is not None:  # count only the failures after it
        record = BackoffRecord()
        failure_times = [time for time in failure_times if time > last_success]
    if not failure_times:
        return record
    return BackoffRecord(record.failures + len(failure_times), failure_times[-1])


def remaining_time_of(record: BackoffRecord, now: datetime) -> float:
    """Return a Job's remaining backoff delay in seconds."""
    if record.last_failure is None:
        return 0.0
    return remaining_time(record.failures, (now - record.last_failure).total_seconds())


# %% book/kubernetes/12_job_policies.ipynb#ee89f0fb
LONG_AGO = datetime.min.replace(tzinfo=UTC)  # Go's zero time


def finished_time(pod: Pod) -> datetime:
    """Return the best available estimate of when a pod finished."""
    if (end := _containers_finished(pod)) is not None:
        return end
    ready = pod_ready_condition(pod)
    if ready is not None and ready.status == "False" and ready.last_transition_time is not None:
        return ready.last_transition_time
    meta = pod.metadata
    if meta.deletion_timestamp is not None:
        return add_seconds(meta.deletion_timestamp, -(meta.deletion_grace_period_seconds or 0))
    return meta.creation_timestamp or LONG_AGO


def _containers_finished(pod: Pod) -> datetime | None:
    """Return when the last container or sidecar terminated, or None if unknown."""
    end = _latest(None, pod.status.container_statuses)
    sidecars = {c.name for c in pod.spec.init_containers if c.restart_policy == "Always"}
    return _latest(end, (s for s in pod.status.init_container_statuses if s.name in sidecars))


def _latest(end: datetime | None, statuses: Iterable[ContainerStatus]) -> datetime | None:
    for status in statuses:
        ended = status.state.terminated
        if ended is None or ended.finished_at is None:
            return None
        if end is None or end < ended.finished_at:
            end = ended.finished_at
    return end


# %% book/kubernetes/12_job_policies.ipynb#c036c895
POD_FAILURE_BACKOFF, MAX_POD_FAILURE_BACKOFF = 10.0, 600.0
"""The initial and the maximum delay, in seconds."""


def remaining_time(
    failures: int,
    elapsed: float,
    base: float = POD_FAILURE_BACKOFF,
    maximum: float = MAX_POD_FAILURE_BACKOFF,
) -> float:
    """Return the remaining backoff delay in seconds.

    Args:
        failures: The number of consecutive failures. With 0, there is no delay.
        elapsed: Seconds since the last failure.
        base: The delay after the first failure.
        maximum: The delay at which doubling stops.
    """
    if failures == 0:
        return 0.0
    wait = base
    for _ in range(1, failures):
        wait *= 2
        if wait >= maximum:
            wait = maximum
            break
    return max(round(wait - elapsed, 9), 0.0)


# %% book/kubernetes/12_job_policies.ipynb#42e43081
def index_failure_count(pod: Pod) -> int:
    """Return the number of earlier failures of this pod's index, excluding ignored ones."""
    return _int32(number_in(pod.metadata.annotations, INDEX_FAILURE_COUNT))


def index_absolute_failure_count(pod: Pod) -> int:
    """Return the number of earlier failures of this pod's index, including ignored ones."""
    ignored = _int32(number_in(pod.metadata.annotations, INDEX_IGNORED_FAILURE_COUNT))
    return index_failure_count(pod) + ignored


def _int32(number: int) -> int:
    return number if number < 2**31 else 0


def remaining_time_per_index(last: Pod | None, now: datetime) -> float:
    """Return an index's remaining backoff delay in seconds, given its last failed pod."""
    if last is None:
        return 0.0
    elapsed = (now - finished_time(last)).total_seconds()
    return remaining_time(index_absolute_failure_count(last) + 1, elapsed)

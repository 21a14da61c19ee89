"""The Job controller's metrics. Its work queues report their metrics separately.

See: chapter *Job in depth*; upstream ``pkg/controller/job/metrics``.
"""

from collections.abc import Awaitable, Iterable

from kcm_lite.api import batch
from kcm_lite.api.batch import Job, JobStatus, is_indexed
from kcm_lite.client.metrics import Registry, exponential_buckets
from kcm_lite.clock import Clock
from kcm_lite.controllers.job.indexes import parse_indexes, total

MODE = "completion_mode"
SYNC = (MODE, "result", "action")
# Each counter's help string and labels, keyed by its name without the "job_controller_" prefix.
COUNTERS = {
    "job_syncs_total": ("The number of job syncs", SYNC),
    "jobs_finished_total": ("The number of finished jobs", (MODE, "result", "reason")),
    "jobs_by_external_controller_total": (
        "The number of Jobs managed by an external controller",
        ("controller_name",),
    ),
    "job_pods_finished_total": (
        "The number of finished Pods that are fully tracked",
        (MODE, "result"),
    ),
    "pod_failures_handled_by_failure_policy_total": (
        "The number of failed Pods handled by failure policy, by the action of the rule",
        ("action",),
    ),
    "terminated_pods_tracking_finalizer_total": (
        "The number of terminated pods that got (add) or lost (delete) the tracking finalizer",
        ("event",),
    ),
    "job_finished_indexes_total": ("The number of finished indexes", ("status", "backoffLimit")),
    "job_pods_creation_total": (
        "The number of Pods created by the Job controller, by the reason of their creation",
        ("reason", "status"),
    ),
    "stale_sync_skips_total": (
        "Total number of Job syncs skipped due to a stale watch cache.",
        ("group", "resource"),
    ),
}

RECONCILING, TRACKING = "reconciling", "tracking"
PODS_CREATED, PODS_DELETED = "pods_created", "pods_deleted"


class JobMetrics:
    """The Job controller's counters and its sync duration histogram.

    Attributes:
        actions: The ``action`` label of each sync in progress, by Job key.
    """

    def __init__(self, registry: Registry) -> None:
        self.durations = registry.histogram(
            "job_controller_job_sync_duration_seconds",
            "The time it took to sync a job",
            SYNC,
            bounds=exponential_buckets(0.004, 2, 15),
        )
        self.counters = {
            name: registry.counter(f"job_controller_{name}", *rest)
            for name, rest in COUNTERS.items()
        }
        self.actions: dict[str, str] = {}

    def count(self, name: str, *labels: str, by: int = 1) -> None:
        """Increment a counter in `COUNTERS`. Adding 0 creates the series if it does not exist."""
        self.counters[name].with_labels(*labels).inc(by)


def mode(job: Job) -> str:
    """Return the value of the ``completion_mode`` label."""
    return batch.INDEXED if is_indexed(job) else batch.NON_INDEXED


async def measured(
    metrics: JobMetrics | None, clock: Clock, job: Job, key: str, sync: Awaitable[None]
) -> None:
    """Await a Job sync, and record its duration, action and result."""
    if metrics is None:
        return await sync
    start, result = clock.time(), "error"
    try:
        await sync
        result = "success"
    finally:
        labels = mode(job), result, metrics.actions.pop(key, RECONCILING)
        metrics.durations.with_labels(*labels).observe(round(clock.time() - start, 9))
        metrics.count("job_syncs_total", *labels)


def count_ended_pods(metrics: JobMetrics, job: Job, before: JobStatus) -> None:
    """Record the finished pods and indexes that the latest status update added."""
    status, good = job.status, job.status.succeeded - before.succeeded
    if is_indexed(job):
        limit = "global" if job.spec.backoff_limit_per_index is None else "perIndex"
        good = _growth(job, before.completed_indexes, status.completed_indexes)
        metrics.count("job_finished_indexes_total", "succeeded", limit, by=good)
        bad = _growth(job, before.failed_indexes or "", status.failed_indexes or "")
        if limit == "perIndex" and bad > 0:
            metrics.count("job_finished_indexes_total", "failed", limit, by=bad)
    metrics.count("job_pods_finished_total", mode(job), "succeeded", by=good)
    bad = status.failed - before.failed
    metrics.count("job_pods_finished_total", mode(job), "failed", by=bad)


def _growth(job: Job, before: str, after: str) -> int:
    """Return how many more indexes ``after`` contains than ``before``."""
    if before == after:
        return 0
    completions = job.spec.completions or 0
    return total(parse_indexes(after, completions)) - total(parse_indexes(before, completions))


def count_created_pods(
    metrics: JobMetrics, job: Job, *, failed: int, terminating: int, made: int, refused: int
) -> None:
    """Record the successful and rejected pod creations of one sync.

    As in upstream, a rejected creation counts as both ``succeeded`` and ``failed``.

    Args:
        failed: The number of failed pods in the Job.
        terminating: The number of terminating pods in the Job.
    """
    reason = "new"
    if failed and job.spec.pod_replacement_policy == "Failed":
        reason = "recreate_failed"
    elif failed or terminating:
        reason = "recreate_terminating_or_failed"
    for status, number in (("succeeded", made + refused), ("failed", refused)):
        if number:
            metrics.count("job_pods_creation_total", reason, status, by=number)


def count_policy_actions(metrics: JobMetrics, actions: Iterable[str]) -> None:
    """Count failed pods by the action of the rule that they matched."""
    for action in actions:
        metrics.count("pod_failures_handled_by_failure_policy_total", action)

# Generated from book/kubernetes/11_job_in_depth.ipynb by tools/tangle.py; edit it there.

"""The Job controller's state, its feature gates, and the working state of one sync.

See: chapter *Job in depth*; upstream ``pkg/controller/job``.
"""

from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from kcm_lite.api.batch import Job, JobStatus, UncountedTerminatedPods
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.job.backoff import BackoffRecord
from kcm_lite.controllers.job.indexes import Intervals
from kcm_lite.controllers.job.metrics import JobMetrics
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.trace import Trace

# %% book/kubernetes/11_job_in_depth.ipynb#558c8234
AGENT = "job-controller"


@dataclass(frozen=True, slots=True)
class JobGates:
    """Behavior that differs between Kubernetes releases. The defaults match v1.36.

    Attributes:
        indexed_job: Support Indexed Jobs (IndexedJob, enabled since v1.22).
        tracking_with_finalizers: Keep each pod until it is counted (JobTrackingWithFinalizers).
            If false, the controller counts the pods that currently exist.
        pod_failure_backoff: After a pod fails, delay the creation of pods. If false, the work
            queue's rate limiter delays the whole sync instead.
        queue_base, queue_maximum: The work queue's initial and maximum retry delay, in seconds.
        clear_start_time: Clear the start time when a Job is suspended
            (MutableSchedulingDirectivesForSuspendedJobs).
        stale_controller_consistency: Skip syncs until the caches reflect the controller's writes
            (StaleControllerConsistencyJob).
        _active_during_backoff: Count the running pods in ``status.active`` while a backoff delays
            new ones. If false, report 0, as v1.36.2 and earlier patch releases do.
    """

    indexed_job: bool = True
    tracking_with_finalizers: bool = True
    pod_failure_backoff: bool = True
    queue_base: float = 1.0
    queue_maximum: float = 60.0
    clear_start_time: bool = True
    stale_controller_consistency: bool = True
    _active_during_backoff: bool = True


TODAY = JobGates()  # the defaults of v1.36
RELEASE_1_22 = JobGates(
    tracking_with_finalizers=False,
    pod_failure_backoff=False,
    queue_base=10.0,
    queue_maximum=360.0,
    clear_start_time=False,
    stale_controller_consistency=False,
    _active_during_backoff=False,
)


# %% book/kubernetes/11_job_in_depth.ipynb#1cb82c00
@dataclass(frozen=True, slots=True)
class OrphanKey:
    """A key in the orphan queue: either one pod's name or a label selector."""

    namespace: str
    name: str = ""
    selector: str = ""


class FinalizerExpectations:
    """Finalizer removals that the informer cache does not show yet, as pod UIDs by Job key."""

    def __init__(self) -> None:
        self._uids: dict[str, dict[str, None]] = {}

    def get(self, key: str) -> frozenset[str]:
        """Return the UIDs of a Job's pending removals."""
        return frozenset(self._uids.get(key, ()))

    def expect(self, key: str, uids: Iterable[str]) -> None:
        """Expect to observe these pods without their finalizer."""
        self._uids.setdefault(key, {}).update(dict.fromkeys(uids))

    def observed(self, key: str, uid: str) -> None:
        """Drop an expectation, because the removal was observed or has failed."""
        self._uids.get(key, {}).pop(uid, None)

    def delete(self, key: str) -> None:
        """Drop all expectations of a Job."""
        self._uids.pop(key, None)


@dataclass(slots=True, eq=False)
class JobController:
    """The controller's state, which its functions take as their first argument.

    Attributes:
        client: Writes status and makes uncached reads.
        pod_control: Creates, patches and deletes pods.
        recorder: Records events.
        jobs: The informer cache of Jobs.
        pods: The informer cache of all pods.
        queue: The keys of Jobs that need a sync.
        orphan_queue: Pods that may have the finalizer but no Job to remove it.
        expectations: Pod creations and deletions that have not been observed yet.
        removals: Finalizer removals that have not been observed yet.
        backoff: Consecutive pod failures, by Job key.
        finished: UIDs of finished Jobs that the cache still shows as running. Never iterate over
            this set, because its order is not deterministic.
        consistency: The controller's writes that its caches must catch up with.
        metrics: The controller's metrics, or None to record none.
    """

    client: Client
    pod_control: PodControl
    recorder: EventRecorder
    jobs: Cache[Job]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    orphan_queue: RateLimitingQueue[OrphanKey]
    expectations: ControllerExpectations
    removals: FinalizerExpectations
    consistency: ConsistencyStore
    clock: Clock
    backoff: dict[str, BackoffRecord] = field(default_factory=dict)
    finished: set[str] = field(default_factory=set)
    gates: JobGates = TODAY
    trace: Trace | None = None
    metrics: JobMetrics | None = None
    _trackers: dict[str, Any] = field(default_factory=dict, init=False, repr=False)


# %% book/kubernetes/11_job_in_depth.ipynb#3df90904
NOTHING = UncountedTerminatedPods()


NO_FAILURES = BackoffRecord()


@dataclass(slots=True)
class PodView:
    """The pods of one Job during one sync.

    Attributes:
        job: The Job as last read or written.
        status: The status to write next.
        pods: All of the Job's pods.
        active: The pods that are neither finished nor terminating.
        removals: UIDs of pods whose finalizer was removed but is still in the cache.
        active_count: The number of active pods after this sync's creations and deletions.
        ready: The number of active pods that are ready.
        terminating: The number of terminating pods.
    """

    job: Job
    status: JobStatus
    pods: list[Pod]
    active: list[Pod]
    removals: Container[str] = ()
    active_count: int = 0
    ready: int = 0
    terminating: int = 0

    @property
    def key(self) -> str:
        """The Job's key."""
        return object_key(self.job)


@dataclass(slots=True)
class SyncState(PodView):
    """A Job's pods and what one sync has derived from them (upstream's ``syncJobCtx``).

    Attributes:
        uncounted: ``status.uncountedTerminatedPods`` at the start of the sync.
        succeeded: The number of successes, including those not yet in the status.
        failed: The number of failures, excluding those that the pod failure policy ignores.
        record: The consecutive failures, which determine the backoff.
        end: The condition with which the Job finishes, or None if it keeps running.
        indexes_before: The indexes that had succeeded before this sync.
        indexes: The indexes that have succeeded so far.
        failed_indexes: Permanently failed indexes, or None without ``backoffLimitPerIndex``.
        delayed: Failed pods that keep their finalizer until they are replaced, by index.
        actions: The pod failure policy actions applied in this sync, for metrics.
    """

    uncounted: UncountedTerminatedPods = NOTHING
    succeeded: int = 0
    failed: int = 0
    record: BackoffRecord = NO_FAILURES
    end: Condition | None = None
    indexes_before: Intervals = ()
    indexes: Intervals = ()
    failed_indexes: Intervals | None = None
    delayed: dict[int, Pod] = field(default_factory=dict)
    actions: list[str] = field(default_factory=list)


# %% book/kubernetes/11_job_in_depth.ipynb#153713ba
COMPLETE, FAILED, SUSPENDED = "Complete", "Failed", "Suspended"
CRITERIA_MET, FAILURE_TARGET = "SuccessCriteriaMet", "FailureTarget"


def condition(type: str, status: str, reason: str, message: str, now: datetime) -> Condition:
    """Return a condition whose probe and transition times are ``now``."""
    return Condition(
        type=type,
        status=status,
        last_probe_time=now,
        last_transition_time=now,
        reason=reason,
        message=message,
    )


def true_condition(conditions: Iterable[Condition], type: str) -> Condition | None:
    """Return the condition of this type if it is True."""
    return next((c for c in conditions if c.type == type and c.status == "True"), None)


def with_condition(conditions: Sequence[Condition], new: Condition) -> tuple[Condition, ...] | None:
    """Return the conditions with ``new`` added or updated, or None if nothing changes.

    A False condition is only set if one of its type already exists.
    """
    for i, old in enumerate(conditions):
        if old.type == new.type:
            same = (old.status, old.reason, old.message) == (new.status, new.reason, new.message)
            return None if same else (*conditions[:i], new, *conditions[i + 1 :])
    return None if new.status == "False" else (*conditions, new)


# %% book/kubernetes/11_job_in_depth.ipynb#bfcbebbc
def decide(jc: JobController, key: str, what: str, subject: str, reason: str) -> None:
    """Record a decision and its reason in the trace."""
    record_decision(jc, AGENT, key, what, reason, subject)


def record_wait(jc: JobController, key: str) -> None:
    """Record a Job's unsatisfied expectations in the trace."""
    counts = jc.expectations.get(key)
    if counts is not None:
        text = f"not yet observed: {counts.add} creations, {counts.dele} deletions"
        decide(jc, key, "wait", key, text)


async def write_status(jc: JobController, view: SyncState) -> None:
    """Write the status, and update the view with the Job that the API server returns.

    Raises:
        StatusError: The write was rejected because of a conflict or inconsistent counts.
    """
    view.job = await jc.client.update_status(replace(view.job, status=view.status))
    view.status = view.job.status
    meta = view.job.metadata
    jc.consistency.wrote_at(view.key, meta.uid, "jobs.batch", meta.resource_version)

# Generated from book/kubernetes/11_job_in_depth.ipynb by tools/tangle.py; edit it there.

"""The Job controller, which runs pods to completion and counts each pod exactly once.

See: chapter *Job in depth*; upstream ``pkg/controller/job``.
"""

from functools import partial
from typing import Any

from kcm_lite.api.batch import (
    INDEXED,
    JOB_CONTROLLER,
    NON_INDEXED,
    Job,
    is_indexed,
    is_job_finished,
)
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import object_key, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformer, SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.client.ratelimit import ItemExponentialFailureRateLimiter
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.controllers.job import handlers
from kcm_lite.controllers.job.backoff import next_record
from kcm_lite.controllers.job.claims import claim_pods, sync_orphan_pod
from kcm_lite.controllers.job.indexes import indexes_of, merge, total, with_indexes
from kcm_lite.controllers.job.legacy import (
    PatientQueue,
    forget,
    leave_to_queue,
    sync_job_1_22,
)
from kcm_lite.controllers.job.manage import delete_active_pods, manage_job
from kcm_lite.controllers.job.metrics import JobMetrics, measured
from kcm_lite.controllers.job.pods import (
    delayed_pods,
    failed_indexes,
    new_finished_pods,
    succeeded_indexes,
)
from kcm_lite.controllers.job.policies import match_pod_failure_policy
from kcm_lite.controllers.job.status import finished_condition_for, note_suspension
from kcm_lite.controllers.job.tracking import track
from kcm_lite.controllers.job.types import (
    AGENT,
    CRITERIA_MET,
    NO_FAILURES,
    NOTHING,
    TODAY,
    FinalizerExpectations,
    JobController,
    JobGates,
    SyncState,
    condition,
    decide,
    record_wait,
)
from kcm_lite.controllers.setup.standalone import standalone_context
from kcm_lite.reconcile.consistency import ConsistencyStore, ensure_ready, note_write
from kcm_lite.reconcile.expectations import ControllerExpectations
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import RealPodControl
from kcm_lite.reconcile.podutil import (
    POD_CONTROLLER_INDEX,
    filter_active_pods,
    filter_terminating_pods,
    index_by_pod_controller,
    is_pod_ready,
)
from kcm_lite.trace import Trace


# %% book/kubernetes/11_job_in_depth.ipynb#6d260209
def new_sync_state(jc: JobController, job: Job, pods: list[Pod]) -> SyncState:
    """Build a sync's view from the Job's status and the pods that are not yet recorded in it."""
    active, status = filter_active_pods(pods), job.status
    uncounted = status.uncounted_terminated_pods or NOTHING
    if status.uncounted_terminated_pods is None:
        status = replace(status, uncounted_terminated_pods=NOTHING)
    if status.start_time is None and not job.spec.suspend:
        status = replace(status, start_time=jc.clock.timestamp())
    view = SyncState(job, status, pods, active, removals=jc.removals.get(object_key(job)))
    view.active_count = len(active)
    view.ready = sum(map(is_pod_ready, active))
    view.terminating = len(filter_terminating_pods(pods))
    view.uncounted = uncounted
    succeeded, failed = new_finished_pods(
        job, pods, uncounted.succeeded, uncounted.failed, view.removals
    )
    policy = job.spec.pod_failure_policy
    matches = [match_pod_failure_policy(policy, pod) for pod in failed]
    counted = sum(match.counts for match in matches)
    if policy is not None:
        for pod, match in zip(failed, matches, strict=True):
            decide(jc, view.key, "policy", object_key(pod), match.text)
    view.succeeded = status.succeeded + len(succeeded) + len(uncounted.succeeded)
    view.failed = status.failed + counted + len(uncounted.failed)
    view.record = next_record(jc.backoff.get(view.key, NO_FAILURES), succeeded, failed)
    if is_indexed(job):
        view.indexes_before, view.indexes = succeeded_indexes(job, pods)
        view.succeeded = total(view.indexes)
    if job.spec.backoff_limit_per_index is not None and is_indexed(job):
        view.failed_indexes = failed_indexes(job, pods)
        taken = merge(with_indexes(view.indexes, indexes_of(active)), view.failed_indexes)
        view.delayed = delayed_pods(job, pods, view.removals, taken)
    return view


# %% book/kubernetes/11_job_in_depth.ipynb#6c3b93bc
async def manage_running_job(
    jc: JobController, view: SyncState, may_act: bool
) -> tuple[Exception | None, bool]:
    """Create or delete pods, then check whether the Job is complete, suspended or resumed.

    Returns:
        The first error, and whether the Suspended condition has changed.
    """
    error, managed = None, may_act and view.job.metadata.deletion_timestamp is None
    if managed:
        error = await manage_job(jc, view)
    desired = view.job.spec.completions
    enough = view.succeeded > 0 if desired is None else view.succeeded >= desired
    if enough and view.active_count == 0:
        message = "Reached expected number of succeeded pods"
        now = jc.clock.timestamp()
        view.end = condition(CRITERIA_MET, "True", "CompletionsReached", message, now)
        text = f"CompletionsReached: {view.succeeded} of {'any' if desired is None else desired}"
        decide(jc, view.key, "end", view.key, text)
        return error, False
    return error, managed and note_suspension(jc, view)


# %% book/kubernetes/11_job_in_depth.ipynb#b2a55883
async def reconcile_job(jc: JobController, job: Job) -> None:
    """Reconcile an unfinished Job: read its pods, check its limits, manage pods, update status."""
    # Check before listing pods, or a pod that arrives in between would be created twice.
    may_act = jc.expectations.satisfied_expectations(object_key(job))
    if not may_act:
        record_wait(jc, object_key(job))

    # 1. Add up the successes and failures.
    pods = await claim_pods(jc, job)
    view = new_sync_state(jc, job, pods)

    # 2. Must the Job stop? If so, view.end is the condition that says why.
    view.end = finished_condition_for(jc, view)

    # 3. Delete or create pods, and adjust the view's pod counts to match.
    if view.end is not None:
        error = await stop(jc, view, may_act)  # withdraws view.end while pods may be left
        suspension_changed = False
    else:
        error, suspension_changed = await manage_running_job(jc, view, may_act)  # may set view.end

    # 4. Record the finished pods and view.end in the status, even if step 3 has failed.
    before = view.status
    view.status = replace(
        before, active=view.active_count, ready=view.ready, terminating=view.terminating
    )
    counts_changed = view.status != before
    await track(jc, view, flush=counts_changed or suspension_changed)

    if not jc.gates.pod_failure_backoff:  # in old releases, the work queue applies the backoff
        leave_to_queue(jc, view, job)  # raises an error if a pod has failed
    if error is not None:
        raise error


# %% book/kubernetes/11_job_in_depth.ipynb#0ba5a67a
async def sync_job(jc: JobController, key: str) -> None:
    """Reconcile the Job with this key.

    Raises:
        ConsistencyError: The sync was skipped because the caches are stale.
        RuntimeError: A pod has failed, and the work queue must apply the backoff (see `JobGates`).
        Exception: An API request failed.
    """
    stale = None if jc.metrics is None else jc.metrics.counters["stale_sync_skips_total"]
    ensure_ready(jc.consistency, key, stale)
    job = jc.jobs.indexer.get(key)
    if job is None:
        jc.expectations.delete_expectations(key)
        jc.removals.delete(key)
        jc.consistency.clear(key)
        jc.backoff.pop(key, None)
        jc._trackers.pop(key, None)
        forget(jc, key)
    elif job.spec.managed_by not in (None, JOB_CONTROLLER):
        decide(jc, key, "skip", key, f"spec.managedBy is {job.spec.managed_by}")
    elif is_job_finished(job):
        jc.backoff.pop(key, None)
        jc._trackers.pop(key, None)
        forget(jc, key)
        jc.consistency.clear(key, job.metadata.uid)
        jc.finished.discard(job.metadata.uid)
    elif job.spec.completion_mode not in (None, INDEXED, NON_INDEXED):
        message = "Skipped Job sync because completion mode is unknown"
        jc.recorder.event(job, "Warning", "UnknownCompletionMode", message)
    elif job.metadata.uid not in jc.finished:
        await measured(jc.metrics, jc.clock, job, key, reconcile_job(jc, job))


# %% book/kubernetes/11_job_in_depth.ipynb#stop
async def stop(jc: JobController, view: SyncState, may_act: bool) -> Exception | None:
    """Delete the active pods. Postpone the outcome if that fails or expectations are pending."""
    assert view.end is not None
    decide(jc, view.key, "end", view.key, f"{view.end.reason}: {view.end.message}")
    deleted, error = await delete_active_pods(jc, view)
    if deleted != len(view.active) or not may_act:
        view.end = None
    return error


# %% book/kubernetes/11_job_in_depth.ipynb#e5de6929
TIMER_LAG = 0.001
"""Seconds by which queue timers fire late, so that a sync never ties with a simulated pod event."""


def _new_controller(context: ControllerContext) -> tuple[ControlLoop, JobController]:
    """Create the controller's state, and register its event handlers."""
    loop, gates = ControlLoop(context, AGENT), context.gates.of(JobGates)
    jobs, pods = loop.informer(Job), loop.informer(Pod)
    caches = {
        "pods": lambda: pods.last_resource_version,
        "jobs.batch": lambda: jobs.last_resource_version,
    }
    consistency = ConsistencyStore(caches if gates.stale_controller_consistency else {})
    queue_type = RateLimitingQueue[str] if gates.pod_failure_backoff else PatientQueue
    limiter = partial(ItemExponentialFailureRateLimiter[Any], gates.queue_base, gates.queue_maximum)
    jc = JobController(
        client=loop.client,
        pod_control=RealPodControl(loop.client, loop.recorder, partial(note_write, consistency)),
        recorder=loop.recorder,
        jobs=jobs,
        pods=pods,
        queue=loop.new_queue("job", limiter(), queue_type=queue_type),
        orphan_queue=loop.new_queue("job_orphan_pod", limiter()),
        expectations=ControllerExpectations(loop.clock, trace=loop.trace, controller=AGENT),
        removals=FinalizerExpectations(),
        consistency=consistency,
        clock=loop.clock,
        gates=gates,
        trace=loop.trace,
        metrics=None if context.metrics is None else JobMetrics(context.metrics),
    )
    jc.queue.lag = TIMER_LAG
    subscribe(jc, jobs, pods)
    return loop, jc


# %% book/kubernetes/11_job_in_depth.ipynb#0ff13059
def subscribe(jc: JobController, jobs: SharedInformer[Job], pods: SharedInformer[Pod]) -> None:
    """Index pods by their controller, and register the event handlers."""
    pods.add_indexers({POD_CONTROLLER_INDEX: index_by_pod_controller})
    jobs.add_event_handler(
        partial(handlers.add_job, jc),
        partial(handlers.update_job, jc),
        partial(handlers.delete_job, jc),
    )
    pods.add_event_handler(
        partial(handlers.add_pod, jc),
        partial(handlers.update_pod, jc),
        partial(handlers.delete_pod, jc),
    )


def new_job_controller(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    gates: JobGates = TODAY,
    trace: Trace | None = None,
    metrics: Registry | None = None,
) -> JobController:
    """Return a controller without workers, so that you can call `sync_job` yourself."""
    context = standalone_context(
        client, informers, clock, gates=gates, trace=trace, metrics=metrics
    )
    return _new_controller(context)[1]


def build(context: ControllerContext) -> Run:
    """Build the Job controller."""
    loop, jc = _new_controller(context)
    workers = context.setting("concurrent-job-syncs", 5)
    sync = sync_job if jc.gates.tracking_with_finalizers else sync_job_1_22
    loop.add_workers(partial(sync, jc), workers, queue=jc.queue)
    loop.add_workers(
        partial(sync_orphan_pod, jc), workers, queue=jc.orphan_queue, name=f"{AGENT}/orphans"
    )
    return loop.run

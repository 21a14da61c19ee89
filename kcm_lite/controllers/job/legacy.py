"""The v1.22 Job sync, which counts existing pods and relies on the work queue for backoff.

Kubernetes used the work queue for pod failure backoff up to v1.26.

See: chapter *Job in depth*; ``pkg/controller/job`` of v1.22.
"""

from kcm_lite.api.batch import INDEXED, NON_INDEXED, Job, is_indexed, is_job_finished
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Conflict
from kcm_lite.api.meta import Condition, object_key, replace
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.controllers.job.claims import claim_pods
from kcm_lite.controllers.job.indexes import completion_index, format_indexes, total, with_indexes
from kcm_lite.controllers.job.manage import delete_active_pods, manage_job
from kcm_lite.controllers.job.metrics import measured
from kcm_lite.controllers.job.pods import (
    deadline_of,
    has_valid_index,
    past_backoff_limit_on_failure,
)
from kcm_lite.controllers.job.status import note_suspension, record_job_finished
from kcm_lite.controllers.job.types import (
    COMPLETE,
    CRITERIA_MET,
    FAILED,
    FAILURE_TARGET,
    JobController,
    SyncState,
    condition,
    decide,
    write_status,
)
from kcm_lite.reconcile.podutil import filter_active_pods


class PatientQueue(RateLimitingQueue[str]):
    """A queue that keeps a key's failure count until the controller explicitly resets it.

    Workers normally reset the count after every successful sync, but the 1.22 Job worker did not.
    """

    __slots__ = ()

    def forget(self, item: str) -> None:
        """Do nothing; see `forget_failures`."""

    def forget_failures(self, item: str) -> None:
        """Reset the key's failure count."""
        super().forget(item)


def forget(jc: JobController, key: str) -> None:
    """Reset a Job's backoff."""
    if isinstance(jc.queue, PatientQueue):
        jc.queue.forget_failures(key)


def leave_to_queue(jc: JobController, view: SyncState, before: Job) -> None:
    """Trigger the queue's backoff after a pod fails, and reset it after a pod succeeds.

    Raises:
        RuntimeError: A pod has failed, so the worker must requeue the key with a longer delay.
    """
    if view.failed > before.status.failed and not is_job_finished(view.job):
        raise RuntimeError(f'failed pod(s) detected for job key "{view.key}"')
    if view.succeeded > before.status.succeeded:
        forget(jc, view.key)


async def sync_job_1_22(jc: JobController, key: str) -> None:
    """Sync one Job with the v1.22 logic.

    Raises:
        RuntimeError: A pod has failed, so the worker must requeue the key with backoff.
        Exception: Claiming pods or writing to the API server failed.
    """
    job = jc.jobs.indexer.get(key)
    if job is None:
        jc.expectations.delete_expectations(key)
    if job is None or is_job_finished(job):
        forget(jc, key)
    elif is_indexed(job) and not jc.gates.indexed_job:
        message = "Skipped Indexed Job sync because feature is disabled."
        jc.recorder.event(job, "Warning", "IndexedJobDisabled", message)
    elif job.spec.completion_mode not in (None, INDEXED, NON_INDEXED):
        message = "Skipped Job sync because completion mode is unknown"
        jc.recorder.event(job, "Warning", "UnknownCompletionMode", message)
    else:
        try:
            await measured(jc.metrics, jc.clock, job, key, step_1_22(jc, job))
        except Conflict:
            return  # the conflicting update triggers another sync


async def step_1_22(jc: JobController, job: Job) -> None:
    """Count the pods, check for failure, create or delete pods, and update the status."""
    key, may_act = object_key(job), jc.expectations.satisfied_expectations(object_key(job))
    state = count_pods(job, await claim_pods(jc, job))
    if job.status.start_time is None and not job.spec.suspend:
        state.status = replace(state.status, start_time=jc.clock.timestamp())
        if job.spec.active_deadline_seconds is not None:
            jc.queue.add_after(key, job.spec.active_deadline_seconds)
    new_failure, suspended, error = state.failed > job.status.failed, False, None
    state.end = judge_1_22(jc, state, new_failure)
    if state.end is not None:
        active = len(state.active)
        _, error = await delete_active_pods(jc, state)
        state.active_count, state.failed = 0, state.failed + active  # even if a deletion failed
    else:
        error, suspended = await go_on_1_22(jc, state, may_act)
    more = state.succeeded > job.status.succeeded
    wrote = await write_counts(jc, state, suspended)
    if wrote and new_failure and state.end is None:
        raise RuntimeError(f'failed pod(s) detected for job key "{key}"')
    if error is not None:
        raise error
    if more or wrote:
        forget(jc, key)


def count_pods(job: Job, pods: list[Pod]) -> SyncState:
    """Count the existing pods. A pod that has been removed is no longer counted."""
    state = SyncState(job, job.status, pods, filter_active_pods(pods))
    valid = [pod for pod in pods if has_valid_index(pod, job)]
    state.active_count = len(state.active)
    state.failed = sum(pod.status.phase == "Failed" for pod in valid)
    done = [pod for pod in valid if pod.status.phase == "Succeeded"]
    state.succeeded = len(done)
    if is_indexed(job):
        state.indexes = with_indexes((), map(completion_index, done))
        state.succeeded = total(state.indexes)
    return state


def judge_1_22(jc: JobController, view: SyncState, new_failure: bool) -> Condition | None:
    """Return a Failed condition if the Job has exceeded its backoff limit or its deadline."""
    job, now = view.job, jc.clock.timestamp()
    spec = job.spec
    beyond = view.failed > (spec.backoff_limit or 0) and len(view.active) != spec.parallelism
    if (new_failure and beyond) or past_backoff_limit_on_failure(job, view.pods):
        message = "Job has reached the specified backoff limit"
        return condition(FAILED, "True", "BackoffLimitExceeded", message, now)
    deadline = deadline_of(replace(job, status=view.status))
    if deadline is not None and deadline <= jc.clock.now():
        message = "Job was active longer than specified deadline"
        return condition(FAILED, "True", "DeadlineExceeded", message, now)
    return None


async def go_on_1_22(
    jc: JobController, view: SyncState, may_act: bool
) -> tuple[Exception | None, bool]:
    """Create or delete pods, then check whether the Job is complete, suspended or resumed."""
    error, managed = None, may_act and view.job.metadata.deletion_timestamp is None
    if managed:
        error = await manage_job(jc, view)
    desired = view.job.spec.completions
    enough = view.succeeded > 0 if desired is None else view.succeeded >= desired
    if enough and view.active_count == 0:
        view.end = condition(COMPLETE, "True", "", "", jc.clock.timestamp())
        return error, False
    return error, managed and note_suspension(jc, view)


async def write_counts(jc: JobController, view: SyncState, suspended: bool) -> bool:
    """Write the counts and any terminal condition, and return whether an update was needed.

    To pass the current API server's validation, the succeeded and failed counts never decrease,
    and a terminal condition is preceded by FailureTarget or SuccessCriteriaMet.
    """
    before, end = view.job.status, view.end
    status = replace(
        view.status,
        active=view.active_count,
        succeeded=max(view.succeeded, before.succeeded),
        failed=max(view.failed, before.failed),
    )
    counts = status.active, status.succeeded, status.failed
    unchanged = counts == (before.active, before.succeeded, before.failed)
    if unchanged and not suspended and end is None:
        return False
    if is_indexed(view.job):
        status = replace(status, completed_indexes=format_indexes(view.indexes))
    if end is not None:
        decide(jc, view.key, "end", view.key, end.reason or "all completions reached")
        first = replace(end, type=FAILURE_TARGET if end.type == FAILED else CRITERIA_MET)
        status = replace(status, conditions=(*status.conditions, first, end))
        if end.type == COMPLETE:
            status = replace(status, completion_time=end.last_transition_time)
    view.status = status
    if end is not None:
        record_job_finished(jc, view)
    await write_status(jc, view)
    return True

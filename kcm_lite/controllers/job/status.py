# Generated from book/kubernetes/11_job_in_depth.ipynb by tools/tangle.py; edit it there.

"""Decide whether a Job has succeeded, failed or been suspended, and set its conditions.

See: chapter *Job in depth*; upstream ``syncJob`` and ``enactJobFinished`` in
``pkg/controller/job``.
"""

from kcm_lite.api.batch import is_indexed
from kcm_lite.api.meta import Condition, replace
from kcm_lite.controllers.job.indexes import total
from kcm_lite.controllers.job.metrics import mode
from kcm_lite.controllers.job.pods import (
    deadline_of,
    fail_job_message,
    past_backoff_limit_on_failure,
)
from kcm_lite.controllers.job.policies import match_success_policy
from kcm_lite.controllers.job.types import (
    COMPLETE,
    CRITERIA_MET,
    FAILED,
    FAILURE_TARGET,
    NOTHING,
    SUSPENDED,
    JobController,
    SyncState,
    condition,
    decide,
    true_condition,
    with_condition,
)


# %% book/kubernetes/11_job_in_depth.ipynb#700f736c
def finished_condition_for(jc: JobController, view: SyncState) -> Condition | None:
    """Return the condition with which the Job must stop, or None if it can continue."""
    job, conditions, now = view.job, view.status.conditions, jc.clock.timestamp()
    if (met := true_condition(conditions, CRITERIA_MET)) is not None:
        return met
    if (target := true_condition(conditions, FAILURE_TARGET)) is not None:
        return condition(FAILED, "True", target.reason, target.message, now)
    reason, message = _failure(jc, view)
    if reason:
        return condition(FAILURE_TARGET, "True", reason, message, now)
    if is_indexed(job):
        completions = job.spec.completions or 0
        message = match_success_policy(job.spec.success_policy, completions, view.indexes)
        if message:
            return condition(CRITERIA_MET, "True", "SuccessPolicy", message, now)
    return None


# %% book/kubernetes/11_job_in_depth.ipynb#700f7301
def _failure(jc: JobController, view: SyncState) -> tuple[str, str]:
    """Return the reason and message of the Job's failure, or two empty strings.

    If the Job's deadline is still ahead, this also requeues the Job for that time.
    """
    job = view.job
    spec = view.job.spec
    if message := fail_job_message(job, view.pods):
        return "PodFailurePolicy", message
    if view.failed > (spec.backoff_limit or 0) or past_backoff_limit_on_failure(job, view.pods):
        return "BackoffLimitExceeded", "Job has reached the specified backoff limit"
    deadline = deadline_of(replace(job, status=view.status))
    if deadline is not None:
        left = (deadline - jc.clock.now()).total_seconds()
        if left <= 0:
            return "DeadlineExceeded", "Job was active longer than specified deadline"
        text = f"{left:g} s of {spec.active_deadline_seconds} s remaining"
        decide(jc, view.key, "deadline", view.key, text)
        jc.queue.add_after(view.key, left)
    if view.failed_indexes is not None:
        failed = total(view.failed_indexes)
        if spec.max_failed_indexes is not None and failed > spec.max_failed_indexes:
            message = "Job has exceeded the specified maximal number of failed indexes"
            return "MaxFailedIndexesExceeded", message
        if failed > 0 and failed + view.succeeded >= (spec.completions or 0):
            return "FailedIndexes", "Job has failed indexes"
    return "", ""


# %% book/kubernetes/11_job_in_depth.ipynb#c989ff99
def add_interim_condition(jc: JobController, view: SyncState) -> None:
    """Add SuccessCriteriaMet or FailureTarget, and set ``view.end`` to Complete or Failed."""
    interim = view.end
    if interim is None:  # the Job goes on
        return
    if interim.type == CRITERIA_MET:
        final_type = COMPLETE
    elif interim.type == FAILURE_TARGET:
        final_type = FAILED
    else:  # view.end is already the final condition
        return

    if not true_condition(view.status.conditions, interim.type):  # add it only once
        view.status = replace(view.status, conditions=(*view.status.conditions, interim))
    view.end = condition(final_type, "True", interim.reason, interim.message, jc.clock.timestamp())


def enact_job_finished(jc: JobController, view: SyncState) -> bool:
    """Add ``view.end``, if any, once no pod is uncounted or terminating. Return True if so."""
    end = view.end
    status = view.status
    if end is None or status.uncounted_terminated_pods not in (None, NOTHING):
        return False
    if view.terminating > 0:
        text = f"{end.type} waits for {view.terminating} terminating pods"
        decide(jc, view.key, "wait", view.key, text)
        return False
    conditions = with_condition(status.conditions, end)
    if conditions is not None:  # None means that the status already has it
        status = replace(status, conditions=conditions)
    if end.type == COMPLETE:
        status = replace(status, completion_time=end.last_transition_time)
    view.status = status
    return True


# %% book/kubernetes/11_job_in_depth.ipynb#b6d07301
def record_job_finished(jc: JobController, view: SyncState) -> None:
    """Record a finished Job's events and metrics, and exclude the Job from further syncs."""
    job, end = view.job, view.end
    assert end is not None
    jc.finished.add(job.metadata.uid)
    if jc.metrics is not None:
        result = "succeeded" if end.type == COMPLETE else "failed"
        jc.metrics.count("jobs_finished_total", mode(job), result, end.reason)
    if end.type != COMPLETE:
        jc.recorder.event(job, "Warning", end.reason, end.message)
        return
    completions = job.spec.completions
    if completions is not None and job.status.succeeded > completions:
        message = "Too many succeeded pods running after completion count reached"
        jc.recorder.event(job, "Warning", "TooManySucceededPods", message)
    jc.recorder.event(job, "Normal", "Completed", "Job completed")


# %% book/kubernetes/11_job_in_depth.ipynb#b17874b1
def note_suspension(jc: JobController, view: SyncState) -> bool:
    """Update the Suspended condition and the start time. Return whether they changed."""
    now, on = jc.clock.timestamp(), bool(view.job.spec.suspend)
    what = "suspended" if on else "resumed"
    new = condition(SUSPENDED, str(on), f"Job{what.capitalize()}", f"Job {what}", now)
    conditions = with_condition(view.status.conditions, new)
    if conditions is None:
        return False
    start = view.status.start_time
    if not on or jc.gates.clear_start_time:
        start = None if on else now
    view.status = replace(view.status, conditions=conditions, start_time=start)
    decide(jc, view.key, what, view.key, f"spec.suspend is {str(on).lower()}")
    jc.recorder.event(view.job, "Normal", what.capitalize(), f"Job {what}")
    return True

"""Reconstruct a Job's outcome, pod counts and backoff time from the trace."""

import msgspec

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Condition, controller_of, object_key
from kcm_lite.controllers.job.types import AGENT
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.report.history import owner_uid
from kcm_lite.trace import ApiWrite, Decision, Trace

BACKOFF = "back-off"
"""The decision that the Job controller records when it delays pod creation."""


class JobCourse(msgspec.Struct):
    """The history of a Job.

    Attributes:
        last: The most recent version of the object.
        started: When it was created, or last resumed.
        ended: When the Job became Complete or Failed, or None if it has not finished.
        verdict: The Complete or Failed condition.
        pods: How many pods were created for it.
        stopped: How many pods the controller deleted before they finished.
        backoff: Total seconds spent in backoff after pod failures.
        gone: The deletion time and the user agent that deleted it, or None if it still exists.
        waits: Why the Job is in backoff at the end of the run, or an empty string.
    """

    last: Job
    started: float
    ended: float | None = None
    verdict: Condition | None = None
    pods: int = 0
    stopped: int = 0
    backoff: float = 0.0
    gone: tuple[float, str] | None = None
    waits_since: float | None = None
    waits: str = ""
    _failed_at: float | None = None  # the first failure since a pod was last created

    def wake(self, t: float) -> None:
        """End the current backoff period, if any."""
        self._failed_at = None
        if self.waits_since is not None:
            self.backoff += t - self.waits_since
            self.waits_since, self.waits = None, ""


def job_courses(trace: Trace, end: float) -> list[JobCourse]:
    """Return the history of every standalone Job, up to time ``end``."""
    by_uid: dict[str, JobCourse] = {}
    by_key: dict[str, JobCourse] = {}
    for record in trace.records:
        if type(record) is Decision:
            if record.what == BACKOFF and record.controller == AGENT:
                course = by_key.get(record.key)
                if course is not None and course.waits_since is None:
                    # The backoff runs from the failure, which the controller observes later.
                    course.waits_since = course._failed_at or record.t
                    course.waits = record.reason
        elif type(record) is ApiWrite and record.code < 300:
            obj = record.new if record.new is not None else record.old
            if isinstance(obj, Job) and controller_of(obj) is None:
                _job(record, obj, by_uid, by_key)
            elif isinstance(obj, Pod) and (course := by_uid.get(owner_uid(obj))) is not None:
                _pod(record, course)
    for course in by_uid.values():
        waits = course.waits
        course.wake(end)
        course.waits = waits
    return list(by_uid.values())


def _pod(w: ApiWrite, course: JobCourse) -> None:
    """Count a pod that was created, or that the controller terminated early."""
    if w.old is None:
        course.pods += 1
        course.wake(w.t)
    elif (w.agent, w.verb) == (AGENT, "delete") and isinstance(w.old, Pod):
        course.stopped += not is_pod_terminal(w.old)
    elif isinstance(w.old, Pod) and isinstance(w.new, Pod) and not is_pod_terminal(w.old):
        is_first = course._failed_at is None
        if w.new.status.phase == "Failed" and is_first:
            course._failed_at = w.t


def _job(w: ApiWrite, job: Job, by_uid: dict[str, JobCourse], by_key: dict[str, JobCourse]) -> None:
    """Update a Job's history from a write."""
    course = by_uid.get(job.metadata.uid)
    if course is None:
        course = by_uid[job.metadata.uid] = by_key[object_key(job)] = JobCourse(job, w.t)
    if course.last.spec.suspend and not job.spec.suspend:
        course.started = w.t
        course._failed_at = None
    course.last = job
    if course.verdict is None:
        final = (c for c in job.status.conditions if c.type in ("Complete", "Failed"))
        course.verdict = next((c for c in final if c.status == "True"), None)
        if course.verdict is not None:
            course.ended = w.t
    if w.new is None:
        course.gone = (w.t, w.agent)
    if course.verdict is not None or course.gone is not None:
        course.wake(w.t)

"""The known causes of anomalies. Each one requires evidence of its mechanism in the run's trace.

No cause excuses a violated invariant or an unstable final state, and each is tied to one fault.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from kcm_lite.api.batch import TRACKING_FINALIZER, Job, is_condition_true
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.controllers.horizontalpodautoscaler.types import AGENT as AUTOSCALER
from kcm_lite.controllers.job.backoff import remaining_time
from kcm_lite.controllers.job.types import AGENT as JOB
from kcm_lite.trace import ApiWrite, Note, Trace

SECOND = 1.0  # the precision of the timestamps from which a backoff is measured


@dataclass(frozen=True)
class Crash:
    """The successful writes of a run, before and after the manager crashed or lost its watches."""

    before: list[ApiWrite]
    after: list[ApiWrite]
    restarted: float

    @classmethod
    def of(cls, trace: Trace) -> Crash:
        """Split a trace with the start and the end of one fault."""
        crashed, restarted = trace.of(Note, source="fault")
        at = trace.records.index(crashed)
        before, after = (
            [w for w in records if isinstance(w, ApiWrite) and w.code < 300]
            for records in (trace.records[:at], trace.records[at:])
        )
        return cls(before, after, restarted.t)

    @property
    def writes(self) -> list[ApiWrite]:
        """All writes of the run."""
        return self.before + self.after

    def job(self, name: str) -> Job | None:
        """Return a Job's last state."""
        states = (w.new for w in reversed(self.writes) if w.name == name)
        return next((job for job in states if isinstance(job, Job)), None)


@dataclass(frozen=True)
class Explanation:
    """A way in which a fault changes the final state, under upstream's logic too.

    Attributes:
        name: A short description.
        text: A regular expression for the whole difference.
        shown_by: Whether a run shows the mechanism, given the expression's named groups.
        reason: The mechanism, and where upstream has it.
        fault: The kind of fault.
    """

    name: str
    text: str
    shown_by: Callable[..., bool]
    reason: str
    fault: str = "crash"

    def covers(self, text: str, crash: Crash) -> bool:
        """Whether this explains a difference in the final state."""
        match = re.fullmatch(self.text, text)
        return match is not None and self.shown_by(crash, **match.groupdict())


def pod_states(writes: Iterable[ApiWrite], job: str) -> Iterable[tuple[ApiWrite, Pod]]:
    """Yield the writes to a Job's pods, each with the pod that it left behind."""
    for w in writes:
        if isinstance(w.new, Pod) and (owner := controller_of(w.new)) and owner.name == job:
            yield w, w.new


def deleted_pods(writes: Iterable[ApiWrite], job: str) -> set[str]:
    """Return the pods that the Job controller deleted."""
    return {w.name for w, _ in pod_states(writes, job) if (w.agent, w.verb) == (JOB, "delete")}


def creation_times(writes: Iterable[ApiWrite], job: str) -> dict[str, float]:
    """Return when each of a Job's pods was created."""
    return {w.name: w.t for w, _ in pod_states(writes, job) if w.old is None}


def failure_times(writes: Iterable[ApiWrite], job: str) -> dict[str, float]:
    """Return when each of a Job's pods failed."""
    times: dict[str, float] = {}
    for w, pod in pod_states(writes, job):
        if pod.status.phase == "Failed":
            times.setdefault(w.name, w.t)
    return times


def counts_pods_deleted_on_success(crash: Crash, job: str, failed: str) -> bool:
    """Whether the failures are exactly the deleted pods that had their finalizer at the crash."""
    last = crash.job(job)
    if not (last and last.spec.success_policy and is_condition_true(last, "Complete")):
        return False
    pods = {w.name: pod for w, pod in pod_states(crash.before, job)}
    deleted = deleted_pods(crash.before, job)
    return int(failed) == sum(TRACKING_FINALIZER in pods[n].metadata.finalizers for n in deleted)


def skips_a_backoff(crash: Crash, job: str, failed: str) -> bool:
    """Whether the new manager retried early, and the status counts each failed pod once."""
    return int(failed) == len(failure_times(crash.writes, job)) and retries_early(crash, job)


def retries_early(crash: Crash, job: str) -> bool:
    """Whether the new manager created a pod before the backoff had ended."""
    failures = failure_times(crash.writes, job)
    if not failure_times(crash.before, job):
        return False
    for created in creation_times(crash.after, job).values():
        earlier = [t for t in failures.values() if t < created]
        if remaining_time(len(earlier), created - max(earlier)) > SECOND:
            return True
    return False


def replaces_before_a_success(crash: Crash, job: str, succeeded: str | None) -> bool:
    """Whether a Job without ``completions`` retried early, and counts each success once."""
    last = crash.job(job)
    pods = {w.name for w, pod in pod_states(crash.writes, job) if pod.status.phase == "Succeeded"}
    if last is None or last.spec.completions is not None:
        return False
    return int(succeeded or last.status.succeeded) == len(pods) and retries_early(crash, job)


def fails_late(crash: Crash, job: str) -> bool:
    """Whether one more pod failed unobserved after the Job had exceeded its backoff limit."""
    last = crash.job(job)
    if last is None or not is_condition_true(last, "Failed") or deleted_pods(crash.writes, job):
        return False
    *_, decisive, latest = [0.0, 0.0, *failure_times(crash.after, job).values()]
    synced = any(w.agent == JOB and decisive <= w.t < latest for w in crash.after)
    one_more = len(failure_times(crash.writes, job)) == (last.spec.backoff_limit or 0) + 2
    return decisive > 0 and one_more and not synced


def deletes_a_delayed_pod(crash: Crash, job: str) -> bool:
    """Whether the Job failed and deleted one pod, which was created right after the restart."""
    last, created = crash.job(job), creation_times(crash.after, job)
    delayed = {name for name, t in created.items() if t < crash.restarted + SECOND}
    deleted = deleted_pods(crash.writes, job)
    return (
        last is not None
        and is_condition_true(last, "Failed")
        and len(deleted) == 1
        and deleted <= delayed
    )


def crashes_after_the_only_scaling(crash: Crash) -> bool:
    """Whether the autoscaler scaled only once, and that was its last write before the crash."""
    own = [w for w in crash.before if w.agent == AUTOSCALER and w.resource != "events"]
    scalings = [w for w in crash.writes if (w.agent, w.subresource) == (AUTOSCALER, "scale")]
    return bool(own) and scalings == own[-1:]


EXPLAINED: tuple[Explanation, ...] = (
    Explanation(
        "pods deleted on Job success count as failed",
        r"Job/(?P<job>\S+): with status\.failed=(?P<failed>\d+)",
        counts_pods_deleted_on_success,
        "When a Job meets its success policy, one sync deletes the remaining pods and removes "
        "their finalizers without counting them. After a crash between those steps, the next "
        "manager counts the terminating pods as failed, as upstream's "
        "trackJobStatusAndRemoveFinalizers does.",
    ),
    Explanation(
        "Job backoff reset by a restart",
        r"Job/(?P<job>\S+): status\.failed=(?P<failed>\d+), not \d+",
        skips_a_backoff,
        "The number of consecutive failures is kept in memory, as in upstream's backoffStore. A "
        "restarted manager retries early, so more pods can fail before the Job's deadline.",
    ),
    Explanation(
        "delayed pod deleted when its Job fails",
        r"Pod (?P<job>\S+)-\* is missing: .* phase=Failed scheduled",
        deletes_a_delayed_pod,
        "The restart delays one pod of a parallel Job. That pod is still running when the Job "
        "fails, so it is deleted instead of remaining as a failed pod.",
    ),
    Explanation(
        "HPA lastScaleTime not recorded",
        r"HorizontalPodAutoscaler/\S+: without status\.lastScaleTime",
        crashes_after_the_only_scaling,
        "The HorizontalPodAutoscaler (HPA) controller scales its target before it updates the "
        "HPA's status. After a crash between those writes, the replica count is already correct, "
        "and upstream's reconcileAutoscaler also sets lastScaleTime only when it rescales.",
    ),
    Explanation(
        "early replacement in a work queue Job",
        r"(?:Job/|Pod )(?P<job>\S+?)(?:: status\.succeeded=(?P<succeeded>\d+), not \d+"
        r"|-\* is unexpected: .* phase=Succeeded scheduled)",
        replaces_before_a_success,
        "A restart resets the backoff, so a failed pod is replaced early. Without the restart, "
        "another pod succeeds first, and upstream's manageJob then creates no more pods for a Job "
        "without completions.",
    ),
    Explanation(
        "pod fails before its failed Job deletes it",
        r"Pod (?P<job>\S+)-\* is unexpected: .* phase=Failed scheduled",
        fails_late,
        "Until its informers have relisted, the controller cannot see that the Job has exceeded "
        "its backoffLimit. The last running pod fails in that time, and stays, because upstream's "
        "syncJob deletes only active pods.",
        fault="drop",
    ),
)


def explained_by(kind: str, what: str, text: str, trace: Trace) -> str:
    """Return the name of an anomaly's known cause, or an empty string if it has none."""
    causes = [e for e in EXPLAINED if (e.fault, "end") == (kind, what)]
    if not causes:
        return ""
    crash = Crash.of(trace)
    return next((e.name for e in causes if e.covers(text, crash)), "")

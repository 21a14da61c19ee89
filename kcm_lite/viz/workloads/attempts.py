"""Reconstruct a Job's attempts, and the wait before each one.

An attempt is a pod, or a restart of one of its containers. Suppose that a pod fails at 6 s, and a
quota rejects its replacement until 40 s. The failure leaves a *vacancy*, which the next pod fills.
By the controller's rule, the backoff ends at 16 s, so the second attempt has two waits: 10 s of
backoff, and 24 s in which its creation was rejected.

A reader's manager can have another rule. Its backoff lasts until it next tries to create a pod,
unless a fault, a restart or an edit of the Job could also explain the delay.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from itertools import pairwise, takewhile
from math import inf
from typing import NamedTuple

from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.controllers.job import backoff
from kcm_lite.controllers.job.types import AGENT
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.containers import CRASH_LOOP, statuses_of, waiting_reason
from kcm_lite.sim.kubelet.containers import is_sidecar
from kcm_lite.sim.nodes.profile import COMPLETION_INDEX
from kcm_lite.sim.report.history import accepted_writes, owner_uid
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.trace import ApiWrite, Note

SYNC_TIME = 1.5
"""Seconds that the full controller takes to react to a pod, because it batches pod events."""


class Span(NamedTuple):
    """A period that an attempt spent in one state."""

    state: str
    start: float
    end: float


@dataclass
class Attempt:
    """An attempt. One that is still being waited for has no name."""

    name: str
    created: float
    waits: list[Span]
    started: float = inf
    ended: float = inf
    state: str = "running"
    terminating: float = inf

    def finish(self, t: float, state: str) -> None:
        """End the attempt, unless it has ended already."""
        if self.ended == inf:
            self.ended = t
            self.state = state


@dataclass
class _PodHistory:
    attempts: list[Attempt]
    is_vacated: bool = False
    is_stopped: bool = False  # by the controller, which does not count that as a failure
    restarts: dict[str, tuple[int, Attempt]] = field(default_factory=dict)  # by container
    down: dict[str, Span] = field(default_factory=dict)  # the containers that wait for a restart
    is_alone: bool = False  # in its own figure, where the restarts of sidecars count too

    def read(self, write: ApiWrite, pod: Pod) -> None:
        t = write.t
        first = self.attempts[0]
        if first.started == first.ended == inf and has_started(pod):
            first.started = t
        is_over = is_pod_terminal(pod) or write.new is None
        is_deleted = pod.metadata.deletion_timestamp is not None or write.new is None
        if pod.spec.restart_policy != "Never" and not (is_over and is_deleted):
            _read_restarts(self, pod, t)
        if is_deleted or _has_only_sidecars_left(pod):
            for attempt in self.attempts:
                attempt.terminating = min(attempt.terminating, t)
        if is_over:
            for attempt in self.attempts:
                attempt.finish(t, "deleted" if is_deleted else pod.status.phase.lower())
            self.down = {n: s._replace(end=min(s.end, t)) for n, s in self.down.items()}

    def waits_until(self, end: float) -> list[list[Span]]:
        return [[span._replace(end=min(span.end, end))] for span in self.down.values()]


def attempts_of(cluster: Cluster, workload: Object) -> list[Attempt]:
    """Return the attempts of a pod, a Job or a CronJob's Jobs, in the order of their creation."""
    if isinstance(workload, Pod):
        return _attempts_of_pod(cluster, workload)
    jobs: dict[str, _JobHistory] = {}
    has_faults = False
    for record in cluster.trace.records:
        if type(record) is Note:
            has_faults |= record.source == "fault"
        if type(record) is not ApiWrite or record.namespace != workload.metadata.namespace:
            continue
        obj = record.new or record.old
        if record.code >= 300:
            if (record.verb, record.resource, record.subresource) == ("create", "pods", ""):
                for history in jobs.values():
                    history.read_rejection(record, has_faults)
        elif isinstance(obj, Pod) and (owner := jobs.get(owner_uid(obj))):
            owner.read_pod(record, obj, has_faults)
        elif isinstance(obj, Job) and workload.metadata.uid in (obj.metadata.uid, owner_uid(obj)):
            if obj.metadata.uid not in jobs:
                jobs[obj.metadata.uid] = _JobHistory(obj, record.t)
            jobs[obj.metadata.uid].read_job(record, obj)
    found = [attempt for history in jobs.values() for attempt in history.attempts(cluster.now)]
    return sorted(found, key=lambda attempt: attempt.created)


def _attempts_of_pod(cluster: Cluster, last: Pod) -> list[Attempt]:
    history = _PodHistory([], is_alone=True)
    for write, pod in accepted_writes(cluster.trace, resource="pods", name=last.metadata.name):
        if isinstance(pod, Pod) and pod.metadata.uid == last.metadata.uid:
            history.attempts = history.attempts or [Attempt(pod.metadata.name, write.t, [])]
            history.read(write, pod)
    return [*history.attempts, *_awaited(history.waits_until(cluster.now))]


def _awaited(pending: list[list[Span]]) -> list[Attempt]:
    """Return the attempts that have not begun, unless their wait is only a reaction time."""
    return [
        Attempt("", waits[-1].end, waits, ended=waits[-1].end)
        for waits in pending
        if any(span.state != "waiting" and span.end - span.start > SYNC_TIME for span in waits)
    ]


def _has_only_sidecars_left(pod: Pod) -> bool:
    policy = pod.spec.restart_policy
    if policy == "Always" or pod.status.phase != "Running" or not pod.spec.init_containers:
        return False
    ends = (status.state.terminated for status in pod.status.container_statuses)
    return all(end and (policy == "Never" or not end.exit_code) for end in ends)


def has_started(pod: Pod) -> bool:
    """Return whether any of a pod's containers is running or has run."""
    return any(
        status.state.running or (status.state.terminated and status.state.terminated.started_at)
        for status in statuses_of(pod)
    )


class _JobHistory:
    def __init__(self, job: Job, created: float) -> None:
        self.job = job
        self.created = self.edited = created
        self.ended = inf
        self.manager = ""
        self.pods: dict[str, _PodHistory] = {}
        self.active = 0
        self.succeeded = 0
        self.vacancies: dict[str, tuple[float, Pod]] = {}  # by the index to retry, or else by UID
        self.record = backoff.BackoffRecord()
        self.unanswered: float | None = None  # the last failure, until a pod is requested
        self.periods: dict[str, list[Span]] = defaultdict(list)  # what held the Job up, by state

    def begin(self, state: str, start: float, end: float = inf) -> None:
        """Start a period, or give the current one a new end."""
        periods = self.periods[state]
        if periods and periods[-1].end >= start:
            start = periods.pop().start
        periods.append(Span(state, start, end))

    def stop(self, state: str, t: float) -> None:
        periods = self.periods[state]
        if periods and periods[-1].end > t:
            periods[-1] = periods[-1]._replace(end=t)

    def read_job(self, write: ApiWrite, job: Job) -> None:
        if job.metadata.generation != self.job.metadata.generation:
            self.edited = write.t
        self.job = job
        if job.spec.suspend:
            self.begin("suspended", write.t)
        else:
            self.stop("suspended", write.t)
        if write.new is None or verdict_of(job) != "progressing":
            self.ended = min(self.ended, write.t)

    def read_rejection(self, write: ApiWrite, has_faults: bool) -> None:
        """Read a rejected creation, whose only link to a Job is the prefix of the pod's name."""
        prefix = write.name.rpartition("-")[0]
        if self.job.spec.completion_mode == "Indexed":
            prefix = prefix.rpartition("-")[0]
        if prefix == self.job.metadata.name:
            self.read_request(write, has_faults)
            self.begin("creation rejected", write.t)

    def read_request(self, write: ApiWrite, has_faults: bool) -> None:
        """Read a request for a pod, which shows how long the backoff of a reader's manager was."""
        if self.unanswered is not None and write.agent != AGENT:
            if write.agent == self.manager and self.edited < self.unanswered and not has_faults:
                self.begin("backoff", self.unanswered, write.t)
            self.stop("backoff", write.t)
        self.unanswered = None
        self.manager = write.agent

    def read_pod(self, write: ApiWrite, pod: Pod, has_faults: bool) -> None:
        t = write.t
        history = self.pods.get(pod.metadata.uid)
        if history is None:
            self.read_request(write, has_faults)
            self.stop("creation rejected", t)
            attempt = Attempt(pod.metadata.name, t, self.fill_vacancy(pod, t))
            history = self.pods[pod.metadata.uid] = _PodHistory([attempt])
            self.active += 1
        history.read(write, pod)
        is_over = is_pod_terminal(pod) or write.new is None
        is_deleted = pod.metadata.deletion_timestamp is not None or write.new is None
        history.is_stopped |= write.verb == "delete" and write.agent == self.manager
        is_replaceable = is_deleted and self.job.spec.pod_replacement_policy != "Failed"
        if (is_over or is_replaceable) and not history.is_vacated:
            history.is_vacated = True
            self.vacate(pod, t, is_stopped=history.is_stopped)

    def vacate(self, pod: Pod, t: float, *, is_stopped: bool) -> None:
        self.active -= 1
        key = pod.metadata.uid
        if pod.status.phase == "Succeeded":
            self.record = backoff.next_record(self.record, [pod], [])
            self.unanswered = None
            self.stop("backoff", t)
            self.succeeded += 1
            covered = self.succeeded + self.active + len(self.vacancies)
            if covered >= (self.job.spec.completions or 0):
                return  # no further pod is needed
        elif not is_stopped:
            key = pod.metadata.annotations.get(COMPLETION_INDEX, key)
            if self.job.spec.backoff_limit_per_index is None:
                self.record = backoff.next_record(self.record, [], [pod])
                self.unanswered = t
                self.begin("backoff", t, t + backoff.remaining_time(self.record.failures, 0))
        self.vacancies[key] = t, pod

    def fill_vacancy(self, pod: Pod, t: float) -> list[Span]:
        """Return the waits of a new pod, since the end of the pod whose place it takes."""
        index = pod.metadata.annotations.get(COMPLETION_INDEX, "")
        per_index = self.job.spec.backoff_limit_per_index is not None
        if index in self.vacancies:
            since, failed = self.vacancies.pop(index)
            delay = backoff.remaining_time_per_index(failed, backoff.finished_time(failed))
            return self.waits(
                since, t, [Span("backoff", since, since + delay)] if per_index else []
            )
        remaining = (self.job.spec.completions or inf) - self.succeeded
        if self.active + len(self.vacancies) < min(self.job.spec.parallelism or 0, remaining):
            # It replaces no pod, so the failures of the others do not explain its wait.
            waits = self.waits(self.edited if self.pods else self.created, t, [])
            return [span for span in waits if span.state not in ("backoff", "waiting")]
        key = next((key for key in self.vacancies if not key.isdecimal()), None)
        return self.waits(self.vacancies.pop(key)[0], t, []) if key else []

    def waits(self, start: float, end: float, known: list[Span]) -> list[Span]:
        """Divide a period by what held the Job up. Where causes overlap, the first one counts."""
        tolerance = SYNC_TIME if self.manager == AGENT else 0.1
        if end - start <= tolerance:
            return [Span("waiting", start, end)]
        causes: list[Span] = []
        for periods in (
            self.periods["suspended"],
            known,
            self.periods["backoff"],
            self.periods["creation rejected"],
        ):
            causes += takewhile(lambda period: period.end > start, reversed(periods))
        edges = {t for cause in causes for t in cause[1:] if start < t < end}
        spans: list[Span] = []
        for left, right in pairwise(sorted({start, end, *edges})):
            state = next((c.state for c in causes if c.start <= left < c.end), "waiting")
            if spans and (state == spans[-1].state or right - left <= tolerance):
                spans[-1] = spans[-1]._replace(end=right)
            elif right - left > tolerance:
                spans.append(Span(state, left if spans else start, right))
        return spans or [Span(causes[0].state, start, end)]  # a short cause, and the reaction

    def attempts(self, now: float) -> list[Attempt]:
        """Return the attempts, followed by those that were still being waited for at the end."""
        found = [attempt for pod in self.pods.values() for attempt in pod.attempts]
        end = min(self.ended, now)
        pending = [waits for pod in self.pods.values() for waits in pod.waits_until(end)]
        if not self.pods:
            pending.append(self.waits(self.created, end, []))
        elif self.vacancies and (self.job.spec.completions or not self.succeeded):
            pending.append(self.waits(max(t for t, _ in self.vacancies.values()), end, []))
        return [*found, *_awaited(pending)]


def _read_restarts(history: _PodHistory, pod: Pod, t: float) -> None:
    """Start an attempt at each restart. The kubelet reports whether the wait is a backoff."""
    sidecars = {container.name for container in pod.spec.init_containers if is_sidecar(container)}
    for status in statuses_of(pod):
        name = status.name
        if name in sidecars and not history.is_alone:
            continue
        count, attempt = history.restarts.get(name, (0, history.attempts[0]))
        if status.restart_count > count:
            attempt.finish(t, "failed")
            waits = [history.down.pop(name)._replace(end=t)] if name in history.down else []
            title = f"{pod.metadata.name}, restart {status.restart_count} of {name}"
            attempt = Attempt(title, t, waits, started=t)
            history.attempts.append(attempt)
            history.restarts[name] = status.restart_count, attempt
        ended = status.state.terminated or (status.state.waiting and status.last_state.terminated)
        # Of the containers that have exited, only an init container that is done counts as ready.
        if ended and (
            ended.exit_code or (pod.spec.restart_policy == "Always" and not status.ready)
        ):
            attempt.finish(t, "failed" if ended.exit_code else "succeeded")
            since = history.down.setdefault(name, Span("waiting", t, inf)).start
            if waiting_reason(status) == CRASH_LOOP:
                history.down[name] = Span(CRASH_LOOP if history.is_alone else "backoff", since, inf)

"""Checkers for the exercises in the Job chapter."""

import math
import reprlib
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass
from itertools import pairwise, product, zip_longest
from unittest.mock import patch

from kcm_lite.api.batch import TRACKING_FINALIZER, UncountedTerminatedPods
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import replace
from kcm_lite.controllers.job import backoff
from kcm_lite.notebook.answers import Answer, Feedback, Mistake
from kcm_lite.notebook.plots import Plot
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.trace import ApiWrite

POD_SPEC = {"restartPolicy": "Never", "containers": [{"name": "work", "image": "work:1"}]}
POD_LIFETIME = 5
"""Seconds from a pod's creation to its failure, including one second to start."""
JOBS = ((0, (2, 2, 3, 5)), (3, (2, 2, 2, 2, 2)))
"""For each Job, how many pods are already counted, and when the others succeed."""
SYNCS = 18
"""Enough syncs for an answer that makes only one write in each."""
MAX_WRITES = 60


def check_backoff(function: Answer) -> Feedback:
    """Use the function as the controller's backoff, with sequential and with parallel pods."""
    sequential = _check_delays(function, parallelism=1)
    _check_delays(function, parallelism=3)
    # A Job reaches only a few of the possible arguments.
    for failures, elapsed in product(range(1, 41), (0, 7, 33, 250, 599, 5000)):
        left, correct = function(failures, elapsed), backoff.remaining_time(failures, elapsed)
        if left != correct:
            raise Mistake(
                f"for failures={failures} and elapsed={elapsed}, your function returned "
                f"{reprlib.repr(left)} instead of {correct:g}. Compute the time that is left for "
                "any number of failures.",
                sequential.plot,
            )
    return sequential


def _check_delays(function: Answer, parallelism: int) -> Feedback:
    expected, _ = _run_failing_job(backoff.remaining_time, parallelism)
    actual, problem = _run_failing_job(function, parallelism)
    series = {
        label: [(second, wave * parallelism) for wave, second in enumerate(waves, start=1)]
        for label, waves in (("full manager", expected), ("your function", actual))
    }
    caption = f"A Job with parallelism {parallelism} whose pods fail after {POD_LIFETIME} s."
    plot = Plot.lines(series, caption, x="time (s)", y="pods created")
    delays = _delays(actual)
    if problem := problem or _explain_delays(delays, _delays(expected), parallelism):
        raise Mistake(problem, plot)
    return Feedback(True, f"the Job waited {', '.join(map(str, delays))} s between pods.", plot)


def _run_failing_job(function: Answer, parallelism: int) -> tuple[list[int], str]:
    """Return when each wave of pods was created, and what was wrong with an invalid result."""
    duration, problem = 2000, ""

    def validated(failures: int, elapsed: float) -> float:
        nonlocal problem
        left = function(failures, elapsed)
        if isinstance(left, bool) or not isinstance(left, int | float) or not left < math.inf:
            advice = "Return a finite number of seconds."
        elif left < 0:
            advice = "Return 0 once the delay has passed, never a negative number."
        else:
            return min(left, duration)
        call = f"for failures={failures} and elapsed={elapsed:g}"
        shown = f"{left:g}" if isinstance(left, float) else repr(left)
        problem = problem or f"{call}, your function returned {shown}. {advice}"
        return duration

    profile = {"exit": {"after": POD_LIFETIME - 1, "code": 1}}
    with (
        patch.object(backoff, "remaining_time", validated),
        closing(Cluster(controllers=["job-controller"], profile=profile, detail=False)) as cluster,
    ):
        cluster.apply(workload("Job", "work", parallelism=parallelism, backoffLimit=8))
        cluster.run_for(duration)
    writes = cluster.trace.of(ApiWrite, resource="pods", verb="create", subresource="")
    return sorted({round(write.t) for write in writes}), problem


def _delays(waves: list[int]) -> list[int]:
    return [later - earlier - POD_LIFETIME for earlier, later in pairwise(waves)]


def _explain_delays(actual: list[int], expected: list[int], parallelism: int) -> str:
    """Describe the first wrong delay, or return an empty string."""
    for wave, (delay, correct) in enumerate(zip_longest(actual, expected), start=1):
        if delay == correct:
            continue
        when = f"after failure {wave * parallelism}"
        if delay is None:
            return (
                f"{when}, the Job created no more pods, but it should retry after {correct} s. "
                "It waits until you return 0, so subtract `elapsed` from the delay in seconds."
            )
        if wave == 1 and parallelism == 1:
            advice = "The first failure gets the initial delay, without doubling."
        elif correct == backoff.MAX_POD_FAILURE_BACKOFF:
            advice = f"Cap the delay at {correct} s before you subtract `elapsed`."
        else:
            advice = "The delay must double with each failure."
        return f"{when}, the Job waited {delay} s instead of {correct} s. {advice}"
    return ""


@dataclass
class _CrashingClient:
    """The reader's ``api``. A crash discards the remaining writes of the current sync."""

    cluster: Cluster
    crash_after: int | None
    writes: int = 0
    crashed: bool = False
    situation: str = "without a crash"

    def write_status(self, succeeded: int, uncounted: Iterable[str]) -> None:
        uids = tuple(sorted(uncounted))
        if not isinstance(succeeded, int) or isinstance(uncounted, str):
            raise TypeError("write_status takes an integer and a set of UIDs")
        if self.crashed or (succeeded, set(uids)) == _counts(self.cluster):
            return
        job = self.cluster.object("job/work")
        listed = UncountedTerminatedPods(succeeded=uids)
        status = replace(job.status, succeeded=succeeded, uncounted_terminated_pods=listed)
        self.cluster.server.update(replace(job, status=status), subresource="status")
        self._wrote("write_status")

    def remove_finalizer(self, uid: str) -> None:
        if not isinstance(uid, str):
            raise TypeError("remove_finalizer takes one UID")
        for pod in self.cluster.objects(Pod):
            if pod.metadata.uid == uid and not self.crashed:
                self.cluster.patch(f"pod/{pod.metadata.name}", {"metadata": {"finalizers": None}})
                self.cluster.delete(f"pod/{pod.metadata.name}")
                self._wrote("remove_finalizer")

    def _wrote(self, method: str) -> None:
        self.writes += 1
        if self.writes > MAX_WRITES:
            raise RuntimeError(f"more than {MAX_WRITES} writes for a few pods")
        if self.writes == self.crash_after:
            self.crashed = True
            self.situation = f"with a crash after write {self.writes} ({method})"


def check_count_once(function: Answer) -> Feedback:
    """Let the function count pods without faults, and then with a crash after each write."""
    for earlier, times in JOBS:
        plot, writes = _run_counting(function, earlier, times, crash_after=None)
        for write in range(1, writes + 1):
            _run_counting(function, earlier, times, crash_after=write)
    message = f"every pod was counted once, even with a crash after any of your {writes} writes."
    return Feedback(True, message, plot)


def _run_counting(
    function: Answer, earlier: int, times: tuple[int, ...], crash_after: int | None
) -> tuple[Plot, int]:
    """Return the plot of one run, and the number of writes that the function made."""
    counted, problem = [(0, earlier)], ""
    with closing(_cluster_with_pods(earlier, times)) as cluster:
        api = _CrashingClient(cluster, crash_after)
        for second in range(1, SYNCS + 1):
            cluster.run_until(second + 0.5)  # pods finish just after a whole second
            api.crashed = False
            pods = cluster.objects(Pod)
            finished = {pod.metadata.uid for pod in pods if pod.status.phase == "Succeeded"}
            try:
                function(*_counts(cluster), finished, api)
            except StatusError as error:
                problem = f"the API server rejected a write: {error}"
                break
            succeeded, _ = _counts(cluster)
            if succeeded != counted[-1][1]:
                counted.append((second, succeeded))
        problem = problem or _explain_counts(cluster, earlier + len(times))
    actual = [(second, count) for count, second in enumerate((0, *times), start=earlier)]
    series = {"pods that succeeded": actual, "your counter": counted}
    plot = Plot.lines(series, f"The run {api.situation}.", x="time (s)")
    if problem := problem or _explain_early_count(counted, actual):
        start = f" in a Job whose counter started at {earlier}" if earlier else ""
        raise Mistake(f"{api.situation}{start}, {problem}", plot)
    return plot, api.writes


def _cluster_with_pods(earlier: int, times: tuple[int, ...]) -> Cluster:
    runtimes = {f"work-{number}": second - 1 for number, second in enumerate(times)}
    overrides = [{"match": {"name": name}, "exit": {"after": t}} for name, t in runtimes.items()]
    cluster = Cluster(nodes=1, controllers=[], profile={"overrides": overrides}, detail=False)
    cluster.apply(workload("Job", "work", completions=earlier + len(times)))
    job = cluster.object("job/work")
    status = replace(job.status, succeeded=earlier)
    cluster.server.update(replace(job, status=status), subresource="status")
    for name in runtimes:
        metadata = {"name": name, "finalizers": [TRACKING_FINALIZER]}
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": POD_SPEC})
    return cluster


def _counts(cluster: Cluster) -> tuple[int, set[str]]:
    status = cluster.object("job/work").status
    listed = status.uncounted_terminated_pods or UncountedTerminatedPods()
    return status.succeeded, set(listed.succeeded)


def _explain_counts(cluster: Cluster, pods: int) -> str:
    """Describe what is wrong with the final state, or return an empty string."""
    succeeded, uncounted = _counts(cluster)
    result = f"{pods} pods succeeded and you counted {succeeded}."
    if held := len(cluster.objects(Pod)):
        return f"{result} The finalizer is still on {held} of them, which blocks their deletion."
    if uncounted:
        return (
            f"{result} `uncounted` still lists {len(uncounted)} of them. Move listed UIDs into "
            "the counter and clear them, even if `finished` is empty."
        )
    if succeeded > pods:
        return (
            f"{result} A pod was counted twice. Increment the counter only after the finalizer "
            "is removed, and remember that a UID can be in both `finished` and `uncounted`."
        )
    if succeeded < pods:
        return (
            f"{result} A pod was lost. Record its UID before you remove its finalizer, and keep "
            "the UIDs from earlier syncs in `uncounted` until you add them to the counter."
        )
    return ""


def _explain_early_count(counted: list[tuple[int, int]], succeeded: list[tuple[int, int]]) -> str:
    for second, count in counted:
        actual = max(pods for time, pods in succeeded if time <= second)
        if count > actual:
            return f"your counter was {count} when only {actual} pods had succeeded."
    return ""


EXERCISES = {"backoff": check_backoff, "count_once": check_count_once}

"""Advance a cluster to the moment at which an object reaches a goal.

Suppose that a Deployment gets a new image at 10 s. Its status still says that it is complete, but
that status is for an earlier generation, so the clock runs. A watch checks each new version of the
Deployment, and stops the clock at the one that is complete, say at 14.07 s. Between stretches of
time, the wait also checks whether anything can still happen.
"""

from typing import Any

from kcm_lite.api.apps import DaemonSet, StatefulSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import WatchEvent
from kcm_lite.eventloop import Handle
from kcm_lite.sim.arguments import Duration, checked, seconds_of
from kcm_lite.sim.diagnosis.blockers import FinalState, unavailable_pods
from kcm_lite.sim.diagnosis.workloads import next_runs
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.engine.lookup import not_found
from kcm_lite.sim.input.durations import duration
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.kubelet.runtime import MAX_BACKOFF
from kcm_lite.sim.report.history import is_owned_by
from kcm_lite.sim.report.status import has_finished, is_observed
from kcm_lite.sim.waiting.durations import unknown_durations
from kcm_lite.sim.waiting.goals import Condition, Goal, awaits_cleanup, is_overdue, matches_pods
from kcm_lite.sim.waiting.limits import DAY, time_limit
from kcm_lite.sim.waiting.messages import error_lines, log_expired_durations, warn_about_caveats
from kcm_lite.trace import ApiWrite
from kcm_lite.util.small_manager import is_small_manager

REACTION = 2.0
"""Seconds, besides the watch lag, in which a controller is assumed to update a status."""

STRETCH = 60.0
"""Seconds between the checks for a dead end. Periodic loops, such as pod GC, run within it."""

CLEANUP_STEP = 0.01
"""The shortest time, in seconds, between the checks for the deletion of old ReplicaSets."""

CREATORS: dict[str, type[Object]] = {
    "Pod": StatefulSet,
    "PersistentVolumeClaim": StatefulSet,
    "Job": CronJob,
}
"""The kinds whose children have predictable names, by the kind of the child."""


class WaitError(RuntimeError):
    """`Cluster.wait` ran out of time, or its outcome can no longer come.

    The message has the cause. You can still inspect, change and run the cluster. If time ran out,
    the error is also a ``TimeoutError``.
    """


class TimedOutWaitError(WaitError, TimeoutError):
    """`Cluster.wait` ran out of time."""


class _Reached(BaseException):
    """Stops the clock."""


def wait(
    cluster: Engine, ref: str, condition: Condition, timeout: Duration | None, namespace: str
) -> float:
    """Implement `Cluster.wait`."""
    cluster.clock._reject_if_interrupted()
    target, obj = cluster.look_up(ref, namespace)
    goal = Goal(cluster, target[0], obj, condition)
    if obj is None and (goal.is_deletion or not _may_be_created(cluster, target)):
        raise not_found(cluster, target)
    limit = None if timeout is None else seconds_of(timeout, "timeout")
    if limit is not None:
        cluster._run_limits.check_length(limit, "timeout")
        checked(duration, limit, "timeout")
    waiter = _Waiter(cluster, target, obj, goal)
    version = str(cluster.server.store.revision)
    unsubscribe = cluster.server.subscribe(
        target[0].type, waiter.on_event, namespace=target[1], resource_version=version
    )
    try:
        waiter.run(limit)
    except _Reached:
        pass
    except WaitError as error:
        raise error.with_traceback(None) from None  # the event loop's frames explain nothing
    finally:
        waiter.is_over = True
        waiter.cancel_recheck()
        unsubscribe()
    if goal.means_health:
        warn_about_caveats(cluster, waiter.obj)
    else:
        log_expired_durations(cluster, waiter.obj)
    seconds = round(cluster.now - waiter.start, 9)
    _allow_cleanup(cluster, target, None if limit is None else waiter.start + limit)
    return seconds


def _allow_cleanup(cluster: Engine, target: Target, deadline: float | None) -> None:
    """Give the controller a moment to delete a Deployment's old ReplicaSets.

    It does so only after it has observed a complete status. An ``apply`` at the very instant of
    that status would prevent this, so a loop of rollouts would keep all their ReplicaSets.
    """
    latency = cluster.transport.latency
    end = cluster.now + REACTION + latency.watch
    end = round(end if deadline is None else min(end, deadline), 9)
    while cluster.now < end and awaits_cleanup(cluster, cluster.stored(target)):
        cluster.run_until(min(cluster.now + max(latency.call, CLEANUP_STEP), end))


class _Waiter:
    def __init__(self, cluster: Engine, target: Target, obj: Any, goal: Goal) -> None:
        self.cluster = cluster
        self.target = target
        self.obj = obj
        self.goal = goal
        self.start = self.changed = cluster.now
        self.is_over = False
        self.recheck_timer: Handle | None = None
        # A deadline that passed before the wait says nothing about the user's latest remedy.
        self.was_on_time = not is_overdue(obj)

    def run(self, timeout: float | None) -> None:
        """Advance the clock until `_Reached` or `WaitError` is raised."""
        cluster = self.cluster
        patience = _default_timeout(cluster, self.obj) if timeout is None else timeout
        end = self.start + patience
        trusted = trusted_from(cluster, self.target)
        if trusted > self.start:
            cluster.run_until(min(trusted, end))
        was_idle = False
        while True:
            exists = cluster.stored(self.target) is not None
            is_current = cluster.now >= trusted and matches_pods(cluster, self.obj)
            if self.obj is not None and (is_current or not exists):
                self.check(self.obj, exists)
            if timeout is None and isinstance(self.obj, Job):
                end = min(self.changed, self.start + DAY) + patience
            if cluster.now >= round(end, 9):
                raise self.error(timed_out=True)
            until = round(min(cluster.now + STRETCH, end), 9)
            before = self.obj
            is_idle = cluster.settle(until=until) < until and not self.has_background_work()
            is_idle = is_idle or self.is_parked()
            if (is_idle and was_idle and self.obj is before) or self.is_stuck():
                raise self.error()
            was_idle = is_idle
            cluster.run_until(until)

    def on_event(self, event: WatchEvent) -> None:
        if event.object.metadata.name == self.target[2]:
            # The API server is in the middle of a write, which an exception must not interrupt.
            self.cluster.clock.call_soon(self.on_change, event.object, event.type != "DELETED")

    def on_change(self, obj: Any, exists: bool) -> None:
        if self.is_over:
            return
        has_new_status = getattr(obj, "status", None) != getattr(self.obj, "status", None)
        self.obj = obj
        self.changed = self.cluster.now
        self.was_on_time |= not is_overdue(obj)
        if has_new_status or not exists or trusted_from(self.cluster, self.target) <= self.changed:
            self.cancel_recheck()
            self.check(obj, exists)
        elif callable(self.goal.condition):
            self.recheck()
        if self.is_stuck():
            raise self.error()

    def recheck(self) -> None:
        """Call the function for a new spec as soon as the unchanged status can be trusted."""
        self.cancel_recheck()
        trusted = trusted_from(self.cluster, self.target)
        if trusted > self.cluster.now:
            self.recheck_timer = self.cluster.clock.call_at(trusted, self.recheck)
        elif self.cluster.stored(self.target) and matches_pods(self.cluster, self.obj):
            self.check(self.obj, exists=True)

    def cancel_recheck(self) -> None:
        if self.recheck_timer is not None:
            self.recheck_timer.cancel()
            self.recheck_timer = None

    def check(self, obj: Any, exists: bool) -> None:
        """End the wait if this version of the object decides it."""
        if self.goal.is_deletion:
            if not exists:
                raise _Reached
        elif (exists or has_finished(obj)) and self.goal.is_met(obj):
            raise _Reached
        elif not exists or has_finished(obj):
            # An owner can replace the object with another of the same name.
            is_replaced = obj.metadata.owner_references and _may_be_created(
                self.cluster, self.target
            )
            if not is_replaced or (exists and not is_owned_by(obj, StatefulSet)):
                raise self.error()

    def has_background_work(self) -> bool:
        """Return whether a loop that leaves the cluster idle could still bring the outcome."""
        if self.goal.condition is None:
            return False
        autoscalers = self.cluster.objects(HorizontalPodAutoscaler, namespace="")
        return bool(autoscalers or self.cluster.kubelets.lasting_runtimes())

    def is_parked(self) -> bool:
        """Return whether only the user could move a workload on, and has scheduled nothing.

        A sandbox needs this check, because its manager's timers never let it become idle.
        """
        cluster = self.cluster
        if self.goal.condition is not None or cluster.server.kinds.own or cluster.faults.busy:
            return False
        if not cluster.has_only_manager_timers():
            return False
        if isinstance(self.obj, Job) and not self.obj.spec.suspend:
            has_deadline = self.obj.spec.active_deadline_seconds is not None
            return not has_deadline and bool(unknown_durations(cluster, self.target))
        is_paused = value_at(self.obj, "spec.paused") and not self.obj.status.updated_replicas
        return bool(is_paused or value_at(self.obj, "spec.suspend"))

    def is_stuck(self) -> bool:
        """Return whether a rollout has missed its progress deadline, and is not merely slow."""
        return (
            self.goal.condition is None
            and self.was_on_time
            and is_overdue(self.obj)
            and self.obj.status.ready_replicas == self.obj.status.available_replicas
            and not self.cluster.faults.busy
            and (not self.cluster.kubelets.has_pending_transitions or self.has_hopeless_pod())
            and matches_pods(self.cluster, self.obj)
        )

    def has_hopeless_pod(self) -> bool:
        """Return whether the kubelet keeps retrying a new pod that will never be ready."""
        if self.cluster.server.kinds.own or _has_scheduled_call(self.cluster):
            return False  # an operator or the user may be about to undo the rollout
        pods = unavailable_pods(FinalState(self.cluster), self.obj) if is_observed(self.obj) else []
        runtimes = (self.cluster.kubelets.pods[pod.metadata.uid].runtime for pod in pods)
        return any(runtime and runtime.is_hopeless for runtime in runtimes)

    def error(self, *, timed_out: bool = False) -> Exception:
        """Return the error that says why the wait has failed."""
        if self.obj is None:
            return not_found(self.cluster, self.target)
        subject = f"{self.obj.KIND}/{self.obj.metadata.name}"
        heading = f"{subject} is not going to {self.goal.text}"
        if timed_out:
            waited = self.cluster.now - self.start
            heading = f"timeout after {waited:g} s of waiting for {subject} to {self.goal.text}"
        lines = error_lines(self.cluster, self.target, self.obj, settled=not timed_out)
        lines += filter(None, [self.goal.discarded, self.goal.remark])
        is_healthy = has_finished(self.obj) or unknown_durations(self.cluster, self.target)
        if str(self.goal.condition).lower() == "failed" and is_healthy:
            lines.append('to make pods fail, pass profile={"exit": {"after": 5, "code": 1}}')
        kind = TimedOutWaitError if timed_out else WaitError
        return kind("\n  ".join([f"{heading}:", *lines]))


def _has_scheduled_call(cluster: Engine) -> bool:
    """Return whether a timer is going to call the user's code, or one of the cluster's methods."""
    for _, _, timer in cluster.clock._timers:
        if isinstance(timer, Handle) and not timer.cancelled():
            function = getattr(timer.callback, "func", timer.callback)  # of a partial
            package = (getattr(function, "__module__", None) or "asyncio").partition(".")[0]
            is_command = getattr(function, "__self__", None) in (cluster, cluster.rollout)
            is_ours = package in ("kcm_lite", "asyncio") or is_small_manager(package)
            if is_command or not is_ours:
                return True
    return False


def _may_be_created(cluster: Engine, target: Target) -> bool:
    """Return whether a controller might create an object with this name, which is then no typo."""
    resource, namespace, name = target
    if cluster.server.kinds.own:  # an operator can create anything
        return True
    creator = CREATORS.get(resource.kind)
    owners = cluster.objects(creator, namespace=namespace) if creator else ()
    return any(f"{owner.metadata.name}-" in name for owner in owners)


def _default_timeout(cluster: Engine, obj: Any) -> float:
    """Return the command's time limit, which for a CronJob starts at its next run."""
    end = cluster.kubelets.profile.default.exit
    limit = time_limit([obj], [end.after if end else cluster.job_duration])
    if isinstance(obj, Job) and obj.spec.template.spec.restart_policy == "OnFailure":
        restarts = obj.spec.backoff_limit or 0  # they need not change the Job's status
        limit = max(limit, min(restarts * MAX_BACKOFF, DAY))
    now = cluster.clock.now()
    is_scheduled = isinstance(obj, CronJob) and "cronjob-controller" in cluster.controllers
    runs = next_runs(obj, now, 1) if is_scheduled else []
    return limit + sum((run - now).total_seconds() for run in runs)


def trusted_from(cluster: Engine, target: Target) -> float:
    """Return the time from which an unchanged status counts as the response to the last change.

    Not every status has an ``observedGeneration``, and a DaemonSet's also depends on the nodes.
    """
    obj = cluster.stored(target)
    if obj is None or not target[0].has_status or has_finished(obj):
        return 0.0
    reaction = REACTION + cluster.transport.latency.watch
    for write in reversed(cluster.trace.records):
        if round(write.t + reaction, 9) <= cluster.now:
            break
        if not isinstance(write, ApiWrite) or write.code >= 300 or write.old is write.new:
            continue
        is_own = write.new is not None and write.new.metadata.uid == obj.metadata.uid
        if is_own and (write.subresource == "status" or write.old is None):
            break
        is_edit = is_own and value_at(write.old, "spec") != value_at(write.new, "spec")
        if is_edit or (isinstance(obj, DaemonSet) and write.resource == "nodes"):
            return round(write.t + reaction, 9)
    return 0.0

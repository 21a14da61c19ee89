"""Say why an object is in its state, in the words of ``kcm-lite simulate``."""

from collections.abc import Iterator
from typing import Any

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Event, Namespace, Pod
from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.api.objects.paths import value_at
from kcm_lite.sim.diagnosis.blockers import (
    FinalState,
    blockers_of,
    describe_pods,
    lost_causes,
    never_started,
    suspension_of,
    terminating_namespaces,
    unschedulable_pods,
)
from kcm_lite.sim.diagnosis.containers import statuses_of
from kcm_lite.sim.diagnosis.workloads import WorkloadOutcome, outdated_pods, workload_outcomes
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.engine.lookup import is_custom, last_job
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.manifests.workloadkinds import CONVERGING, WORKLOADS
from kcm_lite.sim.report.status import has_finished, is_observed
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.waiting.goals import conditions_of, is_canary, matches_pods, pods_of
from kcm_lite.trace import ApiWrite

MAX_BLOCKERS = 2


def causes(cluster: Engine, target: Target, obj: Any, *, settled: bool) -> list[str]:
    """Return the lines that describe an object, given its last state."""
    outcome = _outcome_of(cluster, target, settled=settled)
    lines = [line.rstrip(": ") for line in outcome.lines()] if outcome else []
    if cluster.stored(target) is None:
        return lines or ["it has been deleted", *never_started(FinalState(cluster), [obj])]
    lines = lines or list(_without_outcome(cluster, obj))
    if outcome and outcome.state == "finished" and verdict_of(obj) != "complete":
        # The outcome is that of the last rollout, and the pods have been lost since.
        described = "\n".join(lines)
        blockers = blockers_of(FinalState(cluster), obj)
        lines += [f"held up by: {text}" for text in blockers if text not in described]
    if obj.metadata.deletion_timestamp is not None:
        lines += [f"held by the finalizer {finalizer}" for finalizer in obj.metadata.finalizers]
    if isinstance(obj, CronJob) and obj.spec.suspend:
        lines.append("it is suspended")
    has_ttl = isinstance(obj, Job) and obj.spec.ttl_seconds_after_finished is not None
    if has_ttl and has_finished(obj) and "ttl-after-finished-controller" not in cluster.controllers:
        lines.append('its TTL needs controllers=["garbage-collector", "ttl-after-finished"]')
    reported = "\n".join(lines)
    hints = [
        h for group in unschedulable_pods(cluster) if group.why in reported for h in group.hints
    ]
    if hints:
        hints.append('in Python, pass nodes= or node={"labels": {...}, "allocatable": {...}}')
    return [*lines, *hints, *_unreported(FinalState(cluster), obj), *_unattended(cluster, obj)]


def main_causes(cluster: Engine, target: Target, obj: Any) -> Iterator[str]:
    """Yield only what has gone wrong with a workload or a pod, or holds it up."""
    if cluster.stored(target) is None and not has_finished(obj):
        return
    final = FinalState(cluster)
    pods = [obj] if isinstance(obj, Pod) else pods_of(cluster, obj)
    if verdict_of(obj) != "complete":
        yield from filter(None, _obstacles(final, target, obj))
        yield from _unreported(final, obj)
        yield from _unattended(cluster, obj)
    elif is_canary(obj):
        yield from outdated_pods(obj)
    has_restarts = any(status.restart_count for pod in pods for status in statuses_of(pod))
    if has_restarts and (restarts := final.restarts.get(obj.metadata.uid)):
        yield restarts.describe()


def _obstacles(final: FinalState, target: Target, obj: Any) -> list[str]:
    if isinstance(obj, Pod):
        is_deleted = obj.metadata.deletion_timestamp and final.cluster.stored(target) is None
        return [] if is_deleted else describe_pods(final, [obj])
    if getattr(obj.spec, "suspend", False) and not has_finished(obj):
        return [f"it {suspension_of(final, obj)}"]
    outcome = _outcome_of(final.cluster, target, settled=False)
    if outcome is None:  # it belongs to another workload
        failures = [c.reason for c in obj.status.conditions if c.type == "Failed"]
        return failures or blockers_of(final, obj)
    if isinstance(obj, CronJob):
        return list(outcome.facts) or [outcome.reason]
    if outcome.state == "Failed":
        return [outcome.line.partition(": ")[2]]  # the plot shows the time
    if outcome.state == "paused":
        return [f"it{outcome.line.removeprefix(outcome.label)}"]
    # A rollout that has finished has no blockers, although its pods may have failed since.
    blockers = outcome.data.get("heldUpBy") or blockers_of(final, obj)
    return [outcome.data.get("reason", ""), *blockers[:MAX_BLOCKERS]]


def _outcome_of(cluster: Engine, target: Target, *, settled: bool) -> WorkloadOutcome | None:
    resource, namespace, name = target
    if is_custom(resource):  # it can have the name of a built-in kind
        return None
    outcomes = reversed(workload_outcomes(cluster, cluster.now, settled=settled))
    return next((each for each in outcomes if each.ref == (resource.kind, namespace, name)), None)


def _without_outcome(cluster: Engine, obj: Any) -> Iterator[str]:
    """Describe an object that has no line of its own in the command's report."""
    final = FinalState(cluster)
    if isinstance(obj, Pod) and verdict_of(obj) != "complete":
        yield from describe_pods(final, [obj])
    elif isinstance(obj, Pod) and not has_finished(obj) and not obj.metadata.owner_references:
        yield "a standalone pod runs forever, unless its command is simple or the profile sets exit"
    elif isinstance(obj, Job):
        yield from blockers_of(final, obj) or never_started(final, [obj])
    elif isinstance(obj, WORKLOADS):
        yield from blockers_of(final, obj)
    elif isinstance(obj, Namespace) and obj.metadata.deletion_timestamp is not None:
        yield terminating_namespaces(cluster)[obj.metadata.name]
    found = ", ".join(_described_conditions(obj))
    yield f"its status has {found or 'no current conditions'}"


def _described_conditions(obj: Any) -> Iterator[str]:
    conditions = to_wire(value_at(obj, "status.conditions")) or ()
    by_type = {condition.get("type"): condition for condition in conditions}
    for name, status in conditions_of(obj).items():
        condition = by_type.get(name, {})
        why = ": ".join(str(condition[key]) for key in ("reason", "message") if condition.get(key))
        yield f"{name}={status} ({why})" if why else f"{name}={status}"


def _unreported(final: FinalState, obj: Any) -> Iterator[str]:
    """Yield the causes that neither a workload's status nor its Events have."""
    cluster = final.cluster
    if isinstance(obj, CronJob):
        if (job := last_job(cluster, obj)) and (why := describe_failure(final, job)):
            yield f"Job/{job.metadata.name} failed: {why}"
    elif isinstance(obj, WORKLOADS) and cluster.has_user_manager:
        yield from _rejection(final, obj)


def describe_failure(final: FinalState, job: Job) -> str:
    """Return why a Job has failed, or an empty string if it has not."""
    if (failed := find_condition(job.status.conditions, "Failed")) is None:
        return ""
    last_exit = ""
    for pod in final.pod_versions.get(job.metadata.uid, ()):
        if pod.metadata.deletion_timestamp is not None:
            continue
        for status in statuses_of(pod):
            for state in ("lastState", "state"):
                if code := value_at(status, f"{state}.terminated.exitCode"):
                    last_exit = f"; container {status.name} exited with status {code}"
    verdict = ": ".join(filter(None, (failed.reason, failed.message))) + last_exit
    return "; ".join([verdict, *lost_causes(final, job)])


def _rejection(final: FinalState, obj: Any) -> Iterator[str]:
    """Quote the last request for a pod if it was rejected, and the manager recorded no Event."""
    owners = final.sets.get(obj.metadata.uid, [obj])
    if verdict_of(obj) == "complete" or any(o.metadata.uid in final.refused for o in owners):
        return
    prefixes = {f"{owner.metadata.name}-" for owner in owners}
    namespace = obj.metadata.namespace
    writes = final.cluster.trace.of(ApiWrite, verb="create", resource="pods", namespace=namespace)
    last = None
    for write in writes:
        prefix = write.new.metadata.generate_name if write.new else write.name
        if prefix in prefixes and not write.subresource:
            last = write
    if last and last.code >= 400:
        yield f"its last request for a pod was rejected: {last.message}"


def _unattended(cluster: Engine, obj: Any) -> Iterator[str]:
    """Explain a status that no controller keeps up to date."""
    status: Any = getattr(obj, "status", None)
    is_blank = isinstance(obj, CONVERGING) and status == type(status)()
    if isinstance(obj, CronJob):  # its status stays empty until it is due
        is_blank = (
            "cronjob-controller" not in cluster.controllers and not obj.status.last_schedule_time
        )
    # A pod's status is written by its kubelet, and a deletion also increases its generation.
    if isinstance(obj, Pod) or (is_observed(obj) and not is_blank):
        # A running manager lags by milliseconds, which is no cause of anything.
        is_lagging = not cluster.manager.alive or cluster.faults.busy
        if (is_lagging or verdict_of(obj) == "complete") and not matches_pods(cluster, obj):
            why = "" if cluster.manager.alive else ", because the controller manager is down"
            yield f"its status does not match its pods{why}"
        return
    yield "no controller has written a status for its current spec"
    events = cluster.objects(Event, namespace=obj.metadata.namespace)
    own = [e for e in events if e.involved_object.uid == obj.metadata.uid and e.type == "Warning"]
    if own:
        yield f"{own[-1].reason}: {own[-1].message}"
    elif not cluster.manager.lives:
        yield "this Sandbox has no manager; call start(run, new_config()), or use Cluster"
    elif is_blank and cluster.has_user_manager:
        yield f"if your manager has no {obj.KIND} controller, use Cluster"

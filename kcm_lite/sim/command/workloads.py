"""Describe each workload's outcome, including its timing, availability and any blockers.

ReplicaSets and ReplicationControllers get one line each (see `kcm_lite.sim.report.verdicts`).
ReplicaSets that belong to a Deployment are covered by the Deployment's outcome.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from kcm_lite.api.apps import REPLICA_FAILURE, DaemonSet, Deployment, StatefulSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Condition, Object, controller_of
from kcm_lite.api.scheme import RESOURCES
from kcm_lite.controllers.deployment.limits import is_rolling_update, wanted
from kcm_lite.controllers.deployment.status import PROGRESSING, find_condition
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.command.answer import Answer as Answer
from kcm_lite.sim.command.autoscalers import autoscaler_answers
from kcm_lite.sim.command.holdups import Scene, holdups, missing, plural
from kcm_lite.sim.command.schedules import cron_job_answers
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.deployments import Course, Point, courses
from kcm_lite.sim.report.jobs import JobCourse, job_courses
from kcm_lite.sim.report.timeline import bare
from kcm_lite.sim.report.verdicts import verdict_of


def answers(cluster: Cluster, end: float, *, settled: bool = False) -> list[Answer]:
    """Return the outcome of every workload in the run.

    Args:
        cluster: The cluster in its final state.
        end: The end time of the run, in seconds.
        settled: Whether the cluster was idle at that time.
    """
    out, scene = [], Scene(cluster)
    for resource in RESOURCES:
        for obj in cluster.objects(resource.type, namespace=""):
            verdict = verdict_of(obj)
            if verdict and not isinstance(obj, Pod | Deployment | Job) and not _owned(obj):
                out.append(_replicas(scene, obj, verdict))
    out += [_deployment(scene, c, end, settled) for c in courses(cluster.trace, end)]
    out += [_job(scene, c, end) for c in job_courses(cluster.trace, end)]
    return [*out, *cron_job_answers(cluster, end), *autoscaler_answers(cluster)]


def _replicas(scene: Scene, obj: Object, verdict: str) -> Answer:
    """Return the outcome of a replicated workload that no Deployment owns."""
    subject = f"{obj.KIND}/{obj.metadata.name}"
    why = [] if verdict == "complete" else holdups(scene, obj)
    data = {"heldUpBy": why} if why else {}
    line = f"{subject} is {verdict}" + (f": {why[0]}" if why else "")
    facts = [f"held up by: {text}" for text in why[1:]]
    if verdict == "complete" and isinstance(obj, StatefulSet | DaemonSet):
        facts += _left(obj)
    return Answer(subject, verdict, line, tuple(facts), data, why[0] if why else "")


def _left(obj: StatefulSet | DaemonSet) -> Iterator[str]:
    """Report the pods that the update strategy deliberately leaves on the old template."""
    if isinstance(obj, StatefulSet):
        pods, new = obj.status.replicas, obj.status.updated_replicas
    else:
        pods = obj.status.desired_number_scheduled
        new = obj.status.updated_number_scheduled
    if new >= pods:
        return
    if isinstance(obj, StatefulSet) and (rolling := obj.spec.update_strategy.rolling_update):
        why = f": updateStrategy.rollingUpdate.partition is {rolling.partition}"
    else:
        why = " until deleted manually: updateStrategy.type is OnDelete"
    yield f"{pods - new} of {pods} {plural(pods)} with the old template{why}"


def _owned(obj: Object) -> bool:
    ref = controller_of(obj)
    return ref is not None and ref.kind == "Deployment"


# ---- Deployment


def _deployment(scene: Scene, course: Course, end: float, settled: bool) -> Answer:
    d = course.last
    subject = f"Deployment/{d.metadata.name}"
    state, condition = _state(course, settled)
    stop = end if course.finished is None else course.finished
    seconds = stop - course.changed
    open_end = course.finished is None and course.gone is None
    pods = missing(scene, d) if open_end else []
    why = holdups(scene, d) if open_end and state != "paused" else []
    if condition is not None:
        first = _text(condition)
    else:
        first = why[0] if why and state == "unfinished" else ""
    head = {
        "finished": f"{subject} finished in {_span(seconds)}, from {stamp(course.changed)} "
        f"to {stamp(stop)}",
        "stuck": f"{subject} is stuck: {first or 'no further progress is possible'}",
        "paused": f"{subject} is paused with {d.status.updated_replicas} of {wanted(d)} "
        "pods updated",
        "unfinished": f"{subject} has not finished after {_span(seconds)}"
        + (f": {first}" if first else ""),
        "deleted": f"{subject} was deleted",
    }[state]
    facts = [f"held up by: {text}" for text in why if bare(text) not in bare(head)]
    if course.gone is not None:
        facts.append(f"deleted at {stamp(course.gone[0])} ({course.gone[1]})")
    points = course.window(end)
    numbers = _numbers(course, points, stop)
    facts += _sizes(d, points, numbers)
    if (lack := _shortage(course, end)) is not None:
        numbers["shortage"] = lack
        again = "the end" if lack["to"] is None else stamp(lack["to"])
        facts.append(
            f"availability later fell to {lack['available']} of {lack['wanted']} (degraded "
            f"for {_span(lack['seconds'])} between {stamp(lack['from'])} and {again})"
        )
    data = _data(d, state, condition, course.changed, course.finished, seconds)
    data |= {"notAvailable": [pod.metadata.name for pod in pods], "heldUpBy": why, **numbers}
    return Answer(subject, state, head, tuple(facts), data, why[0] if why else first, course)


def _data(
    obj: Object,
    state: str,
    why: Condition | None,
    started: float,
    finished: float | None,
    seconds: float,
) -> dict[str, Any]:
    """Return the JSON fields that Deployment and Job outcomes share."""
    return {
        "subject": f"{obj.KIND}/{obj.metadata.name}",
        "namespace": obj.metadata.namespace,
        "state": state,
        "reason": why.reason if why else "",
        "message": why.message if why else "",
        "started": started,
        "finished": finished,
        "seconds": round(seconds, 3),
    }


def _state(course: Course, settled: bool) -> tuple[str, Condition | None]:
    """Return a rollout's final state and its failure condition, if any."""
    d = course.last
    if course.finished is not None:
        return "finished", None
    if course.gone is not None:
        return "deleted", None
    progress = find_condition(d.status, PROGRESSING)
    failure = find_condition(d.status, REPLICA_FAILURE)
    if failure is not None and failure.status == "True":
        return "stuck", failure
    if progress is not None and progress.status == "False":
        return "stuck", progress
    if d.spec.paused:
        return "paused", None
    return ("stuck" if settled else "unfinished"), None


def _text(condition: Condition) -> str:
    return f"{condition.reason}: {condition.message}"


def _numbers(course: Course, points: list[Point], stop: float) -> dict[str, Any]:
    """Return the peak pod count and, except for the initial rollout, the lowest availability."""
    peak = max(points, key=lambda p: p.pods)
    every = max(p.pods + p.terminating for p in points)
    out: dict[str, Any] = {
        "peak": peak.pods,
        "peakAllowed": peak.ceiling,
        "peakWithTerminating": every,
    }
    if course.is_first:
        return out
    before = [p for p in course.points if p.t < course.changed][-1]
    ends = [*(p.t for p in points[1:]), stop]
    starts = [max(p.t, course.changed) for p in points]
    spans = zip(points, starts, ends, strict=True)
    below = sum(t - start for p, start, t in spans if p.available < p.floor)
    lowest = min(points, key=lambda p: (p.available - p.floor, p.available))
    least = min(points, key=lambda p: p.available)
    return out | {
        "availableBefore": before.available,
        "wantedBefore": before.wanted,
        "lowestAvailable": least.available,
        "lowestAt": max(least.t, course.changed),
        "promised": lowest.floor,
        "secondsBelow": round(below, 3),
    }


def _shortage(course: Course, end: float) -> dict[str, Any] | None:
    """Return the size and duration of any drop in availability after the rollout finished."""
    end = end if course.gone is None else course.gone[0]  # stop measuring at deletion
    after = [
        p for p in course.points if course.finished is not None and course.finished < p.t < end
    ]
    short = [i for i, p in enumerate(after) if p.available < p.wanted]
    if not short:
        return None
    least = min((after[i] for i in short), key=lambda p: p.available - p.wanted)
    times = [*(p.t for p in after), end]
    again = times[short[-1] + 1] if short[-1] + 1 < len(after) else None
    return {
        "available": least.available,
        "wanted": least.wanted,
        "from": after[short[0]].t,
        "to": again,
        "seconds": round(sum(times[i + 1] - times[i] for i in short), 3),
    }


def _sizes(d: Deployment, points: list[Point], n: dict[str, Any]) -> list[str]:
    """Describe a rollout's peak pod count and lowest availability."""
    top = max(points, key=lambda p: p.pods)
    peak = f"peak of {top.pods} {plural(top.pods)} ({top.wanted} desired"
    if top.wanted < top.pods <= top.ceiling:
        peak += f", maxSurge {top.ceiling - top.wanted}"
    peak += ")"
    if n["peakWithTerminating"] > n["peak"]:
        peak += f", {n['peakWithTerminating']} including terminating pods"
    out = [peak]
    if "promised" in n:
        least = f"at least {n['lowestAvailable']} available"
        promised = f"{n['promised']} required" if is_rolling_update(d) else "no minimum required"
        if n["secondsBelow"]:
            promised += f"; below the minimum for {_span(n['secondsBelow'])}"
        out.append(f"{least} (at {stamp(n['lowestAt'])}), {promised}")
        if n["availableBefore"] < n["wantedBefore"]:
            of = f"{n['availableBefore']} of {n['wantedBefore']}"
            out.append(f"the rollout started with only {of} pods available")
    return out


def _span(seconds: float) -> str:
    return f"{seconds:.1f} s" if seconds >= 1 else f"{seconds:.2f} s"


# ---- Job


def _job(scene: Scene, course: JobCourse, end: float) -> Answer:
    job, status = course.last, course.last.status
    subject = f"Job/{job.metadata.name}"
    verdict = course.verdict
    stop = end if course.ended is None else course.ended
    seconds = stop - course.started
    why: list[str] = []
    if verdict is not None:
        state, ending = verdict.type, _ending(verdict)
        line = f"{subject} is {state} after {_span(seconds)}, at {stamp(stop)}{ending}"
    elif course.gone is not None:
        state, line = "deleted", f"{subject} was deleted before it finished"
    elif job.spec.suspend:
        state, line = "Suspended", f"{subject} is suspended"
    else:
        why = [f"in backoff after {course.waits}"] if course.waits else []
        why += holdups(scene, job)
        state, line = "unfinished", f"{subject} has not finished after {_span(seconds)}"
        line += f": {why[0]}" if why else ""
    counts = f"{status.succeeded} succeeded, {status.failed} failed"
    other = course.pods - status.succeeded - status.failed - status.active
    counts += f", {status.active} active" if status.active else ""
    counts += f", {other} not counted" if other > 0 else ""
    facts = [f"held up by: {text}" for text in why[1:]]
    facts.append(f"{course.pods} {plural(course.pods)} created: {counts}")
    if course.stopped:
        facts.append(f"{course.stopped} of them terminated early by the controller")
    if course.backoff:
        facts.append(f"{_span(course.backoff)} spent in backoff")
    if course.gone is not None:
        facts.append(f"deleted at {stamp(course.gone[0])} ({course.gone[1]})")
    data = _data(job, state, verdict, course.started, course.ended, seconds) | {
        "pods": course.pods,
        "succeeded": status.succeeded,
        "failed": status.failed,
        "stopped": course.stopped,
        "secondsInBackoff": round(course.backoff, 3),
        "heldUpBy": why,
    }
    return Answer(subject, state, line, tuple(facts), data, why[0] if why else "")


def _ending(condition: Condition) -> str:
    said: Iterable[str] = filter(None, (condition.reason, condition.message))
    text = ": ".join(said)
    return f": {text}" if text else ""

"""Decide what went wrong in a run, for ``--fail-on``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kcm_lite.sim._analysis.blockers import (
    FinalState,
    drain_reports,
    stuck_pods,
    terminating_namespaces,
    upgrade_reports,
)
from kcm_lite.sim._analysis.changes import Ref, abridged, changes_of, helm_status
from kcm_lite.sim._analysis.outages import service_outages
from kcm_lite.sim._analysis.workloads import WorkloadOutcome, upgrade_time
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report._common.history import accepted_writes, noted
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario._actions.helm import Operation
from kcm_lite.sim.scenario.run import Run
from kcm_lite.trace import Refusal

BAD_STATES = ("stuck", "unfinished", "progressing", "failing", "Failed")


class Failure(NamedTuple):
    """A finding and the check that it fails: ``stuck``, ``rejected`` or ``outage``."""

    check: str
    message: str


def failures_of(run: Run, found: Sequence[WorkloadOutcome]) -> list[Failure]:
    """Return everything that fails a check, given the outcomes of the run's workloads."""
    cluster = run.cluster
    outages = [*_service_outages(cluster)]
    outages += filter(None, (_unavailable(outcome, cluster.now) for outcome in found))
    messages = {
        "stuck": [*_stuck_hooks(cluster), *_stuck(cluster, found)],
        "rejected": [f"{r.action} at {stamp(r.t)}: {abridged(r.text)}" for r in run.refused],
        "outage": outages,
    }
    return [Failure(check, text) for check, texts in messages.items() for text in texts]


def _service_outages(cluster: Cluster) -> Iterator[str]:
    """Yield the outages, except those of Services that never worked even before ``--apply``."""
    since = upgrade_time(cluster) or 0.0
    for outage in service_outages(cluster):
        if outage.served or outage.periods[0][0] >= since:
            yield outage.line()


def _stuck_hooks(cluster: Cluster) -> Iterator[str]:
    """Yield why a Helm upgrade failed or did not end, unless the cause is a rejection."""
    for operation in noted(cluster.trace, Operation):
        rejected = any(r.where == "--apply" for r in cluster.trace.of(Refusal))
        if operation.ended is None or (
            operation.verb == "upgrade" and operation.error and not rejected
        ):
            yield helm_status(operation)


def _stuck(cluster: Cluster, found: Sequence[WorkloadOutcome]) -> Iterator[str]:
    excused = _already_failing(cluster)
    for outcome in found:
        kind, _, name = outcome.subject.partition("/")
        data = outcome.data
        if kind == "HorizontalPodAutoscaler" or (kind, data["namespace"], name) in excused:
            continue
        if data.get("crashLoop"):
            yield f"{outcome.label} has pods in a crash loop"
        elif outcome.state in BAD_STATES:
            yield outcome.line
        elif "shortage" in data and data["shortage"]["to"] is None and outcome.course is not None:
            if outcome.course.gone is None:
                yield f"{outcome.label} has not recovered all of its pods"
        elif data.get("heldUpBy") and kind == "CronJob":
            yield f"{outcome.label} has a Job that cannot start"
    yield from stuck_pods(FinalState(cluster), lambda pod: ("Pod", *pod) not in excused)
    yield from (f"{d['node']} is not drained" for d in drain_reports(cluster) if not d["drained"])
    yield from (u["text"] for u in upgrade_reports(cluster) if u["state"] != "finished")
    yield from terminating_namespaces(cluster)


def _already_failing(cluster: Cluster) -> set[Ref]:
    """Return the workloads that were unhealthy before ``--apply``, and that it did not change."""
    since = upgrade_time(cluster)
    if since is None:
        return set()
    before = {
        (obj.KIND, w.namespace, obj.metadata.name): obj
        for w, obj in accepted_writes(cluster.trace)
        if w.t < since and w.new is not None
    }
    touched = {
        (entry["subject"], entry["namespace"])
        for change in changes_of(cluster)
        for entry in change.data["applied"]
        if entry["result"] in ("created", "changed")
    }
    return {
        (kind, namespace, name)
        for (kind, namespace, name), obj in before.items()
        if verdict_of(obj) not in (None, "complete")
        and (f"{kind}/{name}", namespace) not in touched
    }


def _unavailable(outcome: WorkloadOutcome, end: float) -> str:
    """Report the first time that a workload lost all of its available pods, if it did."""
    course, was_available = outcome.course, False
    if course is None:
        return ""
    stop = end if course.gone is None else course.gone[0]
    for point in course.points:
        if was_available and point.wanted and not point.available and point.t < stop:
            return f"{outcome.label} had no available pod at {stamp(point.t)}"
        was_available = bool(point.wanted and point.available)
    return ""

"""Decide whether a run passes the checks of ``--fail-on``, including ``regression``.

A regression is a finding that the new manifests cause. To tell it from what the old ones cause too,
the simulation is repeated with a restart of every workload in place of the upgrade.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple
from weakref import WeakKeyDictionary

from kcm_lite.api.core import Pod
from kcm_lite.api.services import Service
from kcm_lite.sim._analysis.blockers import (
    FinalState,
    drain_reports,
    stuck_pods,
    terminating_namespaces,
    upgrade_reports,
)
from kcm_lite.sim._analysis.changes import (
    abridged,
    changed_objects,
    helm_status,
    objects_before_upgrade,
    upgrade_time,
)
from kcm_lite.sim._analysis.damage import damage_of
from kcm_lite.sim._analysis.outages import service_outages
from kcm_lite.sim._analysis.workloads import WorkloadOutcome, workload_outcomes
from kcm_lite.sim._manifests.reading import key_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report._common.history import noted
from kcm_lite.sim.report._common.wording import counted
from kcm_lite.sim.report.timeline import bare
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario._actions.helm import Operation
from kcm_lite.sim.scenario._actions.newpods import ROLLING
from kcm_lite.sim.scenario._actions.steps import Step
from kcm_lite.sim.scenario.run import Run, run_scenario
from kcm_lite.trace import Refusal

REGRESSION = "regression"
BAD_STATES = ("stuck", "unfinished", "progressing", "failing", "Failed")
RESTART = "restart of the old version"
"""Marks the actions that take the place of an upgrade when a run is checked for regressions."""


class Failure(NamedTuple):
    """A finding and the check that it fails.

    Attributes:
        check: ``stuck``, ``rejected``, ``outage`` or ``damage``.
        key: Identifies a finding that is no regression if a restart of the old version has it too.
    """

    check: str
    message: str
    key: object = None

    def as_json(self) -> dict[str, str]:
        """Return the finding as JSON-compatible data."""
        return {"check": self.check, "message": self.message}


class CheckResult(NamedTuple):
    """The result of the checks, with which every report opens.

    Attributes:
        headline: The result in one line. Empty if the run has neither checks nor an upgrade.
        failed: The findings that fail the checks.
        others: A heading for each group of findings that do not, and their messages.
    """

    passed: bool
    headline: str
    failed: list[Failure]
    others: dict[str, list[str]]


def check(run: Run, found: Sequence[WorkloadOutcome]) -> CheckResult:
    """Evaluate the checks of ``--fail-on``. Without any, an upgrade is checked for regressions."""
    checks = run.scenario._checks or ((REGRESSION,) if is_upgrade(run) else ())
    if not checks:
        return CheckResult(run.ok, "", [], {})
    findings = findings_of(run, found)
    caused = regressions(run, findings) if REGRESSION in checks else []
    failed = [f for f in findings if f.check in checks or f in caused]
    heading = "found by checks that are not selected"
    if REGRESSION in checks:
        heading = "not a regression, because the old version has it too"
    others = [f"{f.check}: {f.message}" for f in findings if f not in failed]
    reasons = [counted(len(failed), "finding")] if failed else []
    if not run.ok:
        reasons.append(counted(sum(not o.ok for o in run.outcomes), "failed assertion"))
    headline = f"{'FAILED' if reasons else 'PASSED'} ({', '.join(checks)})"
    headline += f": {', '.join(reasons)}" if reasons else ""
    if failed and not run.scenario._checks:
        headline += f"; to exit with status 1, add --fail-on {REGRESSION}"
    return CheckResult(not reasons, headline, failed, {heading: others} if others else {})


def is_upgrade(run: Run) -> bool:
    """Return whether a run has ``--apply``."""
    return any(step.where == "--apply" for step in run.scenario.actions)


# ---- findings


def findings_of(run: Run, found: Sequence[WorkloadOutcome]) -> list[Failure]:
    """Return the findings of all checks, given the outcomes of the run's workloads."""
    damage = (Failure("damage", text, key) for key, text in damage_of(run.cluster, found))
    return [*failures_of(run, found), *damage]


def failures_of(run: Run, found: Sequence[WorkloadOutcome]) -> list[Failure]:
    """Return everything that fails ``--fail-on any``."""
    cluster = run.cluster
    since = upgrade_time(cluster) or 0.0
    rejected = (f"{r.action} at {stamp(r.t)}: {abridged(r.text)}" for r in run.refused)
    return [
        *(Failure("stuck", text) for text in _stuck_hooks(cluster)),
        *_stuck(run, found),
        *(Failure("rejected", text) for text in rejected),
        *_service_outages(cluster, since),
        *filter(None, (_unavailable(outcome, since, cluster.now) for outcome in found)),
    ]


def _service_outages(cluster: Cluster, since: float) -> Iterator[Failure]:
    """Yield the outages, except those of Services that never worked even before ``--apply``."""
    for outage in service_outages(cluster):
        earlier = outage.periods[0][0] < since
        if outage.served or not earlier:
            key = "Service", outage.namespace, outage.name, outage.port, outage.protocol
            ended = outage.periods[-1][1] is not None
            yield Failure("outage", outage.line(), key if ended or earlier else None)


def _stuck_hooks(cluster: Cluster) -> Iterator[str]:
    """Yield why a Helm upgrade failed or did not end, unless the cause is a rejection."""
    for operation in noted(cluster.trace, Operation):
        rejected = any(r.where == "--apply" for r in cluster.trace.of(Refusal))
        if operation.ended is None or (
            operation.verb == "upgrade" and operation.error and not rejected
        ):
            yield helm_status(operation)


def _stuck(run: Run, found: Sequence[WorkloadOutcome]) -> Iterator[Failure]:
    """Yield what has not finished, unless it was unhealthy before ``--apply`` and is unchanged."""
    cluster = run.cluster
    before = objects_before_upgrade(cluster)
    unhealthy = {ref for ref, obj in before.items() if verdict_of(obj) not in (None, "complete")}
    restarted = any(step.where == RESTART for step in run.scenario.actions)
    excused = unhealthy - changed_objects(cluster) if unhealthy and not restarted else set()
    for outcome in found:
        kind, _, name = outcome.subject.partition("/")
        ref = kind, outcome.data["namespace"], name
        if kind != "HorizontalPodAutoscaler" and ref not in excused and (text := _problem(outcome)):
            comparable = ref in unhealthy or kind == "CronJob"  # it may not have run yet
            yield Failure("stuck", text, ref if comparable else _lack_of_nodes(run, outcome))
    others = stuck_pods(FinalState(cluster), lambda p: ("Pod", p.namespace, p.name) not in excused)
    others += (f"{d['node']} is not drained" for d in drain_reports(cluster) if not d["drained"])
    others += (u["text"] for u in upgrade_reports(cluster) if u["state"] != "finished")
    others += terminating_namespaces(cluster)
    yield from (Failure("stuck", text, text) for text in others)


def _problem(outcome: WorkloadOutcome) -> str:
    """Say how a workload has missed its desired state, if it has."""
    data, course = outcome.data, outcome.course
    if data.get("crashLoop"):
        return f"{outcome.label} has pods in a crash loop"
    if outcome.state in BAD_STATES:  # a Deployment's condition does not name the cause
        named = bare(outcome.reason) in bare(outcome.line)
        return outcome.line if named else f"{outcome.line.rstrip('.')}; {outcome.reason}"
    if "shortage" in data and data["shortage"]["to"] is None and course is not None:
        return "" if course.gone else f"{outcome.label} has not recovered all of its pods"
    if data.get("heldUpBy") and outcome.subject.startswith("CronJob/"):
        return f"{outcome.label} has a Job that cannot start"
    if "failing" in data:
        return f"{outcome.label} is failing: {data['failing']}"
    return ""


def _lack_of_nodes(run: Run, outcome: WorkloadOutcome) -> object:
    """Identify a rollout that only waits for nodes, if the user has not described the nodes."""
    cluster, namespace = run.cluster, outcome.data["namespace"]
    pods = (cluster.server.get(Pod, namespace, n) for n in outcome.data.get("notAvailable", ()))
    diagnoses = [cluster._scheduler.diagnoses.get(pod.metadata.uid) for pod in pods]
    if not (run.scenario._nodes_assumed and diagnoses and all(diagnoses)):
        return None
    return outcome.subject, namespace, frozenset(r for d in diagnoses if d for r in d.reasons)


def _unavailable(outcome: WorkloadOutcome, since: float, end: float) -> Failure | None:
    """Report the first time that a workload lost all of its available pods, if it did."""
    course, was_available = outcome.course, False
    if course is None:
        return None
    stop = end if course.gone is None else course.gone[0]
    for point in course.points:
        if was_available and point.wanted and not point.available and point.t < stop:
            text = f"{outcome.label} had no available pod at {stamp(point.t)}"
            key = outcome.subject, outcome.data["namespace"]
            ended = course.points[-1].available or course.gone
            return Failure("outage", text, key if ended or point.t < since else None)
        was_available = bool(point.wanted and point.available)
    return None


# ---- regressions


def regressions(run: Run, findings: Sequence[Failure]) -> list[Failure]:
    """Return the findings that a restart of the old version does not have."""
    if upgrade_time(run.cluster) is None or not any(f.key for f in findings):
        return [*findings] if is_upgrade(run) else []
    if (known := _RESTART_FINDINGS.get(run.cluster)) is None:
        restart = run_scenario(replace(run.scenario, actions=(*_restart_steps(run),)), detail=False)
        found = workload_outcomes(restart.cluster, restart.scenario.until, settled=restart.settled)
        known = {(f.check, f.key) for f in findings_of(restart, found) if f.key}
        restart.cluster.close()
        _RESTART_FINDINGS[run.cluster] = known
    return [f for f in findings if (f.check, f.key) not in known]


_RESTART_FINDINGS: WeakKeyDictionary[Cluster, set[tuple[str, object]]] = WeakKeyDictionary()
"""Keeps each kind of report from repeating the simulation."""


def _restart_steps(run: Run) -> Iterator[Step]:
    """Yield the actions of a run, with a restart of the old workloads in place of the change.

    New Services are still created, because they share the gaps of the pods that they select.
    """
    before = objects_before_upgrade(run.cluster)
    for step in run.scenario.actions:
        if step.where == "--apply":
            # This release keeps the old one's install hooks, and marks the time of the change.
            release = step.args["release"]
            plan = release.helm and release.helm._replace(added=(), removed=(), absent=())
            services = (item for item in release.items if isinstance(item[0], Service))
            added = tuple(item for item in services if key_of(item[0])[1:] not in before)
            reduced = replace(release, items=added, helm=plan)
            yield Step(step.at, step.do, {"release": reduced, "overrides": {}}, step.where)
            for (kind, namespace, name), obj in before.items():
                if isinstance(obj, ROLLING):
                    target = {"kind": kind, "namespace": namespace, "name": name}
                    yield Step(step.at, "restart", target, RESTART)
        elif step.where not in ("--set-image", "--scale"):
            yield replace(step, _waits=False)

"""Decide whether a run passes the checks of ``--fail-on``, including ``regression``.

A regression is a finding that the new manifests cause. To tell it from what the old ones cause too,
the simulation is repeated with a restart of every workload in place of the upgrade.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple
from weakref import WeakKeyDictionary

from kcm_lite.api.services import Service
from kcm_lite.sim._analysis.changes import objects_before_upgrade
from kcm_lite.sim._analysis.damage import damage_of
from kcm_lite.sim._analysis.failures import RESTART, Failure, failures_of
from kcm_lite.sim._analysis.workloads import WorkloadOutcome, upgrade_time, workload_outcomes
from kcm_lite.sim._manifests.reading import key_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report._common.wording import counted
from kcm_lite.sim.scenario._actions.newpods import ROLLING
from kcm_lite.sim.scenario._actions.steps import Step
from kcm_lite.sim.scenario.run import Run, run_scenario

REGRESSION = "regression"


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
    findings = _findings(run, found)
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


def _findings(run: Run, found: Sequence[WorkloadOutcome]) -> list[Failure]:
    return [*failures_of(run, found), *damage_of(run.cluster, found)]


def regressions(run: Run, findings: Sequence[Failure]) -> list[Failure]:
    """Return the findings that a restart of the old version does not have."""
    if upgrade_time(run.cluster) is None or not any(f.key for f in findings):
        return [*findings] if is_upgrade(run) else []
    if (known := _RESTART_FINDINGS.get(run.cluster)) is None:
        restart = run_scenario(replace(run.scenario, actions=(*_restart_steps(run),)), detail=False)
        found = workload_outcomes(restart.cluster, restart.scenario.until, settled=restart.settled)
        known = {(f.check, f.key) for f in _findings(restart, found) if f.key}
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

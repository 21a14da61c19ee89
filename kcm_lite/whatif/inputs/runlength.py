"""Decide how long a run without a scenario lasts."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace as with_fields
from datetime import timedelta

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.sim.diagnosis.workloads import next_runs
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import START, stamp
from kcm_lite.sim.manifests.workloadkinds import (
    CONVERGING,
    Workload,
    name_of,
)
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.waiting.limits import (
    time_limit,
    upper_bound,
)
from kcm_lite.whatif.inputs.questions import (
    WhatIf,
    options_set,
)
from kcm_lite.whatif.inputs.steps import ACTION_TIME

AUTOSCALER_TIME = 30.0
"""Seconds that a run continues after ``--apply``, so that an autoscaler can react to it."""

CRON_WINDOW, CRON_MAX_WAIT, CRON_MARGIN = 3600.0, 40 * 86400.0, 60.0
CRON_RUNS = 3


def ends_too_early(
    scenario: Scenario, questions: WhatIf, *, ends: bool, is_upgrade: bool
) -> Iterator[Problem]:
    """Yield a problem if ``--until`` would end the run before its change."""
    if is_upgrade and questions.at is None and scenario.until < ACTION_TIME:
        text = (
            f"the run would end before --apply, at {ACTION_TIME:g} s or later; "
            "increase --until, or set --at"
        )
        yield Problem("--until", text)
    if scenario.until < (questions.at or 0) and ends:
        text = (
            f"this time is after the end of the run (--until {scenario.until:g}); increase --until"
        )
        yield Problem("--at", text)


def check_actions_are_reached(scenario: Scenario) -> None:
    """Keep a check from passing a run that ends before one of its actions.

    Raises:
        BadInput: An action is due after ``--until``.
    """
    for step in scenario.actions:
        if step.at > scenario.until:
            text = (
                f"this action is due at {step.at:g} s, after the end of the run "
                f"(--until {scenario.until:g}); increase --until"
            )
            raise BadInput([Problem(step.where, text)])


def with_default_length(
    scenario: Scenario,
    objects: Sequence[Object],
    questions: WhatIf,
    target: Workload | None,
    *,
    is_upgrade: bool,
) -> Scenario:
    """Return a scenario that continues until the cluster settles.

    A run with CronJobs also covers their first runs, unless those are rare.
    """
    spans = (questions.start, questions.ready, questions.duration, questions.crash)
    fixed = (step.at for step in scenario.actions if not step._waits)
    limit = time_limit(objects, spans, max(fixed, default=0.0))
    last = max((step.at for step in scenario.actions), default=0.0)
    if cron_jobs := [obj for obj in objects if isinstance(obj, CronJob)]:  # never becomes idle
        # Other workloads can keep the cluster busy for weeks, such as with a crash loop or an HPA.
        alone = not any(isinstance(obj, (*CONVERGING, Pod)) for obj in objects)
        length = _cron_run_length(cron_jobs, wait=alone)
        if isinstance(target, CronJob):  # otherwise, the options would have no effect
            length = max(length, _target_length(target, questions, last))
        until = max(length + upper_bound(questions.duration), last)
        until += ACTION_TIME if scenario.actions and until < last + ACTION_TIME else 0.0
        later = dict.fromkeys(_rare_run_notes(cron_jobs, until, scenario.namespace))
        return with_fields(scenario, until=until, notes=(*scenario.notes, *later), _limit=limit)
    if is_upgrade and any(isinstance(obj, HorizontalPodAutoscaler) for obj in objects):
        return with_fields(scenario, until=last + AUTOSCALER_TIME, _limit=last + limit)
    if is_upgrade or options_set(questions) or any(isinstance(obj, Job) for obj in objects):
        return with_fields(scenario, until=limit, settle=True, _limit=limit)
    return with_fields(scenario, _limit=limit)


def _target_length(target: CronJob, questions: WhatIf, last_action: float) -> float:
    """Return how many seconds it takes for the options to affect a CronJob."""
    length = _cron_run_length([target])
    if not questions.set_image:
        return length
    due = _run_times(target, 1, after=last_action)  # only a later Job has the new image
    return max([length, *(t + CRON_MARGIN for t in due if t <= CRON_MAX_WAIT)])


def _cron_run_length(cron_jobs: Iterable[CronJob], *, wait: bool = True) -> float:
    """Return how many seconds to simulate to cover each CronJob's first runs.

    The simulation covers up to three runs in the first hour, plus one minute. With ``wait``, it
    also covers a later first run, if that is due within 40 days and before any CronJob's fourth.
    Idle time costs nothing, but a frequent CronJob would run thousands of times in the meantime.
    """
    schedules = [_run_times(cron_job, CRON_RUNS + 1) for cron_job in cron_jobs]
    latest = min([CRON_MAX_WAIT if wait else 0.0, *(t for s in schedules for t in s[CRON_RUNS:])])
    covered = [t for times in schedules for t in times[:CRON_RUNS] if t <= CRON_WINDOW]
    covered += [t for times in schedules for t in times[:1] if t <= latest]
    return max(covered, default=0.0) + CRON_MARGIN


def _rare_run_notes(cron_jobs: Iterable[CronJob], until: float, namespace: str) -> Iterator[str]:
    """Yield a note for each CronJob whose first run is after ``until``."""
    for cron_job in cron_jobs:
        for due in _run_times(cron_job, 1):
            if due > until:
                alone = "simulate it alone, or " if due <= CRON_MAX_WAIT else ""
                yield (
                    f"{name_of(cron_job, namespace)} is not due until {stamp(round(due))}, "
                    f"so the simulation does not wait for it; to see it run, {alone}set --until "
                    f"{math.ceil((due + CRON_MARGIN) / 3600)}h"
                )


def _run_times(cron_job: CronJob, count: int, after: float = 0.0) -> list[float]:
    runs = next_runs(cron_job, START + timedelta(seconds=after), count)
    return [(run - START).total_seconds() for run in runs]

"""What-if options for manifests, such as ``--set-image`` and ``--fail``.

Each option becomes a timed action or a pod behavior override for one workload, the *target*. By
default, Job pods without a trivial command succeed after `JOB_DURATION` seconds.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from dataclasses import replace as with_fields
from datetime import timedelta
from fractions import Fraction
from pathlib import Path
from typing import Any

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob, Job, is_job_finished
from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.api.core import Pod, ReplicationController
from kcm_lite.api.meta import Object, replace
from kcm_lite.sim.actions.images import new_images
from kcm_lite.sim.actions.newpods import ROLLING, template_of
from kcm_lite.sim.actions.release import Release
from kcm_lite.sim.diagnosis.workloads import next_runs
from kcm_lite.sim.faults.types import PodChaos
from kcm_lite.sim.input.chance import Range
from kcm_lite.sim.input.check import BadInput, Problem, nearest, show
from kcm_lite.sim.input.durations import START, stamp
from kcm_lite.sim.kubelet.containers import command_verdict, helpers
from kcm_lite.sim.manifests.kinds import Unknown, resource_named
from kcm_lite.sim.manifests.reading import Key, key_of
from kcm_lite.sim.manifests.workloadkinds import (
    BATCH,
    LONG_RUNNING,
    SCALABLE,
    WORKLOADS,
    Workload,
    name_of,
)
from kcm_lite.sim.nodes.profile import EXIT_AFTER, Exit, Match, Override
from kcm_lite.sim.scenario.actions import ACTIONS
from kcm_lite.sim.scenario.parse import VERSION, Scenario
from kcm_lite.sim.scenario.steps import Step, check_action
from kcm_lite.sim.waiting.limits import (
    Span,
    time_limit,
    upper_bound,
)

PREFERRED_TARGETS: tuple[type[Object], ...] = (Deployment, ReplicaSet, ReplicationController, Job)
"""The preferred kinds when several workloads match and ``--target`` is not set."""


JOB_DURATION = 10.0
"""Default run time of a Job's pods, in seconds."""

JOBS_SUCCEED = Override(
    match=Match(owner="Job"), changes={"default_exit": Exit(after=JOB_DURATION)}
)

ONE_OFF_PODS_SUCCEED = Override(match=Match(_one_off=True), changes=JOBS_SUCCEED.changes)
"""Lets ``helm test`` and ``kubectl run --restart=Never`` finish in a served cluster."""

ACTION_TIME = 30.0
"""Default time at which actions run, in seconds, if the first rollout has finished by then."""

AUTOSCALER_TIME = 30.0
"""Seconds that a run continues after ``--apply``, so that an autoscaler can react to it."""


@dataclass(frozen=True)
class WhatIf:
    """The what-if options. Each field matches the flag of the same name and is None if unset."""

    target: str | None = None
    set_image: tuple[str, ...] = ()
    scale: int | None = None
    at: float | None = None
    fail_ready: Fraction | None = None
    start: Span | None = None
    ready: Span | None = None
    exit_code: int | None = None
    fail: Fraction | None = None
    duration: Span | None = None
    do: tuple[str, ...] = ()
    crash: float | None = None
    fail_pull: bool | None = None


NO_WHAT_IF = WhatIf()

SUPPORTED_KINDS: dict[str, tuple[type[Object], ...]] = {
    "set_image": (*ROLLING, CronJob),
    "scale": SCALABLE,
    "fail_ready": LONG_RUNNING,
    "start": WORKLOADS,
    "ready": LONG_RUNNING,
    "exit_code": BATCH,
    "fail": BATCH,
    "duration": BATCH,
    "do": WORKLOADS,
    "crash": LONG_RUNNING,
    "fail_pull": WORKLOADS,
}
"""The workload kinds that each option supports."""

TIMED = {"set_image", "scale", "do"}
"""The options that take effect at the time given by ``--at``."""


def flag(name: str) -> str:
    """Return the command-line flag for an option name."""
    return f"--{name.replace('_', '-')}"


def options_set(questions: WhatIf) -> list[str]:
    """Return the names of the options that are set, excluding ``target`` and ``at``."""
    return [name for name in SUPPORTED_KINDS if getattr(questions, name) not in (None, ())]


def validate_what_if(questions: WhatIf, *, scenario: bool, upgrade: bool = False) -> None:
    """Validate the combination of options, independently of the manifests.

    Raises:
        BadInput: A what-if option is used with a scenario, or without an option that it requires.
    """
    names = options_set(questions)
    extra = [name for name in ("target", "at") if getattr(questions, name) is not None]
    problems = []
    if scenario:
        where = (
            "this option cannot be used with a scenario; "
            "edit the scenario's actions or kubelet section instead"
        )
        problems = [Problem(flag(name), where) for name in [*names, *extra, *["apply"] * upgrade]]
    elif questions.target is not None and not names:
        text = f"this option requires one of {', '.join(map(flag, SUPPORTED_KINDS))}"
        problems.append(Problem("--target", text))
    if not scenario and questions.at is not None and not (upgrade or TIMED & {*names}):
        text = "this option requires --apply, --set-image, --scale or --do"
        problems.append(Problem("--at", text))
    if questions.fail is not None and questions.exit_code == 0:
        problems.append(Problem("--fail", "failing pods need a nonzero --exit-code"))
    if problems:
        raise BadInput(problems)


def apply_what_if(
    scenario: Scenario,
    objects: Sequence[Object],
    questions: WhatIf,
    *,
    ends: bool,
    upgrade: Release | None = None,
) -> Scenario:
    """Return the scenario with the what-if options applied.

    Args:
        scenario: The base scenario, without the manifests.
        objects: The manifests.
        questions: The options, already validated by `validate_what_if`.
        ends: Whether the user set the duration. If not, the run continues until the cluster
            settles, and one with CronJobs also covers their first runs, unless they are rare.
        upgrade: The manifests of ``--apply``.

    Raises:
        BadInput: An option does not apply to the manifests.
    """
    names = options_set(questions)
    if upgrade:
        objects = [*objects, *(obj for obj in upgrade.objects if isinstance(obj, Object))]
    jobs = [o for o in objects if isinstance(o, Job)]
    cron_jobs = [o for o in objects if isinstance(o, CronJob)]
    overrides = [JOBS_SUCCEED] if jobs or cron_jobs else []
    notes: list[str] = []
    for job in jobs:
        spec = job.spec.template.spec
        unknown = {c.name for c in spec.containers if not command_verdict(c, spec, VERSION)}
        if serving := [name for name in helpers(spec) if name in unknown]:
            never = dict.fromkeys(serving)
            overrides.append(Override(match=_pods_of(job), changes={"exits": never}))
            notes.append(
                f"{name_of(job)}: {', '.join(never)} is assumed to run forever; "
                "to change this, set kubelet.exits in a scenario"
            )
    steps: list[Step] = []
    target = None
    if names or upgrade:
        problems: list[Problem] = []
        steps = _do_steps(objects, questions, scenario.namespace, problems)
        if upgrade:
            steps.insert(0, _upgrade_step(upgrade, objects, questions, scenario, problems))
        if {*names} & ({"set_image", "scale"} if upgrade else {*SUPPORTED_KINDS} - {"do"}):
            target = find_target(objects, questions, scenario.namespace)
            problems += _unsupported_options(target, names)
            if not problems:
                steps += _steps(target, questions, problems)
                overrides += [] if upgrade else _overrides(target, questions)
        if scenario.live and isinstance(target, Job) and is_job_finished(target):
            unused = ", ".join(flag(name) for name in names if name != "do")
            notes.append(
                f"{name_of(target, scenario.namespace)} had finished when it was exported, so "
                f"{unused} cannot affect it; to run it again, remove its status"
            )
        if upgrade and questions.at is None and scenario.until < ACTION_TIME:
            text = (
                f"the run would end before --apply, at {ACTION_TIME:g} s or later; "
                "increase --until, or set --at"
            )
            problems.append(Problem("--until", text))
        if scenario.until < (questions.at or 0) and ends:
            text = (
                f"this time is after the end of the run (--until {scenario.until:g}); "
                "increase --until"
            )
            problems.append(Problem("--at", text))
        if problems:
            raise BadInput(problems)
    steps.sort(key=lambda step: step.at)
    combined = (*scenario.profile.overrides, *overrides)
    profile = replace(scenario.profile, overrides=combined, version=VERSION)
    scenario = with_fields(
        scenario,
        profile=profile,
        actions=(*scenario.actions, *steps),
        notes=(*scenario.notes, *dict.fromkeys(notes)),
    )
    if ends:
        return scenario
    spans = (questions.start, questions.ready, questions.duration, questions.crash)
    limit = time_limit(objects, spans, questions.at or 0.0)
    last = max((step.at for step in steps), default=0.0)
    if cron_jobs:  # a cluster with CronJobs never becomes idle
        # Other workloads can keep the cluster busy for weeks, such as with a crash loop or an HPA.
        alone = not any(isinstance(obj, (*LONG_RUNNING, Job, Pod)) for obj in objects)
        length = cron_run_length(cron_jobs, wait=alone)
        if isinstance(target, CronJob):  # otherwise, the options would have no effect
            length = max(length, cron_run_length([target]))
            if questions.set_image:  # only a later Job has the new image
                due = _run_times(target, 1, after=last)
                length = max([length, *(t + CRON_MARGIN for t in due if t <= CRON_MAX_WAIT)])
        until = max(length + upper_bound(questions.duration), last)
        until += ACTION_TIME if steps and until < last + ACTION_TIME else 0.0
        later = dict.fromkeys(_rare_run_notes(cron_jobs, until, scenario.namespace))
        return with_fields(scenario, until=until, notes=(*scenario.notes, *later), _limit=limit)
    if upgrade and any(isinstance(obj, HorizontalPodAutoscaler) for obj in objects):
        return with_fields(scenario, until=last + AUTOSCALER_TIME, _limit=last + limit)
    if names or jobs or upgrade:
        return with_fields(scenario, until=limit, settle=True, _limit=limit)
    return with_fields(scenario, _limit=limit)


# ---- target selection


def find_target(objects: Sequence[Object], questions: WhatIf, namespace: str) -> Workload:
    """Return the workload that the what-if options apply to.

    Raises:
        BadInput: No workload matches, or the target is ambiguous.
    """
    workloads = [o for o in objects if isinstance(o, Workload) and not o.metadata.owner_references]
    found = {name_of(o, namespace): o for o in workloads}  # deduplicates repeated manifests
    workloads = [*found.values()]
    first, have = flag(options_set(questions)[0]), ", ".join(found)
    if not found:
        kinds = _kind_names(WORKLOADS)
        raise BadInput([Problem(first, f"the manifests contain no workload ({kinds})")])
    if questions.target is None:
        fit = [o for o in workloads if not _unsupported_options(o, options_set(questions))]
        if questions.set_image:  # a CronJob beside an application is rarely the one that is meant
            fit = [o for o in fit if isinstance(o, ROLLING)] or fit
        fit = [o for o in fit if isinstance(o, PREFERRED_TARGETS)] or fit
        if len(workloads) > 1 and len(fit) != 1:
            have = ", ".join(name_of(o, namespace) for o in fit or workloads)
            text = f"found several workloads; set --target to one of {have}"
            raise BadInput([Problem(first, text)])
        return (fit or workloads)[0]
    kind, _, name = questions.target.partition("/")
    try:
        requested = f"{resource_named(kind).kind.lower()}/{name}"
    except Unknown:
        requested = questions.target
    if requested in found:
        return found[requested]
    if len(alike := [o for o in workloads if name_of(o) == requested]) == 1:
        return alike[0]  # in another namespace, but the name is unambiguous
    hint = nearest(requested, found)
    text = f"workload {show(questions.target)} was not found{hint}; available: {have}"
    raise BadInput([Problem("--target", text)])


def _unsupported_options(target: Workload, names: Sequence[str]) -> list[Problem]:
    """Return a problem for each option that the target's kind does not support."""
    text = f"this option cannot be used with {name_of(target)}; supported kinds: "
    unsupported = (name for name in names if not isinstance(target, SUPPORTED_KINDS[name]))
    return [Problem(flag(name), text + _kind_names(SUPPORTED_KINDS[name])) for name in unsupported]


def _kind_names(kinds: Iterable[type[Object]]) -> str:
    return ", ".join(kind.KIND for kind in kinds)


# ---- actions


def _step(what_if: WhatIf, do: str, args: dict[str, Any], where: str) -> Step:
    """Return an action at the time of ``--at``, or else after the first rollout."""
    if what_if.at is None:
        return Step(ACTION_TIME, do, args, where, _waits=True)
    return Step(what_if.at, do, args, where)


def _upgrade_step(
    upgrade: Release,
    objects: Sequence[Object],
    what_if: WhatIf,
    scenario: Scenario,
    problems: list[Problem],
) -> Step:
    """Return the action for ``--apply``, with the pod behavior of each of its workloads."""
    names = [name for name in options_set(what_if) if name not in TIMED]
    targets = [obj for obj in upgrade.objects if isinstance(obj, Workload)]
    if names and (what_if.target is not None or what_if.set_image):
        targets = [find_target(objects, what_if, scenario.namespace)]
    overrides: dict[Key, list[Override]] = {}
    for target in targets:
        unset: dict[str, Any] = {
            n: None for n in names if not isinstance(target, SUPPORTED_KINDS[n])
        }
        if len(unset) < len(names):
            overrides[key_of(target)] = _overrides(target, with_fields(what_if, **unset))
    for name in names:
        if not any(isinstance(target, SUPPORTED_KINDS[name]) for target in targets):
            kinds = _kind_names(SUPPORTED_KINDS[name])
            text = f"this option describes the pods of --apply, which needs one of: {kinds}"
            problems.append(Problem(flag(name), text))
    return _step(what_if, "apply", {"release": upgrade, "overrides": overrides}, "--apply")


def _steps(target: Workload, what_if: WhatIf, problems: list[Problem]) -> list[Step]:
    meta = target.metadata
    reference = {"kind": target.KIND, "name": meta.name, "namespace": meta.namespace}
    steps = [
        _step(what_if, "setImage", {**reference, "container": name, "image": image}, "--set-image")
        for name, image in new_images(target, what_if.set_image, problems).items()
    ]
    if what_if.scale is not None:
        steps.append(_step(what_if, "scale", {**reference, "replicas": what_if.scale}, "--scale"))
    problems += _require_name(target, steps[0].where) if steps else []
    return steps


def _require_name(target: Workload, where: str) -> list[Problem]:
    """Reject an action on a workload that only has a ``generateName``."""
    text = f"{name_of(target)} has no name yet; set metadata.name instead of generateName"
    return [] if target.metadata.name else [Problem(where, text)]


def _do_steps(
    objects: Sequence[Object], what_if: WhatIf, namespace: str, problems: list[Problem]
) -> list[Step]:
    """Parse the ``--do`` actions. Each applies to the target unless it specifies an object."""
    steps = []
    for text in what_if.do:
        raw = _parse_action(text)
        waits = what_if.at is None and not {"at", "until"} & raw.keys()
        raw.setdefault("at", ACTION_TIME if what_if.at is None else what_if.at)
        action = ACTIONS.get(raw["do"])
        if action is not None and {"kind", "name"} <= {*action.required} - {*raw}:
            target = find_target(objects, what_if, namespace)
            problems += _require_name(target, f"--do {raw['do']}")
            raw |= {"kind": target.KIND, "name": target.metadata.name}
            if "namespace" in action.fields:
                raw["namespace"] = target.metadata.namespace
        elif raw["do"] == PodChaos.fault or (action and {"pick", "kind"} & {*action.required}):
            raw.setdefault("namespace", _action_namespace(objects, what_if, namespace))
        step = check_action(raw, f"--do {raw['do']}", problems, namespace=namespace, _folder=Path())
        steps += [with_fields(step, _waits=waits)] if step is not None else []
    return steps


def _action_namespace(objects: Sequence[Object], what_if: WhatIf, namespace: str) -> str:
    """Return an action's default namespace: the target's, or the one that all workloads share."""
    if what_if.target is not None:
        return find_target(objects, what_if, namespace).metadata.namespace
    namespaces = {o.metadata.namespace for o in objects if isinstance(o, Workload | Pod)}
    return namespaces.pop() if len(namespaces) == 1 else namespace


def _parse_action(text: str) -> dict[str, Any]:
    """Parse an inline scenario action such as ``undo, at: 60``."""
    try:
        (document,) = load_documents(f"{{do: {text}}}", "--do")
        if isinstance(document.raw.get("do"), str):
            return {**document.raw}
    except (ManifestError, ValueError):
        pass  # reported below
    want = 'an action followed by its keys, e.g. "undo, at: 60"'
    raise BadInput([Problem("--do", f"got {show(text)}, want {want}")])


# ---- pod behavior


def _pods_of(target: Workload) -> Match:
    """Return a matcher for a workload's pods."""
    where = target.metadata.namespace
    if isinstance(target, Deployment):  # the owning ReplicaSet's name is not known yet
        return Match(labels=target.spec.template.metadata.labels, namespace=where)
    if isinstance(target, CronJob):  # the owning Jobs' names are not known yet
        template = template_of(target)
        images = {c.name: c.image for c in template.spec.containers}
        labels = template.metadata.labels
        return Match(owner=Job.KIND, labels=labels, images=images, namespace=where)
    name = f"/{target.metadata.name}" if target.metadata.name else ""
    return Match(owner=f"{target.KIND}{name}", namespace=where)


def _overrides(target: Workload, what_if: WhatIf) -> list[Override]:
    pods, out = _pods_of(target), []
    images = new_images(target, what_if.set_image, [])
    new_pods = replace(pods, images={**(pods.images or {}), **images}) if images else pods
    if isinstance(target, CronJob):  # its pods are recognized by their images
        pods = new_pods
    for field, span in (("start_after", what_if.start), ("ready_after", what_if.ready)):
        if isinstance(span, Range):
            out.append(Override(match=pods, changes={}, ranges={field: span}))
        elif span is not None:
            out.append(Override(match=pods, changes={field: span}))
    if isinstance(target, BATCH):
        code = 1 if what_if.exit_code is None else what_if.exit_code
        usual = what_if.exit_code if what_if.fail is None else None
        if usual is not None or what_if.duration is not None:
            out.append(_exit_override(pods, usual, what_if.duration))
        if what_if.fail is not None:
            out.append(_exit_override(replace(pods, _chance=what_if.fail), code, what_if.duration))
    spec = template_of(target).spec
    if what_if.fail_ready is not None:
        match = replace(new_pods, share=what_if.fail_ready)
        out.append(Override(match=match, changes={"never_ready": True}))
    broken = (*images,) or tuple(c.name for c in spec.containers if c.name not in helpers(spec))
    if what_if.crash is not None:
        exits = dict.fromkeys(broken, Exit(after=what_if.crash, code=1))
        out.append(Override(match=new_pods, changes={"exits": exits}))
    if what_if.fail_pull:
        out.append(Override(match=new_pods, changes={"never_pull": broken}))
    return out


def _exit_override(pods: Match, code: int | None, duration: Span | None) -> Override:
    """Make pods exit with a code, or else their commands' own. A restart does not cure them."""
    end = Exit(after=JOB_DURATION, code=code or 0, _keeps_code=code is None)
    ranges: dict[str, Range] = {}
    if duration is None:
        end = replace(end, _is_guess=True)
    elif isinstance(duration, Range):
        ranges[EXIT_AFTER] = duration
    else:
        end = replace(end, after=duration)
    return Override(match=pods, changes={"exit": end, "restarts": -1 if code else 0}, ranges=ranges)


# ---- CronJobs


CRON_WINDOW, CRON_MAX_WAIT, CRON_MARGIN = 3600.0, 40 * 86400.0, 60.0
CRON_RUNS = 3


def cron_run_length(cron_jobs: Iterable[CronJob], *, wait: bool = True) -> float:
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

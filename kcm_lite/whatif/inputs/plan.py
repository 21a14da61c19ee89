"""Plan a run from the what-if options: its actions, its pods' behavior and its length."""

from collections.abc import Iterator, Sequence
from dataclasses import replace as with_fields

from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.meta import Object, replace
from kcm_lite.sim.actions.release import Release
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.manifests.workloadkinds import (
    Workload,
    name_of,
)
from kcm_lite.sim.scenario.parse import VERSION, Scenario
from kcm_lite.whatif.inputs.overrides import (
    job_defaults,
    overrides_for,
    with_overrides,
)
from kcm_lite.whatif.inputs.questions import (
    SUPPORTED_KINDS,
    WhatIf,
    flag,
    options_set,
)
from kcm_lite.whatif.inputs.runlength import ends_too_early, with_default_length
from kcm_lite.whatif.inputs.steps import do_steps, target_steps, upgrade_step
from kcm_lite.whatif.inputs.targets import find_target, unsupported_options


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
        scenario: The base scenario, without the manifests and without actions.
        objects: The manifests.
        questions: The options, already validated by `validate_what_if`.
        ends: Whether the user set the duration. If not, `with_default_length` decides.
        upgrade: The manifests of ``--apply``.

    Raises:
        BadInput: An option does not apply to the manifests.
    """
    is_upgrade = upgrade is not None
    if upgrade:
        objects = [*objects, *(obj for obj in upgrade.objects if isinstance(obj, Object))]
    overrides, notes = job_defaults(objects)
    problems: list[Problem] = []
    steps = do_steps(objects, questions, scenario.namespace, problems)
    if upgrade:
        steps.insert(0, upgrade_step(upgrade, objects, questions, scenario, problems))
    target = None
    if _needs_target(questions, is_upgrade=is_upgrade):
        target = find_target(objects, questions, scenario.namespace)
        problems += unsupported_options(target, options_set(questions))
        if not problems:
            steps += target_steps(target, questions, problems)
            overrides += [] if upgrade else overrides_for(target, questions)
        notes += _finished_job_notes(scenario, target, questions)
    problems += ends_too_early(scenario, questions, ends=ends, is_upgrade=is_upgrade)
    if problems:
        raise BadInput(problems)
    scenario = with_fields(
        scenario,
        profile=replace(scenario.profile, version=VERSION),
        actions=tuple(sorted(steps, key=lambda step: step.at)),
        notes=(*scenario.notes, *dict.fromkeys(notes)),
    )
    scenario = with_overrides(scenario, overrides)
    if ends:
        return scenario
    return with_default_length(scenario, objects, questions, target, is_upgrade=is_upgrade)


def _needs_target(questions: WhatIf, *, is_upgrade: bool) -> bool:
    """Return whether an option needs a target. ``--apply`` and ``--do`` choose their own."""
    needing = {"set_image", "scale"} if is_upgrade else {*SUPPORTED_KINDS} - {"do"}
    return not needing.isdisjoint(options_set(questions))


def _finished_job_notes(scenario: Scenario, target: Workload, questions: WhatIf) -> Iterator[str]:
    if scenario.live and isinstance(target, Job) and is_job_finished(target):
        unused = ", ".join(flag(name) for name in options_set(questions) if name != "do")
        yield (
            f"{name_of(target, scenario.namespace)} had finished when it was exported, so "
            f"{unused} cannot affect it; to run it again, remove its status"
        )

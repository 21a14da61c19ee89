"""Turn ``--apply``, ``--set-image``, ``--scale`` and ``--do`` into timed actions."""

from collections.abc import Sequence
from dataclasses import replace as with_fields
from pathlib import Path
from typing import Any

from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.sim.actions.images import new_images
from kcm_lite.sim.actions.release import UPGRADE, Release
from kcm_lite.sim.faults.types import PodChaos
from kcm_lite.sim.input.check import BadInput, Problem, show
from kcm_lite.sim.manifests.reading import Key, key_of
from kcm_lite.sim.manifests.workloadkinds import (
    Workload,
    name_of,
)
from kcm_lite.sim.nodes.profile import Override
from kcm_lite.sim.scenario.actions import ACTIONS
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.steps import Step, check_action
from kcm_lite.whatif.inputs.overrides import (
    overrides_for,
)
from kcm_lite.whatif.inputs.questions import (
    SUPPORTED_KINDS,
    TIMED,
    WhatIf,
    flag,
    options_set,
)
from kcm_lite.whatif.inputs.targets import find_target, kind_names

ACTION_TIME = 30.0
"""Default time at which actions run, in seconds, if the first rollout has finished by then."""


def _step(what_if: WhatIf, do: str, args: dict[str, Any], where: str) -> Step:
    """Return an action at the time of ``--at``, or else after the first rollout."""
    if what_if.at is None:
        return Step(ACTION_TIME, do, args, where, _waits=True)
    return Step(what_if.at, do, args, where)


def upgrade_step(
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
            overrides[key_of(target)] = overrides_for(target, with_fields(what_if, **unset))
    for name in names:
        if not any(isinstance(target, SUPPORTED_KINDS[name]) for target in targets):
            kinds = kind_names(SUPPORTED_KINDS[name])
            text = f"this option describes the pods of --apply, which needs one of: {kinds}"
            problems.append(Problem(flag(name), text))
    return _step(what_if, "apply", {"release": upgrade, "overrides": overrides}, UPGRADE)


def target_steps(target: Workload, what_if: WhatIf, problems: list[Problem]) -> list[Step]:
    """Return the actions for ``--set-image`` and ``--scale``."""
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


def do_steps(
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
    except ManifestError, ValueError:
        pass  # reported below
    want = 'an action followed by its keys, e.g. "undo, at: 60"'
    raise BadInput([Problem("--do", f"got {show(text)}, want {want}")])

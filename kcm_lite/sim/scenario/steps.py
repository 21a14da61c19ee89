"""Validate and perform the timed actions of a scenario.

Keys, values, kinds and embedded manifests are validated before the run. Errors that depend on the
cluster's state, such as a missing object or an exceeded quota, are recorded in the trace, and the
run continues.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from kcm_lite.api._catalog import LATEST
from kcm_lite.api.errors import StatusError
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import KINDS, check_fault
from kcm_lite.sim.input.check import BadInput, Problem, choice, mapping, record, string
from kcm_lite.sim.input.durations import duration
from kcm_lite.sim.input.kinds import Unknown, resource_named
from kcm_lite.sim.input.manifests import read_manifest
from kcm_lite.sim.kubectl import CommandError, complaint
from kcm_lite.sim.scenario.actions import ACTIONS, Args
from kcm_lite.trace import Refusal


class ActionFailed(RuntimeError):
    """An action was rejected, for example because its object does not exist.

    Attributes:
        refusal: The trace record with the status code, reason and message.
    """

    def __init__(self, text: str, refusal: Refusal | None = None) -> None:
        super().__init__(text)
        self.refusal = refusal


@dataclass(frozen=True)
class Step:
    """A validated action.

    Attributes:
        at: When to perform the action, in seconds.
        do: The action's name.
        args: The action's arguments, with ``object`` already decoded.
        where: The action's path in the file, such as ``actions[2]``.
    """

    at: float
    do: str
    args: Args
    where: str


def check_action(
    value: Any, path: str, problems: list[Problem], *, namespace: str, release: str = LATEST
) -> Step | None:
    """Parse one entry of ``actions``. Return None if it is invalid."""
    before = len(problems)
    raw = mapping(value, path, problems)
    name = raw.get("do")
    if isinstance(name, str) and name in KINDS:
        fault = check_fault(raw, path, problems, action=True)
        return None if fault is None else Step(fault.at, name, {"fault": fault}, path)
    action = ACTIONS.get(name) if isinstance(name, str) else None
    if action is None:
        choice(*sorted(ACTIONS))(name, f"{path}.do", problems)
        return None
    fields = {"at": duration, "do": string, **action.fields}
    args = record(fields, required=("at", *action.required))(raw, path, problems)
    if isinstance(kind := args.get("kind"), str) and kind:
        try:
            resource_named(kind)
        except Unknown as error:
            problems.append(Problem(f"{path}.kind", f"{name}: {error}"))
    if isinstance(manifest := args.get("object"), Mapping):
        args["manifest"] = manifest
        try:
            args["object"] = read_manifest(
                manifest, namespace=namespace, where=f"{path}.object", release=release
            )
        except BadInput as error:
            problems.extend(error.problems)
    if len(problems) > before:
        return None
    at = args.pop("at")
    return Step(at, args.pop("do"), args, path)


def perform(cluster: Cluster, step: Step) -> None:
    """Perform an action immediately.

    Raises:
        ActionFailed: The action is rejected.
    """
    try:
        ACTIONS[step.do].do(cluster, step.args)
    except (StatusError, CommandError, LookupError) as error:
        code, reason = (error.code, error.reason) if isinstance(error, StatusError) else (0, "")
        message, text = str(error.args[0]), complaint(error)
        refusal = Refusal(cluster.now, step.where, step.do, code, reason, message, text)
        where = f"{step.where} ({step.do} at {step.at:g})"
        raise ActionFailed(f"{where}: {message}", refusal) from error


def attempt(cluster: Cluster, step: Step) -> None:
    """Perform an action immediately, and record any rejection in the trace."""
    try:
        perform(cluster, step)
    except ActionFailed as error:
        assert error.refusal is not None
        cluster.trace.write(error.refusal)

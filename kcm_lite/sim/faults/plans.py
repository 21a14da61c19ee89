"""Fault plans: the faults of a test, given as objects or with the keys of a scenario file."""

import json
import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from typing import Any

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.kinds.notices import SimulationWarning
from kcm_lite.sim.faults.injection import Injection
from kcm_lite.sim.faults.types import Fault, camel, check_fault
from kcm_lite.sim.input.chance import Exponential, LogNormal, Range
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.manifests.kinds import CustomKind, Unknown, resource_named
from kcm_lite.util.values import plain

type Plan = Fault | Mapping[str, Any] | Iterable[Fault | Mapping[str, Any]]

STARTUP_PLAN = "_KCM_LITE_FAULTS"
"""The environment variable in which the pytest plugin passes a plan to ``kcm-lite serve``."""


def read_plan(plan: Plan, kinds: Kinds | None = None) -> tuple[Fault, ...]:
    """Parse a fault or a list of faults.

    Args:
        kinds: The kinds of the cluster. If None, any unknown kind is assumed to get a CRD later.

    Raises:
        BadInput: A fault is invalid.
    """
    several = isinstance(plan, Iterable) and not isinstance(plan, Mapping | str)
    entries: Any = plan if several else [plan]
    problems: list[Problem] = []
    faults = [_read(plain(entry), kinds, problems) for entry in entries]
    if problems:
        raise BadInput(problems)
    return tuple(fault for fault in faults if fault is not None)


def _read(entry: Any, kinds: Kinds | None, problems: list[Problem]) -> Fault | None:
    if isinstance(entry, Fault):
        return entry
    name = entry.get("resource") if isinstance(entry, Mapping) else None
    if name and isinstance(name, str) and Kinds().named(name) is None:
        if kinds is not None and (problem := _unknown(name, kinds)):
            problems.append(Problem("fault.resource", problem))
        entry = {**entry, "resource": CustomKind(name)}
    return check_fault(entry, "fault", problems)


def _unknown(name: str, kinds: Kinds) -> str:
    try:
        resource_named(name, kinds)
    except Unknown as error:
        return str(error)
    return ""


def entry_of(fault: Fault) -> dict[str, Any]:
    """Return a fault as it is written in a scenario file."""
    entry: dict[str, Any] = {"fault": fault.fault}
    for field in fields(fault):
        if (value := getattr(fault, field.name)) != field.default:
            if isinstance(value, Range):
                value = [value.low, value.high]
            elif isinstance(value, Exponential):
                value = {"mean": value.mean}
            elif isinstance(value, LogNormal):
                value = {"median": value.median, "p99": value.p99}
            entry[camel(field.name)] = value
    return entry


def unfired(injection: Injection) -> dict[str, list[str]]:
    """Describe the faults that had no effect, and the kinds among them that do not exist."""
    kinds, lines, unknown = injection.cluster.server.kinds, [], []
    for active in injection.added:
        if not active.fired:
            why = "it affected nothing" if active in injection.begun else "it never started"
            lines.append(f"{json.dumps(entry_of(active.fault))}: {why}")
            name = getattr(active.fault, "resource", None)
            if isinstance(name, CustomKind) and (problem := _unknown(name, kinds)):
                unknown.append(f"fault.resource: {problem}")
    return {"unfired": lines, "unknown": unknown}


def reason_unfired(fault: Mapping[str, Any], report: Mapping[str, Sequence[str]]) -> str:
    """Return the line that `unfired` has for a fault from `entry_of`, or an empty string."""
    lines = report["unfired"]
    return next((line for line in lines if json.loads(line.rpartition(": ")[0]) == fault), "")


def report_unfired(report: Mapping[str, Sequence[str]]) -> None:
    """Warn of the faults from `unfired`, so that a test does not pass for no reason.

    Raises:
        ValueError: A fault names a kind that the cluster does not have.
    """
    if report["unknown"]:
        raise ValueError("\n".join(report["unknown"]))
    if report["unfired"]:
        advice = "Check its keys, or let the test run for longer."
        lines = [f"kcm-lite: a fault never fired. {advice}", *report["unfired"]]
        warnings.warn("\n".join(lines), SimulationWarning, stacklevel=1)

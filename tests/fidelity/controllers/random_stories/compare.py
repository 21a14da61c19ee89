"""Compare a run with upstream's, up to the first step that differs.

tests/fidelity/README.md has the rules.
"""

import json
from typing import NamedTuple

from tests.fidelity.controllers.managers import MINI

ENDINGS = AGREES, EVENT, STALL, RACE, DIFFERS = "agrees", "event", "stall", "race", "differs"
JOB_RESULTS = "status.succeeded", "status.failed", "condition.Complete", "condition.Failed"
# Which of these is written last depends on whether the first status update has a conflict.
IN_PROGRESS = "True NewReplicaSetCreated", "True FoundNewReplicaSet", "True ReplicaSetUpdated"


class Verdict(NamedTuple):
    ending: str
    steps: int  # how many agreed, which is also the index of the step that ended the story


def comparable(seen, manager):
    """Return the part of an observation that a manager must get right."""
    if manager == MINI:
        inactive = {"terminating", "Succeeded", "Failed"}
        pods = {state: n for state, n in seen["pods"].items() if inactive.isdisjoint(state.split())}
        return {"pods": pods} | {name: seen[name] for name in JOB_RESULTS if name in seen}
    if seen.get("condition.Progressing") in IN_PROGRESS:
        return seen | {"condition.Progressing": IN_PROGRESS[-1]}
    return seen


def judge(steps, upstream_runs, run, manager):
    """Return how a story ends, given one or more runs of it under upstream's manager."""
    for index, (step, ours, *theirs) in enumerate(zip(steps, run, *upstream_runs, strict=True)):
        first = theirs[0]
        if step[0] == "scale-set" and _differs_only_in_pods(first, ours):
            return Verdict(RACE, index)
        if comparable(ours, manager) == comparable(first, manager):
            continue
        if manager == MINI and "unsupported" in ours:
            return Verdict(EVENT, index)
        if manager == MINI and "stall" in first and "stall" not in ours:
            return Verdict(STALL, index)
        if any(comparable(ours, manager) == comparable(other, manager) for other in theirs):
            return Verdict(RACE, index)
        return Verdict(DIFFERS, index)
    return Verdict(AGREES, len(steps))


def _differs_only_in_pods(theirs, ours):
    return theirs["sets"] == ours["sets"] and theirs["pods"] != ours["pods"]


def explain(name, steps, upstream_runs, run, manager):
    """Return a story that differs, up to that step, with upstream's pods after each step."""
    index = judge(steps, upstream_runs, run, manager).steps
    lines = [f"{name} differs under {manager} after step {index + 1}:"]
    for number, seen in enumerate(upstream_runs[0][: index + 1]):
        pods = ", ".join(f"{count} {state}" for state, count in seen["pods"].items())
        lines.append(f"{number + 1:4}. {json.dumps(steps[number])} -> {pods or 'no pods'}")
    theirs = comparable(upstream_runs[0][index], manager)
    ours = comparable(run[index], manager)
    for field in sorted(theirs | ours):
        if theirs.get(field) != ours.get(field):
            lines.append(f"  {field}: upstream {theirs.get(field)}, {manager} {ours.get(field)}")
    return "\n".join(lines)

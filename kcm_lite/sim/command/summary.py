"""Format workload outcomes, either individually with plots or as a summary."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from kcm_lite.sim.command.look import GREEN, RED, YELLOW, Look
from kcm_lite.sim.command.workloads import Answer
from kcm_lite.sim.report.chart import chart

CROWD = 10
"""Above this many workloads, print counts and list only the workloads that need attention."""

NAMED = 20
PLOTS = 3

WORDS = {
    "finished": "finished",
    "complete": "finished",
    "Complete": "finished",
    "stuck": "stuck",
    "failing": "stuck",
    "Failed": "failed",
    "unfinished": "unfinished",
    "progressing": "unfinished",
    "Suspended": "suspended",
}
"""Maps kind-specific states to the terms used in the summary. Other states are unchanged."""

COLOURS = {"finished": GREEN, "stuck": RED, "failed": RED}
BAD = ("stuck", "failed")


def word(answer: Answer) -> str:
    """Return a workload's state in terms that apply to every kind."""
    return WORDS.get(answer.state, answer.state)


def endings(found: Sequence[Answer], end: float, *, every_line: bool, look: Look) -> list[str]:
    """Return the lines for all workloads.

    On a terminal, the output includes plots, or just a summary if there are many workloads. Piped
    output lists every workload, followed by the summary.
    """
    crowd = summary(found, look) if len(found) > CROWD else []
    if not look.terminal:
        return [line for answer in found for line in answer.lines()] + crowd
    if crowd and not every_line:
        return crowd
    out, plots = crowd, 0
    for answer in found:
        first, *facts = answer.lines()
        colour = COLOURS.get(word(answer), YELLOW)
        out += [look.paint(part, colour) for part in look.wrapped(first)]
        out += [part for fact in facts for part in look.wrapped(fact)]
        if answer.course is not None and plots < PLOTS:
            plot = chart(answer.course, end, columns=look.columns, blocks=look.blocks)
            plots += bool(plot)
            out += plot
    return out


def summary(found: Sequence[Answer], look: Look) -> list[str]:
    """Count the workloads by outcome, and explain those that are stuck or failed."""
    counts = Counter(map(word, found))
    first = [w for w in ("finished", *BAD, "unfinished") if counts[w]]
    order = first + [w for w in counts if w not in first]
    out = [f"{len(found)} workloads: {', '.join(f'{counts[w]} {w}' for w in order)}"]
    bad = [a for a in found if word(a) in BAD]
    for answer in bad[:NAMED]:
        text = f"  {answer.subject} is {word(answer)}: {answer.reason or 'no reason reported'}"
        out += [look.paint(part, RED) for part in look.wrapped(text)]
    if len(bad) > NAMED:
        out.append(f"  ... {len(bad) - NAMED} more; use --all to show them")
    if late := next((a for a in found if word(a) == "unfinished"), None):
        out += look.wrapped(
            f"  increase --until to give unfinished workloads more time: {late.line}"
        )
    return out

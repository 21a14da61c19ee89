"""Condense a long timeline to the external actions and their effects."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from kcm_lite.sim.report.timeline import Line

LEFT_OUT = "... {} lines omitted; use --all to show them"
FEW = 4
"""Minimum number of objects with the same event that are merged into one line."""

FAR = 200
"""Number of lines after an action to search for its first effect."""


def digest(lines: Sequence[Line], most: int) -> list[str]:
    """Format a timeline, truncated to about ``most`` lines.

    Lines near the start, near the end and just after an action take priority. Every action and its
    first effect are kept, even if that exceeds the limit.
    """
    if len(lines) <= most:
        return [str(line) for line in lines]
    lines = _crowds(lines)
    distance = _distances(lines)
    order = sorted(range(len(lines)), key=lambda i: (distance[i], i))
    kept = {i for n, i in enumerate(order) if n < most or distance[i] == 0}
    out, hidden = list[str](), 0
    for i, line in enumerate(lines):
        alone = i not in kept and {i - 1, i + 1} <= kept  # a marker would take up a line too
        if i not in kept and not alone:
            hidden += 1
            continue
        if hidden:
            out.append(LEFT_OUT.format(hidden))
            hidden = 0
        out.append(str(line))
    return [*out, LEFT_OUT.format(hidden)] if hidden else out


def _crowds(lines: Sequence[Line]) -> list[Line]:
    """Merge adjacent lines that report the same event for objects of the same kind."""
    out = []
    for (kind, what, outside), group in groupby(lines, _alike):
        some = list(group)
        if len(some) < FEW or not kind:
            out += some
            continue
        first, last = (line.subject.partition("/")[2] for line in (some[0], some[-1]))
        count = sum(line.count for line in some) if "{pods}" in what else 1
        subject = f"{len(some)} {kind}s ({first} ... {last})"
        end = max(line.end for line in some)
        out.append(Line(some[0].t, end, subject, what, count, outside))
    return out


def _alike(line: Line) -> tuple[str, str, bool]:
    return line.subject.partition("/")[0], line.what, line.outside


def _distances(lines: Sequence[Line]) -> list[int]:
    """Return each line's distance from the previous action, the start or the end."""
    last = len(lines) - 1
    out, since = [], 1
    for i, line in enumerate(lines):
        since = 0 if line.outside else since + 1
        out.append(min(since, last - i + 1))
    for i, line in enumerate(lines):
        if line.outside and (effect := _effect(lines, i)) is not None:
            out[effect] = 0
    return out


def _effect(lines: Sequence[Line], action: int) -> int | None:
    """Return the index of an action's first effect, preferring lines about the same object."""
    about = lines[action].subject
    after = [i for i in range(action + 1, min(action + FAR, len(lines))) if not lines[i].outside]
    for i in after:
        subject = lines[i].subject
        if about and (subject == about or subject.partition("/")[2].startswith(_stem(about))):
            return i
    return after[0] if after else None


def _stem(subject: str) -> str:
    """Return the name prefix of an object's dependents."""
    return subject.partition("/")[2] + "-"

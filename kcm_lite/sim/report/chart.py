"""A text plot of a Deployment's available pods against its required minimum.

Each column shows the lowest availability in its interval, so that brief dips remain visible.
"""

import math
from collections.abc import Sequence
from itertools import count, groupby, pairwise

from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.deployments import Course, Point

HEIGHT = 6  # rows at most
MARGIN = 0.06  # padding on each side, as a fraction of the plotted interval
LEAST = 0.2  # minimum padding in seconds
NARROWEST = 20
INDENT = "  "

BLOCKS = " ▁▂▃▄▅▆▇█"
NOTHING = "no minimum required"
PLAIN = " ..::||##"
"""ASCII fallback characters, indexed by how many eighths of a cell are filled."""


def encodable(encoding: str) -> bool:
    """Return whether an encoding supports the plot's Unicode characters."""
    try:
        (BLOCKS + "╌×").encode(encoding)
    except LookupError, UnicodeEncodeError:
        return False
    return True


def chart(course: Course, end: float, *, columns: int = 80, blocks: bool = True) -> list[str]:
    """Return the lines of the plot, or an empty list if availability did not change.

    Args:
        course: The Deployment's history.
        end: The end time of the run, in seconds.
        columns: The maximum line width.
        blocks: Whether to use Unicode block characters instead of ASCII.
    """
    span = _changed_interval(course, end)
    if span is None:
        return []
    start, stop = span
    highest = max(max(p.wanted, p.available) for p in _between(course.points, start, stop))
    round_numbers = (n * 10**power for power in count() for n in (1, 2, 5))
    each = next(n for n in round_numbers if highest <= n * HEIGHT)
    label = len(str(math.ceil(highest / each) * each))
    width = max(min(columns, 80) - len(INDENT) - label - 1, NARROWEST)
    step = (stop - start) / width
    slices = [
        min(
            _between(course.points, start + i * step, start + (i + 1) * step),
            key=lambda p: (p.available - p.floor, p.available),
        )
        for i in range(width)
    ]
    slices[-1] = _between(course.points, stop, stop)[-1]  # always show the final state
    first, last = stamp(start), stamp(stop)
    time_axis = f"{INDENT}{'':>{label}} {first}{last:>{width - len(first)}}"
    return [*_plot_rows(slices, each, label, blocks), time_axis]


def _changed_interval(course: Course, end: float) -> tuple[float, float] | None:
    """Return the interval in which availability changed, excluding the initial rollout."""
    since = course.changed
    if course.is_first:  # no minimum applies until the initial rollout finishes
        if course.finished is None:
            return None
        since = course.finished
    points = _between(course.points, since, end)
    moves = [b.t for a, b in pairwise(points) if a.available != b.available]
    if not moves:
        return None
    start = moves[0] if course.is_first else since
    margin = max((moves[-1] - start) * MARGIN, LEAST)
    return max(start - margin, 0.0), min(moves[-1] + margin, end)


def _between(points: Sequence[Point], start: float, stop: float) -> list[Point]:
    """Return the points that are in effect during an interval."""
    before = [p for p in points if p.t <= start][-1:] or list(points[:1])
    return before + [p for p in points if start < p.t < stop]


def _plot_rows(slices: Sequence[Point], each: int, label: int, blocks: bool) -> list[str]:
    """Return the heading and the rows, the highest first; a row stands for ``each`` pods."""
    signs, dash, cross = (BLOCKS, "╌", "×") if blocks else (PLAIN, "-", "x")
    top = math.ceil(max(max(p.wanted, p.available) for p in slices) / each) * each
    floors = [floor for floor, _ in groupby(p.floor for p in slices)]
    required = f"{dash} {', then '.join(map(str, floors))} required" if any(floors) else NOTHING
    short = [p.available < p.floor for p in slices]
    less = f", {cross} below the minimum" if any(short) else ""
    out = [f"{INDENT}available pods, {required}{less}"]
    for high in range(top, 0, -each):
        low = high - each
        cells = []
        for p in slices:
            eighths = _eighths((p.available - low) / each)
            here = not eighths and low < p.floor <= high
            cells.append(dash if here else signs[eighths])
        mark = high if high == top or low < floors[-1] <= high else ""
        out.append(f"{INDENT}{mark:>{label}} {''.join(cells)}".rstrip())
    if any(short):
        crosses = "".join(cross if s else " " for s in short)
        out.append(f"{INDENT}{'':>{label}} {crosses}".rstrip())
    return out


def _eighths(share: float) -> int:
    """Round a fraction to eighths, without rounding a partial cell to full or empty."""
    if share <= 0 or share >= 1:
        return 8 * (share > 0)
    return min(max(round(share * 8), 1), 7)

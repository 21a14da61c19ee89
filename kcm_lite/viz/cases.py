"""Figures and short text summaries for the scenarios in the case library."""

from collections.abc import Iterable
from pathlib import Path

import plotly.graph_objects as go

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.sim.report.timeline import timeline
from kcm_lite.sim.scenario.filters import ASIDE, controller_agents
from kcm_lite.sim.scenario.parse import Scenario, parse_scenario
from kcm_lite.sim.scenario.run import Run
from kcm_lite.trace import ApiWrite
from kcm_lite.viz.figures import COLOURS
from kcm_lite.viz.parts import stacked_axes, step_line
from kcm_lite.viz.rows import pod_states
from kcm_lite.viz.show import WIDTH
from kcm_lite.whatif.results import assertion_lines

STATES = {
    "ready": ("ready", COLOURS["ready"]),
    "unscheduled": ("not ready", COLOURS["pending"]),
    "pending": ("not ready", COLOURS["pending"]),
    "running": ("not ready", COLOURS["pending"]),
    "terminating": ("terminating", COLOURS["terminating"]),
    "succeeded": ("finished", COLOURS["succeeded"]),
    "failed": ("finished", COLOURS["succeeded"]),
}
ANSWERS = {True: ("accepted", "#2a78b5"), False: ("rejected", COLOURS["failed"])}
STEPS = 240
"""The maximum number of steps in a curve. Changes within one step are merged."""
LINES = 12
"""The number of timeline lines in a readout."""


type Steps = list[tuple[float, int]]


def read_cases(folder: str | Path) -> dict[str, Scenario]:
    """Read all scenario files in a directory, keyed by file name without the extension."""
    return {
        path.stem: parse_scenario(load_documents(path.read_text("utf-8"), path.name)[0])
        for path in sorted(Path(folder).glob("*.yaml"), key=lambda path: path.stem)
    }


def pods_over_time(run: Run) -> dict[str, Steps]:
    """Return the number of ready, unready, terminating and finished pods over time."""
    spans = pod_states(run.cluster.trace, end=run.scenario.until).values
    changes: dict[str, list[tuple[float, int]]] = {}
    for *_, state, start, end in spans:
        marks = changes.setdefault(STATES[state][0], [])
        marks += [(start, 1), *([(end, -1)] if end < run.scenario.until else [])]
    return {name: summed(sorted(marks), run.scenario.until) for name, marks in changes.items()}


def writes_over_time(run: Run) -> dict[str, Steps]:
    """Return the cumulative number of accepted and rejected controller writes over time.

    Events and Leases do not count.
    """
    agents = set(controller_agents().values())
    marks: dict[str, list[tuple[float, int]]] = {}
    for write in run.cluster.trace.of(ApiWrite):
        if write.agent in agents and write.resource not in ASIDE:
            marks.setdefault(ANSWERS[write.code < 300][0], []).append((write.t, 1))
    return {name: summed(found, run.scenario.until) for name, found in marks.items()}


def summed(changes: Iterable[tuple[float, int]], end: float) -> Steps:
    """Return a running total from time 0 to ``end``, with time divided into `STEPS` intervals."""
    total, steps = 0, {0.0: 0}
    width = end / STEPS
    for t, change in changes:
        total += change
        steps[round(int(t / width) * width, 3)] = total
    return [*steps.items(), (end, total)]


def case_figure(run: Run) -> go.Figure:
    """Plot a run's pod counts and controller writes over time."""
    rows = [(pods_over_time(run), STATES.values()), (writes_over_time(run), ANSWERS.values())]
    lines = [
        step_line(curves.get(name, []), name, {"color": c, "width": 2}, yaxis=y)
        for y, (curves, colors) in zip(("y", "y2"), rows, strict=True)
        for name, c in dict(colors).items()
    ]
    # One constructor call is several times faster than make_subplots and the update methods.
    layout = {
        "height": 380,
        "margin": {"l": 60, "r": 16, "t": 8, "b": 44},
        "legend": {"orientation": "h", "y": 1.0, "yanchor": "bottom", "x": 0},
        "template": "none",
        "font": {"size": 13},
        "xaxis": {"title": {"text": "seconds"}, "range": [0, run.scenario.until], "anchor": "y2"},
        **stacked_axes({"": (0.54, 1), "2": (0, 0.46)}, ["pods", "total writes"]),
    }
    return go.Figure(lines, layout)


def case_readout(run: Run) -> str:
    """Summarize a case: its lesson, its timeline and the results of its assertions."""
    case, lines = run.scenario, timeline(run.cluster.trace)
    shown = [clipped(str(line)) for line in lines]
    if len(shown) > LINES:
        half = LINES // 2
        shown[half:-half] = [f"... {len(shown) - LINES} more lines ..."]
    out = [f"{case.title} (release {case.release})", ""]  # the page wraps long lines
    out += [" ".join(case.lesson.split()), "", *shown, ""]
    return "\n".join([*out, *map(clipped, assertion_lines(run.outcomes, lines))])


def clipped(line: str) -> str:
    """Truncate a line that is too long for the page."""
    return line if len(line) <= WIDTH else f"{line[: WIDTH - 3]}..."

"""The released ``kcm_lite.viz.day``: a figure of a long run, with its user actions and faults."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.apps import Deployment, StatefulSet
from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.core import Node
from kcm_lite.api.meta import controller_of
from kcm_lite.sim.report._common.history import accepted_writes
from kcm_lite.trace import ApiWrite, Note, Trace
from kcm_lite.viz._plotting.parts import Json, bars, stacked_axes, step_line, until
from kcm_lite.viz.figures import AGENTS

if TYPE_CHECKING:
    import plotly.graph_objects as go

HOUR = 3600.0
ROWS = {"": (0.42, 1.0), "2": (0.2, 0.36), "3": (0.0, 0.14)}
"""The vertical extent of each panel, measured from the bottom, by the number of its y axis."""

Steps = dict[str, list[tuple[float, int]]]


def day_figure(trace: Trace, *, end: float) -> go.Figure:
    """Draw a run in three rows: ready pods of each workload, active Jobs, ready nodes.

    Args:
        trace: The trace of the run.
        end: The end of the time axis, in seconds.
    """
    import plotly.graph_objects as go

    pods = [
        _line(points, name, AGENTS[i % len(AGENTS)], end, yaxis="y", showlegend=True)
        for i, (name, points) in enumerate(_ready_pods(trace).items())
    ]
    nodes = _line(_ready_nodes(trace), "nodes", "#8d99a8", end, yaxis="y3", showlegend=False)
    layout: dict[str, Any] = {
        "height": 520,
        "barmode": "overlay",
        "margin": {"l": 64, "r": 12, "b": 40},
        "legend": {"orientation": "h", "y": -0.12, "font": {"size": 11}},
        "xaxis": {"range": [0, end / HOUR], "anchor": "y3", "title": {"text": "hour"}},
        **stacked_axes(ROWS, ["ready pods", "Jobs", "nodes"]),
    }
    figure = go.Figure(data=[*pods, *_jobs(trace, end), nodes], layout=layout)
    last, level, highest = -end, 0, 0
    for t, text in _from_outside(trace):
        # Only three labels fit side by side on a phone, so nearby labels are stacked.
        level = level + 1 if t - last < end / 3 else 0
        last, highest = t, max(level, highest)
        figure.add_vline(x=t / HOUR, line={"dash": "dot", "width": 1, "color": "#d1495b"})
        where = {"x": t / HOUR, "y": 1, "yref": "paper", "yanchor": "bottom", "yshift": 15 * level}
        figure.add_annotation(text=text, showarrow=False, **where)
    figure.update_layout(margin_t=25 + 15 * highest)
    return figure


def _line(points: list[tuple[float, int]], name: str, color: str, end: float, **more: Any) -> Json:
    hours = [(t / HOUR, count) for t, count in until(points, end)]
    return step_line(hours, name, {"color": color}, **more)


def _ready_pods(trace: Trace) -> Steps:
    out: Steps = {}
    for w in trace.of(ApiWrite):
        if w.code < 300 and isinstance(w.new, Deployment | StatefulSet):
            _step(out.setdefault(w.name, []), w.t, w.new.status.ready_replicas or 0)
    return out


def _ready_nodes(trace: Trace) -> list[tuple[float, int]]:
    ready: set[str] = set()
    out: list[tuple[float, int]] = []
    for w, _ in accepted_writes(trace, resource="nodes"):
        (ready.add if isinstance(w.new, Node) and is_ready(w.new) else ready.discard)(w.name)
        _step(out, w.t, len(ready))
    return out


def _step(points: list[tuple[float, int]], t: float, count: int) -> None:
    if not points or points[-1][1] != count:
        points.append((t, count))


def _jobs(trace: Trace, end: float) -> Iterator[Json]:
    """Yield a bar for the duration of each Job, with one row per owner."""
    spans: dict[str, tuple[str, float, float]] = {}
    for w in trace.of(ApiWrite, resource="jobs"):
        job = w.new
        if w.code >= 300 or not isinstance(job, Job):
            continue
        owner = controller_of(job)
        name, start, last = spans.get(w.name, (owner.name if owner else w.name, w.t, end))
        if is_job_finished(job):
            last = min(last, w.t)
        spans[w.name] = name, start, last
    if spans:
        extents = [(name, a / HOUR, (b - a) / HOUR) for name, a, b in spans.values()]
        jobs = bars(extents, "#2a9d9d", yaxis="y2", showlegend=False)
        del jobs["marker"]["line"]  # the default outline separates consecutive Jobs
        yield jobs


def _from_outside(trace: Trace) -> Iterator[tuple[float, str]]:
    """Yield the user actions and faults that occurred after the start of the run."""
    for record in trace.records:
        if isinstance(record, Note) and record.source == "fault":
            yield record.t, record.text.removeprefix("Node/")
        elif isinstance(record, ApiWrite) and record.agent == "user" and record.t > 0:
            changed = record.code < 300 and record.old is not record.new
            yield from [(record.t, f"{record.name} changed")] * changed

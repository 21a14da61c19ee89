"""A figure of a long run: ready pods, active Jobs, nodes, user actions and faults.

>>> day_figure(run.cluster.trace, end=86_400)                         # doctest: +SKIP
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import plotly.graph_objects as go

from kcm_lite.api._objects.conditions import is_ready
from kcm_lite.api.apps import Deployment, StatefulSet
from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.core import Node
from kcm_lite.api.meta import controller_of
from kcm_lite.trace import ApiWrite, Note, Trace
from kcm_lite.viz.plots import AGENTS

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
    data = [*_lines(_ready_pods(trace), end), *_jobs(trace, end)]
    nodes = _lines({"nodes": _ready_nodes(trace)}, end, row="3", colours=("#8d99a8",))
    titles = {"": "ready pods", "2": "Jobs", "3": "nodes"}
    layout: dict[str, Any] = {
        "height": 520,
        "barmode": "overlay",
        "margin": {"l": 64, "r": 12, "b": 40},
        "legend": {"orientation": "h", "y": -0.12, "font": {"size": 11}},
        "xaxis": {"range": [0, end / HOUR], "anchor": "y3", "title": {"text": "hour"}},
    }
    for row, domain in ROWS.items():
        axis = {"domain": list(domain), "title": {"text": titles[row]}, "rangemode": "tozero"}
        layout[f"yaxis{row}"] = axis
    figure = go.Figure(data=[*data, *nodes], layout=layout)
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


def _lines(
    steps: Steps, end: float, *, row: str = "", colours: tuple[str, ...] = AGENTS
) -> Iterator[go.Scatter]:
    """Yield a step line for each series."""
    for i, (name, points) in enumerate(steps.items()):
        hours = [t / HOUR for t, _ in points] + [end / HOUR]
        counts = [n for _, n in points]
        yield go.Scatter(
            x=hours,
            y=[*counts, *counts[-1:]],
            name=name,
            mode="lines",
            line={"shape": "hv", "color": colours[i % len(colours)]},
            yaxis=f"y{row}",
            showlegend=not row,
        )


def _ready_pods(trace: Trace) -> Steps:
    out: Steps = {}
    for w in trace.of(ApiWrite):
        if w.code < 300 and isinstance(w.new, Deployment | StatefulSet):
            _step(out.setdefault(w.name, []), w.t, w.new.status.ready_replicas or 0)
    return out


def _ready_nodes(trace: Trace) -> list[tuple[float, int]]:
    ready: set[str] = set()
    out: list[tuple[float, int]] = []
    for w in trace.of(ApiWrite, resource="nodes"):
        if w.code < 300:
            there = isinstance(w.new, Node) and is_ready(w.new)
            (ready.add if there else ready.discard)(w.name)
            _step(out, w.t, len(ready))
    return out


def _step(points: list[tuple[float, int]], t: float, count: int) -> None:
    if not points or points[-1][1] != count:
        points.append((t, count))


def _jobs(trace: Trace, end: float) -> Iterator[go.Bar]:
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
        names, starts, ends = zip(*spans.values(), strict=True)
        yield go.Bar(
            base=[t / HOUR for t in starts],
            x=[(b - a) / HOUR for a, b in zip(starts, ends, strict=True)],
            y=list(names),
            orientation="h",
            marker={"color": "#2a9d9d"},
            yaxis="y2",
            showlegend=False,
        )


def _from_outside(trace: Trace) -> Iterator[tuple[float, str]]:
    """Yield the user actions and faults that occurred after the start of the run."""
    for record in trace.records:
        if isinstance(record, Note) and record.source == "fault":
            yield record.t, record.text.removeprefix("Node/")
        elif isinstance(record, ApiWrite) and record.agent == "user" and record.t > 0:
            changed = record.code < 300 and record.old is not record.new
            yield from [(record.t, f"{record.name} changed")] * changed

"""Sequence diagrams of a trace.

Each component has a lane, and each step is a numbered arrow. Time runs downwards but is not to
scale, because one diagram can span both milliseconds and minutes; the axis shows each step's time.
"""

import textwrap
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from html import escape
from itertools import pairwise
from typing import Any

import plotly.graph_objects as go

from kcm_lite.trace import (
    ApiWrite,
    Decision,
    Delivery,
    ExpectationChange,
    Note,
    QueueOp,
    Record,
    SyncEnd,
    SyncStart,
)
from kcm_lite.viz.parts import annotation

API, CACHE, QUEUE, USER = "API server", "cache", "queue", "user"
ARROW = "#2a78b5"
SELF = "#c2571a"
TEXT = 40
"""The column at which a step's label wraps, so that it fits on a phone."""

# Sizes in pixels. The layout assumes a phone, because a figure does not know its final width.
_PHONE_WIDTH = 272
_CHARACTER_WIDTH = 6.8
_LINE_HEIGHT = 16
_MARKER_SIZE = 18
_STEP_GAP = 10


@dataclass(frozen=True, slots=True)
class Arrow:
    """An arrow that represents a message from ``source`` to ``target`` at ``t`` seconds.

    If both are the same lane, the step is internal to that component and has no arrow.
    """

    t: float
    source: str
    target: str
    text: str


def step_of(record: Record) -> Arrow | None:
    """Convert a trace record to an arrow, or return None if the record is not drawn."""
    match record:
        case ApiWrite():
            what = "/".join(filter(None, (record.resource, record.subresource)))
            text = f"{record.verb} {what} {record.name}"
            if record.code >= 300:
                text += f": rejected, {record.code}"
            return Arrow(record.t, record.agent, API, text)
        case Delivery():
            return Arrow(record.t, API, CACHE, f"{record.type} {record.resource} {record.key}")
        case QueueOp(op="add" | "add_after" | "add_rate_limited"):
            late = f" in {record.delay:g} s" if record.delay else ""
            return Arrow(record.t, CACHE, QUEUE, f"{record.op} {record.key}{late}")
        case SyncStart():
            text = f"worker {record.worker} takes {record.key}"
            return Arrow(record.t, QUEUE, record.controller, text)
        case Note():
            return Arrow(record.t, USER, USER, record.text)
        case SyncEnd():
            how = f"failed: {record.error}" if record.error else "done"
            text = f"sync of {record.key} {how}"
        case ExpectationChange():
            text = f"expectation {record.op}: {record.add} to add, {record.dele} to delete"
        case Decision():
            text = f"{record.what}: {record.reason}"
        case _:
            return None
    return Arrow(record.t, record.controller, record.controller, text)


def steps(
    records: Iterable[Record],
    *,
    start: float = 0.0,
    end: float = float("inf"),
    keep: Callable[[Record], bool] = lambda record: True,
) -> list[Arrow]:
    """Convert the trace records between ``start`` and ``end`` seconds to arrows.

    A record is included only if the ``keep`` filter accepts it.
    """
    selected = (r for r in records if start <= r.t <= end and keep(r))
    return [step for step in map(step_of, selected) if step is not None]


def lanes_of(arrows: Sequence[Arrow]) -> list[str]:
    """Return the lanes in reading order: user, API server, cache, queue, then all others."""
    used = dict.fromkeys(lane for s in arrows for lane in (s.source, s.target))
    fixed = [lane for lane in (USER, API, CACHE, QUEUE) if lane in used]
    return fixed + [lane for lane in used if lane not in fixed]


def space_time(arrows: Sequence[Arrow], *, lanes: Sequence[str] = ()) -> go.Figure:
    """Draw a sequence diagram, with each step's label above its numbered arrow.

    Args:
        arrows: The steps, in order; `steps` extracts them from a trace.
        lanes: The lanes from left to right; by default `lanes_of`.
    """
    order = list(lanes or lanes_of(arrows))
    at = {lane: i for i, lane in enumerate(order)}
    rows, labels, height = [], [], 0  # the vertical axis is in pixels
    for arrow in arrows:
        lines = textwrap.wrap(arrow.text, TEXT, break_on_hyphens=False) or [""]
        height += _STEP_GAP + _LINE_HEIGHT * len(lines)
        center = ((at[arrow.source] + at[arrow.target]) / 2 + 0.5) / len(order)
        labels.append(_label(lines, center, height))
        rows.append(height + _MARKER_SIZE / 2)
        height += _MARKER_SIZE
    height += _STEP_GAP
    messages = [(row, a) for row, a in zip(rows, arrows, strict=True) if a.source != a.target]
    figure = go.Figure()
    figure.add_scatter(  # lines and heads are traces: annotations would hide the numbers
        x=[x for _, a in messages for x in (at[a.source], at[a.target], None)],
        y=[y for row, _ in messages for y in (row, row, None)],
        mode="lines",
        line={"width": 2, "color": ARROW},
        hoverinfo="skip",
    )
    figure.add_scatter(
        x=[at[a.target] for _, a in messages],
        y=[row for row, _ in messages],
        mode="markers",
        marker={
            "symbol": "arrow",
            "size": 12,
            "color": ARROW,
            "angle": [90 if at[a.target] > at[a.source] else -90 for _, a in messages],
        },
        hoverinfo="skip",
    )
    colors = [SELF if a.source == a.target else ARROW for a in arrows]
    figure.add_scatter(
        x=[at[a.source] for a in arrows],
        y=rows,
        mode="markers+text",
        text=[str(number) for number in range(1, len(arrows) + 1)],
        textfont={"color": "white", "size": 11},
        marker={"size": _MARKER_SIZE, "color": colors},
        customdata=[f"{a.t:.3f} s, {_route(a)}" for a in arrows],
        hovertemplate="%{customdata}<extra></extra>",
    )
    names = lane_labels(order)
    header = _LINE_HEIGHT * (2 + max((name.count("<br>") for name in names), default=0))
    axis = {"showgrid": False, "zeroline": False, "fixedrange": True, "tickfont": {"size": 11}}
    figure.update_layout(
        height=header + height,
        margin={"l": 52, "r": 4, "t": header, "b": 0},
        showlegend=False,
        plot_bgcolor="rgba(0,0,0,0)",
        shapes=[_lane(i) for i in range(len(order))],
        annotations=labels,
        xaxis={
            **axis,
            "tickvals": list(range(len(order))),
            "ticktext": names,
            "tickangle": 0,
            "side": "top",
            "range": [-0.5, len(order) - 0.5],
        },
        yaxis={**axis, "tickvals": rows, "ticktext": time_labels(arrows), "range": [height, 0]},
    )
    return figure


def _lane(index: int) -> dict[str, Any]:
    """Return a lane's background: a faint band, because a lifeline would cross the labels."""
    return {
        "type": "rect",
        "layer": "below",
        "x0": index - 0.42,
        "x1": index + 0.42,
        "yref": "paper",
        "y0": 0,
        "y1": 1,
        "fillcolor": "rgba(125,150,175,0.13)",
        "line": {"width": 0},
    }


def _label(lines: Sequence[str], center: float, bottom: float) -> dict[str, Any]:
    """Return a label at ``center``, a fraction of the width, shifted inwards to fit on a phone."""
    half = _CHARACTER_WIDTH * max(map(len, lines)) / 2
    x = center * _PHONE_WIDTH
    shift = round(min(max(x, half), _PHONE_WIDTH - half) - x)
    horizontal = {"xref": "paper", "x": center, "xanchor": "center", "xshift": shift}
    text = "<br>".join(escape(line, quote=False) for line in lines)
    return annotation(text, **horizontal, y=bottom, yanchor="bottom", borderpad=0)


def _route(step: Arrow) -> str:
    return step.source if step.source == step.target else f"{step.source} > {step.target}"


def lane_labels(lanes: Sequence[str]) -> list[str]:
    """Return the lane headings, with one word per line.

    The headings are staggered if they would otherwise overlap on a narrow screen.
    """
    words = [lane.replace("-controller", " controller").split(" ") for lane in lanes]
    widths = [_CHARACTER_WIDTH * max(map(len, name)) for name in words]
    crowded = any((a + b) / 2 > _PHONE_WIDTH / len(lanes) for a, b in pairwise(widths))
    padding = [" "] * max(map(len, words[::2])) if crowded else []
    return ["<br>".join(name + padding if i % 2 else name) for i, name in enumerate(words)]


def time_labels(arrows: Sequence[Arrow]) -> list[str]:
    """Return each step's time, or an empty string if it equals the previous one."""
    labels, last = [], ""
    for arrow in arrows:
        text = f"{arrow.t:.3f} s"
        labels.append("" if text == last else text)
        last = text
    return labels

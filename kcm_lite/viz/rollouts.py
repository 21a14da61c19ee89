"""Plot a rollout: the replica counts of its ReplicaSets, its availability and each pod's state."""

from collections.abc import Iterable, Iterator
from typing import Any

import plotly.graph_objects as go

from kcm_lite.sim.report.deployments import Measured
from kcm_lite.trace import Trace
from kcm_lite.util.values import plain_arguments
from kcm_lite.viz.figures import COLOURS, SETS
from kcm_lite.viz.parts import Json, annotation, bars, stacked_axes, step_line, until
from kcm_lite.viz.rows import pod_states

AVAILABLE, PROMISED = COLOURS["ready"], COLOURS["failed"]
STATES = {state: COLOURS[state] for state in ("pending", "running", "ready", "terminating")}
"""The pod states that are drawn, and their colors. Finished pods are not drawn."""
ROWS = {"": (0.73, 1.0), "2": (0.46, 0.66), "3": (0.0, 0.35)}
"""The vertical extent of each panel, measured from the bottom, by the number of its y axis."""

_LIMIT_LINE = {"color": PROMISED, "dash": "dot", "width": 2}


@plain_arguments
def rollout_figure(trace: Trace, measured: Measured, *, start: float, end: float) -> go.Figure:
    """Draw a rollout in three panels: desired replicas, available pods and each pod's state.

    Args:
        trace: The source of the pod states.
        measured: The result of `kcm_lite.sim.report.deployments.measure`. Start the measurement
            before ``start`` to include the state before the change.
        start: The time of the change, in seconds. It is 0 on the time axis.
        end: The last second to draw.
    """
    points = measured.points
    first = min(points[0].t, start)
    stack = list(_replica_sets(measured, start, end))
    available = _steps([(p.t, p.available) for p in points], start, end)
    minimum = _steps([(p.t, p.floor) for p in points], start, end)
    maximum = _steps([(p.t, p.ceiling) for p in points], start, end)
    data = [
        *stack,
        _line(available, "available", "y2", {"color": AVAILABLE, "width": 3}),
        _line(minimum, "promised", "y2", _LIMIT_LINE),
        *_pod_states(trace, first, start, end),
        _line(maximum, "maximum", "y", _LIMIT_LINE),
    ]
    key = " ".join(f'<span style="color:{c}">■</span> {state}' for state, c in STATES.items())
    annotations = [
        _title("", "<b>Desired replicas</b> of each ReplicaSet"),
        _title("2", "<b>Available pods</b>"),
        _title("3", f"<b>One bar per pod</b><br>{key}"),
        _limit_label("maximum total", points[-1].ceiling, "y", above=True),
        _limit_label("minimum available", points[-1].floor, "y2", above=points[-1].floor == 0),
        *_stack_labels(stack),
    ]
    layout: dict[str, Any] = {
        "height": 500,
        "barmode": "overlay",
        "margin": {"l": 44, "r": 8, "t": 24, "b": 40},
        "showlegend": False,
        "annotations": annotations,
        "xaxis": {
            "range": [round(first - start, 2), round(end - start, 2)],
            "anchor": "y3",
            "title": {"text": "seconds after the change"},
        },
    }
    layout |= stacked_axes(ROWS, ["pods"] * 3)
    layout["yaxis3"] |= {"showticklabels": False, "showgrid": False, "autorange": "reversed"}
    return go.Figure(data=data, layout=layout)


def _steps(values: Iterable[tuple[float, Any]], start: float, end: float) -> list[Any]:
    """Return the (x, value) corners of a step line that extends to ``end``."""
    corners: list[tuple[float, Any]] = []
    for t, value in values:
        if not corners or (t <= end and value != corners[-1][1]):
            corners.append((round(t - start, 2), value))
    return until(corners, round(end - start, 2))


def _line(corners: list[tuple[float, int]], name: str, axis: str, style: Json) -> Json:
    return step_line(corners, name, style, hoverinfo="x+y", yaxis=axis)


def _replica_sets(measured: Measured, start: float, end: float) -> Iterator[Json]:
    """Yield one stacked area per ReplicaSet. Stacking requires that they share their x values."""
    corners = _steps(measured.sizes, start, end)
    names = list(measured.sizes[-1][1])
    for i, name in enumerate(names):
        label = "old set" if i == 0 else "new set" if len(names) == 2 else f"set {i + 1}"
        counts = [(x, sizes.get(name, 0)) for x, sizes in corners]
        style = {"color": SETS[min(i, len(SETS) - 1)], "width": 0}
        yield _line(counts, label, "y", style) | {"stackgroup": "replicas"}


def _stack_labels(stack: list[Json]) -> Iterator[Json]:
    """Label each area in the middle of the largest rectangle that fits inside it."""
    for n, area in enumerate(stack):
        xs = area["x"]
        bottoms = [sum(below["y"][i] for below in stack[:n]) for i in range(len(xs))]
        tops = [bottom + y for bottom, y in zip(bottoms, area["y"], strict=True)]
        rectangles = []
        for left in range(len(xs) - 1):
            bottom, top = bottoms[left], tops[left]
            for right in range(left + 1, len(xs)):
                size = (xs[right] - xs[left]) * (top - bottom)
                rectangles.append((size, (xs[left] + xs[right]) / 2, (bottom + top) / 2))
                bottom, top = max(bottom, bottoms[right]), min(top, tops[right])
        size, x, y = max(rectangles)
        if size > 0:
            yield annotation(area["name"].removesuffix(" set"), x=round(x, 2), y=y)


def _title(row: str, text: str) -> Json:
    position = {"xref": "paper", "yref": "paper", "x": 0, "y": ROWS[row][1]}
    return annotation(text, **position, xanchor="left", yanchor="bottom", align="left", xshift=-30)


def _limit_label(name: str, value: int, axis: str, *, above: bool) -> Json:
    position = {"xref": "paper", "yref": axis, "x": 1, "y": value}
    return annotation(f"{name}: {value}", **position, yanchor="bottom" if above else "top")


def _pod_states(trace: Trace, first: float, start: float, end: float) -> Iterator[Json]:
    spans = [
        (pod, "pending" if state == "unscheduled" else state, max(begin, first), min(stop, end))
        for pod, _, state, begin, stop in pod_states(trace, end=end).values
        if stop > first and begin < end
    ]
    rows = {pod: i for i, pod in enumerate(dict.fromkeys(pod for pod, *_ in spans))}
    for state, color in STATES.items():
        extents = [
            (rows[pod], round(begin - start, 2), round(stop - begin, 2))
            for pod, its_state, begin, stop in spans
            if its_state == state
        ]
        hover = f"{state} from %{{base}} s<extra></extra>"
        yield bars(extents, color, name=state, hovertemplate=hover, yaxis="y3")

"""Build a run's figures as plotly.js JSON from the rows of `kcm_lite.viz.rows`.

This module does not use the plotly Python package, which is unavailable in the browser.
`kcm_lite.viz.plots` returns the same figures as plotly objects.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kcm_lite.viz.parts import annotation, axis_number, bars, step_line, until
from kcm_lite.viz.rows import STATES, Row

type Figure = dict[str, Any]
"""A plotly.js figure, with the keys ``data`` and ``layout``."""

COLOURS = {
    "unscheduled": "#8d99a8",
    "pending": "#d9a441",
    "running": "#6aa5e3",
    "ready": "#2f9e62",
    "terminating": "#9b6bd1",
    "succeeded": "#2a9d9d",
    "failed": "#d1495b",
}
LINES = {
    "replicas": ("#6aa5e3", 5, "solid", "replicas"),
    "ready": ("#2f9e62", 3.5, "solid", "ready"),
    "available": ("#b58be6", 2, "solid", "available"),
    "wanted": ("#8d99a8", 2, "dot", "desired"),
}
"""Each column's color, width, dash and label. Wide lines come first, so overlaps stay visible."""
ROLLOUT = {
    "pods": ("#6aa5e3", 2.5, "solid", "pods"),
    "ceiling": ("#6aa5e3", 1.5, "dot", "maximum pods"),
    "available": ("#2f9e62", 3.5, "solid", "available"),
    "floor": ("#d1495b", 2, "dot", "minimum available"),
    "terminating": ("#9b6bd1", 1.5, "solid", "terminating"),
}
JOB = {
    "completions": ("#8d99a8", 2, "dot", "desired completions"),
    "succeeded": (COLOURS["succeeded"], 3, "solid", "succeeded"),
    "failed": (COLOURS["failed"], 2.5, "solid", "failed"),
    "active": (COLOURS["running"], 2, "solid", "active"),
}
AGENTS = ("#2a78b5", "#d9822b", "#2f9e62", "#9b6bd1", "#d1495b", "#8d99a8", "#2a9d9d", "#b08d57")
PATTERNS = ("", "/", ".", "x")
SETS = ("#8d99a8", "#2a78b5", "#c2571a", "#9b6bd1")
"""Colours of ReplicaSets by age. The oldest is grey, like the naive version in a comparison."""
MAX_PODS = 120  # rows in the plot of pod states
MAX_WORKLOADS = 6
TITLE = 22  # the height of a panel title in pixels
STEPS = (
    *(60 * minutes for minutes in (5, 10, 15, 30, 60, 120, 180, 360, 720)),
    *(86400 * days * ten for ten in (1, 10, 100, 1000) for days in (1, 2, 5)),
)
"""The possible tick intervals for a long time axis, in seconds."""
UNITS = ((86400, "days", "d"), (3600, "hours", "h"), (60, "minutes", "min"), (1, "seconds", "s"))


def time_axis(end: float, start: float = 0) -> dict[str, Any]:
    """Return the title and ticks of a time axis, in a unit that suits its length.

    If the axis spans twenty minutes or less, the unit is seconds and plotly.js chooses the ticks.
    """
    span = end - start
    unit, name, _ = next((u for u in UNITS if span > 3 * u[0] and span > 1200), UNITS[-1])
    axis: dict[str, Any] = {"title": {"text": name}}
    if unit > 1:
        step = next((step for step in STEPS if span <= 8 * step), STEPS[-1])
        marks = range(int(start // step) * step, int(end) + 1, step)
        axis |= {"tickvals": list(marks), "ticktext": [f"{mark / unit:g}" for mark in marks]}
    return axis


def laid_out(
    end: float, *, height: int, narrow: int, title: str, panels: int = 1
) -> dict[str, Any]:
    """Return a layout: the axes of each panel, the margins and the legend."""
    numbers = [axis_number(panel) for panel in range(panels)]
    return {
        "height": height,
        "margin": {"l": narrow + 30, "r": 16, "t": 8, "b": 44},
        "meta": {"narrow": narrow},
        "font": {"size": 13},
        "legend": {"orientation": "h", "y": 1.0, "yanchor": "bottom", "x": 0},
        "hovermode": "closest",
        **{f"xaxis{n}": {"range": [0, end], "showgrid": True} for n in numbers},
        **{
            f"yaxis{n}": {"title": {"text": title}, "showgrid": True, "rangemode": "tozero"}
            for n in numbers
        },
    }


def _single(data: list[dict[str, Any]], layout: dict[str, Any], **more: Any) -> Figure:
    """Return a figure with one panel, whose horizontal axis is time."""
    layout["xaxis"] |= time_axis(layout["xaxis"]["range"][1])
    return {"data": data, "layout": {**layout, **more}}


def lives(spans: Sequence[Row], end: float) -> Figure:
    """Plot `kcm_lite.viz.rows.pod_states` as a timeline with one bar per pod."""
    shown = _names(spans, "pod")[:MAX_PODS]
    included = set(shown)
    data = []
    for state in STATES:
        if part := [s for s in spans if s["state"] == state and s["pod"] in included]:
            details = [[s["start"], s["end"], s["owner"]] for s in part]
            hover = (
                "%{y}<br>" + state + " from %{customdata[0]:.2f} s to "
                "%{customdata[1]:.2f} s<br>%{customdata[2]}<extra></extra>"
            )
            extents = [(s["pod"], s["start"], s["end"] - s["start"]) for s in part]
            trace = bars(extents, COLOURS[state], name=state)
            data.append(trace | {"customdata": details, "hovertemplate": hover})
    longest = max(map(len, shown))
    height = 110 + max(4, len(shown)) * (24 if len(shown) <= 30 else 12)
    layout = laid_out(end, height=height, narrow=min(150, 8 + 7 * longest), title="")
    layout["yaxis"] |= {
        "categoryorder": "array",
        "categoryarray": shown[::-1],
        "showgrid": False,
        "showticklabels": len(shown) <= 40,
    }
    return _single(data, layout, barmode="overlay", bargap=0.25)


def lives_caption(spans: Sequence[Row]) -> str:
    """Return the caption for `lives`."""
    count = len(_names(spans, "pod"))
    text = "The state of each pod over time, in order of creation."
    return f"{text} The first {MAX_PODS} of {count:,} pods." if count > MAX_PODS else text


def writes(made: Sequence[Row], end: float, start: float = 0) -> Figure:
    """Plot `kcm_lite.viz.rows.writes` as a histogram with 60 bins."""
    width = (end - start) / 60
    data = [
        {
            "type": "histogram",
            "x": [write["t"] for write in made if write["agent"] == agent],
            "name": agent,
            "xbins": {"start": start, "end": end + width, "size": width},
            "marker": {"color": AGENTS[i % len(AGENTS)]},
            "hovertemplate": "%{y} writes by " + agent + "<br>%{x} s<extra></extra>",
        }
        for i, agent in enumerate(_names(made, "agent"))
    ]
    unit, _, sign = next((u for u in UNITS if width >= u[0]), UNITS[-1])
    layout = laid_out(end, height=320, narrow=44, title=f"writes in {width / unit:.2g} {sign}")
    return _single(data, layout, barmode="stack", bargap=0.05)


def queues(steps: Sequence[Row], end: float) -> Figure:
    """Plot `kcm_lite.viz.rows.queues`."""
    data = []
    for i, name in enumerate(_names(steps, "queue")):
        points = until(((s["t"], s["depth"]) for s in steps if s["queue"] == name), end)
        style = {"color": AGENTS[i % len(AGENTS)], "width": 2}
        hover = "%{y} keys at %{x:.3f} s<extra>" + name + "</extra>"
        data.append(step_line(points, name, style, hovertemplate=hover))
    layout = laid_out(end, height=280, narrow=40, title="keys")
    if max(step["depth"] for step in steps) < 8:
        layout["yaxis"]["dtick"] = 1
    return _single(data, layout)


def stepped(
    table: Sequence[Row], lines: Mapping[str, tuple[str, float, str, str]], end: float
) -> Figure:
    """Plot the given columns as step lines, with one panel per workload."""
    names, data = _names(table, "workload")[:MAX_WORKLOADS], []
    for panel, name in enumerate(names):
        part = [row for row in table if row["workload"] == name]
        for column, (color, width, dash, label) in lines.items():
            points = until(((row["t"], row[column]) for row in part), end)
            style = {"color": color, "width": width, "dash": dash}
            hover = "%{y} " + label + " at %{x:.2f} s<extra>" + name + "</extra>"
            line = step_line(points, label, style, hovertemplate=hover, **_axes(panel))
            data.append(line | {"legendgroup": label, "showlegend": panel == 0})
    return _panels(data, names, end, (row[column] for row in table for column in lines))


def set_sizes(sizes: Sequence[Row], end: float) -> Figure:
    """Plot `kcm_lite.viz.rows.set_sizes`: each Deployment's ReplicaSets as stacked areas."""
    names = _names(sizes, "workload")[:MAX_WORKLOADS]
    data: list[dict[str, Any]] = []
    for panel, name in enumerate(names):
        part = [row for row in sizes if row["workload"] == name]
        times = sorted({row["t"] for row in part} | {end})
        for rs in _names(part, "set"):
            known = {row["t"]: row["size"] for row in part if row["set"] == rs}
            size = 0
            points = [(t, size := known.get(t, size)) for t in times]
            # The panels share a legend, so a color that is used again gets a pattern.
            reuses, color = divmod(len(data), len(AGENTS))
            pattern = {"shape": PATTERNS[reuses % len(PATTERNS)]}
            style = {"width": 1, "color": AGENTS[color]}
            hover = "%{y} desired replicas at %{x:.2f} s<extra>" + rs + "</extra>"
            line = step_line(points, rs, style, hovertemplate=hover, **_axes(panel))
            data.append(line | {"stackgroup": name, "fillpattern": pattern})
    return _panels(data, names, end, (row["size"] for row in sizes))


def _names(table: Iterable[Row], column: str) -> list[str]:
    return list(dict.fromkeys(row[column] for row in table))


def _axes(panel: int) -> dict[str, str]:
    return {"xaxis": f"x{axis_number(panel)}", "yaxis": f"y{axis_number(panel)}"}


def _panels(
    data: list[dict[str, Any]], names: Sequence[str], end: float, values: Iterable[int | None]
) -> Figure:
    """Arrange traces in stacked panels, one per name, with a shared time axis."""
    count = len(names)
    height = 130 + 190 * count
    layout = laid_out(end, height=height, narrow=40, title="pods", panels=count)
    gap = 0.25 / count
    size = (1 - gap * (count - 1)) / count
    small = max((value for value in values if value is not None), default=0) < 8
    titles = []
    for panel, name in enumerate(names):
        number = axis_number(panel)
        x, y = layout[f"xaxis{number}"], layout[f"yaxis{number}"]
        bottom = (count - 1 - panel) * (size + gap)
        top = min(1.0, bottom + size)
        x |= {"anchor": f"y{number}"}
        y |= {"anchor": f"x{number}", "domain": [bottom, top]}
        if small:
            y["dtick"] = 1
        if panel == count - 1:
            x |= time_axis(end)
        else:
            x |= {"matches": _axes(count - 1)["xaxis"], "showticklabels": False}
        centered = {"x": 0.5, "xanchor": "center", "xref": "paper"}
        titles.append(annotation(name, **centered, y=top, yanchor="bottom", yref="paper"))
    if count > 1:  # the legend goes above the first panel's title
        layout["legend"]["y"] = 1 + TITLE / (height - 80)
        layout["annotations"] = titles
    return {"data": data, "layout": layout}

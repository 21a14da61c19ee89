"""The parts that figures are built from, as plotly.js JSON."""

from collections.abc import Iterable, Mapping
from typing import Any

Json = dict[str, Any]


def step_line(points: Iterable[tuple[float, Any]], name: str, style: Json, **more: Any) -> Json:
    """Return a line that keeps each point's value until the next point."""
    points = list(points)
    data = {"x": [x for x, _ in points], "y": [y for _, y in points], "name": name}
    return {"type": "scatter", "mode": "lines", "line": {"shape": "hv", **style}, **data, **more}


def until(points: Iterable[tuple[float, Any]], end: float) -> list[tuple[float, Any]]:
    """Extend the last value of a step line to ``end``."""
    points = list(points)
    return [*points, *((end, value) for _, value in points[-1:])]


def bars(spans: Iterable[tuple[Any, float, float]], color: str, **more: Any) -> Json:
    """Return horizontal bars, each given by its row, start and length."""
    spans = list(spans)
    data = {key: [span[i] for span in spans] for i, key in enumerate(("y", "base", "x"))}
    marker = {"color": color, "line": {"width": 0}}
    return {"type": "bar", "orientation": "h", "marker": marker, **data, **more}


def annotation(text: str, **position: Any) -> Json:
    """Return a small label without an arrow."""
    return {"text": text, "font": {"size": 12}, "showarrow": False, **position}


def stacked_axes(domains: Mapping[str, tuple[float, float]], titles: Iterable[str]) -> Json:
    """Return the y axes of panels that share an x axis. The keys are the axes' numbers."""
    return {
        f"yaxis{number}": {"domain": list(domain), "title": {"text": title}, "rangemode": "tozero"}
        for (number, domain), title in zip(domains.items(), titles, strict=True)
    }


def axis_number(panel: int) -> str:
    """Return the suffix of a panel's axes, as in ``y2``. The first panel has none."""
    return str(panel + 1) if panel else ""

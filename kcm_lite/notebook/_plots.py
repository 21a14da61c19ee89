"""Step plots as plain dicts, because the plotly package is not available in the browser."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from itertools import cycle
from typing import Any

from kcm_lite.notebook._live.kernel import current_shell
from kcm_lite.viz.figures import SETS, Figure
from kcm_lite.viz.show import captioned

Series = Mapping[str, Sequence[tuple[float, float]]]


@dataclass(frozen=True)
class StepPlot:
    """The arguments of `kcm_lite.notebook.plot_steps`."""

    series: Series
    x_title: str
    y_title: str
    caption: str
    reference: tuple[str, float] | None = None

    def figure(self) -> Figure:
        every_x = [x for points in self.series.values() for x, _ in points] or [0]
        start = min(every_x)
        end = max(every_x) + (0.05 * (max(every_x) - start) or 1)  # makes the last step visible
        colors = cycle(SETS if len(self.series) > 1 else SETS[1:])
        data = []
        for (label, points), color in zip(self.series.items(), colors, strict=False):
            extended = [*points, (end, points[-1][1])] if points else []
            # The baseline is wider, so that it remains visible below an identical line.
            width = 5 if color == SETS[0] else 2.5
            data.append(_line(label, extended, shape="hv", color=color, width=width))
        if self.reference:
            label, y = self.reference
            data.append(_line(label, [(start, y), (end, y)], color=SETS[0], width=1.5, dash="dot"))
        y_axis: dict[str, Any] = {"title": {"text": _text(self.y_title)}, "rangemode": "tozero"}
        if all(y in range(7) for line in data for y in line["y"]):
            y_axis["dtick"] = 1  # small counts have no fractions
        layout = {
            "height": 320,
            "showlegend": True,
            "legend": {"orientation": "h", "x": 0, "y": 1.02, "yanchor": "bottom"},
            "xaxis": {"title": {"text": _text(self.x_title)}},
            "yaxis": y_axis,
        }
        return {"data": data, "layout": layout}

    def show(self) -> None:
        renderer(self.figure(), self.caption)


def _line(label: str, points: Sequence[tuple[float, float]], **style: object) -> dict[str, Any]:
    x, y = [point[0] for point in points], [point[1] for point in points]
    return {"type": "scatter", "mode": "lines", "name": _text(label), "x": x, "y": y, "line": style}


def _text(label: str) -> str:
    return escape(str(label), quote=False)  # plotly interprets HTML tags


def _show_in_jupyter(figure: Figure, caption: str) -> None:
    if current_shell() is None:
        print(f"{caption} (To see the plot, run this code in a notebook.)")
        return
    import plotly.graph_objects as go

    captioned(go.Figure(figure), caption)


renderer: Callable[[Figure, str], None] = _show_in_jupyter
"""Shows a figure with its caption. The static site replaces it."""

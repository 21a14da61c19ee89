"""Plots as plain dicts, because the plotly package is not available in the browser."""

import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from importlib import import_module
from importlib.util import find_spec
from itertools import cycle
from pathlib import Path
from typing import Any

from kcm_lite.notebook.plotmarks import ROW, Marks, annotate, label_spans
from kcm_lite.util.values import plain, plain_arguments
from kcm_lite.viz.figures import COLOURS, SETS, Figure
from kcm_lite.viz.jupyter import CONFIG, HEIGHT, current_shell
from kcm_lite.viz.parts import Json, bars
from kcm_lite.viz.show import WIDTH, captioned
from kcm_lite.viz.workloads.output import require

type Series = Mapping[str, Iterable[Sequence[float]]]

PALETTE = {
    "grey": SETS[0],
    "blue": SETS[1],
    "amber": COLOURS["pending"],
    "green": COLOURS["ready"],
    "violet": COLOURS["terminating"],
    "red": COLOURS["failed"],
}


@dataclass(frozen=True)
class Plot:
    """A figure in plotly's JSON format, with a caption that states what it shows."""

    figure: Figure
    caption: str

    @classmethod
    @plain_arguments
    def lines(
        cls,
        series: Series,
        caption: str,
        *,
        x: str = "seconds",
        y: str = "pods",
        colors: Sequence[str] = (),
        reference: tuple[str, float] | None = None,
        steps: bool = True,
        stacked: int = 0,
        marks: Marks = (),
        limits: Mapping[str, float] | None = None,
        shade: tuple[float, float, str] | None = None,
    ) -> Plot:
        """Plot lines.

        Args:
            series: The ``(x, y)`` points of each line, by label. Any iterable will do, such as
                ``zip(xs, ys)`` or a table's ``to_numpy()``.
            caption: A sentence that states the finding.
            x: The title of the horizontal axis.
            y: The title of the vertical axis.
            colors: For each line, one of grey, blue, amber, green, violet and red.
            reference: The label and value of a dotted horizontal line.
            steps: Whether a value holds until the next point, or the points are measurements.
            stacked: How many of the first lines to draw as stacked areas. They need the same ``x``.
            marks: The position and label of each moment to point out.
            limits: Horizontal lines, by the label that is written on them.
            shade: The start, end and label of a period to shade, such as an outage.
        """
        figure = _step_figure(series, x, y, reference)
        for line, color in zip(figure["data"], colors, strict=False):
            line["line"] |= {"color": PALETTE[color], "width": 4 if color == "grey" else 2.5}
        for line in figure["data"][:stacked]:
            line |= {"stackgroup": "areas", "fillcolor": f"{line['line']['color']}66"}
            line["line"]["width"] = 0
        for line in [] if steps else figure["data"][: len(series)]:
            line |= {"x": line["x"][:-1], "y": line["y"][:-1], "mode": "lines+markers"}
            line["line"]["shape"] = "linear"
        # Small counts have no fractions. A limit can extend the axis beyond them.
        heights = [*(limits or {}).values(), *(y for line in figure["data"] for y in line["y"])]
        if all(height in range(7) for height in heights):
            figure["layout"]["yaxis"]["dtick"] = 1
        annotate(figure, _rows(marks, "marks"), limits or {}, shade)
        return cls(figure, caption)

    @classmethod
    @plain_arguments
    def timeline(
        cls,
        spans: Iterable[tuple[str, str, float, float]],
        caption: str,
        *,
        colors: Mapping[str, str],
        x: str = "seconds",
        marks: Marks = (),
        durations: Sequence[str] = (),
    ) -> Plot:
        """Plot periods of time as horizontal bars.

        Args:
            spans: The row, state, start and end of each bar.
            caption: A sentence that states the finding.
            colors: The color of each state, as in `lines`.
            x: The title of the horizontal axis.
            marks: The time and label of each moment to point out.
            durations: The states whose length is written at their bars.
        """
        spans = _rows(spans, "spans")
        data, hover = [], "%{base:.2f} to %{x:.2f}"
        for state, color in colors.items():
            extents = [(escape(row), t, end - t) for row, kind, t, end in spans if kind == state]
            if extents:
                data.append(bars(extents, PALETTE[color], name=escape(state), hovertemplate=hover))
        rows = list(dict.fromkeys(escape(row) for row, *_ in spans))
        x_axis = {"title": {"text": escape(x)}, "rangemode": "tozero"}
        y_axis = {"type": "category", "categoryarray": rows[::-1], "automargin": True}
        figure = _figure(data, barmode="overlay", xaxis=x_axis, yaxis=y_axis)
        annotate(figure, _rows(marks, "marks"))
        label_spans(figure, [span for span in spans if span[1] in durations])
        return cls(figure, caption)

    @classmethod
    @plain_arguments
    def bars(
        cls,
        series: Mapping[str, Iterable[float]],
        caption: str,
        *,
        labels: Sequence[str],
        colors: Sequence[str],
        x: str,
        y: str,
    ) -> Plot:
        """Plot stacked columns, with each value written on its part.

        Args:
            series: For each part, its value in every column.
            caption: A sentence that states the finding.
            labels: The name of each column.
            colors: The color of each part, as in `lines`.
            x: The title of the horizontal axis.
            y: The title of the vertical axis.
        """
        parts = {name: plain(list(values)) for name, values in series.items()}
        data = [
            {
                "type": "bar",
                "name": _text(name),
                "x": [_text(label) for label in labels],
                "y": values,
                "text": [f"{value:g}" if value else "" for value in values],
                "textangle": 0,
                "marker": {"color": PALETTE[color]},
            }
            for (name, values), color in zip(parts.items(), colors, strict=True)
        ]
        x_axis = {"title": {"text": _text(x)}, "type": "category", "automargin": True}
        y_axis = {"title": {"text": _text(y)}}
        return cls(_figure(data, barmode="stack", xaxis=x_axis, yaxis=y_axis), caption)

    def show(self) -> None:
        """Display the plot in a notebook or on the site. From a script, it opens in a browser."""
        if renderer is _show_in_jupyter and current_shell() is None and _has_plotly_renderer():
            self._with_caption("show").show(config=CONFIG)
        else:
            renderer(self.figure, self.caption)

    _ipython_display_ = show  # for a cell's last expression

    def write_html(self, file: str | Path, **options: Any) -> None:
        """Save the plot and its caption as a page. The options are those of Plotly's method."""
        options["config"] = CONFIG | (options.get("config") or {})
        self._with_caption("write_html").write_html(file, **options)

    def write_image(self, file: str | Path, **options: Any) -> None:
        """Save them as an image, such as a PNG file. Plotly needs kaleido and Chrome for that."""
        self._with_caption("write_image").write_image(file, **options)

    def _with_caption(self, method: str) -> Any:
        """Return a Plotly figure that has the caption below its axes."""
        require(method, "plotly")
        import plotly.graph_objects as go

        lines = [_text(line) for line in textwrap.wrap(self.caption, WIDTH)]
        caption = f'<span style="font-size: 12px">{"<br>".join(lines)}</span>'
        figure = go.Figure(self.figure)
        # Unlike an annotation, the title of an axis stays clear of long tick labels.
        title = figure.layout.xaxis.title
        title.text = f"{title.text or ''}<br> <br>{caption}"
        extra = ROW * (len(lines) + 1)
        height = (figure.layout.height or HEIGHT) + extra
        margin = {"t": 50, "r": 24, "b": 60 + extra}
        return figure.update_layout(template="plotly_white", height=height, margin=margin)


def plot_steps(
    series: Series,
    *,
    x_title: str,
    y_title: str,
    caption: str,
    reference: tuple[str, float] | None = None,
) -> None:
    """Plot values that change in steps, in a notebook or on the static site.

    Args:
        series: The ``(x, y)`` points of each line, by label. The first of several lines is grey.
        x_title: The title of the horizontal axis, with its unit.
        y_title: The title of the vertical axis.
        caption: A sentence that states what the plot shows.
        reference: Label and value of a dotted horizontal line, such as the desired replica count.
    """
    Plot.lines(series, caption, x=x_title, y=y_title, reference=reference).show()


def _rows(rows: Iterable[Any], argument: str) -> list[Any]:
    """Read points, marks or spans once, because an iterator has them only once."""
    listed = list(rows)
    if any(isinstance(row, str | int | float) for row in plain(listed)):
        remedy = 'pass zip(xs, ys), or table[["x", "y"]].to_numpy()'
        raise TypeError(f"{argument} has single values instead of tuples; {remedy}")
    return plain([tuple(row) for row in listed])


def _step_figure(series: Series, x: str, y: str, reference: tuple[str, float] | None) -> Figure:
    lines = {label: _rows(points, f'the line "{label}"') for label, points in series.items()}
    every_x = [point[0] for points in lines.values() for point in points] or [0]
    start = min(every_x)
    end = max(every_x) + (0.05 * (max(every_x) - start) or 1)  # makes the last step visible
    colors = cycle(SETS if len(series) > 1 else SETS[1:])
    data = []
    for (label, points), color in zip(lines.items(), colors, strict=False):
        extended = [*points, (end, points[-1][1])] if points else []
        # The baseline is wider, so that it remains visible below an identical line.
        width = 5 if color == SETS[0] else 2.5
        data.append(_line(label, extended, shape="hv", color=color, width=width))
    if reference:
        label, value = reference
        ends = [(start, value), (end, value)]
        data.append(_line(label, ends, color=SETS[0], width=1.5, dash="dot"))
    y_axis: Json = {"title": {"text": _text(y)}, "rangemode": "tozero"}
    return _figure(data, xaxis={"title": {"text": _text(x)}}, yaxis=y_axis)


def _figure(data: list[Json], **layout: object) -> Figure:
    legend = {"orientation": "h", "x": 0, "y": 1.02, "yanchor": "bottom"}
    return {"data": data, "layout": {"height": 320, "showlegend": True, "legend": legend, **layout}}


def _line(label: str, points: Sequence[tuple[float, float]], **style: object) -> Json:
    x, y = [point[0] for point in points], [point[1] for point in points]
    return {"type": "scatter", "mode": "lines", "name": _text(label), "x": x, "y": y, "line": style}


def _text(label: str) -> str:
    return escape(str(label), quote=False)  # plotly interprets HTML tags


def _has_plotly_renderer() -> bool:
    """Plotly has none on a machine without a browser, where its ``show`` draws nothing."""
    return bool(find_spec("plotly") and import_module("plotly.io").renderers.default)


def _show_in_jupyter(figure: Figure, caption: str) -> None:
    if current_shell() is None:
        print(f"{caption} (To see the plot, use a notebook or write_html.)")
        return
    import plotly.graph_objects as go

    captioned(go.Figure(figure), caption)


renderer: Callable[[Figure, str], None] = _show_in_jupyter
"""Shows a figure with its caption. The static site replaces it."""

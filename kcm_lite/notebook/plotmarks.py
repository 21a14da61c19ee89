"""Labels that point out moments, periods and limits in a plot."""

from collections.abc import Mapping, Sequence
from html import escape

from kcm_lite.viz.figures import COLOURS, SETS, Figure
from kcm_lite.viz.parts import Json, annotation

type Marks = Sequence[tuple[float, str]]
ROW = 18
"""The height of a label, in pixels."""
MARGINS = 100
"""About how much of a figure's height is outside its axes."""


def annotate(
    figure: Figure,
    marks: Marks,
    limits: Mapping[str, float] | None = None,
    shade: tuple[float, float, str] | None = None,
) -> None:
    """Add marks, limits and a shaded period to a figure."""
    layout, shapes, labels = figure["layout"], list[Json](), list[Json]()
    line = {"color": SETS[0], "width": 1.5, "dash": "dot"}
    # Each mark has its own row above the data, so that labels never overlap, even on a phone.
    rows = len(marks) + bool(shade)
    layout["height"] += ROW * rows
    row = ROW / (layout["height"] - MARGINS)
    top = 1 - row * rows
    middle = _middle(figure)
    # In this order, no label crosses the line of a mark that is in a higher row on its own side.
    ordered = sorted(marks, key=lambda mark: (mark[0] > middle, abs(mark[0] - middle)))
    for number, (x, text) in enumerate(ordered, 1):
        y, side = min(top + row * number, 1), "right" if x > middle else "left"
        place = {"x0": x, "x1": x, "yref": "paper", "y0": 0, "y1": y}
        shapes.append({"type": "line", "line": line, **place})
        # A label can reach another mark's line, so an arrow points to its own.
        text = f"{text} →" if side == "right" else f"← {text}"
        labels.append(_label(text, x=x, xanchor=side, yref="paper", y=y, yanchor="top"))
    for text, y in (limits or {}).items():
        place = {"xref": "paper", "x0": 0, "x1": 1, "y0": y, "y1": y}
        shapes.append({"type": "line", "line": line | {"dash": "dash"}, **place})
        labels.append(_label(text, xref="paper", x=1, xanchor="right", y=y, yanchor="bottom"))
    if shade:
        start, end, text = shade
        place = {"x0": start, "x1": end, "yref": "paper", "y0": 0, "y1": 1}
        if any("stackgroup" in trace for trace in figure["data"]):
            place["y0"] = top  # over a filled area, the shade would make a third color
        fill = {"fillcolor": COLOURS["failed"], "opacity": 0.2, "line": {"width": 0}}
        shapes.append({"type": "rect", "layer": "below", **fill, **place})
        labels.append(_label(text, x=(start + end) / 2, yref="paper", y=1, yanchor="top"))
    if rows:
        layout["yaxis"]["domain"] = [0, top]
    if shapes:
        layout |= {"shapes": shapes, "annotations": labels}


def label_spans(figure: Figure, spans: Sequence[tuple[str, str, float, float]]) -> None:
    """Write the length of each span on it, or beside it if the span is too short for that."""
    width = 2 * _middle(figure)
    for row, state, start, end in spans:
        text = f"{end - start:.0f} s {state}"  # beside a bar, it could be about a neighbor
        if end - start > width / 6:
            text = f"{end - start:.0f} s"
            on_bar = {"size": 12, "color": "#0b1520"}  # every bar is light in both themes
            place: Json = {"x": (start + end) / 2, "font": on_bar}
        elif start > width / 2:
            place = {"x": start, "xanchor": "right"}
        else:
            place = {"x": max(_ends(figure, escape(row))), "xanchor": "left"}
        if end > start:
            label = _label(text, y=escape(row), **place)
            figure["layout"].setdefault("annotations", []).append(label)


def _ends(figure: Figure, row: str) -> list[float]:
    return [
        base + length
        for trace in figure["data"]
        for y, base, length in zip(trace["y"], trace["base"], trace["x"], strict=True)
        if y == row
    ]


def _middle(figure: Figure) -> float:
    values: list[float] = []
    for trace in figure["data"]:
        bases = trace.get("base", [])
        values += [*bases, *map(sum, zip(bases, trace["x"], strict=False))] or trace["x"]
    return (min(values, default=0) + max(values, default=0)) / 2


def _label(text: str, **position: object) -> Json:
    return annotation(escape(text, quote=False), **position)  # plotly interprets HTML tags

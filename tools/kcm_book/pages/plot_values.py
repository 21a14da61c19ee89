"""Put an Explorer's settings and its plot's last values and peaks into words, for screen readers.

For example: "Settings: surge 3. Last values: active, pods 10 at seconds 42.5 (peak 13 at 2)."
"""

import base64
from collections.abc import Iterator
from operator import itemgetter
from typing import Any

import numpy as np

type Json = dict[str, Any]


def describe(spec: Json, position: int) -> str:
    """Describe the point at a position in ``spec["points"]``."""
    controls = spec["controls"]
    indexes = np.unravel_index(position, [len(control["options"]) for control in controls])
    settings = ", ".join(
        f"{control['label']} {control['options'][index]}"
        for control, index in zip(controls, indexes, strict=True)
    )
    values = "; ".join(_last_values(spec, spec["points"][position]))
    return f"Settings: {settings}." + (f" Last values: {values}." if values else "")


def _last_values(spec: Json, point: Json) -> Iterator[str]:
    layout = spec["layouts"][point["layout"]]
    for trace in (spec["traces"][number] for number in point.get("data", ())):
        if trace.get("type") not in ("scatter", "scattergl", "bar"):
            continue
        xs, ys = _array(trace.get("x", [])), _array(trace.get("y", []))
        points = [(x, y) for x, y in zip(xs, ys, strict=False) if _is_known(x) and _is_known(y)]
        if points:
            x, y = points[-1]
            name = f"{_title(layout, 'legend')} {trace.get('name', '')}".strip()
            value = f"{_on_axis(layout, trace, 'y', y)} at {_on_axis(layout, trace, 'x', x)}"
            if all(isinstance(y, int | float) for _, y in points):  # categories have no peak
                time, peak = max(points, key=itemgetter(1))
                value += f" (peak {_text(peak)} at {_text(time)})"
            yield f"{name}, {value}" if name else value


def _array(values: Any) -> list[Any]:
    """Return a trace's values. Plotly stores a NumPy array in base64."""
    if isinstance(values, dict):
        return list(np.frombuffer(base64.b64decode(values["bdata"]), values["dtype"]).tolist())
    return list(values)


def _is_known(value: object) -> bool:
    return value is not None and not (isinstance(value, float) and np.isnan(value))


def _title(layout: Json, part: str) -> str:
    return str(layout.get(part, {}).get("title", {}).get("text", ""))


def _on_axis(layout: Json, trace: Json, axis: str, value: object) -> str:
    number = trace.get(f"{axis}axis", axis).removeprefix(axis)
    return f"{_title(layout, f'{axis}axis{number}')} {_text(value)}".strip()


def _text(value: object) -> str:
    return f"{round(value, 3):.10g}" if isinstance(value, float) else str(value)

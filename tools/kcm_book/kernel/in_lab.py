"""Compute the figures of an ``@interact`` function, so that its controls work without a kernel.

The build runs this file in the notebook's kernel, below the lab's cell. A slider from 0 to 30 and
one from 0 to 10 have 341 combinations, so each keeps only some of its steps: its ends, its initial
value, those in the cell's ``site_steps`` metadata, and as many others as `MAX_FIGURES` allows.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Any
from unittest.mock import patch

from kcm_lite.viz.explorer import Control, Explorer
from kcm_lite.viz.jupyter import HEIGHT

MAX_FIGURES = 24
"""Each one takes a simulation during the build."""


def precomputed(function: Any, required: Mapping[str, Sequence[Any]]) -> Explorer:
    """Return an Explorer with the controls of a function that shows one plotly figure.

    Raises:
        ValueError: A required step is not one of its control's, or the function shows no figure.
    """
    widgets = {widget._kwarg: widget for widget in function.widget.kwargs_widgets}
    start = {name: widget.value for name, widget in widgets.items()}
    steps = {name: _steps_of(widget) for name, widget in widgets.items()}
    for name, values in required.items():
        if not set(values) <= set(steps.get(name, ())):
            raise ValueError(f"site_steps: the control {name!r} does not have all of {values}")
    chosen = coarser(steps, {name: [start[name], *required.get(name, ())] for name in steps})

    def build(**settings: Any) -> Any:
        with patch("plotly.io.show") as show:
            function(**settings)
        if show.call_count != 1:
            raise ValueError(f"{function.__name__} must show one figure, with {settings}")
        figure = show.call_args.args[0]
        figure.layout.margin = None  # the page chooses margins that suit its width
        return figure.update_layout(height=HEIGHT)

    caption = "These figures were computed with the book's code."
    if chosen != steps:
        caption += " In JupyterLab, the controls have finer steps."
    controls = {name: Control(values) for name, values in chosen.items()}
    alt = build(**start).layout.title.text or caption
    return Explorer(build, controls, start=start, caption=caption, alt=alt)


def coarser(
    steps: Mapping[str, Sequence[Any]], required: Mapping[str, Collection[Any]]
) -> dict[str, list[Any]]:
    """Choose from each control's steps. The one with the fewest gets its widest gap divided."""
    kept = {
        name: {0, len(values) - 1, *map(values.index, required[name])}
        for name, values in steps.items()
    }
    while True:
        count = math.prod(map(len, kept.values()))
        growing = [
            name
            for name, indexes in kept.items()
            if len(indexes) < len(steps[name]) and count + count // len(indexes) <= MAX_FIGURES
        ]
        if not growing:
            return {name: [steps[name][i] for i in sorted(kept[name])] for name in steps}
        indexes = min((kept[name] for name in growing), key=len)
        low, high = max(pairwise(sorted(indexes)), key=lambda gap: gap[1] - gap[0])
        indexes.add((low + high) // 2)


def _steps_of(widget: Any) -> list[Any]:
    if hasattr(widget, "options"):
        return list(widget._options_values)
    if isinstance(widget.value, bool):
        return [False, True]
    count = int((widget.max - widget.min) / widget.step + 1e-9)
    steps = {round(widget.min + index * widget.step, 9) for index in range(count + 1)}
    return sorted(steps | {widget.value})

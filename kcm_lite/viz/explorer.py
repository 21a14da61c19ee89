"""A figure with controls, recomputed in Jupyter and precomputed for the static site.

In a notebook with a kernel, moving a control runs Python. On a static page there is no kernel,
so the book's build computes the figure for every choice, and a script shows the chosen one::

    Explorer(
        lambda failures: plot_delays(failures),
        {"failures": range(20)},
        caption="The backoff doubles after each failure until it reaches its maximum.",
    )
"""

from __future__ import annotations

import itertools
import json
import math
import os
import traceback
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from kcm_lite.util.values import plain
from kcm_lite.viz import jupyter
from kcm_lite.viz.show import coloured, is_static

if TYPE_CHECKING:
    import ipywidgets
    import plotly.graph_objects as go

MAX_POINTS = 200
"""The maximum number of parameter combinations. A static page embeds one figure for each."""
MIME = "application/vnd.kcm-explorer.v1+json"
FAILED = "Fix the error above, then move a control."
STOPPED = "The run was stopped. Move a control to run it again."
# The delay keeps a quick run from flickering.
RUNNING = """<b role="status" class="kcm-running">Running with the new settings…</b><style>
.widget-box:has(> .widget-html .kcm-running) > :is(.widget-output, .widget-html:has(pre))
{ opacity: 0.2; transition: opacity 0.2s 0.3s }</style>"""
"""The HTML below a widget's previous result, which it dims."""
_PACKAGE = Path(__file__).parents[1]


@dataclass(frozen=True)
class Control:
    """A slider or dropdown for one parameter.

    Attributes:
        values: The choices in order, as any iterable, or a mapping from labels to choices.
        label: The control's label. Defaults to the parameter name.
        unit: A unit to display after each value.
        kind: ``slider`` or ``select``. Defaults to a slider for numbers and a dropdown otherwise.
    """

    values: Iterable[Any] | Mapping[str, Any]
    label: str = ""
    unit: str = ""
    kind: Literal["slider", "select", ""] = ""

    def __post_init__(self) -> None:
        if not isinstance(self.values, Collection):  # an iterator can be read only once
            object.__setattr__(self, "values", list(self.values))

    @property
    def options(self) -> list[tuple[str, Any]]:
        """The displayed label and the value of each choice."""
        if isinstance(self.values, Mapping):
            pairs = [(str(name), value) for name, value in self.values.items()]
        else:
            pairs = [(str(value), value) for value in self.values]
        return [(f"{name} {self.unit}".rstrip(), plain(value)) for name, value in pairs]

    @property
    def slides(self) -> bool:
        """Whether the control is a slider."""
        if self.kind:
            return self.kind == "slider"
        return all(
            isinstance(value, int | float) and not isinstance(value, bool)
            for _, value in self.options
        )


class Explorer:
    """Show ``build(**params)`` and let the reader change the parameters.

    Args:
        build: Returns the figure for a set of parameters. Pass ``None`` to show only a readout.
        grid: For each parameter, the values to choose from, or a `Control`.
        start: The initial values. Defaults to the first value of each parameter.
        caption: A sentence that states the result, or a function that builds it from the
            parameters.
        alt: Alternative text for the figure. Defaults to the caption.
        readout: Returns the plain text to show below the figure for a set of parameters.
        question: A question for the reader to investigate, shown above the controls.

    Raises:
        ValueError: A parameter has no values, an initial value is not one of the choices, or the
            grid has more than `MAX_POINTS` points.
    """

    def __init__(
        self,
        build: Callable[..., go.Figure] | None,
        grid: Mapping[str, Iterable[Any] | Control],
        *,
        start: Mapping[str, Any] | None = None,
        caption: str | Callable[..., str] = "",
        alt: str = "",
        readout: Callable[..., str] | None = None,
        question: str = "",
    ) -> None:
        if build is None and readout is None:
            raise ValueError("an Explorer needs a figure or a readout to show")
        self._build = build
        self._readout = readout
        self._caption, self._question, self._alt = caption, question, alt
        self._controls = {
            name: values if isinstance(values, Control) else Control(values)
            for name, values in grid.items()
        }
        if unknown := set(start or {}) - set(self._controls):
            raise ValueError(f"start: no parameter named {', '.join(sorted(unknown))}")
        self._start: dict[str, int] = {}
        for name, control in self._controls.items():
            values = [value for _, value in control.options]
            if not values:
                raise ValueError(f"{name}: no values to choose from")
            first = (start or {}).get(name, values[0])
            if first not in values:
                raise ValueError(f"{name}: the start value {first!r} is not one of the choices")
            self._start[name] = values.index(first)
        count = math.prod(len(control.options) for control in self._controls.values())
        if count > MAX_POINTS:
            raise ValueError(f"{count} grid points; at most {MAX_POINTS} fit on a static page")
        if os.environ.get("KCM_STARTING_VALUES_ONLY"):  # make export saves only that figure
            self._drop_other_choices()
        # Render eagerly, because an error in a display hook would not fail the book's build.
        self._static = self.static_spec() if is_static() else None

    def _drop_other_choices(self) -> None:
        for name, control in self._controls.items():
            label, value = control.options[self._start[name]]
            self._controls[name] = replace(control, values={label: value}, unit="")
            self._start[name] = 0

    def _chosen(self, indexes: Iterable[int]) -> dict[str, Any]:
        """Return the parameter values for the given choice indexes."""
        return {
            name: control.options[index][1]
            for (name, control), index in zip(self._controls.items(), indexes, strict=True)
        }

    def _caption_at(self, indexes: Iterable[int]) -> str:
        """The caption for one choice."""
        if isinstance(self._caption, str):
            return self._caption
        return self._caption(**self._chosen(indexes))

    def _at(self, indexes: Sequence[int]) -> tuple[go.Figure | None, str]:
        """Figure and readout for one choice."""
        params = self._chosen(indexes)
        figure = coloured(self._build(**params)) if self._build else None
        return figure, self._readout(**params) if self._readout else ""

    def _label(self, name: str) -> str:
        return self._controls[name].label or name.replace("_", " ")

    def _input(self, name: str) -> ipywidgets.ValueWidget:
        """Return a parameter's slider or dropdown, whose value is the index of the choice."""
        import ipywidgets

        control = self._controls[name]
        settings = {
            "options": [(label, index) for index, (label, _) in enumerate(control.options)],
            "value": self._start[name],
            "description": self._label(name),
            "style": {"description_width": "initial"},
            "layout": {"width": "28rem", "max_width": "calc(100% - 4px)"},  # minus its margins
        }
        if control.slides:
            # Every update runs a simulation, so a drag sends only its final value.
            return ipywidgets.SelectionSlider(continuous_update=False, **settings)
        return ipywidgets.Dropdown(**settings)

    def _update_inputs(self, inputs: Mapping[str, Any], moved: object) -> None:
        """Let a subclass change the controls after the reader has moved one, before the redraw."""

    def _explain(self, error: BaseException) -> str:
        """Return an error's traceback, without our own calls that have led to the reader's."""
        if render := getattr(error, "_render_traceback_", None):  # as IPython would show it
            return "\n".join(render())
        report = traceback.TracebackException.from_exception(error)
        frames = report.stack
        last = max((i for i, frame in enumerate(frames) if not _is_ours(frame)), default=0)
        frames[:last] = [frame for frame in frames[:last] if not _is_ours(frame)]
        return "".join(report.format())

    @cached_property
    def widget(self) -> ipywidgets.VBox:
        """A Jupyter widget that recomputes the figure in Python whenever a control changes."""
        import ipywidgets

        inputs = [self._input(name) for name in self._controls]
        plot = ipywidgets.Output()
        readout, caption = ipywidgets.HTML(), ipywidgets.HTML()
        is_updating = False

        def draw() -> None:
            chosen = [control.value for control in inputs]
            figure, text = self._at(chosen)
            caption.value = f"<em>{escape(self._caption_at(chosen))}</em>{jupyter.THEME_STYLE}"
            readout.value = _as_html(text)
            _show(plot, figure)

        def redraw(change: Any) -> None:
            nonlocal is_updating
            if is_updating:  # the change is not the reader's
                return
            is_updating = True
            try:
                caption.value = RUNNING + jupyter.THEME_STYLE
                self._update_inputs(dict(zip(self._controls, inputs, strict=True)), change.owner)
                draw()
            except BaseException as error:
                # JupyterLab would only log the error, and leave a stale plot on the screen.
                text, advice = self._explain(error), FAILED
                if type(error) is KeyboardInterrupt:
                    text, advice = "", STOPPED
                _show(plot, None)
                readout.value = _as_html(text)
                caption.value = f"<b role='alert'>{advice}</b>{jupyter.THEME_STYLE}"
            finally:
                is_updating = False

        draw()
        for control in inputs:
            control.observe(redraw, names="value")
        parts = [*inputs, *([plot] if self._build else []), readout, caption]
        if self._question:
            parts.insert(0, ipywidgets.HTML(f"<b>{escape(self._question)}</b>"))
        return ipywidgets.VBox(parts)

    def static_spec(self) -> dict[str, Any]:
        """Return the precomputed data that the static site's script reads.

        ``points`` has one entry per parameter combination, with the last parameter varying fastest.
        Shared traces and layouts are stored only once, as is the template.
        """
        traces: dict[str, int] = {}
        layouts: dict[str, int] = {}
        template = None
        points = []
        sizes = (range(len(control.options)) for control in self._controls.values())
        for indexes in itertools.product(*sizes):
            figure, text = self._at(indexes)
            point: dict[str, Any] = {"readout": text} if self._readout else {}
            if not isinstance(self._caption, str):
                point["caption"] = self._caption_at(indexes)
            if figure is not None:
                content = json.loads(figure.to_json())
                template = content["layout"].pop("template", None)
                point["data"] = [_number(traces, trace) for trace in content["data"]]
                point["layout"] = _number(layouts, content["layout"])
            points.append(point)
        caption = self._caption_at(self._start.values())
        return {
            "question": self._question,
            "caption": caption,
            "alt": self._alt or caption,
            "controls": [
                {
                    "label": self._label(name),
                    "kind": "slider" if control.slides else "select",
                    "options": [label for label, _ in control.options],
                    "start": self._start[name],
                }
                for name, control in self._controls.items()
            ],
            "template": template,
            "traces": [json.loads(trace) for trace in traces],
            "layouts": [json.loads(layout) for layout in layouts],
            "points": points,
        }

    def __repr__(self) -> str:
        choices = ", ".join(
            f"{self._label(name)} ({len(control.options)} values)"
            for name, control in self._controls.items()
        )
        caption = self._caption_at(self._start.values())
        return f"Explorer of {choices}" + (f": {caption}" if caption else "")

    def _repr_mimebundle_(self, **kwargs: Any) -> Any:
        if self._static is None:
            return self.widget._repr_mimebundle_(**kwargs)
        return {"text/plain": repr(self), MIME: self._static}


def _number(indexes: dict[str, int], part: object) -> int:
    """Return the index of a trace or layout in a deduplicated collection."""
    return indexes.setdefault(json.dumps(part, separators=(",", ":")), len(indexes))


def _is_ours(frame: traceback.FrameSummary) -> bool:
    return Path(frame.filename).is_relative_to(_PACKAGE)


def _as_html(text: str) -> str:
    style = "margin: 0; line-height: 1.4; white-space: pre-wrap"
    return f"<pre style='{style}'>{escape(text)}</pre>" if text else ""


def _show(plot: ipywidgets.Output, figure: go.Figure | None) -> None:
    """Replace the content of ``plot`` with the figure, or clear it.

    Plotly's ``FigureWidget`` freezes on a busy machine: anywidget gives its 5 MB script two seconds
    to load, and if that takes longer, draws the first figure but drops every later update.
    """
    if figure is None:
        plot.outputs, plot.layout.min_height = (), None
        return
    content = {**jupyter.styled(figure), "config": jupyter.CONFIG}
    # Reserve the space, so that the page does not jump between two figures.
    plot.layout.min_height = f"{content['layout']['height']}px"
    data = {
        "application/vnd.plotly.v1+json": content,
        "text/plain": "To see this plot, install plotly in the environment that runs JupyterLab.",
        **jupyter.for_other_front_ends(content),
    }
    plot.outputs = ({"output_type": "display_data", "data": data, "metadata": {}},)

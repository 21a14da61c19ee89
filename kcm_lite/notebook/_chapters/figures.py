"""Widgets that repeat an experiment. The site draws its own, because it has no ipywidgets."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any

from kcm_lite.notebook._chapters import kernel
from kcm_lite.notebook._chapters.notices import Notices
from kcm_lite.notebook._plots import Plot
from kcm_lite.sim._sandbox import closing_sandboxes
from kcm_lite.viz.explorer import Control, Explorer


@dataclass(frozen=True)
class Widget:
    """The arguments of `kcm_lite.notebook.explore`."""

    experiment: Callable[..., Plot]
    controls: Mapping[str, Control]
    start: Mapping[str, Any]
    question: str

    def plot(self, settings: Mapping[str, Any], notices: Notices) -> Plot:
        """Run the experiment. The caption also names the reader's changes to the package."""
        with notices.collected() as lines:
            plot = self.experiment(**settings)
        return Plot(plot.figure, " ".join([plot.caption, *lines]))


def explore(
    experiment: Callable[..., Plot],
    question: str,
    controls: Mapping[str, Control | Sequence[Any]],
    start: Mapping[str, Any] | None = None,
) -> None:
    """Show a widget that repeats an experiment with your code whenever a control changes.

    Args:
        experiment: Takes one keyword argument for each control, and returns the plot.
        question: What the reader can find out.
        controls: The choices for each argument, as a list or as a `Control` with a label.
        start: The initial values. Defaults to the first choice of each control.
    """
    grid = {n: each if isinstance(each, Control) else Control(each) for n, each in controls.items()}
    renderer(Widget(experiment, grid, start or {}, question))


def _show_in_jupyter(widget: Widget) -> None:
    import plotly.graph_objects as go
    from IPython.display import display

    chapter = kernel.opened
    place = chapter.place if chapter else None
    captions: dict[str, str] = {}

    def build(**settings: Any) -> go.Figure:
        with ExitStack() as stack, closing_sandboxes():
            if chapter and place:  # the reader may have run an earlier cell since
                chapter.go_to(place)
                if not place.is_own:
                    stack.enter_context(chapter.workspace.without_variables())
            plot = widget.plot(settings, chapter.workspace.notices if chapter else Notices())
        captions[repr(settings)] = plot.caption
        return go.Figure(plot.figure)

    def caption(**settings: Any) -> str:
        if repr(settings) not in captions:
            build(**settings)
        return captions[repr(settings)]

    options: dict[str, Any] = {"start": widget.start, "question": widget.question}
    display(Explorer(build, widget.controls, caption=caption, **options))


renderer: Callable[[Widget], None] = _show_in_jupyter
"""Shows a widget. The static site replaces it."""

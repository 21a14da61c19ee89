"""Widgets that repeat an experiment. The site draws its own, because it has no ipywidgets."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import Any

from kcm_lite.notebook import places
from kcm_lite.notebook.chapter import blanks, kernel
from kcm_lite.notebook.chapter.notices import Notices
from kcm_lite.notebook.plots import Plot
from kcm_lite.sim.sandbox import closing_sandboxes
from kcm_lite.util.values import plain
from kcm_lite.viz.explorer import Control, Explorer
from kcm_lite.viz.show import is_static

type Settings = Mapping[str, Any]


@dataclass(frozen=True)
class Widget:
    """The arguments of `kcm_lite.notebook.explore`.

    Attributes:
        start: The initial values, which the controls offer.
        read_start: Returns them again, because the reader can edit the code that they come from.
    """

    experiment: Callable[..., Plot]
    controls: Mapping[str, Control]
    start: Settings
    question: str
    read_start: Callable[[], Settings]

    def plot(self, settings: Settings, notices: Notices) -> Plot:
        """Run the experiment. The caption also names the reader's changes to the package."""
        with notices.collected() as lines:
            plot: object = self.experiment(**settings)
        if not isinstance(plot, Plot):
            found = "None" if plot is None else f"a value of type {type(plot).__name__}"
            raise TypeError(
                f"the function that you pass to explore must return a Plot, but it returned {found}"
                '. End it with a line such as: return Plot.lines(series, "A caption.")'
            )
        return Plot(plot.figure, " ".join([plot.caption, *lines]))


def explore(
    experiment: Callable[..., Plot],
    question: str,
    controls: Mapping[str, Control | Iterable[Any]],
    start: Mapping[str, Any] | Callable[[], Mapping[str, Any]] | None = None,
) -> None:
    """Show a widget that repeats an experiment with your code whenever a control changes.

    Args:
        experiment: Takes one keyword argument for each control, and returns the plot.
        question: What the reader can find out.
        controls: The choices for each argument, as any iterable or as a `Control` with a label.
        start: The initial values. Defaults to the first choice of each control. A control with
            numbers also offers a number that is not among its choices. To follow later edits to
            your package, pass a function, such as ``lambda: {"base": BACKOFF_BASE}``.
    """

    def read_start() -> Settings:
        return plain(start() if callable(start) else start or {})

    values = dict(read_start())
    grid = {}
    for name, choices in controls.items():
        grid[name] = choices if isinstance(choices, Control) else Control(choices)
        if name in values:
            grid[name] = _offering(name, grid[name], values[name])
    renderer(Widget(experiment, grid, values, question, read_start))


def _offering(name: str, control: Control, value: Any) -> Control:
    """Return a control that has a value among its choices. A new number goes in its place.

    Raises:
        ValueError: The value is not one of the choices, and they are not all numbers.
    """
    choices = replace(control, unit="").options
    values = [each for _, each in choices]
    if not values or not all(type(each) in (int, float) for each in [*values, value]):
        if value not in values:
            raise ValueError(f"{name}: the start value {value!r} is not one of the choices")
        return control
    if value in values:
        # The notices recognize an experiment by its object, so an equal number is not enough.
        index = values.index(value)
        choices[index] = choices[index][0], value
    else:
        choices.append((str(value).removesuffix(".0"), value))
        choices.sort(key=lambda choice: choice[1], reverse=values[0] > values[-1])
    return replace(control, values=dict(choices))


class _ChapterExplorer(Explorer):
    """A widget in Jupyter, which runs with the package as it now stands at the widget's cell."""

    def __init__(self, widget: Widget) -> None:
        self._arguments = widget
        self._chapter = kernel.opened
        self._place = self._chapter.place if self._chapter else None
        self._start_values = dict(widget.start)
        self._captions: dict[str, str] = {}
        options: dict[str, Any] = {"start": widget.start, "question": widget.question}
        super().__init__(self._figure, widget.controls, caption=self._caption_of, **options)

    @contextmanager
    def _at_its_cell(self) -> Iterator[None]:
        with ExitStack() as stack:
            if self._chapter and self._place:  # the reader may have run an earlier cell since
                self._chapter.go_to(self._place)
                if not self._place.is_own:
                    stack.enter_context(self._chapter.workspace.without_variables())
            yield

    def _figure(self, /, **settings: Any) -> Any:
        import plotly.graph_objects as go

        notices = self._chapter.workspace.notices if self._chapter else Notices()
        with self._at_its_cell(), closing_sandboxes():
            plot = self._arguments.plot(settings, notices)
        self._captions[repr(settings)] = plot.caption
        return go.Figure(plot.figure)

    def _caption_of(self, /, **settings: Any) -> str:
        if repr(settings) not in self._captions:
            self._figure(**settings)
        return self._captions[repr(settings)]

    def _explain(self, error: BaseException) -> str:
        return places.named(super()._explain(error))

    def _update_inputs(self, inputs: Mapping[str, Any], moved: object) -> None:
        """Move each control whose initial value has changed, unless the reader has just set it."""
        with self._at_its_cell():
            start = self._arguments.read_start()
        for name, field in inputs.items():
            if name not in start or start[name] == self._start_values.get(name):
                continue
            chosen = self._controls[name].options[field.value][1]
            self._controls[name] = _offering(name, self._controls[name], start[name])
            self._start_values[name] = start[name]
            options = self._controls[name].options
            field.options = [(label, index) for index, (label, _) in enumerate(options)]
            values = [value for _, value in options]
            field.value = values.index(chosen if field is moved else start[name])


def _show_in_jupyter(widget: Widget) -> None:
    from IPython.display import HTML, display

    display(_ChapterExplorer(widget))
    if kernel.opened and not is_static():
        display(HTML(blanks.WITHOUT_KERNEL))


renderer: Callable[[Widget], None] = _show_in_jupyter
"""Shows a widget. The static site replaces it."""

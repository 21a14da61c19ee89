"""A progress bar for long computations, shown only in notebooks and terminals."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from kcm_lite.util.progress import ProgressLine
from kcm_lite.viz.jupyter import current_shell
from kcm_lite.viz.show import is_static


@contextmanager
def meter(total: int, *, after: float) -> Iterator[Callable[[], None]]:
    """Show progress toward ``total`` steps, and remove the bar afterwards.

    Args:
        total: The number of steps.
        after: Seconds to wait before showing the bar, so that short computations do not get one.

    Yields:
        A function to call after each step.
    """
    start, done = time.perf_counter(), 0
    line = ProgressLine(sys.stderr)
    widget: Any = None

    def step() -> None:
        nonlocal done, widget
        done += 1
        if time.perf_counter() - start < after:
            return
        if _has_kernel() and not is_static():
            widget = widget or _show_widget(total)
            widget.value = done
        elif sys.stderr.isatty():
            line.show(f"{100 * done // total:3}% of {total}")

    try:
        yield step
    finally:
        line.clear()
        if widget is not None:
            widget.close()


def _show_widget(total: int) -> Any:
    import ipywidgets
    from IPython.display import display

    display(widget := ipywidgets.IntProgress(max=total, description=f"of {total}"))
    return widget


def _has_kernel() -> bool:
    """Whether the code is running in a Jupyter kernel."""
    return hasattr(current_shell(), "kernel")

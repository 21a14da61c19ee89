"""A progress bar for long computations, shown only in notebooks and terminals."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from kcm_lite._progress import ProgressLine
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
    bar: _Widget | _Line | None = None

    def step() -> None:
        nonlocal done, bar
        done += 1
        if bar is None and time.perf_counter() - start >= after:
            bar = _bar(total)
        if bar is not None:
            bar.show(done)

    try:
        yield step
    finally:
        if bar is not None:
            bar.close()


class _Line:
    """A progress line that is updated in place, and only if stderr is a terminal."""

    def __init__(self, total: int) -> None:
        self.total, self.line = total, ProgressLine(sys.stderr)

    def show(self, done: int) -> None:
        if sys.stderr.isatty():
            self.line.show(f"{100 * done // self.total:3}% of {self.total}")

    def close(self) -> None:
        self.line.clear()


class _Widget:
    """A progress bar widget for notebooks."""

    def __init__(self, total: int) -> None:
        import ipywidgets
        from IPython.display import display

        self.bar: Any = ipywidgets.IntProgress(max=total, description=f"of {total}")
        display(self.bar)

    def show(self, done: int) -> None:
        self.bar.value = done

    def close(self) -> None:
        self.bar.close()


def _bar(total: int) -> _Widget | _Line:
    return _Widget(total) if _has_kernel() and not is_static() else _Line(total)


def _has_kernel() -> bool:
    """Whether the code is running in a Jupyter kernel."""
    ipython = sys.modules.get("IPython")
    shell = ipython.get_ipython() if ipython is not None else None
    return hasattr(shell, "kernel")

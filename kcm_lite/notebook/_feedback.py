"""The result of checking an exercise."""

from __future__ import annotations

import textwrap
from dataclasses import dataclass

from kcm_lite.notebook._plots import StepPlot
from kcm_lite.viz.show import WIDTH


@dataclass(frozen=True)
class Feedback:
    """Whether the reader's function is correct, and what happened when it ran."""

    passed: bool
    message: str
    plot: StepPlot | None = None
    traceback: str = ""

    def show(self) -> None:
        text = f"{'Passed' if self.passed else 'Not yet'}: {self.message}"
        lines = [textwrap.fill(line, WIDTH, break_on_hyphens=False) for line in text.splitlines()]
        print("\n".join([*lines, *self.traceback.splitlines()]))
        if self.plot:
            self.plot.show()

"""Run the simulation for ``kcm-lite simulate`` with a progress indicator."""

from __future__ import annotations

import sys
from typing import TextIO

from kcm_lite.api.errors import StatusError
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.kubectl import CommandError
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.run import Run, run_scenario


def simulate(scenario: Scenario) -> Run:
    """Run a scenario, with a progress line if standard error is a terminal.

    Raises:
        BadInput: The API server rejected an object.
    """
    err = sys.stderr
    meter = Meter(scenario.until, err) if err is not None and err.isatty() else None
    try:
        return run_scenario(scenario, progress=meter)
    except (CommandError, StatusError) as error:
        named = [where for name, where in scenario.places if f'"{name}"' in str(error)]
        place = named[-1] if named else scenario.source  # with duplicates, the last one fails
        raise BadInput([Problem(place, str(error))]) from error
    finally:
        if meter is not None:
            meter.clear()


class Meter:
    """A progress line that updates in place."""

    def __init__(self, until: float, err: TextIO) -> None:
        self.until, self.err = until, err
        self._shown = ""

    def __call__(self, t: float) -> None:
        """Show that the run has reached second ``t``."""
        text = f"\r{stamp(t)} of {stamp(self.until)} ({100 * t / self.until:.0f}%)"
        if text != self._shown:
            self._shown = text
            self.err.write(text)
            self.err.flush()

    def clear(self) -> None:
        """Clear the progress line."""
        if self._shown:
            self.err.write("\r\x1b[K")
            self.err.flush()

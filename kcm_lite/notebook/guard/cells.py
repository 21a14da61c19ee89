"""Stop a cell or a widget in Jupyter whose call of the reader's package would never return.

Suppose that ``job_backoff`` has an endless loop. Every look then finds the same worker at the same
virtual time, and after three seconds of that, the cell ends with the loop's lines.

Unlike a rule's story, a cell may be as slow and as large as the reader likes. So a look does not
count while the simulator or a plain cell's code is running, and memory counts only from the last
progress.
"""

from __future__ import annotations

import asyncio
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from kcm_lite.eventloop import Loop
from kcm_lite.notebook.guard import memory
from kcm_lite.notebook.guard.lines import MAX_LINES, module_of, stack
from kcm_lite.notebook.guard.watchdog import Endless, IsWatched, Watch, periodically, release


class Stopped(BaseException):
    """Ends a cell. The `SystemExit` of a check would end the kernel, if one of its tasks had it."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show the message alone, because it already has the loop's lines."""
        return [str(self)]


class _StoppedSimulation(Stopped, KeyboardInterrupt):
    """A simulation ends immediately after an interrupt, whereas a task group would wrap others."""


class _PackageWatch(Watch):
    def __init__(self, is_watched: IsWatched) -> None:
        super().__init__(self._current_call, is_watched)
        self.stopped: Stopped | None = None
        self._is_counting_memory = False

    def _current_call(self, frame: FrameType | None) -> object:
        simulation = _running_simulation()
        return self.frames(frame)[0], simulation and simulation.time()

    def look(self, frame: FrameType | None) -> None:
        if not self._is_in_package(frame):
            self._is_counting_memory = False
            if not self.frames(frame):  # the package has returned, or is waiting
                self.repeats = 0
            return
        try:
            super().look(frame)
        except Endless as error:
            kind = _StoppedSimulation if _running_simulation() else Stopped
            self.stopped = kind(_explain(error))
            raise self.stopped from None

    def _is_filling_memory(self) -> bool:
        if not (self.repeats and self._is_counting_memory):
            self.allowance = memory.Allowance()
            self._is_counting_memory = True
        return super()._is_filling_memory()

    def _is_in_package(self, frame: FrameType | None) -> bool:
        """Attribute the frames of a library, such as `logging`, to its caller."""
        for each in stack(frame):
            if self.is_watched(each):
                return True
            if module_of(each).partition(".")[0] in ("__main__", "kcm_lite"):
                break
        return False


@contextmanager
def stopping_endless_loops(is_watched: IsWatched) -> Iterator[None]:
    """Raise `Stopped` in a block if some frames never finish. Its own checks take precedence."""
    watch = _PackageWatch(is_watched)
    try:
        with periodically(watch.look, is_watched):
            yield
    finally:
        if watch.stopped:  # IPython keeps the last exception, and so the loop's variables
            release(watch.stopped)


def _running_simulation() -> Loop | None:
    loop = asyncio._get_running_loop()
    return loop if isinstance(loop, Loop) else None


def _explain(error: Endless) -> str:
    lines = (textwrap.indent(str(line), "  ") for line in error.lines[-MAX_LINES:])
    return "\n".join([f"The run was stopped, because your code {error}.", *lines])

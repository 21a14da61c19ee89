"""Find the reader's own lines in a stack. They explain a failure, but never decide one."""

import asyncio
import linecache
import sys
import traceback
from collections.abc import Collection, Iterable, Iterator
from types import CodeType, FrameType
from typing import Any, NamedTuple

from kcm_lite.eventloop import spin

MAX_LINES = 5
"""How many of the reader's calls a message quotes."""
DEBUGGERS = "bdb", "pdb", "pydevd", "_pydevd_bundle"
_CALLERS = {
    "kcm_lite.notebook.answers",
    "kcm_lite.notebook.grading.attempt",
    "kcm_lite.notebook.rules.judge",
}


class Line(NamedTuple):
    """A place in the reader's code."""

    code: CodeType
    number: int

    def __str__(self) -> str:
        filename = self.code.co_filename
        source = linecache.getline(filename, self.number).strip()
        return f"{filename}, line {self.number}, in {self.code.co_qualname}\n  {source}".rstrip()


def module_of(frame: FrameType) -> str:
    """Return the name of a frame's module. Code that a library generates may have none."""
    return str(frame.f_globals.get("__name__") or "")


def is_readers(frame: FrameType) -> bool:
    """Return whether a frame belongs to a manager, and not to Python or the simulator."""
    module = module_of(frame)
    package = module.partition(".")[0]
    if package == "kcm_lite":
        return bool(module.startswith("kcm_lite.mini"))
    return package == "__main__" or package not in sys.stdlib_module_names


def running_frames(frame: FrameType | None) -> list[FrameType]:
    """Return the reader's calls that have led from a check to a frame, the outermost first."""
    return [each for each in stack(frame) if is_readers(each)][::-1]


def running_lines(frame: FrameType | None) -> list[Line]:
    """Return the places of the `running_frames`."""
    return lines_of(running_frames(frame))


def lines_of(frames: Iterable[FrameType]) -> list[Line]:
    """Return the places at which some of the reader's frames are now."""
    return _lines((each, each.f_lineno) for each in frames)


def is_within(frame: FrameType | None, packages: Collection[str]) -> bool:
    """Return whether a frame, or one of its callers within the check, is from some packages."""
    modules = map(module_of, stack(frame))
    return any(module.partition(".")[0] in packages for module in modules)


def stack(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield a frame and its callers, as far as the check or the step of the simulation."""
    while frame and frame.f_code is not spin.__code__ and module_of(frame) not in _CALLERS:
        yield frame
        frame = frame.f_back


def raising_lines(error: BaseException) -> list[Line]:
    """Return the calls that have led to an exception."""
    return _lines(traceback.walk_tb(error.__traceback__))


def waiting_lines(task: asyncio.Task[Any]) -> list[Line]:
    """Return the calls in which a task is suspended."""
    frames = []
    coroutine: Any = task.get_coro()
    while frame := getattr(coroutine, "cr_frame", None):
        frames.append((frame, frame.f_lineno))
        coroutine = coroutine.cr_await
    return _lines(frames)


def _lines(frames: Iterable[tuple[FrameType, int]]) -> list[Line]:
    return [
        Line(frame.f_code, number or frame.f_code.co_firstlineno)  # a jump can have no line
        for frame, number in frames
        if is_readers(frame)
    ]

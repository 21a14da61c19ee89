"""Find the reader's own lines in a stack. They explain a failure, but never decide one."""

from __future__ import annotations

import asyncio
import linecache
import sys
import traceback
from collections.abc import Iterable
from types import CodeType, FrameType
from typing import Any, NamedTuple


class Line(NamedTuple):
    """A place in the reader's code."""

    code: CodeType
    number: int

    def __str__(self) -> str:
        filename = self.code.co_filename
        source = linecache.getline(filename, self.number).strip()
        return f"{filename}, line {self.number}, in {self.code.co_qualname}\n  {source}".rstrip()


def is_readers(frame: FrameType) -> bool:
    """Return whether a frame belongs to a manager, and not to Python or the simulator."""
    module = frame.f_globals.get("__name__", "")
    package = module.partition(".")[0]
    if package == "kcm_lite":
        return bool(module.startswith("kcm_lite.mini"))
    return package == "__main__" or package not in sys.stdlib_module_names


def running_lines(frame: FrameType | None) -> list[Line]:
    """Return the calls that have led from the simulator to a frame, the outermost first."""
    frames = []
    while frame and frame.f_globals.get("__name__") not in _CALLERS:
        frames.append((frame, frame.f_lineno))
        frame = frame.f_back
    return _lines(reversed(frames))


_CALLERS = "kcm_lite.eventloop", f"{__package__}.judge"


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

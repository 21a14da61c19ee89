"""Keep what a manager prints, without silencing a debugger or another thread."""

import sys
import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, TextIO, cast

from kcm_lite.notebook.guard.lines import DEBUGGERS, is_within

MAX_CHARACTERS = 10_000


@dataclass
class Output:
    """The end of what a manager has printed, and each of Python's warnings about it."""

    printed: str = ""
    warnings: dict[str, None] = field(default_factory=dict)


_current: ContextVar[Output | None] = ContextVar("output", default=None)


class _Stream:
    """Stands in for standard output or standard error."""

    original: TextIO

    def replacing(self, stream: TextIO) -> TextIO:
        if not isinstance(stream, _Stream):
            self.original = stream
        return cast(TextIO, self)

    def write(self, text: str) -> int:
        output = _current.get()
        if output is None or is_within(sys._getframe(), DEBUGGERS):
            return self.original.write(text)
        output.printed = (output.printed + text)[-MAX_CHARACTERS:]
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.original, name)


# They outlive a check, because Python can crash if a stream is freed while a thread prints to it.
_STDOUT = _Stream()
_STDERR = _Stream()


@contextmanager
def captured() -> Iterator[Output]:
    """Collect the output of a block. Only one thread at a time may be in such a block."""
    output = Output()
    show_elsewhere = warnings.showwarning

    def keep(message: Any, category: Any, filename: str, lineno: int, *rest: Any) -> None:
        if owner := _current.get():
            owner.warnings[f"{filename}, line {lineno}: {category.__name__}: {message}"] = None
        else:
            show_elsewhere(message, category, filename, lineno, *rest)

    token = _current.set(output)
    try:
        with (
            redirect_stdout(_STDOUT.replacing(sys.stdout)),
            redirect_stderr(_STDERR.replacing(sys.stderr)),
            warnings.catch_warnings(action="always"),
        ):
            vars(warnings)["showwarning"] = keep
            yield output
    finally:
        _current.reset(token)

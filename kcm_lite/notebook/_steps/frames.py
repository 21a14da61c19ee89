"""Tell the reader's code from libraries, and choose the line that explains a step."""

from __future__ import annotations

import linecache
import re
import sys
import textwrap
from collections.abc import Collection, Sequence
from types import CodeType, FrameType
from typing import NamedTuple

from kcm_lite.notebook._steps.moments import Source

HELPERS = ("client.py", "controller.py", "desired.py", "pods.py")
"""These modules send requests for others, so the line that calls them explains more."""
BEFORE, AFTER = 3, 1  # lines of context


class Call(NamedTuple):
    """A frame as it was at one moment.

    Attributes:
        owner: The ID of its ``self``, if it has one.
    """

    file: str
    code: CodeType
    line: int
    numbers: dict[str, float]
    owner: int


def is_readers(frame: FrameType) -> bool:
    """Return whether a frame is in a manager or an experiment."""
    module = str(frame.f_globals.get("__name__"))
    package = module.partition(".")[0]
    if package == "kcm_lite":
        return module.startswith("kcm_lite.mini.")
    is_library = "site-packages" in frame.f_code.co_filename and package != "my_manager"
    return package not in sys.stdlib_module_names and not is_library


def call_of(frame: FrameType, line: int) -> Call:
    """Copy what a step shows of a frame. Strings are left out, because one could be a password."""
    module, names = str(frame.f_globals.get("__name__")), frame.f_locals
    numbers = {name: value for name, value in names.items() if type(value) in (bool, int, float)}
    file = f"{module.rpartition('.')[2]}.py" if "." in module else "experiment"
    return Call(file, frame.f_code, line, numbers, id(names["self"]) if "self" in names else 0)


def explain(stack: Sequence[Call], parts: Collection[int], skip: Collection[str]) -> Source | None:
    """Return the innermost line that is neither in a part's own method nor in a skipped file."""
    calls = [call for call in stack if not call.code.co_name.startswith("<")]
    callers = [i for i, call in enumerate(calls) if call.owner not in parts]
    chosen = [i for i in callers if calls[i].file not in skip] or callers or range(len(calls))
    return source_of(calls[: chosen[-1] + 1]) if chosen else None


def source_of(stack: Sequence[Call]) -> Source:
    """Quote the line of the last call."""
    last = stack[-1]
    end = max((line for *_, line in last.code.co_lines() if line), default=last.line)
    numbers = range(
        max(last.line - BEFORE, last.code.co_firstlineno), min(last.line + AFTER, end) + 1
    )
    text = "\n".join(linecache.getline(last.code.co_filename, n).rstrip() for n in numbers)
    used = dict.fromkeys(re.findall(r"(?<![.\"'])\b[^\W_]\w*", text))
    values = [f"{name} = {_shown(last.numbers[name])}" for name in used if name in last.numbers]
    title = f"{last.file}: {' > '.join(call.code.co_name for call in stack[-3:])}"
    lines = tuple(line[:200] for line in textwrap.dedent(text).split("\n"))
    return Source(title, lines, last.line - numbers.start, ", ".join(values))


def _shown(value: float) -> str:
    return f"{value:g}" if isinstance(value, float) else str(value)

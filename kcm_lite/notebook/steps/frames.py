"""Tell the reader's code from libraries, and choose the line that explains a step."""

import ast
import linecache
import re
import sys
import textwrap
from collections.abc import Collection, Iterator, Sequence
from functools import cache, lru_cache
from types import CodeType, FrameType
from typing import NamedTuple

from kcm_lite.notebook.steps.moments import Source
from kcm_lite.util.small_manager import is_small_manager
from kcm_lite.workbook import editions
from kcm_lite.workbook.directives import MINI_EXPORT

HELPERS = ("client.py", "controller.py", "desired.py", "fields.py", "pods.py")
"""These modules send requests for others, so the line that calls them explains more."""
CONTEXT = 4  # earlier statements
FUNCTION = ast.FunctionDef | ast.AsyncFunctionDef
LARGE = 1e8  # such numbers come from Unix times, and explain nothing
GAP = "⋯"


class Call(NamedTuple):
    """A frame as it was at one moment.

    Attributes:
        owner: The ID of its ``self``, if it has one.
        key: Its variable ``key``, which tells concurrent syncs apart. It is never shown.
    """

    file: str
    code: CodeType
    line: int
    numbers: dict[str, float]
    owner: int
    key: str


def is_readers(frame: FrameType) -> bool:
    """Return whether a frame is in a manager or an experiment."""
    module = str(frame.f_globals.get("__name__"))
    package = module.partition(".")[0]
    if package == "kcm_lite":
        return module.startswith("kcm_lite.mini.")
    is_library = "site-packages" in frame.f_code.co_filename and not is_small_manager(package)
    return package not in sys.stdlib_module_names and not is_library


def call_of(frame: FrameType, line: int) -> Call:
    """Copy what a step shows of a frame. Strings are left out, because one could be a password."""
    module, names = str(frame.f_globals.get("__name__")), frame.f_locals
    numbers = {name: value for name, value in names.items() if type(value) in (bool, int, float)}
    file = f"{module.rpartition('.')[2]}.py" if "." in module else "experiment"
    owner, key = id(names["self"]) if "self" in names else 0, names.get("key")
    return Call(file, frame.f_code, line, numbers, owner, key if isinstance(key, str) else "")


def explain(stack: Sequence[Call], parts: Collection[int], skip: Collection[str]) -> Source | None:
    """Return the innermost line that is neither in a part's own method nor in a skipped file."""
    calls = [call for call in stack if not call.code.co_name.startswith("<")]
    callers = [i for i, call in enumerate(calls) if call.owner not in parts]
    chosen = [i for i in callers if calls[i].file not in skip] or callers or range(len(calls))
    return source_of(calls[: chosen[-1] + 1]) if chosen else None


def source_of(stack: Sequence[Call]) -> Source:
    """Quote the line of the last call."""
    last = stack[-1]
    source = "".join(linecache.getlines(last.code.co_filename))
    quoted, current, previous = list[str](), 0, 0
    every = source.split("\n")
    for number in _lines_that_ran(source, last.line):
        line = every[number - 1].rstrip() if number <= len(every) else ""
        skipped = every[previous : number - 1] if previous else []
        if first := next((each for each in skipped if each.strip()), ""):
            quoted.append(first.removesuffix(first.lstrip()) + GAP)
        current = len(quoted) if number == last.line else current
        quoted.append(line)
        previous = number
    text = "\n".join(quoted)
    used = dict.fromkeys(re.findall(r"(?<![.\"'])\b[^\W_]\w*", text))
    values = [
        f"{name} = {_shown(last.numbers[name])}"
        for name in used
        if abs(last.numbers.get(name, LARGE)) < LARGE
    ]
    title = f"{last.file}: {' > '.join(call.code.co_name for call in stack[-3:])}"
    lines = tuple(line[:200] for line in textwrap.dedent(text).split("\n"))
    is_exported = bool(MINI_EXPORT.search(source))
    is_solution = (last.file, last.code.co_qualname) in _blanks() and is_exported
    return Source(title, lines, current, ", ".join(values), is_solution)


@cache
def _blanks() -> set[tuple[str, str]]:
    """Return the file and the name of each function that the reader is invited to write."""
    return {(f"{cell.module}.py", cell.target) for cell in editions.current().cells if cell.target}


@lru_cache(maxsize=500)
def _lines_that_ran(source: str, line: int) -> list[int]:
    """Return the lines of a statement, after those of the last few that must have led to it."""
    try:
        spans = list(_path_to(ast.parse(source), line))
    except SyntaxError:  # IPython's syntax
        return [line]
    start = max(
        (i + 1 for i, (node, _) in enumerate(spans) if isinstance(node, FUNCTION)), default=0
    )
    numbers = {line}.union(*(lines for _, lines in spans[start:][-CONTEXT - 1 :]))
    return sorted(numbers)


def _path_to(parent: ast.AST, line: int) -> Iterator[tuple[ast.AST, range]]:
    """Yield the headers of the blocks around a line, and the simple statements before it."""
    for name in ("body", "handlers", "orelse", "finalbody"):
        block = getattr(parent, name, [])
        for index, node in enumerate(block):
            if not node.lineno <= line <= node.end_lineno:
                continue
            if name in ("orelse", "finalbody") and node.col_offset > getattr(
                parent, "col_offset", 0
            ):
                yield parent, range(block[0].lineno - 1, block[0].lineno)  # else or finally
            for earlier in block[:index]:
                is_docstring = isinstance(earlier, ast.Expr) and isinstance(
                    earlier.value, ast.Constant
                )
                if not (is_docstring or hasattr(earlier, "body") or isinstance(earlier, ast.Match)):
                    yield earlier, range(earlier.lineno, earlier.end_lineno + 1)
            end = node.body[0].lineno if hasattr(node, "body") else node.end_lineno + 1
            yield node, range(node.lineno, node.lineno + 1 if isinstance(node, ast.Match) else end)
            yield from _path_to(node, line)


def _shown(value: float) -> str:
    return f"{value:g}" if isinstance(value, float) else str(value)

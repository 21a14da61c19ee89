"""Name the cells in a message by what Jupyter shows, because it does not show their IDs.

Messages and tracebacks call a cell ``<chapter 4, cell job-backoff>``, which the site turns into a
link. In Jupyter and in a command, `named` turns it into this, just before the reader sees it::

    <chapter 4, section “Back off after a failure”, cell with job_backoff>

If the cell has several definitions, that is the one with the message's line, or else those that the
reader has edited.
"""

import linecache
import re
import textwrap
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from kcm_lite.viz.jupyter import current_shell
from kcm_lite.viz.show import is_static
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import CHAPTERS, Cell

# A message can be wrapped at any space, and IPython's tracebacks have colors.
FILENAME = re.compile(
    r"<chapter\s+(\d+),\s+cell\s+([^\s>]+)>(?=(?:\"?,\s+line\s+|(?:\x1b\[[\d;]*m)*:)(\d+))?"
)
DEFINITION = re.compile(r"^(?:(?:async def|def|class) (\w+)|(\w+) *(?::.*)?=)", re.MULTILINE)
"""This also works for a cell with a syntax error."""
MAX_NAMES = 3

type Finder = Callable[[int, str], tuple[Cell, str] | None]
"""Returns the cell with a chapter and an ID, and the heading above it."""

_finder: Finder | None = None


def use(finder: Finder) -> None:
    """Name the cells from now on, including in tracebacks, if the reader is in Jupyter."""
    global _finder
    shell = current_shell()
    if shell is None or is_static():
        return
    if _finder is None:
        show = shell._showtraceback

        def show_named(kind: Any, error: Any, parts: list[str]) -> None:
            show(kind, error, [named(part) for part in parts])

        shell._showtraceback = show_named
    _finder = finder


@contextmanager
def naming(finder: Finder) -> Iterator[None]:
    """Name the cells in a block, for a command or a script that reads the reader's notebooks."""
    global _finder
    before, _finder = _finder, finder
    try:
        yield
    finally:
        _finder = before


def named(text: str, finder: Finder | None = None) -> str:
    """Replace each cell ID in a message with the cell's section and definition."""
    finder = finder or _finder

    def place(match: re.Match[str]) -> str:
        found = finder and int(match[1]) in CHAPTERS and finder(int(match[1]), match[2])
        return _describe(*found, line=int(match[3] or 0)) if found else match[0]

    return FILENAME.sub(place, text)


def say(*lines: str) -> None:
    """Print some lines that can mention cells."""
    print(named("\n".join(lines)))


def _describe(cell: Cell, heading: str, line: int) -> str:
    section = f"section “{heading}”, " if heading else ""
    if cell.target:
        return f"<chapter {cell.chapter}, {section}blank for {cell.target}>"
    if line and (loaded := linecache.getlines(cell.filename)):  # it may have been rejected since
        cell = replace(cell, source="".join(loaded))
    content = ", ".join(_names(cell, line)[:MAX_NAMES]) or _first_line(cell)
    return f"<chapter {cell.chapter}, {section}cell with {content}>"


def _names(cell: Cell, line: int) -> list[str]:
    definitions = _definitions(cell.source)
    if line:
        above = _definitions("\n".join(cell.source.split("\n")[:line]))
        return list(above)[-1:] or list(definitions)[:1]
    in_book = next((each.source for each in editions.current().cells if each.id == cell.id), "")
    originals = _definitions(in_book)
    edited = [name for name, text in definitions.items() if text != originals.get(name)]
    return edited or list(definitions)[:1]


def _definitions(source: str) -> dict[str, str]:
    """Return the text from each definition to the next, by name."""
    matches = list(DEFINITION.finditer(source))
    ends = [*(match.start() for match in matches[1:]), None]
    pairs = zip(matches, ends, strict=False)
    return {match[1] or match[2]: source[match.start() : end].strip() for match, end in pairs}


def _first_line(cell: Cell) -> str:
    lines = (line for line in cell.source.split("\n") if line.strip() and line[:2] != "#|")
    line = next(lines, "")
    return f"`{textwrap.shorten(line, 50, placeholder=' …')}`" if line else "no code"

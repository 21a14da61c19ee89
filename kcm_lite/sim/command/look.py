"""How a report looks where it is printed: lines wrapped, colours, blocks, as the output allows."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from dataclasses import dataclass
from textwrap import wrap
from typing import TextIO

from kcm_lite.sim.command._escape import Styled, escape
from kcm_lite.sim.report.chart import encodable

WIDEST = 80
RED, GREEN, YELLOW, BOLD = 31, 32, 33, 1


@dataclass(frozen=True)
class Look:
    """What an output can show.

    Attributes:
        columns: Where a terminal ends; 0: it is a pipe or a file, where scripts find a fact in one
            line.
        blocks: Whether it can show more than ASCII.
        colours: Whether it wants them.
    """

    columns: int = 0
    blocks: bool = True
    colours: bool = False

    @property
    def terminal(self) -> bool:
        """Whether people look at it as it is printed."""
        return self.columns > 0

    def paint(self, text: str, code: int) -> str:
        """Give a text a colour, if there are any."""
        return Styled(f"\x1b[{code}m{escape(text)}\x1b[0m") if self.colours else text

    def bold(self, text: str) -> str:
        """Make a heading of a text."""
        return self.paint(text, BOLD)

    def wrapped(self, line: str, indent: int = 4) -> list[str]:
        """Break a line where the terminal ends; what follows is indented."""
        line = escape(line)
        if not self.terminal or len(line) <= self.columns:
            return [line]
        return wrap(
            line,
            self.columns,
            subsequent_indent=" " * indent,
            break_long_words=False,
            break_on_hyphens=False,
        )


PAGE = Look()
"""A file or a pipe."""


def look_of(out: TextIO | None, environ: Mapping[str, str]) -> Look:
    """Return what an output can show."""
    if out is None:
        return PAGE
    if not out.isatty():
        return PAGE
    columns = min(shutil.get_terminal_size().columns, WIDEST)
    colours = not environ.get("NO_COLOR") and environ.get("TERM") != "dumb"
    return Look(columns, encodable(out.encoding or "ascii"), colours)

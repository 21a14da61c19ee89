"""Adapt line wrapping, colors and block characters to the output stream."""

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
    """The capabilities of an output stream.

    Attributes:
        columns: The terminal width, or 0 for a pipe or file. Piped output is not wrapped, so that
            scripts can match whole lines.
        blocks: Whether Unicode block characters are supported.
        colours: Whether color is enabled.
    """

    columns: int = 0
    blocks: bool = True
    colours: bool = False

    @property
    def terminal(self) -> bool:
        """Whether the output is a terminal."""
        return self.columns > 0

    def paint(self, text: str, code: int) -> str:
        """Apply an ANSI style to a string if color is enabled."""
        return Styled(f"\x1b[{code}m{escape(text)}\x1b[0m") if self.colours else text

    def bold(self, text: str) -> str:
        """Format a string in bold."""
        return self.paint(text, BOLD)

    def wrapped(self, line: str, indent: int = 4) -> list[str]:
        """Wrap a line to the terminal width, indenting continuation lines."""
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
"""The settings for output to a file or pipe."""


def look_of(out: TextIO | None, environ: Mapping[str, str]) -> Look:
    """Detect the capabilities of an output stream."""
    if out is None:
        return PAGE
    if not out.isatty():
        return PAGE
    columns = min(shutil.get_terminal_size().columns, WIDEST)
    colours = not environ.get("NO_COLOR") and environ.get("TERM") != "dumb"
    return Look(columns, encodable(out.encoding or "ascii"), colours)

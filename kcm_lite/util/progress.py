"""A progress line for long computations."""

from typing import TextIO


class ProgressLine:
    """A line on a terminal that is rewritten in place."""

    def __init__(self, terminal: TextIO) -> None:
        self._terminal = terminal
        self._shown = ""

    def show(self, text: str) -> None:
        """Overwrite the line, unless it already shows this text."""
        if text != self._shown:
            self._shown = text
            self._terminal.write(f"\r{text}")
            self._terminal.flush()

    def clear(self) -> None:
        """Erase the line if anything was shown."""
        if self._shown:
            self.show("\x1b[K")

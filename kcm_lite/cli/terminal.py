"""Print messages with control characters escaped, so that a manifest cannot control the terminal.

See: upstream ``cli-runtime/pkg/printers/terminal.go``.
"""

from __future__ import annotations

import logging
import os
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TextIO

# Control characters except tab and newline, Unicode line breaks, and text direction controls.
_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")
_CI_COMMAND = re.compile(r"^(\s*):(?=:.*::)")  # as in ::error::, which GitHub Actions obeys
_OLD_CI_COMMAND = "##["  # as in ##[error], which it obeys anywhere in a line
_KUBECTL = {"\x1b": "^[", "\r": "\\r"}


class Styled(str):
    """Text that was escaped before we added our own color codes to it."""


def escape(text: str) -> str:
    """Return text as one line, with its line breaks and control characters made visible."""
    if isinstance(text, Styled):
        return text
    text = _CONTROL.sub(lambda match: _KUBECTL.get(match[0], ascii(match[0])[1:-1]), text)
    text = text.replace(_OLD_CI_COMMAND, "##\\x5b")
    return _CI_COMMAND.sub(r"\1\\x3a", text.replace("\n", "\\n"))


def escape_lines(text: str) -> str:
    """Escape each line of a string whose line breaks are our own."""
    return "\n".join(map(escape, text.split("\n")))


def escape_json(text: str) -> str:
    """Return equivalent JSON without the control characters and CI commands in its strings."""
    text = text.replace(_OLD_CI_COMMAND, "##\\u005b")
    return _CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def escape_page(html: str) -> str:
    """Escape the visible part of an HTML report; the scripts after it must stay intact."""
    visible, end, scripts = html.partition("</main>")
    return escape_lines(visible) + end + scripts


class EscapingFormatter(logging.Formatter):
    """A log formatter that escapes messages and tracebacks."""

    def formatMessage(self, record: logging.LogRecord) -> str:
        return escape(super().formatMessage(record))

    def format(self, record: logging.LogRecord) -> str:
        return escape_lines(super().format(record))


def print_line(line: str) -> None:
    """Print a line immediately, even if standard output is a pipe."""
    print(escape(line), flush=True)


def discard_output(stream: TextIO) -> None:
    """Discard a stream's output from now on, so that Python reports no flush error at exit."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


@contextmanager
def until_closed(stream: TextIO | None) -> Iterator[None]:
    """Go on if the reader closes a pipe, as head does, so that the exit code stays right."""
    try:
        yield
        if stream is not None:  # it is None if the caller closed it
            stream.flush()
    except BrokenPipeError:
        assert stream is not None
        discard_output(stream)


def print_error(*lines: str, code: int = 2) -> int:
    """Print error messages, and return the exit code."""
    from kcm_lite.api.codec.redaction import redact_patch  # --help must not load the API

    with until_closed(sys.stderr):
        for line in lines:
            print(f"kcm-lite: {escape(redact_patch(line))}", file=sys.stderr)
    return code

"""Print messages with their control characters escaped."""

import logging
import os
import sys
import tempfile
from typing import TextIO

from kcm_lite.util.escaping import escape, escape_lines
from kcm_lite.util.files import DISK_FULL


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


def print_error(*lines: str, code: int = 2) -> int:
    """Print error messages, and return the exit code."""
    from kcm_lite.api.codec.redaction import redact_patch  # --help must not load the API

    for line in lines:
        print(f"kcm-lite: {escape(redact_patch(line))}", file=sys.stderr)
    return code


def print_file_error(error: OSError) -> int:
    """Print an error with the path that caused it, and return the exit code."""
    path = error.filename
    if path is None and error.errno in DISK_FULL:
        # A failed write has no path. Outputs add theirs, so this is a temporary file.
        path = tempfile.gettempdir()
    reason = error.strerror or str(error)
    return print_error(reason if path is None else f"{path}: {reason}")

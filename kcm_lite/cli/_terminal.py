"""Print messages with control characters escaped, so that a manifest cannot control the terminal.

See: upstream ``cli-runtime/pkg/printers/terminal.go``.
"""

from __future__ import annotations

import logging
import re
import sys

_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")  # all except tab and newline
_KUBECTL = {"\x1b": "^[", "\r": "\\r"}


class Styled(str):
    """Text that was escaped before we added our own color codes to it."""


def escape(text: str) -> str:
    """Return text with its control characters made visible."""
    if isinstance(text, Styled):
        return text
    return _CONTROL.sub(lambda match: _KUBECTL.get(match[0], f"\\x{ord(match[0]):02x}"), text)


def escape_json(text: str) -> str:
    """Return equivalent JSON without DEL and the C1 controls, which `json.dumps` leaves in."""
    return _CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def escape_page(html: str) -> str:
    """Escape the visible part of an HTML report; the scripts after it must stay intact."""
    visible, end, scripts = html.partition("</main>")
    return escape(visible) + end + scripts


class EscapingFormatter(logging.Formatter):
    """A log formatter that escapes messages and tracebacks."""

    def format(self, record: logging.LogRecord) -> str:
        return escape(super().format(record))


def print_line(line: str) -> None:
    """Print a line immediately, even if standard output is a pipe."""
    print(escape(line), flush=True)


def print_error(*lines: str, code: int = 2) -> int:
    """Print error messages, and return the exit code."""
    for line in lines:
        print(f"kcm-lite: {escape(line)}", file=sys.stderr)
    return code

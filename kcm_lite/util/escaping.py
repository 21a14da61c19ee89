"""Make control characters visible, so that a manifest cannot control the terminal.

See: upstream ``cli-runtime/pkg/printers/terminal.go``.
"""

import re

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

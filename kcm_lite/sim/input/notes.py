"""Report that a check has passed without evidence, or by a rule that may surprise.

A note is one line that says what was assumed, and how to be strict. It is a log record, because a
Python warning would fail the programs that treat warnings as errors.
"""

import logging
from collections.abc import Callable

from kcm_lite.util.escaping import escape_lines

LISTENERS: list[Callable[[str], None]] = []
"""They receive every note, whichever log level the program has set."""


def log_note(text: str) -> None:
    """Log a note, and pass it to the listeners."""
    text = escape_lines(text)
    logging.getLogger("kcm_lite.sim").warning("%s", text)
    for listener in LISTENERS:
        listener(text)

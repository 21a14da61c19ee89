"""Tell the reader when the version of Python can matter.

A cell that runs on the site can fail in an older Python, because of its syntax, an import or an
annotation. No check recognizes all such code, so these sentences only state the versions.
"""

from __future__ import annotations

import sys

OLDEST_PYTHON = (3, 11)
"""The oldest version that the package and the downloads support."""
SITE_PYTHON = (3, 14)
"""The version of the site, of Binder and of the project's Dockerfile."""


def note_for_download() -> str:
    """Return the sentence for a download with edits, which is empty on the oldest version."""
    running = sys.version_info[:2]
    if running <= OLDEST_PYTHON:
        return ""
    return (
        f"Your edits ran on Python {_name(running)}, and an older one may reject newer syntax, "
        "imports or annotations."
    )


def add_possible_cause(error: BaseException) -> None:
    """Add a note to the error of a cell that does not load, if the site's Python is newer."""
    if note_for_error() and not possible_cause(error):
        error.add_note(note_for_error())


def possible_cause(error: BaseException) -> str:
    """Return the note that `add_possible_cause` has added, or an empty string."""
    note = note_for_error()
    return note if note in getattr(error, "__notes__", ()) else ""


def note_for_error() -> str:
    """Return the sentence for a cell that does not load, unless this Python is new enough."""
    if sys.version_info[:2] >= SITE_PYTHON:
        return ""
    return (
        f"This is Python {_name(sys.version_info[:2])}. If the cell runs on the site, it may need "
        f"the site's Python {_name(SITE_PYTHON)}."
    )


def _name(version: tuple[int, int]) -> str:
    return f"{version[0]}.{version[1]}"

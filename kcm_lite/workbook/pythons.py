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


def note_for_work() -> str:
    """Return the sentence for work from elsewhere, unless this Python is new enough."""
    if sys.version_info[:2] >= SITE_PYTHON:
        return ""
    return (
        f"This is Python {_name(sys.version_info[:2])}. A cell that ran on the site or on Binder "
        f"may need their Python {_name(SITE_PYTHON)}."
    )


def _name(version: tuple[int, int]) -> str:
    return f"{version[0]}.{version[1]}"

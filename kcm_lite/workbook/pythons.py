"""Tell the reader when the version of Python can matter.

A cell that runs on a newer Python can fail in the oldest one, because of its syntax or an import.
No check recognizes all such code, so the sentence only states the version.
"""

import sys

OLDEST_PYTHON = (3, 14)
"""The oldest version that the package and the downloads support. The site and Binder have it."""


def note_for_download() -> str:
    """Return the sentence for a download with edits, which is empty on the oldest version."""
    major, minor = sys.version_info[:2]
    if (major, minor) <= OLDEST_PYTHON:
        return ""
    return (
        f"Your edits ran on Python {major}.{minor}, and an older one may reject newer syntax "
        "or imports."
    )

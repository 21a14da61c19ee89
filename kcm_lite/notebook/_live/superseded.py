"""Recognize a released cell of the second part, even if the book has changed it since.

A stored notebook still runs its own cells, because they call each other. But its reader has not
edited them, so they must not be reported as edits.
"""

from __future__ import annotations

from hashlib import sha256

from kcm_lite._workbook.directives import respelled
from kcm_lite.notebook._live.released_cells import DIGESTS


def is_released(source: str) -> bool:
    """Return whether some release has exactly this exported cell."""
    return cell_digest(source) in DIGESTS.split()


def cell_digest(source: str) -> str:
    """Identify a cell's text, including its export directive."""
    return sha256(respelled(source.strip()).encode()).hexdigest()[:16]

"""Detect edits to the modules whose logic a tracker mirrors.

``mirrors.json`` has, for each tracker, the digests of the modules that it was tested against.
Exporting a notebook does not update that file, so an exported edit disables the tracker.
"""

from __future__ import annotations

import json
from functools import cache
from hashlib import sha256
from pathlib import Path

from kcm_lite import _edits

RECORD = Path(__file__).with_suffix(".json")
PRECOMPUTED = RECORD.with_name("changed.txt")
"""The result of `changed_modules`. Only the browser has this file, because it has no sources."""

MIRRORED: dict[str, dict[str, str]] = json.loads(RECORD.read_bytes())


def digest(module: str) -> str | None:
    """Return the digest of a module's source file, or None if there is no such file."""
    path = RECORD.parents[3].joinpath(*module.split(".")).with_suffix(".py")
    try:
        source = path.read_bytes()
    except OSError:
        return None
    return sha256(source.replace(b"\r\n", b"\n")).hexdigest()[:16]


@cache
def changed_modules() -> frozenset[str]:
    """Return the mirrored modules whose files differ from the tested ones."""
    if PRECOMPUTED.exists():
        return frozenset(PRECOMPUTED.read_text(encoding="utf-8").split())
    recorded = {entry for modules in MIRRORED.values() for entry in modules.items()}
    return frozenset(module for module, tested in recorded if digest(module) != tested)


def is_as_tested(tracker: str) -> bool:
    """Whether no module that a tracker mirrors has been edited, on disk or in memory."""
    edited = changed_modules() | _edits.EDITED_MODULES
    return not edited or edited.isdisjoint(MIRRORED[tracker])

"""Detect edits to the modules whose logic a tracker mirrors.

``mirrors.json`` has, for each tracker, the digests of the modules that it was tested against.
Exporting a notebook does not update that file, so an exported edit disables the tracker.

The first digest of a module covers its code, and decides. The second covers the whole file, and
only saves the time to parse a file that has not changed at all.
"""

import json
from functools import cache
from importlib.resources import files
from pathlib import Path

from kcm_lite.reconcile.trackers.digests import code_digest, file_digest
from kcm_lite.util import edits

RECORD = Path(__file__).with_suffix(".json")
PRECOMPUTED = RECORD.with_name("changed.txt")
"""The result of `changed_modules`. Only the browser has this file, because it has no sources."""

MIRRORED: dict[str, dict[str, str]] = json.loads(
    files(__spec__.parent).joinpath(RECORD.name).read_bytes()
)


def has_changed(module: str, digests: str) -> bool:
    """Whether a module's file is missing, or has other code than the recorded digests describe."""
    try:
        source = RECORD.parents[3].joinpath(*module.split(".")).with_suffix(".py").read_bytes()
    except OSError:
        return True
    code, file = digests.split()
    return file_digest(source) != file and code_digest(source) != code


@cache
def changed_modules() -> frozenset[str]:
    """Return the mirrored modules whose code on disk differs from the tested code."""
    if PRECOMPUTED.exists():
        return frozenset(PRECOMPUTED.read_text(encoding="utf-8").split())
    recorded = {entry for modules in MIRRORED.values() for entry in modules.items()}
    return frozenset(module for module, tested in recorded if has_changed(module, tested))


def is_as_tested(tracker: str) -> bool:
    """Whether a tracker may run: no code that it mirrors is edited, and no calls are recorded."""
    if edits.FAST_PATHS_BYPASSED:
        return False
    edited = changed_modules() | edits.MODULES_WITH_EDITED_CODE
    return not edited or edited.isdisjoint(MIRRORED[tracker])

"""Recognize the files that any version of ``simulate --json`` or ``--html`` has written."""

from __future__ import annotations

import json
import re
from pathlib import Path

_JSON_KEYS = {"scenario", "ok", "verdicts", "timeline", "expect", "objects"}
_HTML_START = b"<!doctype html>"
_HTML_END = re.compile(
    rb'<footer>kcm-lite [^<]*</footer></main>\s*<script type="application/json" id="figures">'
)


def is_report(path: Path) -> bool:
    """Return whether a regular file is one of our reports; False if it cannot be read."""
    try:
        with path.open("rb") as file:
            start = file.read(len(_HTML_START))
            if start == _HTML_START:
                return _HTML_END.search(file.read()) is not None
            return start.startswith(b"{") and json.loads(start + file.read()).keys() >= _JSON_KEYS
    except (OSError, ValueError, RecursionError):
        return False

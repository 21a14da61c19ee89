"""Hide the values of known Secrets wherever they appear in a string."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable

from kcm_lite.api._codec.redaction import REDACTED
from kcm_lite.api._codec.serial import encode
from kcm_lite.api.meta import Object

_SHORTEST_SECRET = 6
"""A shorter value is hidden in its Secret, but not elsewhere, where it could be any word."""


def secret_data(secret: Object) -> dict[str, str]:
    """Return the decoded values of a Secret."""
    data = encode(secret).get("data") or {}
    return {k: b64decode(v or "").decode(errors="backslashreplace") for k, v in data.items()}


def encodings(value: str) -> tuple[str, ...]:
    """Return a value in base64, escaped as in a JSON log, and plain."""
    return b64encode(value.encode()).decode(), json.dumps(value)[1:-1], value


def redact(text: str, secrets: Iterable[str]) -> str:
    """Hide the values of Secrets in a string, in each of their `encodings`."""
    for value in sorted((s for s in secrets if len(s) >= _SHORTEST_SECRET), key=len, reverse=True):
        for form in encodings(value):
            text = text.replace(form, REDACTED)
    return text

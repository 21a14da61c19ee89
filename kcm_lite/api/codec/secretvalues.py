"""Hide the values of known Secrets wherever they appear in a string."""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Iterable
from urllib.parse import quote, quote_plus, unquote_plus

from kcm_lite.api.codec.redaction import REDACTED
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.meta import Object

_SHORTEST_SECRET = 6
"""A shorter value is hidden in its Secret, but not elsewhere, where it could be any word."""


def secret_data(secret: Object) -> dict[str, str]:
    """Return the decoded values of a Secret."""
    data = encode(secret).get("data") or {}
    return {k: b64decode(v or "").decode(errors="backslashreplace") for k, v in data.items()}


def encodings(value: str) -> tuple[str, ...]:
    """Return the usual forms of a copy of a value, with and without surrounding whitespace."""
    forms: list[str] = []
    for text in dict.fromkeys((value, value.strip() or value)):
        forms += [b64encode(text.encode()).decode(), json.dumps(text)[1:-1], repr(text)[1:-1], text]
        forms += [quote(text), quote(text, safe=""), quote_plus(text)]
    return tuple(dict.fromkeys(forms))


def _url_pattern(value: str) -> str:
    """Match a value in a URL. Libraries differ in which characters they escape, and in the case."""
    return "".join(
        f"(?:(?i:%{char.encode().hex('%')})|{'[ +]' if char == ' ' else re.escape(char)})"
        for char in value
    )


def redact(text: str, secrets: Iterable[str]) -> str:
    """Hide the values of Secrets in a string, in each of their `encodings`."""
    values = (value for value in secrets if len(value) >= _SHORTEST_SECRET)
    for value in sorted(values, key=lambda value: (-len(value), value)):
        for form in encodings(value):
            text = text.replace(form, REDACTED)
        # Compiling the pattern of a large value takes seconds.
        trimmed = value.strip()
        if trimmed and trimmed.replace("+", " ") in unquote_plus(text).replace("+", " "):
            text = re.sub(_url_pattern(trimmed), REDACTED, text)
    return text

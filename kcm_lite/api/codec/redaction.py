"""Hide the values of Secrets in reports and errors, which end up in CI logs.

Stored objects and the API server's responses keep their values.
"""

import re
from collections.abc import Mapping
from typing import Any

REDACTED = "<redacted>"

_KEY_END = r"""\\*["']?\s*:"""  # in YAML, JSON, or JSON inside a string
_KIND = re.compile(rf"\bkind{_KEY_END}[^,:]{{0,40}}\bSecret(s|List)?\b", re.IGNORECASE)
_DATA = re.compile(rf"\b(data|patch){_KEY_END}", re.IGNORECASE)
_STRING_DATA = re.compile(rf"\bstringData{_KEY_END}")
_PATCH = re.compile(r'patch: Invalid value: ("(?:\\.|[^"\\])*+"|\[?\{.*\}\]?)')


def is_secret(raw: Mapping[str, Any]) -> bool:
    """Return whether a manifest is a Secret, or a scenario's action is about one."""
    kind = raw.get("kind")
    return isinstance(kind, str) and kind.lower() in ("secret", "secrets")


def contains_secret(text: str) -> bool:
    """Return whether YAML or JSON text, valid or not, appears to contain a Secret's values."""
    return bool(_STRING_DATA.search(text) or (_KIND.search(text) and _DATA.search(text)))


def redact(value: Any) -> Any:
    """Return a copy of a JSON value without the values of any Secret in it, at any depth."""
    if isinstance(value, str):  # such as an annotation with a copy of the manifest
        return REDACTED if contains_secret(value) else value
    if isinstance(value, list | tuple):
        return [*map(redact, value)]
    if not isinstance(value, Mapping):
        return value
    secret = is_secret(value)
    hidden = ("stringdata", "data", "patch") if secret else ("stringdata",)
    out = {}
    for key, item in value.items():
        out[key] = mask(item) if str(key).lower() in hidden else redact(item)
    meta = out.get("metadata")
    if secret and isinstance(meta, dict) and isinstance(found := meta.get("annotations"), dict):
        for key, text in found.items():
            if str(key).endswith("/last-applied-configuration") or _DATA.search(str(text)):
                found[key] = REDACTED
    return out


def mask(value: Any) -> Any:
    """Hide a value, or the values of a map and its `valueless_keys`."""
    if isinstance(value, Mapping):
        shown = {key: REDACTED for key, item in value.items() if item is not None}
        return shown if len(shown) == len(value) else shown | {REDACTED: None}
    return None if value is None else REDACTED


def valueless_keys(raw: Mapping[str, Any]) -> list[str]:
    """Return a Secret's keys without a value. In ``{a: b,c}``, such a key is a part of a value."""
    maps = (raw.get(field) for field in ("data", "stringData") if is_secret(raw))
    return [k for m in maps if isinstance(m, Mapping) for k, item in m.items() if item is None]


def hide_empty_keys(wire: dict[str, Any]) -> dict[str, Any]:
    """Gather a stored Secret's empty keys, which `valueless_keys` become, under a neutral name."""
    data = wire.get("data") if is_secret(wire) else None
    if not data or all(data.values()):
        return wire
    empty = sorted(key for key, value in data.items() if not value)
    return wire | {"data": {k: v for k, v in data.items() if v} | {REDACTED: ",".join(empty)}}


def redact_patch(message: str) -> str:
    """Hide the patch or object that the API server quotes in an error, if it has any data."""
    found = _PATCH.search(message)
    if found and re.search(r"\b(data|stringData)\b", found[1]):
        return message.replace(found[1], REDACTED)
    return message

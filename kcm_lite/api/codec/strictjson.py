"""Parse JSON as the API server does, where Python's parser is more permissive than Go's."""

import json
import math
import re
from collections.abc import Iterator
from typing import Any

from kcm_lite.api.codec.yamlreader import DEEPEST, TOO_DEEP
from kcm_lite.api.golang import quote

MAX_REQUEST_BYTES = 3 << 20
"""The maximum size of a request body that an API server accepts."""

_SURROGATE = re.compile("[\ud800-\udfff]")


def loads(body: bytes) -> Any:
    """Parse a request body. Each byte that is not valid UTF-8 becomes U+FFFD.

    Raises:
        ValueError: The body is not JSON, or `sanitize` rejects it.
    """
    try:
        return sanitize(json.loads(body.decode(errors="surrogateescape")))
    except RecursionError:
        raise ValueError(TOO_DEEP) from None


def sanitize(value: Any, depth: int = 0) -> Any:
    """Return a parsed value that can be encoded again: unpaired surrogates become U+FFFD.

    Raises:
        ValueError: A number does not fit a float64, or the value is nested too deeply.
    """
    if isinstance(value, str):
        return value if value.isascii() else _SURROGATE.sub("\ufffd", value)
    if isinstance(value, dict | list):
        if depth >= DEEPEST:
            raise ValueError(TOO_DEEP)
        if isinstance(value, list):
            return [sanitize(item, depth + 1) for item in value]
        return {sanitize(key): sanitize(item, depth + 1) for key, item in value.items()}
    try:
        if value is None or math.isfinite(value):
            return value
    except OverflowError:
        pass
    raise ValueError(f"the number {str(value)[:40]} does not fit a 64-bit float")


def duplicate_fields(body: bytes) -> list[str]:
    """Return a message for each key that an object repeats. The body must have passed `loads`."""
    repeats = False

    def keep(pairs: list[tuple[str, Any]]) -> tuple[tuple[str, Any], ...]:
        nonlocal repeats
        repeats = repeats or len(dict(pairs)) < len(pairs)
        return tuple(pairs)

    parsed = json.loads(body.decode(errors="replace"), object_pairs_hook=keep)
    paths = dict.fromkeys(_repeated(parsed, "")) if repeats else ()
    return [f"duplicate field {quote(sanitize(path[1:]))}" for path in paths]


def _repeated(value: Any, at: str) -> Iterator[str]:
    """Yield the paths of repeated keys. An object is a tuple of its pairs."""
    if isinstance(value, list):
        for i, item in enumerate(value):
            yield from _repeated(item, f"{at}[{i}]")
    elif isinstance(value, tuple):
        keys = set()
        for key, item in value:
            if key in keys:
                yield f"{at}.{key}"
            keys.add(key)
            yield from _repeated(item, f"{at}.{key}")

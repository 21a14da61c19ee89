"""Resolve unquoted YAML scalars as Kubernetes does: parse as YAML 1.1, then convert to JSON.

``yes``, ``on`` and ``n`` are booleans, ``0644`` is 420, and dates remain strings. Upstream uses
``resolve`` in go.yaml.in/yaml/v2, followed by the JSON conversion in sigs.k8s.io/yaml.
"""

import re
import struct
from functools import lru_cache

type Scalar = str | int | float | bool | None

TRUE = ("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON")
FALSE = ("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF")
NULL = ("", "~", "null", "Null", "NULL")
WORDS: dict[str, Scalar] = {
    **dict.fromkeys(TRUE, True),
    **dict.fromkeys(FALSE, False),
    **dict.fromkeys(NULL, None),
}
"""The unquoted words that resolve to a boolean or null."""

ENDLESS = {
    **{f"{sign}.{word}": ".inf" for sign in ("", "+") for word in ("inf", "Inf", "INF")},
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), "-.inf"),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), ".nan"),
}
"""Spellings of infinity and NaN, which JSON lacks, and the strings they become as map keys."""

LONGEST_NUMBER = 1000
"""Longer digit sequences are treated as strings, because Python is slow to convert them."""

_NUMBER_LIKE = frozenset("+-.0123456789")
_INT = re.compile(
    r"([-+]?)(?:0[xX]([0-9a-fA-F]+)|0[bB]([01]+)|0[oO]?([0-7]+)|(0|[1-9][0-9]*))", re.ASCII
)
_BASES = (16, 2, 8, 10)
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?", re.ASCII)
_TEXT = re.compile(r"[0-9]{4}-|\.(?:.*[^0-9])?_|\..*_(?![0-9])", re.ASCII)  # such as dates


class NotJSON(ValueError):
    """A YAML value or key cannot be represented in JSON."""


@lru_cache(maxsize=50_000)
def resolve(text: str) -> Scalar:
    """Return the value of an unquoted, untagged scalar.

    Raises:
        NotJSON: The value is infinity or NaN.
    """
    if text in WORDS:
        return WORDS[text]
    if text in ENDLESS:
        raise NotJSON(f'JSON cannot represent the number "{text}"; quote it if it is a string')
    if text[0] not in _NUMBER_LIKE or _TEXT.match(text) or len(text) > LONGEST_NUMBER:
        return text
    value = _number(text)
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**63:
        return int(value)  # Go's JSON encoder drops a zero fraction
    return text if value is None else value


def means_itself(text: str) -> bool:
    """Return whether a string survives a YAML round trip without quotes."""
    return text not in ENDLESS and text != "<<" and resolve(text) == text


def _number(text: str) -> int | float | None:
    """Parse a YAML number, or return None if the string is not numeric."""
    plain = text.replace("_", "")
    if found := _INT.fullmatch(plain):
        sign, *digits = found.groups()
        value = next(int(sign + d, base) for d, base in zip(digits, _BASES, strict=True) if d)
        if -(2**63) <= value < 2**64:
            return value
    number = float(plain) if _FLOAT.fullmatch(plain) else float("inf")
    return None if abs(number) == float("inf") else number


@lru_cache(maxsize=50_000)
def resolve_key(text: str) -> str:
    """Convert an unquoted, untagged key to a string. For example, ``yes`` becomes ``true``.

    Raises:
        NotJSON: The key is null.
    """
    if text in ENDLESS:
        return ENDLESS[text]
    value = resolve(text)
    if isinstance(value, str):
        return value
    if value is None:
        raise NotJSON("a key is null; quote it if it is a string" if text else "a key is missing")
    if isinstance(value, bool):
        return str(value).lower()
    number = _number(text)
    return _shortest(number) if isinstance(number, float) else str(number)


def _shortest(number: float) -> str:
    """Return the shortest representation of a 32-bit float, in Go's ``g`` format."""
    try:
        packed = struct.pack("<f", number)
    except OverflowError:
        return "-.inf" if number < 0 else ".inf"
    (single,) = struct.unpack("<f", packed)
    digits = next(d for d in range(9) if struct.pack("<f", float(f"{single:.{d}e}")) == packed)
    short = f"{single:.{digits}e}"
    exponent = int(short.partition("e")[2])
    return short if not -4 <= exponent < 6 else f"{single:.{max(digits - exponent, 0)}f}"

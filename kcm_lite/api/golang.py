"""Go-compatible formatting and parsing for values that appear in error messages.

kcm-lite reproduces upstream's messages exactly, including their quoting.

See: Go ``strconv`` and ``encoding/json``.
"""

import json
import re
from collections.abc import Iterable
from typing import Any

_ESCAPES = {
    '"': '\\"',
    "\\": "\\\\",
    "\a": "\\a",
    "\b": "\\b",
    "\f": "\\f",
    "\n": "\\n",
    "\r": "\\r",
    "\t": "\\t",
    "\v": "\\v",
}
_PLAIN = re.compile(r"[ !#-\[\]-~]*")  # printable ASCII without the two characters to escape
_INTEGER = re.compile(r"[+-]?[0-9]+", re.ASCII)


def quote(text: str) -> str:
    """Return the text in double quotes, escaped as Go's ``%q`` does."""
    if _PLAIN.fullmatch(text):
        return f'"{text}"'
    return '"' + "".join(map(_quote_char, text)) + '"'


def _quote_char(char: str) -> str:
    if char in _ESCAPES:
        return _ESCAPES[char]
    if char.isprintable():
        return char
    code = ord(char)
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def to_json(value: Any, indent: int | None = None) -> str:
    """Return JSON as Go's ``json.Marshal`` writes it: compact, HTML characters escaped."""
    separators = (",", ":") if indent is None else (",", ": ")
    text = json.dumps(value, ensure_ascii=False, separators=separators, indent=indent)
    for char in "<>&\u2028\u2029":
        if char in text:
            text = text.replace(char, f"\\u{ord(char):04x}")
    return text


def parse_int(text: str, bits: int = 64, function: str = "ParseInt") -> int:
    """Parse a decimal integer as ``strconv.ParseInt(text, 10, bits)`` (or ``Atoi``) does.

    Raises:
        ValueError: The string is not an integer or is out of range. The message matches Go's.
    """
    if not _INTEGER.fullmatch(text):
        raise ValueError(f"strconv.{function}: parsing {quote(text)}: invalid syntax")
    value = int(text) if len(text) < 40 else 1 << 99  # any number that long is out of range
    if not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise ValueError(f"strconv.{function}: parsing {quote(text)}: value out of range")
    return value


_BOOLS = {
    **dict.fromkeys(("1", "t", "T", "TRUE", "true", "True"), True),
    **dict.fromkeys(("0", "f", "F", "FALSE", "false", "False"), False),
}


def parse_bool(text: str) -> bool:
    """Parse a boolean as ``strconv.ParseBool`` does.

    Raises:
        ValueError: The string is not one of Go's 12 accepted spellings. The message matches Go's.
    """
    if text not in _BOOLS:
        raise ValueError(f"strconv.ParseBool: parsing {quote(text)}: invalid syntax")
    return _BOOLS[text]


_NANOSECONDS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9}
_NANOSECONDS |= {"m": 60 * 10**9, "h": 3600 * 10**9}
_SPAN = re.compile(r"(?:(\d+)(?:\.(\d*))?|\.(\d+))([^\d.]*)", re.A)


def parse_duration(text: str) -> float:
    """Parse a Go duration such as ``1h30m``, ``1.5s`` or ``-200ms`` into seconds."""
    rest = text[1:] if text[:1] in ("+", "-") else text
    if rest == "0":
        return 0.0
    total, at = 0, 0
    while found := _SPAN.match(rest, at):
        whole, part, unit = found[1] or "0", found[2] or found[3] or "", found[4]
        if unit not in _NANOSECONDS:
            problem = f"unknown unit {quote(unit)}" if unit else "missing unit"
            raise ValueError(f"time: {problem} in duration {quote(text)}")
        total += int(whole + part) * _NANOSECONDS[unit] // 10 ** len(part)
        at = found.end()
    if not rest or at < len(rest) or total >= (1 << 63) + (text[0] == "-"):
        raise ValueError(f"time: invalid duration {quote(text)}")
    return (-total if text[0] == "-" else total) / 1e9


def format_duration(seconds: float) -> str:
    """Format seconds as a Go duration, such as ``12h0m0s``, ``1.5s`` or ``200ms``."""
    ns, sign = round(abs(seconds) * 1e9), "-" if seconds < 0 else ""
    for unit in ("ns", "µs", "ms"):
        if 0 < ns < _NANOSECONDS[unit] * 1000:
            return f"{sign}{ns / _NANOSECONDS[unit]:.6f}".rstrip("0").rstrip(".") + unit
    minutes, rest = divmod(ns, _NANOSECONDS["m"])
    hours, minutes = divmod(minutes, 60)
    head = f"{hours}h{minutes}m" if hours else f"{minutes}m" if minutes else ""
    return sign + head + f"{rest / 1e9:.9f}".rstrip("0").rstrip(".") + "s"


def aggregate(messages: Iterable[str]) -> str:
    """Deduplicate and join error messages, as apimachinery's ``Aggregate`` does."""
    distinct = list(dict.fromkeys(messages))
    return distinct[0] if len(distinct) == 1 else f"[{', '.join(distinct)}]"

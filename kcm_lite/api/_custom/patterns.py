"""The ``pattern`` keyword of CRD schemas, which uses Go's regular expressions (RE2).

Python's ``re`` is not a substitute: it rejects or misreads valid patterns, and can take exponential
time. Without the RE2 binding, for example in a browser, patterns are skipped with a warning.
"""

from __future__ import annotations

import warnings
from functools import cache, lru_cache
from typing import Any

from kcm_lite._extras import install_hint

_MAX_PROGRAM_BYTES = 128 << 20  # Go's limit; the binding's default rejects \p{L}{1,1000}


class PatternSkippedWarning(UserWarning):
    """A pattern was not checked."""


@cache
def _binding() -> Any:
    try:
        import re2
    except ImportError:
        return None
    return re2


@cache
def unavailable_warning() -> str:
    """Return the warning that patterns are skipped, or an empty string if they are checked."""
    if _binding() is not None:
        return ""
    return (
        "patterns in CustomResourceDefinitions are not checked, because the RE2 binding"
        f" (google-re2) is not installed; to check them, run {install_hint('re2')}"
    )


def syntax_error(pattern: str) -> str:
    """Return why a pattern is invalid, or an empty string."""
    if _skipped():
        return ""
    try:
        _compile(pattern)
    except _binding().error as error:
        return f"error parsing regexp: {error.args[0].decode(errors='replace')}"
    return ""


def matches(pattern: str, value: str) -> bool:
    """Whether a valid pattern matches any part of a value."""
    return _skipped() or _compile(pattern).search(value.encode(errors="replace")) is not None


def find_all(pattern: str, value: str) -> list[str]:
    """Return all matches of a pattern. It needs the RE2 binding, which the ``cel`` extra includes.

    Raises:
        ValueError: The pattern is invalid.
    """
    if error := syntax_error(pattern):
        raise ValueError(f"Illegal regex: {error}")
    found = _compile(pattern).finditer(value.encode(errors="replace"))
    return [match.group().decode(errors="replace") for match in found]


def _skipped() -> bool:
    if message := unavailable_warning():
        warnings.warn(message, PatternSkippedWarning, stacklevel=1)
    return bool(message)


@lru_cache(maxsize=1024)
def _compile(pattern: str) -> Any:
    options = _binding().Options()
    options.log_errors = False
    options.never_capture = True
    options.max_mem = _MAX_PROGRAM_BYTES
    return _binding().compile(pattern.encode(errors="replace"), options)

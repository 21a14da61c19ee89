"""Recognize a misspelling among words that have no fixed list, such as the reasons of Events."""

from __future__ import annotations

import difflib
from collections.abc import Iterable

SIMILARITY = 0.85
"""High enough to tell SuccessfulCreate from SuccessfulDelete (0.81), but not from a typo."""


def misspelling_of(word: str, words: Iterable[str]) -> str:
    """Return the word that was probably meant, or an empty string."""
    # A typo changes the length by one letter at most, whereas NodeNotReady is not NodeReady.
    candidates = {other.lower(): other for other in words if abs(len(other) - len(word)) <= 1}
    close = difflib.get_close_matches(word.lower(), sorted(candidates), n=1, cutoff=SIMILARITY)
    return candidates[close[0]] if close else ""

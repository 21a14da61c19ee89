"""Find the word that a user probably meant. Each function returns "" if none is close enough."""

from collections.abc import Iterable
from difflib import get_close_matches

SIMILAR = 0.6
"""Enough for a suggestion when the word is already known to be wrong."""

SIMILAR_IDENTIFIER = 0.75
"""Higher, because an undefined Python name may only lack its import or its definition."""

TYPO = 0.85
"""High enough to tell SuccessfulCreate from SuccessfulDelete (0.81), but not from a typo."""


def closest(word: str, words: Iterable[str], cutoff: float = SIMILAR) -> str:
    """Return the most similar word whose similarity, from 0 to 1, is at least ``cutoff``."""
    matches = get_close_matches(word, words, n=1, cutoff=cutoff)
    return matches[0] if matches else ""


def closest_ignoring_case(word: str, words: Iterable[str], cutoff: float = SIMILAR) -> str:
    """Return the most similar word regardless of case, as ``words`` spells it."""
    spellings = {other.lower(): other for other in words}
    return spellings.get(closest(word.lower(), spellings, cutoff), "")


def misspelling_of(word: str, words: Iterable[str]) -> str:
    """Recognize a typo where unlisted words are valid too, such as in the reason of an Event."""
    # A typo changes the length by one letter at most, whereas NodeNotReady is not NodeReady.
    candidates = (other for other in words if abs(len(other) - len(word)) <= 1)
    return closest_ignoring_case(word, candidates, TYPO)

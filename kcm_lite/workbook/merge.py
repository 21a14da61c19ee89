"""Carry a reader's edit over to another version of the same cell."""

from ast import PyCF_ALLOW_TOP_LEVEL_AWAIT
from difflib import SequenceMatcher
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple


class Change(NamedTuple):
    """Replaces the lines from ``start`` up to ``end``. An insertion has no lines of its own."""

    start: int
    end: int
    lines: tuple[str, ...]


@lru_cache(maxsize=1000)
def merge(base: str, edited: str, current: str) -> str | None:
    """Return the text with the changes of both sides, or None if they change the same line.

    Args:
        base: The text from which both sides started.
        edited: The reader's version.
        current: The book's version.
    """
    lines = base.rstrip().split("\n")
    both = dict.fromkeys([*changes_to(lines, edited), *changes_to(lines, current)])
    changes = sorted(both, key=lambda change: (change.start, change.end, -_indent(change)))
    if any(first.end > second.start for first, second in pairwise(changes)):
        return None
    for change in reversed(changes):
        lines[change.start : change.end] = change.lines
    merged = "\n".join(lines)
    try:
        compile(merged, "<cell>", "exec", PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    except SyntaxError, ValueError:  # for example, the book has indented the edited block
        return None
    return merged


def lacks_changes(base: str, edited: str, current: str) -> bool:
    """Return whether the reader's version has missed the addition or removal of a line."""
    before, mine, book = (set(text.rstrip().split("\n")) for text in (base, edited, current))
    return bool((book - before) - mine or (before - book) & mine)


def changes_to(base: list[str], text: str) -> list[Change]:
    """Return the lines that ``text`` inserts, deletes or replaces in ``base``."""
    lines = text.rstrip().split("\n")
    return [
        Change(start, end, tuple(lines[first:last]))
        for tag, start, end, first, last in SequenceMatcher(None, base, lines, False).get_opcodes()
        if tag != "equal"
    ]


def _indent(change: Change) -> int:
    """Of two insertions at one place, the one that continues the inner block has to come first."""
    return next((len(line) - len(line.lstrip()) for line in change.lines if line.strip()), 0)

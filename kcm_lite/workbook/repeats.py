"""Decide whether the reader has repeated an edit in a later version of the same definition.

For example, chapter 2 defines ``parse_flags`` twice, and the reader changes a default from 20.0 to
50.0 in both. The second version also has new lines around that one, so a merge would conflict.
This module therefore compares the reader's two edits, and ignores where their lines are.
"""

import re
from collections import Counter
from difflib import SequenceMatcher, get_close_matches
from keyword import iskeyword
from typing import NamedTuple

TOKEN = re.compile(r"\w+|\S")


class Rewrite(NamedTuple):
    """The book's text of a definition, and the reader's."""

    before: str
    after: str


class _Change(NamedTuple):
    """Adjacent lines that the reader has replaced, without their indentation."""

    removed: list[str]
    added: list[str]


def is_repeated(edit: Rewrite, later: Rewrite) -> bool:
    """Return whether the later version has every change of an edit."""
    changes = _changes(edit)
    return bool(changes) and all(_has_change(later, change, edit.before) for change in changes)


def _has_change(later: Rewrite, change: _Change, original: str) -> bool:
    if _has_lines(later, change, original):
        return True
    # If the book has rewritten the line, the reader can only change the same words in it.
    is_rewritten = not set(change.removed) <= set(_lines(later.before))
    return is_rewritten and _words(change) in map(_words, _changes(later))


def _has_lines(later: Rewrite, change: _Change, original: str) -> bool:
    """A line such as ``return`` can occur several times, so finding it is not always enough."""
    lines = _lines(later.after)
    changes = _changes(later)
    for line in change.removed:
        if line in lines and not any(line in each.removed for each in changes):
            return False
        # A deleted line is still there if the book has only reworded it.
        is_reworded = not change.added and line not in _lines(later.before)
        if is_reworded and get_close_matches(line, set(lines) - set(_lines(original))):
            return False
    for line in change.added:
        is_new = line in lines and line not in _lines(original) and not iskeyword(line)
        if not is_new and not any(line in each.added for each in changes):
            return False
    return True


def _changes(edit: Rewrite) -> list[_Change]:
    before = [line.rstrip() for line in edit.before.split("\n") if line.strip()]
    after = [line.rstrip() for line in edit.after.split("\n") if line.strip()]
    changes = []
    for tag, start, end, first, last in SequenceMatcher(None, before, after, False).get_opcodes():
        if tag != "equal":
            removed = [line.strip() for line in before[start:end]]
            added = [line.strip() for line in after[first:last]]
            changes.append(_Change(removed, added))
    return changes


def _words(change: _Change) -> tuple[Counter[str], Counter[str]]:
    """Return the words and signs that a change removes, and those that it adds."""
    before = Counter(TOKEN.findall(" ".join(change.removed)))
    after = Counter(TOKEN.findall(" ".join(change.added)))
    return before - after, after - before


def _lines(text: str) -> list[str]:
    return [line.strip() for line in text.split("\n")]

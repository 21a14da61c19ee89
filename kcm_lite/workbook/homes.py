"""Find the function in which an edit belongs, after the book has split its definition.

For example, a reader adds a line below ``objects, since = await list_all(client, kind)`` in chapter
1's ``run_informer``. The last version calls ``refill`` and ``follow``. Only ``refill`` has taken
over lines of the first version, and its call of ``list_all`` is the most similar to that one. So
the new line belongs there. ``web/chapter/homes.mjs`` has the same rule for the site's notices.
"""

import re
from collections.abc import Iterable, Sequence
from functools import partial

from kcm_lite.workbook.merge import changes_to
from kcm_lite.workbook.modules import Statement, parse

type Words = frozenset[str]


def helpers_of(version: Statement) -> list[Statement]:
    """Return the other definitions of its cell that a definition uses."""
    return [each for each in parse(version.cell) if each.name in version.uses - {version.name}]


def homes_of(version: Statement, before: str, after: str) -> list[Statement]:
    """Return a later version, or those of its helpers, that have the lines around an edit.

    Args:
        version: The later version of a definition.
        before: The text of an earlier version.
        after: That text with the edit.
    """
    lines = before.split("\n")
    gone = set(_code(lines)).difference(_code_of(version))
    candidates = [version, *(h for h in helpers_of(version) if gone.intersection(_code_of(h)))]
    homes = []
    for start, end, _ in changes_to(lines, after):
        neighbors = _code(lines[start:end]) or _code(lines[:start])[-1:] + _code(lines[end:])[:1]
        homes.append(max(candidates, key=partial(_similarity, neighbors)))
    return list(dict.fromkeys(homes))


def _similarity(lines: Sequence[Words], definition: Statement) -> float:
    """Add up the share of words that each line has in common with its closest match."""
    others = _code_of(definition)
    shares = ([len(line & other) / len(line | other) for other in others] for line in lines)
    return sum(max(each, default=0) for each in shares)


def _code_of(definition: Statement) -> list[Words]:
    return _code(definition.text.split("\n"))


def _code(lines: Iterable[str]) -> list[Words]:
    """Return the words of each line that has any, without its comment."""
    words = (re.findall(r"\w+", line.partition("#")[0]) for line in lines)
    return [frozenset(each) for each in words if each]

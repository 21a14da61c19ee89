"""Look up object fields by path and compare them with expected values."""

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from kcm_lite.api.objects.paths import follow
from kcm_lite.sim.input.amounts import amount_of
from kcm_lite.sim.input.check import Problem, show

COMPARISONS = ("equals", "notEquals", "atLeast", "atMost", "contains", "matches")

STEP = re.compile(r"\.?([A-Za-z_][\w-]*)|\[(\d+)\]|\[([\w-]+)=([^\]]*)\]|\['([^']+)'\]")
type Step = str | int | tuple[str, str]
"""A path segment: a mapping key, a list index, or a (key, value) pair that selects a list item."""


def steps_of(text: str, path: str, problems: list[Problem]) -> list[Step]:
    """Split a path such as ``status.conditions[type=Ready].status`` into segments."""
    out: list[Step] = []
    at = 0
    while at < len(text):
        found = STEP.match(text, at)
        if found is None:
            want = "want a path such as spec.replicas"
            problems.append(Problem(path, f'got {show(text)}: cannot read "{text[at:]}"; {want}'))
            return out
        name, index, key, value, quoted = found.groups()
        out.append(name or quoted or ((key, value) if key else int(index)))
        at = found.end()
    return out


def walk(value: Any, steps: Iterable[Step]) -> Any:
    """Return the value at a path in a JSON document, or None if it is missing."""
    return follow(value, (_item_with(*s) if isinstance(s, tuple) else s for s in steps))


def _item_with(key: str, expected: str) -> Callable[[Any], bool]:
    return lambda item: isinstance(item, Mapping) and str(item.get(key)) == expected


def holds(word: str, wanted: Any, found: Any) -> bool:
    """Evaluate a comparison. A missing value counts as 0 when compared with a number.

    Args:
        word: One of `COMPARISONS`, or ``count``. The two bounds also compare quantities.
        wanted: The expected value, or a compiled pattern for ``matches``.
        found: The actual value, or None if it is missing.
    """
    if found is None and isinstance(wanted, int | float) and not isinstance(wanted, bool):
        found = 0
    match word:
        case "equals" | "count":
            return bool(found == wanted)
        case "notEquals":
            return bool(found != wanted)
        case "atLeast" | "atMost":
            amount = found if isinstance(found, int | float) else amount_of(found)
            bound = amount_of(wanted)
            if amount is None or bound is None:
                return False
            return amount >= bound if word == "atLeast" else amount <= bound
        case "contains" if isinstance(found, str):
            return isinstance(wanted, str) and wanted in found
        case "contains":
            return isinstance(found, list | Mapping) and wanted in list(found)
        case _:
            return isinstance(found, str) and bool(wanted.search(found))

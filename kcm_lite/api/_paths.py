"""Look up values by field path, in objects or in their wire format.

Field selectors use dotted paths, CRD printer columns use JSONPath, and scenarios have a notation of
their own. Each is parsed into steps, which `find` follows.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache, lru_cache
from typing import Any

import msgspec

from kcm_lite.api.meta import OpenObject, OpenStruct

Step = str | int | Callable[[Any], bool]
"""A field name, a list index, or a predicate that selects list items."""

OLDER = {"status.successful": "status.succeeded"}
"""Legacy path aliases. The Job field selector still uses the field's former name."""


@cache
def _attributes(struct: type[msgspec.Struct]) -> dict[str, str]:
    """Map a type's JSON field names to its Python attribute names."""
    return dict(zip(struct.__struct_encode_fields__, struct.__struct_fields__, strict=True))


def find(value: Any, steps: Sequence[Step]) -> list[Any]:
    """Return every value that the steps lead to. Null counts as missing."""
    remaining = iter(steps)
    for step in remaining:
        if isinstance(step, str):
            if isinstance(value, msgspec.Struct):
                if attribute := _attributes(type(value)).get(step):
                    value = getattr(value, attribute)
                    continue
                value = getattr(value, "extra", None)
            value = value.get(step) if isinstance(value, Mapping) else None
        elif not isinstance(value, list | tuple):
            return []
        elif isinstance(step, int):
            value = value[step] if -len(value) <= step < len(value) else None
        else:
            rest = tuple(remaining)
            return [found for item in filter(step, value) for found in find(item, rest)]
    return [] if value is None else [value]


# ---- dotted paths


@lru_cache(maxsize=1024)
def _split(path: str) -> Sequence[str]:
    return OLDER.get(path, path).split(".")


def value_at(value: Any, path: str) -> Any:
    """Return the value at a path such as ``spec.nodeName``, or None if it is missing."""
    found = find(value, _split(path))
    return found[0] if found else None


def has_field(empty: msgspec.Struct, path: str) -> bool:
    """Return whether a field path could be valid for a type, based on an empty instance."""
    found: Any = empty
    for name in _split(path):
        if not isinstance(found, msgspec.Struct):
            return found is None or isinstance(found, Mapping)
        attribute = _attributes(type(found)).get(name)
        if attribute is None:
            return isinstance(found, OpenStruct | OpenObject)
        found = getattr(found, attribute)
    return True


# ---- JSONPath (k8s.io/client-go util/jsonpath): only fields, indexes and equality filters

_STEP = re.compile(
    r"\.(?P<field>(?:\\.|[^.\[\]])+)|\[\?\(@\.(?P<key>[\w.]+)\s*==\s*(?P<value>[^)]*)\)\]"
    r"|\[(?P<index>-?\d{1,18}|\*)\]|\[['\"](?P<quoted>[^'\"]*)['\"]\]"
)


def jsonpath(value: Any, path: str) -> list[Any]:
    """Return the matches for a path such as ``.status.conditions[?(@.type=="Ready")].status``.

    A path with unsupported syntax matches nothing.
    """
    steps = _parse(path)
    return [] if steps is None else find(value, steps)


@lru_cache(maxsize=1024)
def _parse(path: str) -> Sequence[Step] | None:
    steps, position = [], 0
    while match := _STEP.match(path, position):
        steps.append(_step(match))
        position = match.end()
    return steps if position == len(path) else None


def _step(match: re.Match[str]) -> Step:
    if match["key"]:
        key, expected = match["key"].split("."), _literal(match["value"])
        return lambda item: expected in find(item, key)
    if match["index"] == "*":
        return lambda item: True
    if match["index"]:
        return int(match["index"])
    return re.sub(r"\\(.)", r"\1", match["field"] or match["quoted"])


def _literal(text: str) -> Any:
    text = text.strip()
    if text[:1] in "'\"":
        return text[1:-1]
    try:
        return json.loads(text)
    except ValueError:
        return text

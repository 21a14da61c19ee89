"""Look up values by field path, in objects or in their wire format.

Field selectors use dotted paths, CRD printer columns use JSONPath, and scenarios have a notation of
their own. Each is parsed into steps, which `follow` takes.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, lru_cache
from typing import Any

import msgspec

from kcm_lite.api.meta import OpenObject, OpenStruct

Step = str | int | Callable[[Any], bool]
"""A field name, a list index, or a predicate that selects list items."""

OLDER = {"status.successful": "status.succeeded"}
"""Legacy path aliases. The Job field selector still uses the field's former name."""


@cache
def _attributes(cls: type) -> dict[str, str]:
    """Map a struct's JSON field names to its Python attribute names. Other types have none."""
    if not issubclass(cls, msgspec.Struct):
        return {}
    return dict(zip(cls.__struct_encode_fields__, cls.__struct_fields__, strict=True))


def follow(value: Any, steps: Iterable[Step]) -> Any:
    """Return the value that the steps lead to, or None. A predicate selects its first match."""
    for step in steps:
        if isinstance(step, str):
            if attribute := _attributes(value.__class__).get(step):
                value = getattr(value, attribute)
            else:
                fields = getattr(value, "extra", value)
                value = fields.get(step) if isinstance(fields, Mapping) else None
        elif not isinstance(value, list | tuple):
            return None
        elif isinstance(step, int):
            value = value[step] if -len(value) <= step < len(value) else None
        else:
            value = next(filter(step, value), None)
    return value


# ---- dotted paths


@lru_cache(maxsize=1024)
def _split(path: str) -> Sequence[str]:
    return OLDER.get(path, path).split(".")


def value_at(value: Any, path: str) -> Any:
    """Return the value at a path such as ``spec.nodeName``, or None if it is missing."""
    return follow(value, _split(path))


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
    if steps is None:
        return []
    found = [value]
    for step in steps:
        if callable(step):  # in JSONPath, a filter selects every match
            found = [item for v in found if isinstance(v, list | tuple) for item in v if step(item)]
        else:
            found = [follow(v, (step,)) for v in found]
    return [v for v in found if v is not None]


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
        return lambda item: bool(follow(item, key) == expected)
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

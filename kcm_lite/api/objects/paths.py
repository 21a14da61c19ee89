"""Look up values by field path, in objects or in their wire format.

Field selectors use dotted paths, CRD printer columns use JSONPath, and scenarios have a notation of
their own. Each is parsed into steps, which `follow` takes.
"""

import json
import operator
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, lru_cache, partial
from typing import Any

import msgspec

from kcm_lite.api.meta import OpenObject, OpenStruct
from kcm_lite.api.objects.rawfields import is_raw

type Step = str | int | Callable[[Any], bool]
"""A field name, a list index, or a predicate that selects list items."""

OLDER = {"status.successful": "status.succeeded"}
"""Legacy path aliases. The Job field selector still uses the field's former name."""


@cache
def attribute_names(cls: type) -> dict[str, str]:
    """Map a struct's JSON field names to its Python attribute names. Other types have none."""
    if not issubclass(cls, msgspec.Struct):
        return {}
    names = zip(cls.__struct_encode_fields__, cls.__struct_fields__, strict=True)
    return {key: name for key, name in names if not is_raw(cls, name)}


def follow(value: Any, steps: Iterable[Step]) -> Any:
    """Return the value that the steps lead to, or None. A predicate selects its first match."""
    for step in steps:
        if isinstance(step, str):
            if attribute := attribute_names(value.__class__).get(step):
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
        attribute = attribute_names(type(found)).get(name)
        if attribute is None:
            return isinstance(found, OpenStruct | OpenObject)
        found = getattr(found, attribute)
    return True


# ---- JSONPath (k8s.io/client-go util/jsonpath), without unions and wildcard fields

_STEP = re.compile(
    r"\.(?P<field>(?:\\.|[^.\[\]])+)|(?P<descend>\.(?=\.\w))"
    r"|\[\?\(@\.(?P<key>[\w.]+)\s*(?:(?P<operator>[=!]=|[<>]=?)(?P<value>[^)]*))?\)\]"
    r"|\[(?P<index>-?\d{1,18})\]|\[(?P<slice>\*|(?:-?\d{1,18})?(?::(?:-?\d{1,18})?){1,2})\]"
    r"|\[['\"](?P<quoted>[^'\"]*)['\"]\]"
)
_OPERATORS: Mapping[str, Callable[[Any, Any], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
type _Selector = Callable[[Any], Iterable[Any]]


def jsonpath(value: Any, path: str) -> list[Any]:
    """Return the matches for a path such as ``.status.conditions[?(@.type=="Ready")].status``.

    A path with unsupported syntax matches nothing.
    """
    steps = _parse(path)
    if steps is None:
        return []
    found = [value]
    for step in steps:
        found = [match for v in found for match in step(v)]
    return [v for v in found if v is not None]


@lru_cache(maxsize=1024)
def _parse(path: str) -> Sequence[_Selector] | None:
    steps, position = [], 0
    while match := _STEP.match(path, position):
        steps.append(_step(match))
        position = match.end()
    return steps if position == len(path) else None


def _step(match: re.Match[str]) -> _Selector:
    if match["descend"]:
        return _descendants
    if match["key"]:
        expected = _literal(match["value"] or "")
        return partial(_filter, match["key"].split("."), match["operator"], expected)
    if match["slice"]:
        bounds = [int(n) if n else None for n in match["slice"].strip("*").split(":")]
        return lambda value: _slice(value, *bounds)
    name = re.sub(r"\\(.)", r"\1", match["field"] or match["quoted"] or "")
    step = int(match["index"]) if match["index"] else name
    return lambda value: [follow(value, (step,))]


def _items(value: Any) -> Sequence[Any]:
    return value if isinstance(value, list | tuple) else ()


def _descendants(value: Any) -> Iterator[Any]:
    yield value
    for child in value.values() if isinstance(value, Mapping) else _items(value):
        yield from _descendants(child)


def _filter(key: Sequence[str], comparison: str | None, expected: Any, value: Any) -> Iterator[Any]:
    """Yield the items whose field passes a comparison or, if there is none, exists."""
    for item in _items(value):
        if (found := follow(item, key)) is None:
            continue
        comparable = type(found) is type(expected) and isinstance(found, str | int | float)
        if comparison is None or (comparable and _OPERATORS[comparison](found, expected)):
            yield item


def _slice(
    value: Any, start: int | None, end: int | None = None, step: int | None = None
) -> Sequence[Any]:
    """Unlike in Python, a slice that is out of range selects nothing."""
    items = _items(value)
    in_range = all(abs(bound or 0) <= len(items) for bound in (start, end))
    return items[start:end:step] if in_range and (step is None or step > 0) else ()


def _literal(text: str) -> Any:
    text = text.strip()
    if text[:1] in "'\"":
        return text[1:-1]
    try:
        return json.loads(text)
    except ValueError:
        return text

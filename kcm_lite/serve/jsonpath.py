"""The subset of JSONPath that CRD printer columns use: fields, indexes and equality filters.

See: k8s.io/client-go ``util/jsonpath``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

_STEP = re.compile(
    r"\.(?P<field>(?:\\.|[^.\[\]])+)|\[\?\(@\.(?P<key>[\w.]+)\s*==\s*(?P<value>[^)]*)\)\]"
    r"|\[(?P<index>-?\d+|\*)\]|\[['\"](?P<quoted>[^'\"]*)['\"]\]"
)


def look(value: Any, path: str) -> Iterator[Any]:
    """Yield the matches for a path such as ``.status.conditions[?(@.type=="Ready")].status``."""
    match = _STEP.match(path)
    if match is None:
        if not path:
            yield value
        return
    for found in _step(value, match):
        yield from look(found, path[match.end() :])


def _step(value: Any, match: re.Match[str]) -> Iterator[Any]:
    name = match["field"] or match["quoted"]
    if name is not None:
        name = re.sub(r"\\(.)", r"\1", name)
        if isinstance(value, Mapping) and value.get(name) is not None:
            yield value[name]
    elif isinstance(value, list | tuple):
        if match["key"]:
            wanted = _literal(match["value"])
            for one in value:
                if wanted in look(one, f".{match['key']}"):
                    yield one
        elif match["index"] == "*":
            yield from value
        elif -len(value) <= (index := int(match["index"])) < len(value):
            yield value[index]


def _literal(text: str) -> Any:
    text = text.strip()
    if text[:1] in "'\"":
        return text[1:-1]
    try:
        return json.loads(text)
    except ValueError:
        return text

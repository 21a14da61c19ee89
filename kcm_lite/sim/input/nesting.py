"""Check that a program's dictionary is no deeper or larger than a YAML document can be."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES
from kcm_lite.api.codec.yamlreader import DEEPEST
from kcm_lite.sim.input.check import BadInput, Problem

_SCALARS = frozenset({str, int, float, bool, type(None)})


def check_nesting(value: object, path: str) -> None:
    """Raise `BadInput` unless recursive code can handle a value.

    This visits one level at a time. A part that a level has several times is visited once, so a
    cycle takes no longer than a deep value.
    """
    level: dict[int, Any] = {id(value): value}
    copies = Counter([id(value)])
    size = 0
    for _ in range(DEEPEST):
        below: dict[int, Any] = {}
        copies_below: Counter[int] = Counter()
        for key, parent in level.items():
            children = _children(parent)
            size += copies[key] * len(children)
            for child in children:
                if type(child) not in _SCALARS and isinstance(child, Mapping | list | tuple):
                    below[id(child)] = child
                    copies_below[id(child)] += copies[key]
        level, copies = below, copies_below
        if not level:
            break
    if level:
        text = (
            f"the value contains itself, or is nested more deeply than the limit of {DEEPEST} "
            "levels; remove the circular reference or the deepest levels"
        )
        raise BadInput([Problem(path, text)])
    if size > MAX_REQUEST_BYTES:  # each item takes at least a byte
        text = f"the value exceeds the limit of {MAX_REQUEST_BYTES >> 20} MB; split or shorten it"
        raise BadInput([Problem(path, text)])


def _children(value: object) -> list[Any]:
    if isinstance(value, Mapping):
        return list(value.values())
    return list(value) if isinstance(value, list | tuple) else []

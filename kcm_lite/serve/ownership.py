"""Who has set which field: sets of paths, as ``metadata.managedFields`` writes them.

A path is a tuple of steps: ``f:spec``, ``k:{"name":"app"}`` for an item of a list, ``v:"x"`` for
one of a set. Types say how a list is told apart; see `kcm_lite.api.structs`, and for custom
resources their schema. Upstream: ``sigs.k8s.io/structured-merge-diff``.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.structs import fields_of, is_atomic

Path = tuple[str, ...]
Type = str | Mapping[str, Any]
"""A type of the table, or the schema of a custom resource."""

ABSENT: Any = object()
ATOMIC = ("atomic",)
KEY_DEFAULTS = {"protocol": "TCP"}

NOT_OWNED = frozenset(
    {("f:apiVersion",), ("f:kind",)}
    | {
        ("f:metadata", f"f:{name}")
        for name in (
            *("name", "namespace", "uid", "resourceVersion", "generation", "managedFields"),
            *("creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"),
        )
    }
)
"""What nobody owns."""


class Part(NamedTuple):
    """A field or an item: its type, and what tells its items apart if it is a list."""

    type: Type
    keys: tuple[str, ...] = ()
    always: bool = False


def part_of(whole: Type, name: str) -> Part:
    """Return what a type says of a field."""
    if isinstance(whole, str):
        if whole[:2] == "{}":
            return Part(whole[2:])
        item = fields_of(whole).get(name) if "." in whole else None
        if item is None:
            return Part("any")
        atomic = item.is_struct and is_atomic(item.kind)
        return Part(item.kind, ATOMIC if atomic else item.keys, item.always)
    schema = (whole.get("properties") or {}).get(name) or whole.get("additionalProperties")
    if name == "metadata" and "properties" in whole:
        return Part("meta.v1.ObjectMeta", always=True)
    if not isinstance(schema, Mapping):
        return Part({})
    kind = schema.get("x-kubernetes-list-type") or schema.get("x-kubernetes-map-type")
    if kind == "map":
        return Part(schema, tuple(schema.get("x-kubernetes-list-map-keys") or ()))
    return Part(schema, (kind,) if kind in ("atomic", "set") else ())


def item_of(part: Part) -> Part:
    """Return what a type says of the items of a list."""
    if isinstance(part.type, str):
        return Part(part.type[2:])
    return Part(part.type.get("items") or {})


def steps(value: Any, part: Part) -> dict[str, tuple[Any, Part]] | None:
    """Return the parts of a value by their steps; None if it changes only as a whole."""
    if part.keys == ATOMIC:
        return None
    if isinstance(value, Mapping):
        return {f"f:{key}": (one, part_of(part.type, key)) for key, one in value.items()}
    if not isinstance(value, list | tuple) or not part.keys:
        return None
    inner = item_of(part)
    if part.keys == ("set",):
        return {f"v:{_dumped(one)}": (one, Part(inner.type, ATOMIC)) for one in value}
    if not all(isinstance(one, Mapping) for one in value):
        return None  # validation comes later, and rejects the list
    return {f"k:{_dumped(key_of(one, part.keys))}": (one, inner) for one in value}


def key_of(item: Any, keys: tuple[str, ...]) -> dict[str, Any]:
    """Return what tells an item from the others."""
    return {key: item.get(key, KEY_DEFAULTS.get(key)) for key in sorted(keys)}


def _dumped(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def applied(value: Any, part: Part, at: Path = ()) -> Iterator[Path]:
    """Yield the fields that a manifest says something of."""
    inner = steps(value, part)
    if at and (not inner or at[-1][0] in "kv"):
        yield at
    for step, (one, of) in (inner or {}).items():
        yield from applied(one, of, (*at, step))


def changed(old: Any, new: Any, part: Part, at: Path = ()) -> Iterator[Path]:
    """Yield the fields of ``new`` that ``old`` has not, or otherwise."""
    inner = steps(new, part)
    if inner is None:
        if old is ABSENT or old != new:
            yield at
        return
    before = steps(old, part) if old is not ABSENT else {}
    if at and (before is None or (old is ABSENT and not part.always)):
        yield at
    for step, (one, of) in inner.items():
        yield from changed((before or {}).get(step, (ABSENT,))[0], one, of, (*at, step))


def paths_in(value: Any, part: Part, at: Path = ()) -> Iterator[Path]:
    """Yield everything that an object has."""
    yield at
    for step, (one, of) in (steps(value, part) or {}).items():
        yield from paths_in(one, of, (*at, step))


# ---- as they are written


def to_fields(paths: frozenset[Path]) -> dict[str, Any]:
    """Return a set of paths as ``fieldsV1`` has it."""
    root: dict[str, Any] = {}
    for path in sorted(paths):
        node = root
        for step in path:
            node = node.setdefault(step, {})
        node["."] = {}
    return _without_dots(root)


def _without_dots(node: dict[str, Any]) -> dict[str, Any]:
    """Leave out the mark of what has nothing below it."""
    if set(node) == {"."}:
        return {}
    return {key: _without_dots(one) if key != "." else {} for key, one in node.items()}


def from_fields(fields: Mapping[str, Any], at: Path = ()) -> Iterator[Path]:
    """Yield the paths of ``fieldsV1``."""
    for step, inner in fields.items():
        if step == ".":
            yield at
        elif not inner or not isinstance(inner, Mapping):
            yield (*at, step)
        else:
            yield from from_fields(inner, (*at, step))


def shown(path: Path) -> str:
    """Return a path as messages show it: ``.spec.containers[name="app"].image``."""
    out = ""
    for step in path:
        kind, _, text = step.partition(":")
        if kind == "f":
            out += f".{text}"
        elif kind == "v":
            out += f"[={text}]"
        else:
            keys = json.loads(text)
            out += f"[{','.join(f'{key}={_dumped(value)}' for key, value in keys.items())}]"
    return out

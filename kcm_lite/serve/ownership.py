"""Field ownership, represented as sets of paths in the ``metadata.managedFields`` notation.

A path is a tuple of steps: ``f:spec`` for a field, ``k:{"name":"app"}`` for a list item, and
``v:"x"`` for a set member. The keys that identify list items come from `kcm_lite.api.structs`, or
from the schema of a custom resource. Upstream: ``sigs.k8s.io/structured-merge-diff``.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api._fields import fields_of, is_atomic

Path = tuple[str, ...]
Type = str | Mapping[str, Any]
"""The name of a built-in type, or the schema of a custom resource."""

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
"""Fields that no manager can own."""


class Part(NamedTuple):
    """The type of a field or list item. For a list, ``keys`` identify its items."""

    type: Type
    keys: tuple[str, ...] = ()
    always: bool = False


def part_of(whole: Type, name: str) -> Part:
    """Return the type information for a field."""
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
    """Return the type information for the items of a list."""
    if isinstance(part.type, str):
        return Part(part.type[2:])
    return Part(part.type.get("items") or {})


def steps(value: Any, part: Part) -> dict[str, tuple[Any, Part]] | None:
    """Return a value's children, keyed by path step, or None if the value is atomic."""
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
    """Return the key fields that identify a list item."""
    return {key: item.get(key, KEY_DEFAULTS.get(key)) for key in sorted(keys)}


def _dumped(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def applied(value: Any, part: Part, at: Path = ()) -> Iterator[Path]:
    """Yield the paths of the fields that a manifest specifies."""
    inner = steps(value, part)
    if at and (not inner or at[-1][0] in "kv"):
        yield at
    for step, (one, of) in (inner or {}).items():
        yield from applied(one, of, (*at, step))


def changed(old: Any, new: Any, part: Part, at: Path = ()) -> Iterator[Path]:
    """Yield the paths of the fields in ``new`` that are missing or different in ``old``."""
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
    """Yield every path in an object."""
    yield at
    for step, (one, of) in (steps(value, part) or {}).items():
        yield from paths_in(one, of, (*at, step))


# ---- serialization


def to_fields(paths: frozenset[Path]) -> dict[str, Any]:
    """Encode a set of paths in the ``fieldsV1`` format."""
    root: dict[str, Any] = {}
    for path in sorted(paths):
        node = root
        for step in path:
            node = node.setdefault(step, {})
        node["."] = {}
    return _without_dots(root)


def _without_dots(node: dict[str, Any]) -> dict[str, Any]:
    """Remove the ``.`` marker from leaf nodes."""
    if set(node) == {"."}:
        return {}
    return {key: _without_dots(one) if key != "." else {} for key, one in node.items()}


def from_fields(fields: Mapping[str, Any], at: Path = ()) -> Iterator[Path]:
    """Yield the field paths that are encoded in a ``fieldsV1`` value."""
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

"""Serialization metadata for built-in types: which empty fields are kept and how lists merge.

``tools/structs.py`` generates the table, ``structs.json``. Each row lists the fields of one type,
for example ``containers=2!:[]Container@name^name``. The number is the protobuf field number. ``!``
marks a field that is serialized even when empty, ``*`` marks a pointer (zero differs from unset),
and ``+`` marks an inlined struct.

The type follows a colon and defaults to string; ``[]`` is a list and ``{}`` is a map. ``@`` is
followed by the keys that identify list items, or by ``atomic`` or ``set``. ``^`` is followed by the
strategic merge key, plus ``~`` if the field uses the ``retainKeys`` strategy.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from typing import Any, NamedTuple

_WORD = re.compile(
    r"(?P<name>\w+)=(?P<number>\d+)(?P<mark>[!*+]?)(?::(?P<kind>[^@^\s]+))?"
    r"(?:@(?P<keys>[\w,]+))?(?:(?P<merges>\^)(?P<merge>\w*)(?P<retain>~?))?"
)

EMPTY: Mapping[str, Any] = {
    "string": "",
    "int32": 0,
    "int64": 0,
    "float": 0,
    "bool": False,
    "port": 0,
    "quantity": "0",
}


class Item(NamedTuple):
    """The serialization metadata for one field.

    Attributes:
        kind: The fully qualified type, such as ``[]core.v1.Container``.
        always: Whether the field is serialized even when empty.
        pointer: Whether a zero value is distinct from an unset field.
        inline: Whether the struct's fields are inlined into its parent.
        keys: The keys that identify list items, or ``atomic`` if the value is replaced as a whole.
        merge: The strategic merge key, or None if a patch replaces the list.
        retain: Whether a strategic merge patch lists the fields to keep in ``$retainKeys``.
    """

    name: str
    number: int
    kind: str
    always: bool = False
    pointer: bool = False
    inline: bool = False
    keys: tuple[str, ...] = ()
    merge: str | None = None
    retain: bool = False

    @property
    def is_struct(self) -> bool:
        """Whether the field's type is a struct."""
        return "." in self.kind and self.kind[0] not in "[{"


@cache
def _table() -> Mapping[str, str]:
    text = files(__package__).joinpath("structs.json").read_text("utf-8")
    table: Mapping[str, str] = json.loads(text)
    return table


def type_of(api_version: str, kind: str) -> str:
    """Return a kind's type name in the table, or an empty string if it is not listed."""
    group, _, version = api_version.rpartition("/")
    home = {"events.k8s.io": "events", "": "core"}.get(group, group.partition(".")[0])
    name = f"{home}.{version}.{kind}"
    return name if name in _table() else ""


@cache
def items_of(kind: str) -> tuple[Item, ...]:
    """Parse a type's row into fields, without expanding inlined structs."""
    home, out = kind.rpartition(".")[0], []
    for match in _WORD.finditer(_table().get(kind, "")):
        found, mark = match["kind"] or "string", match["mark"]
        inner = found.lstrip("[]{}")
        if inner[:1].isupper():
            found = f"{found[: len(found) - len(inner)]}{home}.{inner}"
        out.append(
            Item(
                match["name"],
                int(match["number"]),
                found,
                mark == "!",
                mark == "*",
                mark == "+",
                tuple(match["keys"].split(",")) if match["keys"] else (),
                match["merge"] if match["merges"] else None,
                bool(match["retain"]),
            )
        )
    return tuple(out)


@cache
def fields_of(kind: str) -> Mapping[str, Item]:
    """Return a type's fields by name, including the fields of inlined structs."""
    out: dict[str, Item] = {}
    for item in items_of(kind):
        if item.inline:
            out |= fields_of(item.kind)
        else:
            out[item.name] = item
    return out


def is_atomic(kind: str) -> bool:
    """Return whether a struct can only be replaced as a whole."""
    return _table().get(kind, "").startswith("atomic ")


def canonical(value: Any, kind: str) -> Any:
    """Serialize a value as Go would: follow the ``omitempty`` tags and drop unknown fields.

    Args:
        value: The value in wire format. It is not modified.
        kind: The type's name in the table. Scalars are returned unchanged.
    """
    if kind[:2] == "[]":
        return [canonical(item, kind[2:]) for item in value] if "." in kind else value
    if kind[:2] == "{}":
        return {k: canonical(v, kind[2:]) for k, v in value.items()} if "." in kind else value
    if "." not in kind or not isinstance(value, Mapping):
        return value
    out = {}
    for name, item, kept, nested in _written(kind):
        found = value.get(name)
        if found is None:
            if item.always:
                out[name] = empty(item)
        elif found or kept:
            out[name] = canonical(found, item.kind) if nested else found
    return out


@cache
def _written(kind: str) -> tuple[tuple[str, Item, bool, bool], ...]:
    """Return (name, metadata, kept when empty, has nested fields) for each field."""
    return tuple(
        (name, item, item.pointer or item.always or item.is_struct, "." in item.kind)
        for name, item in fields_of(kind).items()
    )


def empty(item: Item) -> Any:
    """Return the value that is serialized for an unset field."""
    return canonical({}, item.kind) if item.is_struct else EMPTY.get(item.kind)

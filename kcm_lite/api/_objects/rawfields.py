"""Fields that a class declares for its users, but stores in ``extra`` in wire format.

``Container(env=[...])`` and ``Container(extra={"env": [...]})`` are therefore equal, and the code
that reads or hashes raw fields needs no second case.
"""

from __future__ import annotations

from typing import Any, TypeVar

import msgspec
from msgspec.structs import FieldInfo, force_setattr

S = TypeVar("S", bound=msgspec.Struct)

RAW: Any = msgspec.UNSET
"""The default of such a field. Its class needs `raw_fields`, and `store` in ``__post_init__``."""

_SLOTS: dict[type, dict[str, Any]] = {}  # by class and JSON name


def raw_fields(cls: type[S]) -> type[S]:
    """Make the `RAW` fields of a class read from ``extra``. One that is not set reads as None."""
    slots = _SLOTS[cls] = {}
    names = zip(cls.__struct_fields__, cls.__struct_encode_fields__, strict=True)
    for (name, key), default in zip(names, cls.__struct_defaults__, strict=True):
        if default is RAW:
            slots[key] = getattr(cls, name)
            setattr(cls, name, _reader(key))
    return cls


def _reader(key: str) -> property:
    return property(lambda struct: struct.extra.get(key))


def store(struct: Any) -> None:
    """Move the `RAW` fields that were passed to the constructor or to ``replace`` to ``extra``."""
    slots = next(_SLOTS[cls] for cls in type(struct).__mro__ if cls in _SLOTS)
    for key, slot in slots.items():
        if (value := slot.__get__(struct)) is not RAW:
            slot.__set__(struct, RAW)
            extra = {**struct.extra, key: msgspec.json.decode(msgspec.json.encode(value))}
            if not value:
                del extra[key]
            force_setattr(struct, "extra", extra)


def is_raw(cls: type, name: str) -> bool:
    """Return whether a class stores one of its declared fields in ``extra``."""
    return isinstance(getattr(cls, name), property)


def typed_fields(cls: type[msgspec.Struct]) -> list[FieldInfo]:
    """Return the fields of a class, without the `RAW` ones."""
    return [field for field in msgspec.structs.fields(cls) if not is_raw(cls, field.name)]

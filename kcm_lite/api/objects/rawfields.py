"""Fields that a class declares for its users, but stores in ``extra`` in wire format.

``Container(env=[...])`` and ``Container(extra={"env": [...]})`` are therefore equal, and the code
that reads or hashes raw fields needs no second case.
"""

from functools import cache, partial
from typing import Any

import msgspec
from msgspec.structs import FieldInfo, force_setattr

RAW: Any = msgspec.UNSET
"""The default of such a field. Its class needs `raw_fields`, and `store` in ``__post_init__``."""

_SLOTS: dict[type, dict[str, Any]] = {}  # by class and attribute


def raw_fields[S: msgspec.Struct](cls: type[S]) -> type[S]:
    """Make the `RAW` fields of a class read from ``extra``. One that is not set reads as None."""
    _SLOTS[cls] = {name: getattr(cls, name) for name in _raw_keys(cls)}
    for name, key in _raw_keys(cls).items():
        doc = f"The manifest's ``{key}``, or None if it is not set."
        setattr(cls, name, property(partial(_read, _SLOTS[cls][name], key), doc=doc))
    return cls


@cache
def _raw_keys(cls: type[msgspec.Struct]) -> dict[str, str]:
    """Return the JSON names of the `RAW` fields, except those that a subclass has redeclared."""
    names = [*zip(cls.__struct_fields__, cls.__struct_encode_fields__, strict=True)]
    defaults = cls.__struct_defaults__
    optional = zip(names[len(names) - len(defaults) :], defaults, strict=True)
    return dict(pair for pair, default in optional if default is RAW)


def _read(slot: Any, key: str, struct: Any) -> Any:
    return struct.extra.get(key) if (value := slot.__get__(struct)) is RAW else value


@cache
def _slots_of(cls: type[msgspec.Struct]) -> dict[str, Any]:
    slots = next(_SLOTS[base] for base in cls.__mro__ if base in _SLOTS)
    return {key: slots[name] for name, key in _raw_keys(cls).items() if name in slots}


def store(struct: Any) -> None:
    """Move the `RAW` fields that were passed to the constructor or to ``replace`` to ``extra``."""
    cls: type = type(struct)
    for key, slot in _slots_of(cls).items():
        if (value := slot.__get__(struct)) is not RAW:
            slot.__set__(struct, RAW)
            extra = {**struct.extra, key: msgspec.json.decode(msgspec.json.encode(value))}
            if not value:
                del extra[key]
            force_setattr(struct, "extra", extra)


def is_raw(cls: type[msgspec.Struct], name: str) -> bool:
    """Return whether a class stores one of its declared fields in ``extra``."""
    return isinstance(getattr(cls, name), property) and name in _raw_keys(cls)


def typed_fields(cls: type[msgspec.Struct]) -> list[FieldInfo]:
    """Return the fields of a class, without the `RAW` ones."""
    return [field for field in msgspec.structs.fields(cls) if not is_raw(cls, field.name)]

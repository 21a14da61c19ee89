"""Encode stored objects quickly, by remembering the wire format of each immutable part.

A sandbox encodes each version of a pod several times: for the response, for each watch, and for
each call of ``history``. The next version shares most of its parts::

    version 7   metadata A   spec S   status X    encodes all three
    version 7   again                             encodes nothing
    version 8   metadata B   spec S   status X    encodes B, but not its labels or its owners

Callers get a deep copy of the remembered parts, so they are free to change it.
"""

from functools import cache
from typing import Any, NamedTuple

import msgspec

from kcm_lite.api.codec.fieldtable import Field, canonical, empty, serialized_fields
from kcm_lite.api.codec.serial import OPEN, encode_plan, format_micro_time, to_wire
from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.memo import MOST_KNOWN, identity


class _Step(NamedTuple):
    """How to write one field of a struct.

    Attributes:
        attribute: The struct's attribute, or an empty string if the field can only be in ``extra``.
        default: The value that counts as unset.
        keeps_zero: Whether to write a value such as 0 or an empty list.
        is_always: Whether to write the field even if it is unset.
    """

    name: str
    attribute: str
    default: Any
    keeps_zero: bool
    is_always: bool
    is_micro_time: bool
    field: Field


@cache
def _steps(cls: type[msgspec.Struct], type_name: str, has_extra: bool) -> tuple[_Step, ...]:
    """Combine the rules of `encode` and `canonical` for a type, so that one pass does both."""
    declared = {
        name: (attribute, None if is_kept else default, is_micro_time)
        for attribute, name, default, is_kept, is_micro_time in encode_plan(cls)
    }
    steps = []
    for name, field, keeps_zero, _ in serialized_fields(type_name):
        attribute, default, is_micro_time = declared.get(name, ("", None, False))
        is_always = field.always and field.releases.since <= CURRENT_RELEASE
        if attribute or is_always or has_extra:
            step = _Step(name, attribute, default, keeps_zero, is_always, is_micro_time, field)
            steps.append(step)
    return tuple(steps)


class WireCache:
    """A faster `wire_form`, for objects that never change and have no ``unknown_fields``."""

    def __init__(self) -> None:
        # Each entry keeps its object alive, so that no other object can get the same ID.
        self._documents: dict[int, tuple[Object, dict[str, Any]]] = {}
        self._parts: dict[int, tuple[object, str, Any]] = {}

    def wire_form(self, obj: Object) -> dict[str, Any]:
        """Return an object in wire format. The result shares no map or list with any other."""
        found = self._documents.get(identity(obj))
        if found is None:
            if len(self._documents) + len(self._parts) >= MOST_KNOWN:
                self._documents.clear()
                self._parts.clear()
            found = self._documents[identity(obj)] = obj, wire_form(obj, self._struct)
        # For JSON data, this is a deep copy, and is many times as fast as `copy.deepcopy`.
        document: dict[str, Any] = msgspec.to_builtins(found[1])
        return document

    def _struct(self, struct: msgspec.Struct, type_name: str) -> dict[str, Any]:
        extra = struct.extra if isinstance(struct, OPEN) else {}
        out = {}
        steps = _steps(type(struct), type_name, bool(extra))
        for name, attribute, default, keeps_zero, is_always, is_micro_time, field in steps:
            if name in extra:
                value = extra[name]
            elif not attribute or (value := getattr(struct, attribute)) == default:
                value = None
            if value is None:
                if is_always:
                    out[name] = empty(field)
                continue
            if type(value) not in (str, int, bool):
                value = format_micro_time(value) if is_micro_time else self._part(value, field.kind)
            if value or keeps_zero:
                out[name] = value
        return out

    def _part(self, value: object, type_name: str) -> Any:
        found = self._parts.get(identity(value))
        if found is not None and found[1] == type_name:
            return found[2]
        encoded: Any
        has_structs = "." in type_name
        if has_structs and isinstance(value, msgspec.Struct):
            encoded = self._struct(value, type_name)
        elif has_structs and type(value) is tuple:
            encoded = [self._part(item, type_name.removeprefix("[]")) for item in value]
        else:
            encoded = canonical(to_wire(value), type_name)
        self._parts[identity(value)] = value, type_name, encoded
        return encoded

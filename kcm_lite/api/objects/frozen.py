"""Read-only maps and lists for shared API objects.

The store, informer caches and event handlers all share the same object. Its structs are immutable,
but modifying an ordinary dict inside one would corrupt the API server's data. `frozen` therefore
replaces maps and lists with versions that raise an error when modified. They compare, print, encode
and unpack like ordinary dicts and lists, and their copies are mutable.
"""

import itertools
import operator
import typing
from collections.abc import Callable, Mapping
from datetime import datetime
from types import UnionType
from typing import Any, NoReturn, Union

import msgspec
from msgspec.structs import force_setattr, replace

from kcm_lite.api.objects.memo import CACHES, MOST_KNOWN, identity
from kcm_lite.api.objects.rawfields import typed_fields
from kcm_lite.api.services import Endpoints, EndpointSubset

type Freeze = Callable[[Any, "FrozenDict", Any], Any]
type Plan = tuple[Callable[[Any], tuple[Any, ...]], tuple[tuple[str, Freeze, "FrozenDict"], ...]]

_NOTHING = itertools.repeat(None)


class _BuiltIn(type):
    """Makes a class look like its built-in base to code that reads ``__mro__``, such as PyYAML."""

    @property  # type: ignore[misc]  # only the stubs declare it final
    def __mro__(cls) -> tuple[type, ...]:
        return cls.__base__.__mro__ if cls.__base__ else ()


class FrozenDict(dict[str, Any], metaclass=_BuiltIn):
    """A read-only dict.

    Attributes:
        field: The field that the dict belongs to, such as ``ObjectMeta.labels``.
    """

    __slots__ = ("field",)
    __hash__ = dict.__len__  # type: ignore[assignment] # equal ones have equal lengths
    field: str

    def __reduce__(self) -> tuple[type, tuple[Any, ...]]:
        return dict, (dict(self),)  # so that a copy can be changed


class FrozenList(list[Any], metaclass=_BuiltIn):
    """A read-only list. ``field`` has the same meaning as in `FrozenDict`."""

    __slots__ = ("field",)
    __hash__ = list.__len__  # type: ignore[assignment]
    field: str

    def __reduce__(self) -> tuple[type, tuple[Any, ...]]:
        return list, (list(self),)


def _reject_change(self: FrozenDict | FrozenList, *args: Any, **more: Any) -> NoReturn:
    owner, _, field = self.field.partition(".")
    copy = f"{{**old.{field}, ...}}" if isinstance(self, dict) else "..."
    raise TypeError(
        f"{self.field} cannot be changed in place: the API server and all caches share it."
        f" Make a new {owner} with a changed copy: replace(old, {field}={copy}),"
        " with replace from kcm_lite.api.meta"
    )


_CHANGES = {
    FrozenDict: "__setitem__ __delitem__ __ior__ clear pop popitem setdefault update",
    FrozenList: "__setitem__ __delitem__ __iadd__ __imul__ append clear extend insert pop remove"
    " reverse sort",
}
for _class, _names in _CHANGES.items():
    for _name in _names.split():
        setattr(_class, _name, _reject_change)


def frozen[S: msgspec.Struct](struct: S, before: S | None = None) -> S:
    """Return a struct whose maps and lists are read-only at every depth.

    Parts that are already frozen are reused, so an object from the store is returned unchanged.

    Args:
        before: A frozen struct of the same type. Parts shared with it are skipped.
    """
    if type(struct) is not Endpoints:  # hashing one would visit up to 1,000 addresses
        try:
            hash(struct)  # succeeds only if there is no mutable dict or list at any depth
        except TypeError:
            pass
        else:
            return struct
    changes: dict[str, Any] = {}
    values_of, steps = freeze_plans.get(type(struct)) or _plan(type(struct))
    known = _NOTHING if before is None else values_of(before)
    for value, old, (name, freeze, empty) in zip(values_of(struct), known, steps, strict=False):
        if value is old or value is None:
            continue
        if not value and type(value) in (dict, list):
            changes[name] = empty if type(value) is dict else ()
        elif (new := freeze(value, empty, old)) is not value:
            changes[name] = new
    return replace(struct, **changes) if changes else struct


def _part[S: msgspec.Struct](struct: S, empty: FrozenDict, old: Any) -> S:
    """Freeze a nested struct."""
    return frozen(struct, old if type(old) is type(struct) else None)


def _shared_part[S: msgspec.Struct](struct: S, empty: FrozenDict, old: Any) -> S:
    """Freeze a widely shared struct, reusing the cached result unless its maps have changed."""
    found = _known.get(identity(struct))
    if found is None or (found[0] is not found[1] and found[0] != found[1]):
        if len(_known) >= MOST_KNOWN:
            _known.clear()
        new = _part(struct, empty, old)
        found = _known[identity(struct)] = struct, new
    return found[1]  # type: ignore[return-value]


def _subsets(value: Any, empty: FrozenDict, old: Any) -> Any:
    """Freeze the subsets of an Endpoints object. Its addresses and ports contain only scalars."""
    if type(value) is tuple and all(
        type(s.addresses) is type(s.not_ready_addresses) is type(s.ports) is tuple for s in value
    ):
        return value
    return _value(value, empty)


def _value(value: Any, empty: FrozenDict, old: Any = None) -> Any:
    """Freeze a value of any type."""
    kind = type(value)
    if kind is str or kind is FrozenDict or kind is FrozenList:
        return value
    if kind is tuple:
        try:
            hash(value)  # as in `frozen`
        except TypeError:
            pass
        else:
            return value
        items = [_value(item, empty) for item in value]
        return value if all(map(operator.is_, items, value)) else tuple(items)
    if kind is not dict and isinstance(value, msgspec.Struct):
        return _part(value, empty, old)
    new: FrozenDict | FrozenList
    if kind is dict or isinstance(value, Mapping):
        new = FrozenDict(value)
        if {*map(type, value.values())} != {str}:
            new = FrozenDict({key: _value(item, empty) for key, item in value.items()})
    elif isinstance(value, list):
        new = FrozenList([_value(item, empty) for item in value])
    else:
        return value
    new.field = empty.field
    return new


_known: dict[int, tuple[msgspec.Struct, msgspec.Struct]] = {}
CACHES.append(_known)
freeze_plans: dict[type, Plan] = {}


def _plan(cls: type[msgspec.Struct]) -> Plan:
    """List the fields that can contain maps or lists, as (name, freeze function, empty map)."""
    plan = []
    for field in typed_fields(cls):
        if isinstance(field.default, msgspec.Struct):  # shared by all objects that omit the field
            sealed = frozen(field.default)
            for name in sealed.__struct_fields__:
                force_setattr(field.default, name, getattr(sealed, name))
        if _is_scalar(field.type):
            continue
        empty = FrozenDict()
        empty.field = f"{cls.__name__}.{field.name}"
        freeze: Freeze = _value
        if isinstance(field.type, type) and issubclass(field.type, msgspec.Struct):
            freeze = _shared_part if getattr(field.type, "SHARED", False) else _part
        elif field.type == tuple[EndpointSubset, ...]:
            freeze = _subsets
        plan.append((field.name, freeze, empty))
    names = [name for name, _, _ in plan]
    if len(names) > 1:
        freeze_plans[cls] = operator.attrgetter(*names), tuple(plan)
    else:
        freeze_plans[cls] = (
            lambda struct: tuple(getattr(struct, name) for name in names),
            tuple(plan),
        )
    return freeze_plans[cls]


def _is_scalar(annotation: Any) -> bool:
    """Return whether values of this type can never contain a map or list."""
    if typing.get_origin(annotation) is typing.Annotated:
        annotation = typing.get_args(annotation)[0]
    if typing.get_origin(annotation) in (Union, UnionType):
        return all(map(_is_scalar, typing.get_args(annotation)))
    if isinstance(annotation, type) and issubclass(annotation, msgspec.Struct):
        return not (freeze_plans.get(annotation) or _plan(annotation))[1]
    return annotation in (str, int, bool, float, datetime, type(None))

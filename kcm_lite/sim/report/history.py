"""Read a run's writes and notes from its trace, and find the controllers of objects."""

from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any, cast

from kcm_lite.api.meta import Object, controller_of
from kcm_lite.trace import ApiWrite, GroupKey, Note, Trace


def accepted_writes(trace: Trace, **equal: Any) -> Iterator[tuple[ApiWrite, Object]]:
    """Yield each accepted write with its object, which is the last state if it was deleted."""
    for write in trace.of(ApiWrite, **equal):
        obj = write.new if write.new is not None else write.old
        if write.code < 300 and obj is not None:
            yield write, obj


def _has_data_of(kind: type, note: Note) -> bool:
    return isinstance(note.data, kind)


@cache
def _key_for(kind: type) -> GroupKey:
    return partial(_has_data_of, kind)  # a lambda would keep users from pickling the trace


def noted[T](trace: Trace, kind: type[T]) -> list[T]:
    """Return the distinct values of a type that the notes carry as their data."""
    notes = trace._grouped(Note, _key_for(cast(type, kind))).get(True, ())
    values = (note.data for note in notes)
    return list({id(value): value for value in values}.values())


def owner_uid(obj: Object) -> str:
    """Return the UID of an object's controller, or an empty string."""
    ref = controller_of(obj)
    return ref.uid if ref else ""


def is_owned_by(obj: Object, kind: type[Object]) -> bool:
    """Return whether an object's controller is of a kind."""
    return (ref := controller_of(obj)) is not None and ref.kind == kind.KIND


def grouped[T, K](items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Group items by a key, keeping their order."""
    groups: dict[K, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups

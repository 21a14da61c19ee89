"""The user's fakes of outside services: their state, and the calls that change it."""

import inspect
from asyncio import CancelledError
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Set
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from copy import deepcopy
from functools import cache
from threading import Lock, RLock
from typing import Any

import msgspec

from kcm_lite.api.meta import Object, ObjectMeta, OpenObject
from kcm_lite.testing.faultsearch.fields import compared_fields, object_name, without_times
from kcm_lite.testing.faultsearch.timers import PROCESS
from kcm_lite.testing.faultsearch.wire import OperatorWire

_LOCKS = (type(Lock()), type(RLock()))
_REMEDY = "keep the state in dictionaries, lists, sets and dataclasses"

_in_call = ContextVar("in_call", default=False)


def attach(fakes: Mapping[str, object], wire: OperatorWire, cleanup: ExitStack) -> list[Fake]:
    """Give the fakes a copy of their state for one run. What they share stays shared."""
    copies: dict[int, Any] = {id(fake): fake for fake in fakes.values()}
    for name, fake in fakes.items():
        attributes = getattr(fake, "__dict__", {})
        containers = inspect.getmembers(type(fake), lambda v: isinstance(v, dict | list | set))
        state = _public(dict(containers)) | dict(attributes)
        if isinstance(fake, type) or not hasattr(fake, "__dict__") or not _public(state):
            raise ValueError(
                f"outside[{name!r}]: got {type(fake).__name__}, want an instance that keeps its"
                " state in public attributes, such as self.records"
            )
        cleanup.callback(attributes.update, dict(attributes))
        cleanup.callback(attributes.clear)
        for key, value in state.items():
            try:
                attributes[key] = value if isinstance(value, _LOCKS) else deepcopy(value, copies)
            except TypeError as error:
                raise ValueError(
                    f"outside[{name!r}]: each run needs a copy of {key} ({error}); {_REMEDY}"
                ) from None
    return [Fake(name, fake, wire) for name, fake in fakes.items()]


class Fake:
    """Counts the operator's changes to a fake as writes.

    Attributes:
        was_called: Whether the operator has called a method.
    """

    def __init__(self, name: str, fake: object, wire: OperatorWire) -> None:
        self.name, self.was_called = name, False
        self._fake, self._wire = fake, wire
        self._known, self._open_calls = self._state(), 0
        wire.before_request.append(self._record_other_changes)
        for key, _ in inspect.getmembers(type(fake), inspect.isfunction):
            if not key.startswith("_"):
                vars(fake)[key] = self._intercepted(key, getattr(fake, key))

    @property
    def compared(self) -> list[str]:
        """The attributes that hold the state."""
        return [f"{self.name}.{attribute}" for attribute in self._known]

    def accept_changes(self) -> bool:
        """Do not attribute the changes so far to the operator. Return whether there were any."""
        before, self._known = self._known, self._state()
        return before != self._known

    def _intercepted(self, name: str, method: Callable[..., Any]) -> Callable[..., Any]:
        def call(*args: Any, **options: Any) -> Any:
            with self._calling(name):
                return method(*args, **options)

        async def call_async(*args: Any, **options: Any) -> Any:
            with self._calling(name):
                return await method(*args, **options)

        return call_async if inspect.iscoroutinefunction(method) else call

    @contextmanager
    def _calling(self, method: str) -> Iterator[None]:
        process, wire = PROCESS.get(), self._wire
        if process is None or _in_call.get():  # the caller is a step, or a fake
            self.was_called |= process is not None
            yield
            return
        self._record_other_changes()
        if process != wire.process:  # a killed process cannot clean up in a finally block
            raise CancelledError
        number = wire.begin_call(f"{self.name}.{method}")
        self.was_called, token = True, _in_call.set(True)
        self._open_calls += 1
        try:
            yield
        finally:
            self._open_calls -= 1
            _in_call.reset(token)
            if process == wire.process:
                writes = len(wire.written)
                self._record(f"call {self.name}.{method}")
                if len(wire.written) > writes:
                    wire.failure_points.add(number)
            if process != wire.process:
                raise CancelledError

    def _record_other_changes(self) -> None:
        """Count what changed outside of a call, such as at the end of a transaction."""
        if self._wire.process and not self._open_calls:
            self._record(f"change {self.name}")

    def _record(self, description: str) -> None:
        before, after = self._known, self._state()
        if before == after:
            return
        self._known = after
        ignored, now = self._wire.ignored, self._wire.clock.now().timestamp()
        old, new = (
            [
                (object_name(obj), path, without_times(value, now))
                for obj in self._objects(state)
                if object_name(obj) not in ignored
                for path, value in compared_fields(obj)
                if path not in ignored
            ]
            for state in (before, after)
        )
        self._wire.record(self.name, description, is_heartbeat=old == new)

    def objects(self) -> list[Object]:
        """Return an object for each entry of each attribute, so that its key can be generated."""
        return list(self._objects(self._state()))

    def inner_keys(self) -> list[Object]:
        """Return an empty object for each key within an entry, which can be generated too."""
        return [
            _kind(f"{obj.KIND} key")(metadata=ObjectMeta(name=key))
            for obj in self._objects(self._state())
            for key in _keys(obj.extra["value"])
        ]

    def _state(self) -> dict[str, Any]:
        return {k: _plain(v, f"{self.name}.{k}") for k, v in _public(vars(self._fake)).items()}

    def _objects(self, state: Mapping[str, Any]) -> Iterator[OpenObject]:
        for attribute, content in state.items():
            kind = _kind(f"{self.name}.{attribute}")
            if isinstance(content, dict):
                entries = list(content.items())
            else:
                entries = [("", v) for v in (content if isinstance(content, list) else [content])]
            for key, value in entries:
                yield kind(metadata=ObjectMeta(name=key), extra={"value": value})


@cache
def _kind(name: str) -> type[OpenObject]:
    return type(name, (OpenObject,), {})


def _keys(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        yield from value
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from _keys(item)


def _public(attributes: Mapping[str, Any]) -> dict[str, Any]:
    return {
        key: value
        for key, value in attributes.items()
        if not (key.startswith("_") or callable(value) or isinstance(value, _LOCKS))
    }


def _plain(value: Any, place: str) -> Any:
    """Copy a value as JSON."""
    if isinstance(value, Mapping):
        return {str(key): _plain(item, place) for key, item in value.items()}
    if isinstance(value, Set):
        return dict.fromkeys(sorted(map(str, value)), True)
    if isinstance(value, list | tuple | deque):
        return [_plain(item, place) for item in value]
    try:
        return msgspec.to_builtins(value, order="deterministic")
    except TypeError:
        raise ValueError(
            f"outside: cannot compare the {type(value).__name__} in {place}; {_REMEDY}, or start"
            " the attribute's name with an underscore"
        ) from None

"""Change loaded functions, classes and namespaces in a way that can be undone.

Functions and classes keep their identity where possible, so registered handlers, subclasses and
existing instances all use the new code.
"""

import inspect
from collections.abc import Callable, Iterable, Iterator
from types import FunctionType
from typing import Any

MISSING: Any = object()
_FUNCTION_KIND = inspect.CO_COROUTINE | inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR


def store(mapping: dict[str, Any], key: str, value: object) -> None:
    """Set a key, or remove it if the value is `MISSING`."""
    if value is MISSING:
        mapping.pop(key, None)
    else:
        mapping[key] = value


class Journal:
    """Makes changes, and records how to undo them."""

    def __init__(self) -> None:
        self.undo_steps: list[Callable[[], object]] = []

    def roll_back(self, length: int = 0) -> None:
        """Undo everything that happened since `undo_steps` had this length."""
        while len(self.undo_steps) > length:
            self.undo_steps.pop()()

    def set_item(self, mapping: dict[str, Any], key: str, value: object) -> None:
        old = mapping.get(key, MISSING)
        self.undo_steps.append(lambda: store(mapping, key, old))
        store(mapping, key, value)

    def set_attribute(self, target: object, name: str, value: object) -> None:
        def assign(value: object) -> None:
            if value is MISSING:
                delattr(target, name)
            else:
                setattr(target, name, value)

        old = vars(target).get(name, MISSING) if isinstance(target, type) else getattr(target, name)
        assign(value)
        self.undo_steps.append(lambda: assign(old))

    def save_contents(self, container: object) -> None:
        """Record the contents of a dict, list or set that is about to be modified."""
        if isinstance(container, dict | list | set):
            saved: Any = container.copy()
            refill = container.extend if isinstance(container, list) else container.update
            self.undo_steps += [lambda: refill(saved), container.clear]

    def patch_function(self, old: object, new: object) -> bool:
        """Give ``old`` the code of ``new``, and return whether that was possible."""
        if not (
            isinstance(old, FunctionType)
            and isinstance(new, FunctionType)
            and old.__globals__ is new.__globals__
            and old.__code__.co_qualname == new.__code__.co_qualname
            and old.__code__.co_freevars == new.__code__.co_freevars
            and set(old.__code__.co_freevars) <= {"__class__"}  # a closure cannot be replaced
            and not (old.__code__.co_flags ^ new.__code__.co_flags) & _FUNCTION_KIND
        ):
            return False
        for name in ("__code__", "__defaults__", "__kwdefaults__", "__doc__"):
            self.set_attribute(old, name, getattr(new, name))
        return True

    def patch_class(self, old: type, new: type, methods: Iterable[str]) -> None:
        """Give ``old`` the methods of ``new``, and remove those that ``new`` does not have."""
        for name in dict.fromkeys(methods):
            member = vars(new).get(name, MISSING)
            if self.patch_function(vars(old).get(name), member):
                continue
            for function in _functions_in(member):
                variables = function.__code__.co_freevars
                if function.__closure__ and "__class__" in variables:  # super() reads it
                    function.__closure__[variables.index("__class__")].cell_contents = old
            self.set_attribute(old, name, member)


def _functions_in(member: object) -> Iterator[FunctionType]:
    """Yield the functions behind a method, a property or a decorator."""
    if isinstance(member, FunctionType):
        yield member
    for attribute in ("__wrapped__", "fget", "fset", "fdel", "func"):
        if (inner := getattr(member, attribute, None)) is not None:
            yield from _functions_in(inner)

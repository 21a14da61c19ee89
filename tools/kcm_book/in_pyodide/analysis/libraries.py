"""Inspect the libraries that Python has already loaded, since the browser has no source for them.

An import in the editor is not carried out, because importing a module runs it.
"""

import inspect
import sys
from dataclasses import dataclass
from types import ModuleType
from typing import Any

READERS_CODE = ("__main__", "my_manager")


@dataclass(frozen=True)
class Loaded:
    """An object of a library, and its name there."""

    name: str
    value: Any


def module(path: str) -> Loaded | None:
    """Return a library's module, if it is loaded."""
    if path in sys.modules and path.partition(".")[0] not in READERS_CODE:
        return Loaded(path, sys.modules[path])
    return None


def member(owner: Loaded, name: str) -> Loaded | None:
    """Return an attribute, without evaluating a property."""
    value = owner.value
    # Our packages import their public names on first use.
    is_ours = isinstance(value, ModuleType) and value.__name__.startswith("kcm_lite")
    try:
        if is_ours and name in dir(value):
            return Loaded(name, getattr(value, name))
        return Loaded(name, inspect.getattr_static(value, name))
    except AttributeError, ImportError, OSError:  # the browser lacks it, or cannot download it
        return None


def signature(loaded: Loaded) -> str:
    """Return a name, with its parameters if it has any that Python knows."""
    try:
        found = inspect.signature(loaded.value)
    except TypeError, ValueError, NameError:
        return loaded.name
    parameters = [
        parameter.replace(annotation=parameter.empty)
        for parameter in found.parameters.values()
        if parameter.name != "self"
    ]
    prefix = "async " if inspect.iscoroutinefunction(loaded.value) else ""
    return f"{prefix}{loaded.name}{inspect.Signature(parameters)}"


def docstring(loaded: Loaded) -> str:
    """Return an object's own docstring. That of a constant would describe its type."""
    has_own = callable(loaded.value) or isinstance(loaded.value, ModuleType | property)
    return (inspect.getdoc(loaded.value) or "") if has_own else ""

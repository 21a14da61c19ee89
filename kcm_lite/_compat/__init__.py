"""Keep the import paths and names of earlier releases working.

The files in ``moved/`` say where each one is now. Paths are relative to ``kcm_lite``::

    old.module -> new.module                    the module moved, or was merged into another
    old.module -> new.module: name old=new      these names moved, and one was renamed

The other modules here implement released names that the package no longer uses. Only
``kcm_lite/__init__.py`` imports this package, so the rest of the code knows nothing of old names.
"""

from __future__ import annotations

import os
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType


class Moved:
    """The current locations of the names that one released module had.

    Attributes:
        names: The current module and name, by old name.
        modules: The modules to search for any other name.
        is_package: Whether old import paths exist below this one.
        replaced: The values that assignments to each old name have replaced, oldest first.
    """

    def __init__(self) -> None:
        self.names: dict[str, tuple[str, str]] = {}
        self.modules: list[str] = []
        self.is_package = False
        self.replaced: dict[str, list[object]] = {}

    def locate(self, name: str) -> tuple[ModuleType, str] | None:
        """Return the current module and name, or None if the name did not move from here."""
        found = self.names.get(name)
        if found is None and not name.startswith("__"):
            homes = (new for new in self.modules if hasattr(import_module(new), name))
            found = next(((new, name) for new in homes), None)
        return found and (import_module(found[0]), found[1])


def _read_tables() -> dict[str, Moved]:
    # pathlib and importlib.resources would add to the import time of every program.
    directory = os.path.join(os.path.dirname(__file__), "moved")
    table: dict[str, Moved] = {}
    for file in sorted(os.listdir(directory)):
        if not file.endswith(".txt") or file.startswith("."):
            continue
        with open(os.path.join(directory, file), encoding="utf-8") as lines:
            rows = [line.split() for line in lines if line.strip() and line[0] != "#"]
        for old, _arrow, new, *names in rows:
            old, new = f"kcm_lite.{old}", f"kcm_lite.{new.removesuffix(':')}"
            moved = table.setdefault(old, Moved())
            if not names:
                moved.modules.append(new)
            for name in names:
                before, _, after = name.partition("=")
                moved.names[before] = new, after or before
            table.setdefault(old.rpartition(".")[0], Moved()).is_package = True
    return table


MOVED = _read_tables()


class _Module(ModuleType):
    """A package, or a module that names have moved out of.

    Assigning to an old name changes the current one, so that tests can still patch it.
    """

    def __setattr__(self, name: str, value: object) -> None:
        if isinstance(value, ModuleType) and value.__name__ == f"{self.__name__}.{name}":
            super().__setattr__(name, value)  # the import system attaches a submodule
            add_moved_names(value)
        elif not isinstance(value, ModuleType) and (target := _current_place(self, name)):
            MOVED[self.__name__].replaced.setdefault(name, []).append(getattr(*target))
            setattr(*target, value)
        else:
            super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        # mock and pytest undo a patch by deleting the name, since it was not in __dict__ before.
        if (target := _current_place(self, name)) and MOVED[self.__name__].replaced.get(name):
            setattr(*target, MOVED[self.__name__].replaced[name].pop())
        else:
            super().__delattr__(name)


def _current_place(module: ModuleType, name: str) -> tuple[ModuleType, str] | None:
    moved = MOVED.get(module.__name__)
    return None if moved is None or name in vars(module) else moved.locate(name)


def add_moved_names(module: ModuleType) -> None:
    """Let a module supply the names and submodules that have moved out of it."""
    path, namespace = module.__name__, vars(module)
    moved = MOVED.get(path)
    if isinstance(module, _Module) or (moved is None and "__path__" not in namespace):
        return
    module.__class__ = _Module
    for name, value in [*namespace.items()]:  # __init__.py may have imported submodules already
        if isinstance(value, ModuleType) and value.__name__ == f"{path}.{name}":
            add_moved_names(value)
    if moved is None:
        return
    if moved.is_package:
        # Python does not look for a submodule unless the parent has this attribute.
        namespace.setdefault("__path__", [])
    own_lookup = namespace.get("__getattr__")

    def lookup(name: str) -> object:
        if name == "__all__":  # for ``from module import *``
            others = [key for new in moved.modules for key in vars(import_module(new))]
            return [key for key in (*namespace, *moved.names, *others) if key[0] != "_"]
        if target := moved.locate(name):
            # The search may have imported a submodule of that name, which takes precedence.
            return namespace[name] if name in namespace else getattr(*target)
        if f"{path}.{name}" in MOVED:  # the package used to import it, which set this attribute
            return import_module(f"{path}.{name}")
        if own_lookup is not None:
            return own_lookup(name)
        raise AttributeError(f"module {path!r} has no attribute {name!r}", name=name)

    if moved.names or moved.modules or (moved.is_package and own_lookup):
        namespace["__getattr__"] = lookup


def find_spec(path: str) -> ModuleSpec | None:
    """Return the spec of a module that no longer exists, or None if it never did."""
    return ModuleSpec(path, _AliasLoader()) if path in MOVED else None  # type: ignore[arg-type]


class _AliasLoader:
    """Load a removed module. It has no base class, because importlib.abc is slow to import."""

    def create_module(self, spec: ModuleSpec) -> None:
        """Use the default module object."""

    def exec_module(self, module: ModuleType) -> None:
        """Substitute the new module if there is just one and no name has changed."""
        moved = MOVED[module.__name__]
        if len(moved.modules) == 1 and not moved.names and not moved.is_package:
            sys.modules[module.__name__] = import_module(*moved.modules)
        else:
            add_moved_names(module)

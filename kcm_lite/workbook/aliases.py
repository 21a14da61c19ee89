"""Offer a new controller's names at the top of the package, as controller-runtime's alias.go does.

For example, ``from my_manager import Controller`` finds ``my_manager.controller.Controller``.
No lesson needs this code, so no cell has it. It is written for each package, because a reader may
have renamed a function, and a chapter's package lacks the names of later chapters.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Module, assemble, defined_names

NAMES = {
    "client": ["API_VERSIONS", "APIError", "Client", "ignoring"],
    "controller": ["Controller", "update_status"],
    "expectations": ["Expectations"],
    "informer": ["Informer"],
    "manager": ["run"],
    "objects": ["changed", "is_terminating", "key_of"],
    "options": ["CONTROLLERS", "new_config"],
    "ownership": ["is_owned_by", "watch_children", "with_owner"],
    "workqueue": ["WorkQueue"],
}
TEMPLATE = """\
#| export mini.__init__
from importlib import import_module
from typing import TYPE_CHECKING

# These names are imported on first use, because their modules need `log` from here.
if TYPE_CHECKING:
{imports}
else:
    _HOMES = {{
{homes}
    }}
    _HOME = {{name: home for home, names in _HOMES.items() for name in names}}

    def __getattr__(name):
        if name not in _HOME:
            raise AttributeError(f"module {{__name__!r}} has no attribute {{name!r}}")
        return getattr(import_module(f".{{_HOME[name]}}", __name__), name)

    def __dir__():
        return sorted({{*globals(), *_HOME}})

{all}"""
HELPERS = ("import_module", "TYPE_CHECKING", "_HOMES", "_HOME")
"""The template's own variables, which a notebook must not get."""


def source(modules: dict[str, Module]) -> str:
    """Return the exported cell that offers the names of some modules. It can be empty."""
    taken = _names_in(modules.get("__init__", Module())).union(modules)
    imports, homes = [], []
    for home, names in NAMES.items():
        available = _names_in(modules.get(home, Module())) - taken
        if offered := [name for name in names if name in available]:
            imports += [f"    from .{home} import {name} as {name}" for name in offered]
            homes.append(f"        {home!r}: {offered},".replace("'", '"'))
    if not homes or "__getattr__" in taken:
        return ""
    public = '    __all__ = ["log", *_HOME]\n' if _can_list_names(modules) else ""
    return TEMPLATE.format(imports="\n".join(imports), homes="\n".join(homes), all=public)


def assemble_package(cells: Iterable[Cell]) -> dict[str, Module]:
    """Return the modules for a package's files. The aliases come first, so that any cell wins."""
    cells = list(cells)
    return assemble([Cell(1, "aliases", source(assemble(cells))), *cells])


def _names_in(module: Module) -> set[str]:
    return set[str]().union(*(defined_names(statement.node) for statement in module.statements))


def _can_list_names(modules: dict[str, Module]) -> bool:
    """``__all__`` would hide a reader's own names, and make their star import circular."""
    if _names_in(modules.get("__init__", Module())) != {"logging", "log"}:
        return False
    imports = (ast.unparse(s.node) for module in modules.values() for s in module.all_imports)
    return {"from . import *", "from my_manager import *"}.isdisjoint(imports)

"""Find out which of the package's definitions use which others, without running them."""

import ast
import symtable
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

from kcm_lite.workbook.modules import Module, Statement

Name = tuple[str, str]
"""A module, and a name in it. All of a module's statements that define no name have ``""``."""


def references(modules: Mapping[str, Module]) -> dict[Name, set[Name]]:
    """Return the names that each definition uses. Replaced definitions do not count."""
    found: dict[Name, set[Name]] = {}
    for module_name, module in modules.items():
        imported = dict(_imported_names(module.all_imports))
        for statement in module.body:
            used = found.setdefault((module_name, statement.name), set())
            for name in _global_names(module.text_of(statement)):
                used.add(imported.get(name, (module_name, name)))
                used.add((module_name, name))  # a definition can hide an import
            used.update(origin for _, origin in _imported_names([statement]))
            used.discard((module_name, statement.name))
    return found


def reachable(roots: Iterable[Name], uses: Mapping[Name, set[Name]]) -> set[Name]:
    """Return some names, and all that they use directly or indirectly."""
    found = set(roots)
    waiting = list(found)
    while waiting:
        new = uses.get(waiting.pop(), set()) - found
        found |= new
        waiting += new
    return found


def _imported_names(statements: Iterable[Statement]) -> Iterator[tuple[str, Name]]:
    """Yield the local name and the origin of everything that ``from`` imports."""
    for statement in statements:
        for node in statement.imports:
            if isinstance(node, ast.ImportFrom) and node.module:
                for alias in node.names:
                    yield alias.asname or alias.name, (node.module.rpartition(".")[2], alias.name)


@lru_cache(maxsize=1000)
def _global_names(text: str) -> frozenset[str]:
    """A local variable does not use the function whose name it has."""
    names: set[str] = set()
    scopes = [symtable.symtable(text, "<cell>", "exec")]
    for scope in scopes:  # the list grows during the loop
        scopes += scope.get_children()
        names.update(
            symbol.get_name()
            for symbol in scope.get_symbols()
            if symbol.is_global() and symbol.is_referenced()
        )
    return frozenset(names)

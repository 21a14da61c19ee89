"""Run statements in the loaded modules, and update everything that was derived from the old values.

The goal is the state that importing the edited package would give. A changed constant therefore
also reaches the modules that imported it, default arguments, and values computed from it.
"""

import __future__

import ast
import inspect
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, NamedTuple

from kcm_lite.notebook.live.patching import MISSING, Journal, store
from kcm_lite.notebook.live.source import DottedName, Function, Statement, Uses, parse


class Change(NamedTuple):
    """A global that behaves differently. It is ``rebound`` if it is also a different object."""

    module: ModuleType
    name: str
    rebound: bool


@cache
def shipped_source(module: ModuleType) -> str:
    """Return the source on disk. The browser loads a ``.pyc`` file that is next to it."""
    file = vars(module).get("__file__")
    return Path(file).with_suffix(".py").read_text(encoding="utf-8") if file else ""


@cache
def shipped_statements(module: ModuleType) -> tuple[Statement, ...]:
    return parse(shipped_source(module), vars(module).get("__file__") or module.__name__)


@cache
def _source_contains(module: ModuleType, word: str) -> bool:
    return word in shipped_source(module)


def loaded_modules() -> list[ModuleType]:
    """Return the loaded modules of the package."""
    return [module for name, module in list(sys.modules.items()) if name.startswith("kcm_lite.")]


def compiled(module: ModuleType, statement: Statement) -> CodeType:
    lazy = vars(module).get("annotations") is __future__.annotations
    flags = __future__.annotations.compiler_flag if lazy else 0
    tree = ast.Module([statement.node], [])
    code: CodeType = compile(tree, statement.filename, "exec", flags, dont_inherit=True)
    return code


def refers_to(user: ModuleType, names: Iterable[DottedName], change: Change) -> bool:
    """Whether one of the dotted names in the module ``user`` means the changed global."""
    for dotted in names:
        owner: object = user
        for part in dotted if change.name in dotted else ():
            if owner is change.module and part == change.name:
                return True
            owner = vars(owner).get(part) if isinstance(owner, ModuleType) else None
    return False


class LoadedPackage:
    """The statements that are in effect in each module, and the means to replace them."""

    def __init__(self) -> None:
        self.journal = Journal()
        self.notebook: dict[str, Any] = {}
        """The notebook's globals. The names that it imported follow the package."""
        self.replaced: dict[str, tuple[Statement, ...]] = {}
        """By module name, the statements of each module in which a cell has run."""

    def statements(self, module: ModuleType) -> tuple[Statement, ...]:
        return self.replaced.get(module.__name__) or shipped_statements(module)

    def apply(self, module: ModuleType, new: Statement) -> list[Change]:
        """Put a cell's statement in the place of the one that defines the same names."""
        current = self.statements(module)
        same = next((s for s in current if s.fingerprint == new.fingerprint), None)
        old = same or next((s for s in current if set(s.names) & set(new.names)), None)
        updated = [new if s is old else s for s in current] if old else [*current, new]
        self.journal.set_item(self.replaced, module.__name__, tuple(updated))
        # Evaluating an unchanged assignment would replace sentinels and empty registries.
        # Unchanged functions are still compiled, so that tracebacks point into the cell.
        if same and not isinstance(new.node, Function | ast.ClassDef):
            return []
        keeps_layout = old is not None and ast.dump(old.layout) == ast.dump(new.layout)
        return self._execute(module, new, old if keeps_layout else None, unchanged=bool(same))

    def propagate(
        self, changes: Iterable[Change], modules: list[ModuleType]
    ) -> tuple[list[Change], list[tuple[ModuleType, Statement]]]:
        """Update what depends on the changes in some modules.

        Returns:
            All direct and indirect changes, and the statements that used an old value but have
            side effects, so that they cannot run again.
        """
        # Each change carries the statements that led to it, so that a cycle ends.
        queue = deque((change, frozenset[Statement]()) for change in changes)
        visited: dict[Change, None] = {}
        stale: dict[tuple[ModuleType, Statement], None] = {}
        while queue:
            change, causes = queue.popleft()
            if change in visited and not change.rebound:
                continue
            visited[change] = None
            value = vars(change.module).get(change.name)
            if clear := getattr(value, "cache_clear", None):
                clear()
                self.journal.undo_steps.append(clear)
            for module, statement in self.possible_users(change, modules):
                if statement in causes or (
                    module is change.module and change.name in statement.names
                ):
                    continue
                if not statement.is_definition and _evaluates(module, statement.uses, change):
                    if change.rebound or callable(value):  # not TABLE.append(...) on the same table
                        stale[module, statement] = None
                else:
                    updates = self._update(module, statement, change)
                    queue.extend((update, causes | {statement}) for update in updates)
        return list(visited), list(stale)

    def possible_users(
        self, change: Change, modules: list[ModuleType]
    ) -> Iterator[tuple[ModuleType, Statement]]:
        """Yield the statements that mention a name. Parsing all modules would be slow."""
        origin = change.module.__name__.rpartition(".")[2]
        for module in modules:
            if (
                module is change.module
                or module.__name__ in self.replaced
                or (_source_contains(module, origin) and change.name in shipped_source(module))
            ):
                for statement in self.statements(module):
                    if change.name in statement.mentions:
                        yield module, statement

    def _update(self, module: ModuleType, statement: Statement, change: Change) -> list[Change]:
        node = statement.node
        if isinstance(node, ast.ImportFrom):
            if (node.module, node.names[0].name) == (change.module.__name__, change.name):
                if change.rebound:
                    value = vars(change.module).get(change.name, MISSING)
                    self._rebind(module, statement.names[0], value)
                return [Change(module, statement.names[0], change.rebound)]
        elif _evaluates(module, statement.uses, change):
            keeps_layout = not _evaluates(module, Uses.of(statement.layout), change)
            return self._execute(module, statement, statement if keeps_layout else None)
        # Nothing awaits a coroutine during an import, so no value is derived from one.
        elif not isinstance(node, ast.AsyncFunctionDef):
            indirect = statement.uses.deferred | statement.uses.read
            if refers_to(module, indirect, change):
                return [Change(module, name, False) for name in statement.names]
        return []

    def _execute(
        self,
        module: ModuleType,
        statement: Statement,
        same_layout: Statement | None,
        *,
        unchanged: bool = False,
    ) -> list[Change]:
        """Run a statement. ``same_layout`` is the previous definition if a class can be patched."""
        changes = []
        for name, new in self._evaluate(module, statement).items():
            old = vars(module).get(name, MISSING)
            if isinstance(statement.node, Function):
                if unchanged:  # keep the decorator's wrapper, because other modules refer to it
                    old, new = inspect.unwrap(old), inspect.unwrap(new)
                patched = self.journal.patch_function(old, new)
            elif isinstance(statement.node, ast.ClassDef) and same_layout:
                self.journal.patch_class(old, new, same_layout.methods + statement.methods)
                patched = True
            else:  # an equal value needs no updates; repr also compares order and types
                patched = repr(old) == repr(new) and (old == new) is True
            if not unchanged:
                if not patched:
                    self._rebind(module, name, new)
                changes.append(Change(module, name, not patched))
        return changes

    def _evaluate(self, module: ModuleType, statement: Statement) -> dict[str, Any]:
        """Return the values that a statement binds, and leave the module's names as they were."""
        namespace = vars(module)
        before = dict(namespace)
        if not statement.is_definition:
            for name in {*statement.names, *(dotted[0] for dotted in statement.uses.read)}:
                self.journal.save_contents(namespace.get(name))
        try:
            exec(compiled(module, statement), namespace)
        finally:
            bound = {
                name: namespace.get(name, MISSING)
                for name in before | namespace
                if namespace.get(name, MISSING) is not before.get(name, MISSING)
                and not name.startswith("__")
            }
            for name in bound:
                store(namespace, name, before.get(name, MISSING))
        return bound

    def _rebind(self, module: ModuleType, name: str, new: object) -> None:
        def follow(old: object, new: object) -> None:
            # The top-level package caches the names that it loads on demand.
            for namespace in (self.notebook, vars(sys.modules["kcm_lite"])):
                if name in namespace and namespace[name] is old and new is not MISSING:
                    namespace[name] = new

        old = vars(module).get(name, MISSING)
        self.journal.set_item(vars(module), name, new)
        # A module that merely imported the name does not decide what it means elsewhere.
        if any(name in s.names and not s.is_import for s in shipped_statements(module)):
            self.journal.undo_steps.append(lambda: follow(new, old))
            follow(old, new)


def _evaluates(module: ModuleType, uses: Uses, change: Change) -> bool:
    """Whether code would have given another result at import time after the change."""
    return refers_to(module, uses.read if change.rebound else uses.called, change)

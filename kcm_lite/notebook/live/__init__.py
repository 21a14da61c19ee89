"""Apply the second part's cells to the loaded package, and tell the reader what took effect.

The Jupyter kernel and the static site's Pyodide worker both use `SESSION`.
"""

import ast
import importlib
import re
import sys
import textwrap
from bisect import bisect
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any

from kcm_lite.notebook.live.modules import (
    Change,
    LoadedPackage,
    compiled,
    loaded_modules,
    refers_to,
    shipped_source,
    shipped_statements,
)
from kcm_lite.notebook.live.source import Statement, parse, undefined_globals
from kcm_lite.reconcile.trackers.digests import canonical
from kcm_lite.util.edits import EDIT_COUNTS, EDITED_MODULES, MODULES_WITH_EDITED_CODE
from kcm_lite.util.spelling import SIMILAR_IDENTIFIER, closest
from kcm_lite.viz.show import WIDTH
from kcm_lite.workbook.directives import EXPORT
from kcm_lite.workbook.moves import REMEDY, new_path

NOT_APPLIED = "This cell was not applied. The last working version is still in use."
_CachedFunction = type(cache(len))


class EditError(Exception):
    """A cell cannot be applied to the package."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show the message alone, because it already says where the problem is."""
        return [*(textwrap.fill(line, WIDTH) for line in str(self).split("\n")), NOT_APPLIED]


class Session:
    """The exported cells that have run in this process."""

    def __init__(self) -> None:
        self._package = LoadedPackage()
        self._cells: list[tuple[str, str]] = []
        self._changes: list[Change] = []
        self._loaded_before_edits: set[ModuleType] = set()

    def run_cell(self, source: str, filename: str, namespace: dict[str, Any]) -> list[str]:
        """Apply a cell completely or not at all, and bind its names in ``namespace``.

        Returns:
            Messages for the reader. An unedited cell has none.
        """
        self._package.notebook = namespace
        module, messages = self.apply(source, filename)
        statements = parse(source, filename)
        for statement in statements:
            namespace.update({n: vars(module)[n] for n in statement.names if n in vars(module)})
        return [textwrap.fill(message, WIDTH, break_long_words=False) for message in messages]

    def apply(self, source: str, filename: str) -> tuple[ModuleType, list[str]]:
        """Apply a cell completely or not at all. Return its module and the messages."""
        journal = self._package.journal
        checkpoint = len(journal.undo_steps)
        try:
            compile(source, filename, "exec", dont_inherit=True)
            module, messages = self._target_module(source)
            messages += self._apply_statements(module, parse(source, filename))
        except BaseException as error:
            journal.roll_back(checkpoint)
            error.add_note(NOT_APPLIED)
            raise
        self._cells.append((source, filename))
        EDITED_MODULES.discard(module.__name__)
        MODULES_WITH_EDITED_CODE.discard(module.__name__)
        if edits := self.edits(module):
            EDITED_MODULES.add(module.__name__)
            EDIT_COUNTS[module.__name__] += 1
            shipped = {canonical(statement.node) for statement in shipped_statements(module)}
            if any(canonical(statement.node) not in shipped for statement in edits):
                MODULES_WITH_EDITED_CODE.add(module.__name__)
        return module, messages

    def edits(self, module: ModuleType) -> list[Statement]:
        """Return the statements in effect that the shipped module does not have."""
        shipped = {statement.fingerprint for statement in shipped_statements(module)}
        return [s for s in self._package.statements(module) if s.fingerprint not in shipped]

    def restore(self) -> None:
        """Undo all cells."""
        self._package.journal.roll_back()
        if self._changes:
            # A module that was imported after an edit took the edited values by itself.
            late = [m for m in loaded_modules() if m not in self._loaded_before_edits]
            self._package.propagate(self._changes, late)
            self._package.journal.undo_steps.clear()
            self._clear_notebook_caches()
        self._cells, self._changes = [], []
        EDITED_MODULES.clear()
        MODULES_WITH_EDITED_CODE.clear()

    @contextmanager
    def shipped_code(self) -> Iterator[None]:
        """Use the shipped code in a block, and then the reader's cells again."""
        cells = self._cells
        self.restore()
        try:
            yield
        finally:
            self.restore()
            for cell in cells:
                self.apply(*cell)

    def _target_module(self, source: str) -> tuple[ModuleType, list[str]]:
        directive = EXPORT.match(source)
        if directive is None:
            raise EditError(
                f"The first line is {source.partition(chr(10))[0]!r}. An exported cell must start "
                "with a line such as '#| export reconcile.slowstart'."
            )
        name = f"kcm_lite.{directive['module']}"
        if (current := new_path(directive["module"])) != directive["module"]:
            raise EditError(f"{name} has moved to kcm_lite.{current}. {REMEDY}")
        try:
            module = importlib.import_module(name)
        except ModuleNotFoundError as error:
            if not f"{name}.".startswith(f"{error.name}."):
                raise
            return self._new_module(name)
        if shipped_source(module) and not shipped_source(module).startswith("# Generated from"):
            raise EditError(
                f"{name} is not generated from a notebook, so a cell cannot replace its code. "
                "Edit its file and restart the kernel."
            )
        return module, []

    def _new_module(self, name: str) -> tuple[ModuleType, list[str]]:
        root = Path(__file__).parents[2]
        known = [".".join(p.relative_to(root).with_suffix("").parts) for p in root.rglob("*.py")]
        hint = _did_you_mean(name.removeprefix("kcm_lite."), known)
        package, _, attribute = name.rpartition(".")
        if not hasattr(sys.modules.get(package), "__path__"):
            raise EditError(f"There is no package {package}. Export to an existing one.{hint}")
        module = ModuleType(name)
        self._package.journal.set_item(sys.modules, name, module)
        self._package.journal.set_item(vars(sys.modules[package]), attribute, module)
        return module, [f"Created the new module {name}.{hint}"]

    def _apply_statements(self, module: ModuleType, cell: Iterable[Statement]) -> list[str]:
        statements = [s for s in cell if not _imports_from(s, module)]
        before = self.edits(module)
        changes = [change for s in statements for change in self._package.apply(module, s)]
        edited = [s for s in self.edits(module) if s in statements]
        for statement in edited:
            self._check_globals(module, statement)
        all_changes, stale = self._package.propagate(changes, loaded_modules())
        if not self._changes:
            self._loaded_before_edits = set(loaded_modules())
        self._changes += all_changes
        if changes or edited:
            self._clear_notebook_caches()

        messages = []
        unused = [name for name in _names(edited) if self._is_new_and_unused(module, name)]
        if applied := [name for name in _names(edited) if name not in unused]:
            messages.append(f"{module.__name__} now uses your version of {', '.join(applied)}.")
        if reverted := [n for n in _names(before) if n not in _names(self.edits(module))]:
            messages.append(f"{module.__name__} uses the shipped {', '.join(reverted)} again.")
        if unused:
            messages.append(f"No effect yet: nothing in kcm_lite uses {', '.join(unused)}.")
        if removed := _removed_names(module, statements):
            messages.append(
                f"No effect: removing {', '.join(removed)} from this cell does not remove it from "
                "the loaded package. It will be missing from an exported package."
            )
        messages += [
            f"No effect on line {s.node.lineno} of {user.__name__}, which already ran with the old "
            "code and cannot run twice. To change it too, use export_package()."
            for user, s in stale
        ]
        messages += [
            f"Line {s.node.lineno} is not a definition. It runs only once, as it would during an "
            "import, and restore() might not undo it."
            for s in edited
            if not (s.names or s.is_import)
        ]
        return messages

    def _check_globals(self, module: ModuleType, statement: Statement) -> None:
        """Reject a misspelled name now, before it breaks every cluster in the notebook."""
        for name, line in undefined_globals(compiled(module, statement), vars(module)):
            if name in self._package.notebook:
                hint = " Exported code cannot see the notebook's variables."
            else:
                local = re.findall(r"\w+", ast.unparse(statement.node))
                hint = _did_you_mean(name, {*vars(module), *local} - {name})
            raise EditError(
                f"Line {line}: {name!r} is not defined in {module.__name__}.{hint} "
                "Define or import a new name here, or in an earlier cell of the same module."
            )

    def _is_new_and_unused(self, module: ModuleType, name: str) -> bool:
        if name in _names(shipped_statements(module)):
            return False
        change = Change(module, name, False)
        return not any(
            refers_to(user, s.uses.read | s.uses.deferred, change)
            or (_imports_from(s, module) and name in s.names)
            for user, s in self._package.possible_users(change, loaded_modules())
        )

    def _clear_notebook_caches(self) -> None:
        """Widgets cache their simulations, which ran with the old code."""
        for value in list(self._package.notebook.values()):
            if isinstance(value, _CachedFunction) and value.__module__ == "__main__":
                value.cache_clear()


def _names(statements: Iterable[Statement]) -> list[str]:
    return list(dict.fromkeys(name for statement in statements for name in statement.names))


def _imports_from(statement: Statement, module: ModuleType) -> bool:
    node = statement.node
    return (
        isinstance(node, ast.ImportFrom)
        and node.module == module.__name__
        and node.names[0].name in statement.names
    )


def _removed_names(module: ModuleType, cell: list[Statement]) -> list[str]:
    """Return the names that the shipped version of a cell defines and this version does not."""
    lines = shipped_source(module).split("\n")
    starts = [number for number, line in enumerate(lines, 1) if line.startswith("# %% ")]
    if not starts:
        return []
    cell_of = {
        name: bisect(starts, statement.node.lineno)
        for statement in shipped_statements(module)
        if statement.is_definition
        for name in statement.names
    }
    present = _names(cell)
    cells = {cell_of.get(name) for name in present}
    return [name for name, index in cell_of.items() if index in cells and name not in present]


def _did_you_mean(name: str, known: Iterable[str]) -> str:
    meant = closest(name, known, SIMILAR_IDENTIFIER)
    return f" Did you mean {meant!r}?" if meant else ""


SESSION = Session()

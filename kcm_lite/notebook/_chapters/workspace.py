"""Give plain cells the package's names, and let their definitions take effect in the package.

Suppose that a plain cell defines ``create_pods``. Python first creates the function as usual, so it
sees the notebook's variables. `with_experiments` has added a call below the definition, which then
loads the package again with this function in place of the one from the cell ``slow-start``. The
experiment applies wherever that cell's version would, so an early example still shows its failure.
"""

from __future__ import annotations

import ast
import importlib
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from types import FunctionType, ModuleType
from typing import Any

from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite._workbook.modules import Import, defined_names, names_in, split_blank
from kcm_lite._workbook.workbook import Workbook
from kcm_lite.notebook._chapters import package, toolkit
from kcm_lite.notebook._live.kernel import call_of


class Workspace:
    """The variables of plain cells, in Jupyter or on the site.

    Attributes:
        experiments: The definitions from plain cells, by name.

    Args:
        namespace: The variables.
        duration: Tells the reader how long an experiment lasts.
    """

    def __init__(self, namespace: dict[str, Any], duration: str) -> None:
        self.experiments: dict[str, package.Experiment] = {}
        self._namespace, self._duration = namespace, duration
        self._cells: tuple[Cell, ...] = ()
        self._book: dict[str, Cell] = {}
        self._toolkit = toolkit.FOLDER
        self._bound: dict[str, Any] = {}
        self._imported: set[str] = set()

    def load(self, workbook: Workbook, cells: tuple[Cell, ...]) -> None:
        """Load some of a workbook's exported cells, and bind their names."""
        self._toolkit = toolkit.folder_of(workbook.edition)
        toolkit.check_module_names(cells, self._toolkit)
        self._book = {cell.id: cell for cell in workbook.book if cell.module}
        self._bind(self._load(cells))

    def rebind(self) -> None:
        """Bind all of the package's names again, even those that a plain cell has used."""
        self._namespace.update(self._bound)

    def bind_answer(self, blank: Cell) -> None:
        """Let a blank call its function by the name in the cell, even if that is a method."""
        owner, _, name = blank.target.rpartition(".")
        if owner and split_blank(blank)[1]:
            self._namespace[name] = getattr(self._bound[owner], name)

    def end(self, is_over: Callable[[package.Experiment], bool]) -> list[str]:
        """End some experiments from the next load on, and return their names."""
        names = [name for name, experiment in self.experiments.items() if is_over(experiment)]
        for name in names:
            del self.experiments[name]
        return names

    def define(self, cell: Cell, names: Iterable[str], above: Sequence[Cell] | None = None) -> None:
        """Start an experiment for each of the package's names that a plain cell has just bound.

        Args:
            cell: The plain cell.
            names: The names that its statement binds.
            above: The exported cells above it, if more than those are loaded.
        """
        for name in names:
            value = self._namespace.get(name, self._bound.get(name))
            # An ordinary variable, such as size = 3, has the same name only by accident.
            if value is self._bound.get(name) or not (callable(value) or name.isupper()):
                continue
            if origin := self._origin(name, self._cells if above is None else above):
                if origin == self._origin(name, self._cells):
                    self._start(package.Experiment(name, value, origin, cell))
            elif name in self._bound and (module := toolkit.module_of(name)):
                print(
                    f"Your package still uses the {name} in {module}.py, which is a file of the "
                    "toolkit. To change it, edit that file in your download."
                )

    def overlooked(self) -> list[str]:
        """Return the names that were redefined out of our sight, as in a ``%%time`` cell."""
        return [
            name
            for name, old in self._bound.items()
            if (new := self._namespace.get(name)) is not old
            and isinstance(new, FunctionType | type)
            and new.__module__ == "__main__"
            and self._origin(name, self._cells)
        ]

    def _start(self, experiment: package.Experiment) -> None:
        before, name = dict(self.experiments), experiment.name
        own = {k: v for k, v in self._namespace.items() if v is not self._bound.get(k, v)}
        self.experiments[name] = experiment
        try:
            self._bind(self._load(self._cells))
        except BaseException as error:  # the modules are half loaded
            self.experiments = before
            package.load.cache_clear()
            self._bind(self._load(self._cells))
            if not isinstance(error, Exception):
                raise
            raise CellError(
                f"Your package does not load with this {name}, so it keeps its own.\n"
                f"{package.describe(error)}Correct the definition, or choose another name."
            ) from None
        self._namespace.update(own)  # the cell is still running
        print(
            f"Experiment: this {name} replaces the one in {experiment.origin.filename}",
            f"{self._duration}.",
            "It is not in later chapters or downloads. To keep it, put it into that cell.",
            sep="\n",
        )

    def _origin(self, name: str, cells: Sequence[Cell]) -> Cell | None:
        """Return the last cell that defines a name, or that did before the reader split it."""
        for cell in reversed(cells):
            if name in names_in(cell) | names_in(self._book.get(cell.id, cell)):
                return cell
        return None

    def _load(self, cells: tuple[Cell, ...]) -> dict[str, Any]:
        in_effect = tuple(
            experiment
            for name, experiment in self.experiments.items()
            if (origin := self._origin(name, cells)) and origin.id == experiment.origin.id
        )
        self._imported |= {name for name in list(sys.modules) if package.has_module(name)}
        names = package.load(cells, in_effect, self._toolkit)
        self._cells = cells
        return names

    def _bind(self, names: dict[str, Any]) -> None:
        before, self._bound = self._bound, names
        if names is before:
            for name, value in names.items():  # after %reset
                self._namespace.setdefault(name, value)
            return
        for name in before.keys() - names.keys():
            if not _is_imported(before[name]):  # the notebook may import it too
                self._namespace.pop(name, None)
        self._namespace.update(names)
        self._repeat_imports()

    def _repeat_imports(self) -> None:
        """Each load makes new modules, so update what plain cells have imported from the old."""
        for name, value in list(self._namespace.items()):
            if isinstance(value, ModuleType) and package.has_module(value.__name__):
                for module in sorted(self._imported):
                    with suppress(ImportError):  # it comes from a later cell
                        importlib.import_module(module)
                self._namespace[name] = sys.modules.get(value.__name__, value)
            elif name not in self._bound and _is_from_package(name, value):
                with suppress(ImportError, AttributeError):
                    self._namespace[name] = getattr(importlib.import_module(value.__module__), name)


on_definition: Callable[[list[str]], None] | None = None
"""Receives the names that a statement of the running plain cell has bound."""


def with_experiments(tree: ast.Module, define: Callable[[list[str]], None]) -> ast.Module:
    """Return a plain cell's code, changed to call ``define`` after each statement that binds."""
    global on_definition
    on_definition = define
    body = []
    for node in tree.body:
        body.append(node)
        if not isinstance(node, Import) and (names := sorted(defined_names(node))):
            call = call_of(__name__, f"on_definition({names!r})").body[0]
            body.append(ast.increment_lineno(call, (node.end_lineno or 1) - 1))
    return ast.Module(body, [])


def _is_from_package(name: str, value: object) -> bool:
    """A function under another name is one that the reader has kept, for example to wrap it."""
    is_definition = isinstance(value, FunctionType | type) and value.__name__ == name
    return is_definition and package.has_module(str(value.__module__))


def _is_imported(value: object) -> bool:
    origin = getattr(value, "__module__", package.NAME)
    return isinstance(value, ModuleType) or not origin.startswith(package.NAME)

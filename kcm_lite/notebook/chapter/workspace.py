"""Give plain cells the package's names, and let their changes take effect in the package.

Suppose that a plain cell defines ``create_pods``. Python first creates the function as usual, so it
sees the notebook's variables. `package.bindings` has added a call below the definition, which
then puts this function in place of the one from the cell ``slow-start``. The experiment applies
wherever that cell's version would, so an early example still shows its failure.

Suppose instead that it sets ``condition = table.waited > 100``. That has the name of one of the
package's functions only by accident, so it stays the reader's variable. The book's examples need
the function, so the variable is put aside while one of them runs.
"""

import importlib
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from types import FrameType, FunctionType, ModuleType
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from kcm_lite.notebook.chapter.notices import Change, Notices
from kcm_lite.notebook.guard.lines import module_of
from kcm_lite.notebook.live import source
from kcm_lite.notebook.live.patching import MISSING, store
from kcm_lite.notebook.package import loading, toolkit, uses
from kcm_lite.notebook.package.loading import Experiment, Package
from kcm_lite.notebook.package.patches import Patch
from kcm_lite.sim import sandbox
from kcm_lite.workbook.cells import SCRATCH, Cell, CellError
from kcm_lite.workbook.modules import names_in, split_blank
from kcm_lite.workbook.workbook import Workbook

NO_CELL = Cell(0, "", "")


class Workspace:
    """The variables of plain cells, in Jupyter or on the site.

    Attributes:
        experiments: The changes from plain cells, by name.
        known_names: The names that the package has at any point of the book.
        modified_tables: The collections whose entries the reader's own cells change.
        is_dynamic: Whether a cell has used the variables as a dictionary; see `package.bindings`.

    Args:
        namespace: The variables.
        notices: Tells the reader about their experiments.
    """

    def __init__(self, namespace: dict[str, Any], notices: Notices) -> None:
        self.experiments: dict[str, Experiment] = {}
        self.known_names: set[str] = set()
        self.modified_tables: set[str] = set()
        self.is_dynamic = False
        self.notices = notices
        self._namespace = namespace
        self._book: dict[str, Cell] = {}
        self._package = self._kept = Package((), (), toolkit.FOLDER)
        self._bound: dict[str, Any] = {}
        self._seen: dict[str, Any] = {}  # the variables with those names, at the last look
        self._aside: dict[str, Any] = {}
        self._imported: set[str] = set()
        self._running = NO_CELL
        self._packages: WeakKeyDictionary[sandbox.Connection, Package] = WeakKeyDictionary()
        self._observed: WeakSet[sandbox.Connection] = WeakSet()  # during the running cell
        self._elsewhere: list[Patch] = []
        self._warned: set[str] = set()
        self._unshared: set[str] = set()  # the running example has its own variables of these names

    def load(self, workbook: Workbook, cells: tuple[Cell, ...], is_kept: bool = False) -> None:
        """Load some of a workbook's exported cells, and bind their names.

        The package for the reader's own cells ``is_kept`` while the book's examples use earlier
        versions, so it still has their patches afterward.
        """
        files = toolkit.folder_of(workbook.edition)
        toolkit.check_module_names(cells, files)
        self._book = {cell.id: cell for cell in workbook.book if cell.module}
        wanted = Package(cells, self._in_effect(cells), files, on_patch=self._follow_patch)
        self._imported |= {name for name in list(sys.modules) if loading.has_module(name)}
        kept = (each for each in (self._package, self._kept) if each == wanted)
        wanted = next(kept, wanted)
        wanted.activate()
        self._package = wanted
        if is_kept and wanted is not self._kept:
            _report_end(self._patches(self._kept))
            self._kept = wanted
        self._bind()
        self.known_names.update(self._bound, *map(names_in, self._book.values()))

    def forget_packages(self) -> None:
        """End all experiments, and run the exported cells again at the next load."""
        self.experiments.clear()
        self._package = self._kept = Package((), (), toolkit.FOLDER)

    def start_cell(self, cell: Cell, is_example: bool, elsewhere: Iterable[Patch] = ()) -> None:
        """Attribute the changes from now on to a cell, and remind the reader of earlier ones.

        Args:
            cell: The cell that is about to run, or whose widget is.
            is_example: Whether it is one of the book's, and therefore pinned to its place.
            elsewhere: Changes in other cells that this workspace has never had.
        """
        self._running = cell
        self._warned = set()
        self._unshared = set()
        self._share_variables()
        self._observed.clear()
        self._elsewhere = list(elsewhere)
        found = self._patches(self._kept) + self._patches(self._package)
        patches = {each.target: each for each in found}
        self.notices.start([*self.experiments.values(), *patches.values()], is_example)
        sandbox.observer = self._observe
        if self._package.variables and is_example and not cell.module and SCRATCH not in cell.tags:
            self._unshare_variables(cell)

    def _unshare_variables(self, example: Cell) -> None:
        """One of the book's examples may use a name such as ``ready`` for something else."""
        with suppress(SyntaxError):  # it has IPython's syntax, or is about to fail
            statements = source.parse(example.source, example.filename)
            names = {name for statement in statements for name in statement.names}
            self._unshared = {n for n in names & self._package.variables.keys() if not n.isupper()}
        for name in sorted(self._unshared):
            self.notices.explain_unshared(name, self._package.variables[name]["__name__"])

    def finish_cell(self, names_read: Iterable[str] = ()) -> None:
        """Name the earlier changes that the cell has used outside a sandbox."""
        if earlier := self._earlier_changes():
            names = uses.reachable(names_read, self._namespace)
            self.notices.remind(self.notices.unmentioned(earlier, names), self._package)
        self._running = NO_CELL  # a thread's later change does not belong to this cell
        sandbox.observer = None

    def _observe(self, process: sandbox.Connection) -> None:
        if process not in self._observed and self._package.is_active:
            self._observed.add(process)
            # A manager from an earlier cell still runs the package with which it started.
            running = self._packages.setdefault(process, self._package)
            self.notices.remind(self._earlier_changes(), running)

    def _patches(self, loaded: Package) -> list[Patch]:
        """The package and the book's examples add to tables too, which is not an experiment."""
        return [p for p in loaded.patches() if not p.is_table or p.name in self.modified_tables]

    def _earlier_changes(self) -> list[Change]:
        """Return the changes from before the running cell, unless it has ended or replaced them."""
        remaining = [
            change
            for change in self.notices.earlier
            if change in self.experiments.values()
            or self._package.has(change)
            or (isinstance(change, Patch) and self._kept.has(change))
        ]
        return remaining + [each for each in self._elsewhere if each.name not in self.experiments]

    def rebind(self, names: Iterable[str] | None = None) -> None:
        """Bind some or all of the package's names again, even if the reader has used them."""
        for name in self._bound if names is None else self._bound.keys() & names:
            self._namespace[name] = self._seen[name] = self._bound[name]

    def put_variables_aside(self) -> None:
        """Give all of the package's names their meaning, until `restore_variables`."""
        for name, value in self._bound.items():
            if self._namespace.get(name, value) is not value:
                self._aside[name] = self._namespace[name]
        self.rebind()

    def restore_variables(self) -> None:
        """Bring back the reader's variables, except those that have been assigned since."""
        for name, value in self._aside.items():
            if self._namespace.get(name, MISSING) is self._bound.get(name, MISSING):
                self._namespace[name] = self._seen[name] = value
        self._aside = {}

    @contextmanager
    def without_variables(self) -> Iterator[None]:
        """Put the reader's variables aside for a block, unless they already are."""
        is_outermost = not self._aside
        self.put_variables_aside()
        try:
            yield
        finally:
            if is_outermost:
                self.restore_variables()

    def bind_answer(self, blank: Cell) -> None:
        """Let a blank call its function by the name in the cell, even if that is a method."""
        owner, _, name = blank.target.rpartition(".")
        if owner and split_blank(blank)[1]:
            self._namespace[name] = getattr(self._bound[owner], name)

    def end(self, is_over: Callable[[Experiment], bool]) -> list[str]:
        """End some experiments from the next load on, and return their names."""
        names = [name for name, experiment in self.experiments.items() if is_over(experiment)]
        for name in names:
            del self.experiments[name]
        return names

    def is_from(self, name: str, cells: Sequence[Cell]) -> bool:
        """Return whether the loaded package has the definition of a name that some cells have."""
        return self._origin(name, cells) == self._origin(name, self._package.cells)

    def is_in_package(self, frame: FrameType) -> bool:
        """Return whether a frame runs the package's code, or an experiment in its place."""
        module = module_of(frame)
        if module == "__main__":
            return frame.f_code.co_qualname.partition(".")[0] in self.experiments
        return loading.has_module(module)

    def apply_changes(self, names: Iterable[str] | None = None) -> None:
        """Give the package the new value of some names, or of all that have one."""
        __tracebackhide__ = True
        self._share_variables()
        for name in self._changed(self._seen if names is None else names):
            self._change(name, self._namespace.get(name, MISSING))

    def _share_variables(self) -> None:
        """Give a ``global`` variable of the package one value, whichever side has assigned it."""
        for name, module in self._package.variables.items():
            if name not in self._seen or name not in module or name in self._unshared:
                continue
            value = self._namespace.get(name, MISSING)
            if value is not self._seen[name]:
                if value is MISSING or self._is_change(name, value):
                    continue  # that starts or ends an experiment
                module[name] = value
            self._namespace[name] = self._seen[name] = self._bound[name] = module[name]

    def reject_changes(self) -> None:
        """Raise a `CellError` if a name has changed, and the package may have run without it."""
        for name in self._changed(self._seen):
            if name not in self._namespace:  # as after %reset
                self._change(name, MISSING)
        names = self._changed(self._seen)
        if names:
            self.rebind(names)
            raise CellError(
                f"{', '.join(names)} changed in code that kcm-lite cannot follow, so the change is "
                "undone, and the results above may lack it.\n"
                f"Assign it in the cell itself, or use patch:\n{self._patch_example(names[0])}"
            )

    def warn_of_local(self, name: str) -> None:
        """Say that a local variable does not change the package's constant of that name."""
        if name not in self._warned and self._origin(name, self._package.cells):
            self._warned.add(name)
            print(
                f"Warning: {name} is a local variable here, so your package does not see it.",
                f"Declare it `global` in a function, or use patch:\n{self._patch_example(name)}",
                sep="\n",
            )

    def _patch_example(self, name: str) -> str:
        return (
            "    from unittest.mock import patch\n"
            f'    with patch("{self._package.module_of(name)}.{name}", value):\n'
            "        ..."
        )

    def _follow_patch(self, name: str) -> None:
        if name in self._bound and name in self._package.names:
            is_variable = self._namespace.get(name) is not self._bound[name]
            self._bound[name] = self._package.names[name]
            if not is_variable:
                self.rebind([name])

    def _changed(self, names: Iterable[str]) -> list[str]:
        """Return the names whose new value is meant for the package."""
        changed = []
        for name in names:
            value = self._namespace.get(name, MISSING)
            if value is self._seen.get(name, value):
                continue
            if value is MISSING or self._is_change(name, value):
                changed.append(name)
            else:
                self._seen[name] = value
        return changed

    def _is_change(self, name: str, value: object) -> bool:
        """Tell a constant, a function or a class from a variable that only has the same name."""
        if not name.isupper() and (not callable(value) or _is_from_library(name, value)):
            return False
        return bool(self._origin(name, self._package.cells) or toolkit.module_of(name))

    def _change(self, name: str, value: object) -> None:
        __tracebackhide__ = True
        before = dict(self.experiments)
        # An experiment with another version of the definition has another original.
        earlier = [each for each in self._package.experiments if each.name == name]
        original = earlier[0].original if earlier else self._bound[name]
        if value is MISSING or value is original:
            if self.experiments.pop(name, None):
                self._update_package(name, value)
            if name in before and value is MISSING:
                print(f"The experiment with {name} has ended.")
            self.rebind([name])
            return
        origin = self._origin(name, self._package.cells)
        self.experiments[name] = experiment = Experiment(
            name, value, original, origin, self._running
        )
        try:
            self._update_package(name, value)
        except BaseException as error:  # the modules are half loaded
            self.experiments = before
            self._update_package(name, MISSING)
            if not isinstance(error, Exception):
                raise
            raise CellError(
                f"Your package does not load with this {name}, so it keeps its own.\n"
                f"{loading.describe(error)}Correct the definition, or choose another name."
            ) from None
        self.notices.announce(experiment, self._package.module_of(name).rpartition(".")[2])

    def _update_package(self, name: str, value: object) -> None:
        # One statement can bind several names, and each of them still has to be applied.
        pending = {n: self._namespace.get(n, MISSING) for n in self._changed(self._seen)}
        patches = [each for each in self._patches(self._package) if each.name != name]
        self._package.change(name, value, self._in_effect(self._package.cells))
        _report_end(each for each in patches if not self._package.has(each))
        self._bind()
        self.rebind([name])
        for other in pending.keys() - {name}:
            store(self._namespace, other, pending[other])

    def _origin(self, name: str, cells: Sequence[Cell]) -> Cell | None:
        """Return the last cell that defines a name, or that did before the reader split it."""
        for cell in reversed(cells):
            if name in names_in(cell) | names_in(self._book.get(cell.id, cell)):
                return cell
        return None

    def _in_effect(self, cells: Sequence[Cell]) -> tuple[Experiment, ...]:
        def id_of(cell: Cell | None) -> str:
            return cell.id if cell else ""

        return tuple(
            experiment
            for name, experiment in self.experiments.items()
            if id_of(self._origin(name, cells)) == id_of(experiment.origin)
        )

    def _bind(self) -> None:
        before, self._bound = self._bound, dict(self._package.names)
        for name in before.keys() - self._bound.keys():
            # The notebook may import it too.
            if self._namespace.get(name) is before[name] and not _is_imported(before[name]):
                del self._namespace[name]
        for name, value in self._bound.items():
            own = self._namespace.get(name, value)
            if own is value or own is before.get(name, MISSING) or self._is_change(name, own):
                self._namespace[name] = value
        self._seen = {name: self._namespace[name] for name in self._bound}
        self._share_variables()
        self._repeat_imports()

    def _repeat_imports(self) -> None:
        """Each load makes new modules, so update what plain cells have imported from the old."""
        for name, value in list(self._namespace.items()):
            if isinstance(value, ModuleType) and loading.has_module(value.__name__):
                for module in sorted(self._imported):
                    with suppress(ImportError):  # it comes from a later cell
                        importlib.import_module(module)
                self._namespace[name] = sys.modules.get(value.__name__, value)
            elif name not in self._bound and _is_from_package(name, value):
                with suppress(ImportError, AttributeError):
                    self._namespace[name] = getattr(importlib.import_module(value.__module__), name)


def _report_end(patches: Iterable[Patch]) -> None:
    for patch in patches:
        print(f"Your change to {patch.target} has ended, because the package has loaded again.")


def _is_from_package(name: str, value: object) -> bool:
    """A function under another name is one that the reader has kept, for example to wrap it."""
    is_definition = isinstance(value, FunctionType | type) and value.__name__ == name
    return is_definition and loading.has_module(str(value.__module__))


def _is_from_library(name: str, value: object) -> bool:
    """``from subprocess import run`` is not meant to replace the manager's ``run``."""
    library = str(getattr(value, "__module__", "")).partition(".")[0]
    is_installed = "-packages" in str(getattr(sys.modules.get(library), "__file__", ""))
    is_library = is_installed or library in {*sys.stdlib_module_names, "kcm_lite"} - {"__main__"}
    return is_library and getattr(value, "__name__", "") == name


def _is_imported(value: object) -> bool:
    origin = getattr(value, "__module__", loading.NAME)
    return isinstance(value, ModuleType) or not origin.startswith((loading.NAME, "__main__"))

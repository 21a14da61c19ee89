"""Check the files of the reader's package as a new Python process would import them.

The cells load in a more forgiving place. For example, ``from . import options`` in ``job.py``
works there, because the cells' order imports ``options`` first. A script that starts with
``import my_manager.job`` finds the cycle. Jupyter and the site also have a running event loop and
builtins such as ``display``, and they import every module.

A browser cannot start a process, so `check` hides those things, and imports the text of the files
in this one. It starts anew from each edited module, because only an edit can close a cycle.
"""

from __future__ import annotations

import asyncio
import builtins
import importlib
import importlib.abc
import io
import logging
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from functools import lru_cache
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType

from kcm_lite._workbook import editions, pythons
from kcm_lite._workbook.cells import OPERATOR_CHAPTERS, Cell, CellError
from kcm_lite._workbook.edits import edited_cells
from kcm_lite._workbook.modules import Module, assemble, defined_names
from kcm_lite.notebook._chapters import imports, package, traps
from kcm_lite.notebook._live.source import undefined_globals

NOTEBOOK_BUILTINS = ("display", "get_ipython", "__IPYTHON__", "execfile", "runfile")


def check(
    book: Sequence[Cell], cells: Sequence[Cell], toolkit: Path | None, warn: Callable[[str], None]
) -> None:
    """Warn of edits that would fail or never run in a download. The cells must have loaded.

    Raises:
        CellError: A module cannot be imported.
    """
    modules = {"__init__": Module()} | assemble(cells)
    edited = [cell for cell in edited_cells(book, cells) if cell.module in modules]
    names = list(dict.fromkeys(cell.module for cell in edited))
    files = _Files(modules, edited, toolkit)
    for warning in _unimported_modules(book, modules):
        warn(warning)
    for name in names:
        for warning in dict.fromkeys(files.uses_of_notebook_builtins(name)):
            warn(warning)
    for name in names:
        try:
            with _as_in_new_process(files):
                importlib.import_module(_full_name(name))
        except Exception as error:
            if not package.needs_sockets(name, error):
                traps.reject_circular_import(error, cells, modules)
                raise files.explain(error, name) from None


def _unimported_modules(book: Sequence[Cell], modules: dict[str, Module]) -> Iterator[str]:
    if not (options := [cell for cell in book if cell.module == "options"]):
        return
    # An author's chapter counts as the book's, even before it is committed.
    added = [cell for cell in editions.current().cells if cell.chapter > max(OPERATOR_CHAPTERS)]
    in_use = imports.reached(modules, ["__init__", *assemble([*book, *added])], at_load=False)
    for name in (name for name in modules if name not in in_use):
        yield (
            f"your manager does not import {name}.py, so a download runs without it. If it has "
            "a controller, import the builder in options.py, and register it only there, as in "
            f"{options[-1].filename}."
        )


class _Files(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Imports the text that a download has for each module."""

    def __init__(
        self, modules: dict[str, Module], edited: Sequence[Cell], toolkit: Path | None
    ) -> None:
        self._modules = modules
        self._edited = edited
        self._folders = [str(toolkit)] if toolkit else []
        self._sources: dict[str, str] = {}

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not package.has_module(name) or package.short_name(name) not in self._modules:
            return None
        spec = ModuleSpec(name, self)
        if name == package.NAME:
            spec.submodule_search_locations = self._folders
        return spec

    def exec_module(self, module: ModuleType) -> None:
        name = package.short_name(module.__name__)
        module.__file__ = _filename(name)
        package.register(module.__file__, self._source_of(name))
        exec(_compile(self._source_of(name), name), vars(module))

    def uses_of_notebook_builtins(self, name: str) -> Iterator[str]:
        """Yield a warning for each line of a function that needs one of `NOTEBOOK_BUILTINS`."""
        statements = self._modules[name].statements
        unguarded = (each.uses for each in statements if "NameError" not in each.uses)
        used = set(NOTEBOOK_BUILTINS) & set[str]().union(*unguarded)
        missing = used.difference(*(defined_names(each.node) for each in statements))
        if not missing:
            return
        with _as_in_new_process(self):
            found = list(undefined_globals(_compile(self._source_of(name), name), ()))
        for builtin, line in found:
            if builtin in missing:
                yield (
                    f"{self._place_of(name, line)}: {builtin} exists only in a notebook, so this "
                    "line raises NameError in a download. Remove it, or use print."
                )

    def explain(self, error: Exception, first: str) -> CellError:
        """Return an error that names the last of the package's lines in a traceback."""
        place = f"{first}.py"
        names = {_filename(name): name for name in self._modules}
        for frame, line in traceback.walk_tb(error.__traceback__):
            if name := names.get(frame.f_code.co_filename):
                place = self._place_of(name, line)
        explained = CellError(
            f"{place}: this runs in a cell, but `import {_full_name(first)}` fails in a download "
            f"({type(error).__name__}: {error}). Change that line, or run it only in a function."
        )
        pythons.add_possible_cause(explained)
        return explained

    def _source_of(self, name: str) -> str:
        if name not in self._sources:
            self._sources[name] = self._modules[name].source()
        return self._sources[name]

    def _place_of(self, name: str, number: int) -> str:
        """Return where the reader has written a line of a file, or else quote that line."""
        wanted = self._source_of(name).split("\n")[number - 1].strip()
        for cell in (cell for cell in reversed(self._edited) if cell.module == name):
            lines = [line.strip() for line in cell.source.split("\n")]
            if wanted in lines:
                return f"{cell.filename}, line {lines.index(wanted) + 1}"
        return f"`{wanted}` in {name}.py"


def _full_name(name: str) -> str:
    return f"{package.NAME}.{name}".removesuffix(".__init__")


def _filename(name: str) -> str:
    return f"<downloaded {name}.py>"


@lru_cache(maxsize=100)
def _compile(source: str, name: str) -> CodeType:
    return compile(source, _filename(name), "exec", dont_inherit=True)


@contextmanager
def _as_in_new_process(files: _Files) -> Iterator[None]:
    names = vars(builtins)
    hidden = {name: names.pop(name) for name in NOTEBOOK_BUILTINS if name in names}
    # A cell that adds a log handler would otherwise add another one at each import.
    loggers = logging.getLogger(), logging.getLogger("controller-manager")
    handlers = {logger: list(logger.handlers) for logger in loggers}
    loop = asyncio._get_running_loop()
    asyncio._set_running_loop(None)
    sys.meta_path.insert(0, files)
    try:
        # The reader has seen what the cells print when they load.
        with package.set_aside(), redirect_stdout(io.StringIO()):
            yield
    finally:
        sys.meta_path.remove(files)
        asyncio._set_running_loop(loop)
        names.update(hidden)
        for logger in loggers:
            logger.handlers = handlers[logger]

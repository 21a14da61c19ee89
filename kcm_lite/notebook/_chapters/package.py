"""Load exported cells as a package in memory."""

from __future__ import annotations

import ast
import difflib
import linecache
import sys
import traceback
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from types import CodeType, ModuleType
from typing import Any

from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite._workbook.modules import (
    Module,
    Statement,
    assemble,
    defined_names,
    replaced_by_answer,
)
from kcm_lite.notebook._chapters import toolkit
from kcm_lite.notebook._live.source import undefined_globals

NAME = "my_manager"
"""The name of the reader's package."""
HTTP_SIDE = ("connection", "__main__", "operator")
"""These modules may need aiohttp and ssl, which a browser does not have."""

current: dict[str, Any] = {}
"""The names in the package that was loaded last."""


@lru_cache(maxsize=1)
def load(cells: tuple[Cell, ...]) -> dict[str, Any]:
    """Run exported cells as a new package, and return the names in all of its modules.

    After an error, the previous package stays in place.

    Raises:
        CellError: A function uses a name that its module does not have.
        Exception: Whatever the cells raise.
    """
    for cell in cells:  # so that tracebacks can quote the cells
        lines = f"{cell.source}\n".splitlines(keepends=True)
        linecache.cache[cell.filename] = (len(cell.source), None, lines, cell.filename)
    toolkit.check_module_names(cells)
    modules = {"__init__": Module()} | assemble(cells)
    previous = _unload()
    try:
        names = _import_all(modules)
    except BaseException:
        _unload()
        sys.modules.update(previous)
        raise
    current.clear()
    current.update(names)
    return names


@contextmanager
def loaded(cells: Iterable[Cell]) -> Iterator[None]:
    """Load a package for one block, so that it does not hide an installed one afterward."""
    modules, names = _unload(), dict(current)
    try:
        load.__wrapped__(tuple(cell for cell in cells if cell.module))
        yield
    finally:
        _unload()
        sys.modules.update(modules)
        current.clear()
        current.update(names)


def namespace_of(module: str) -> dict[str, Any]:
    """Return the names in one module of the package that was loaded last, if it has that module."""
    return dict(getattr(sys.modules.get(f"{NAME}.{module}"), "__dict__", {}))


def describe(error: BaseException) -> str:
    """Format an exception with only the frames that are in cells."""
    if isinstance(error, CellError):
        return f"{error}\n"
    report = traceback.TracebackException.from_exception(error)
    report.stack[:] = [frame for frame in report.stack if frame.filename.startswith("<chapter ")]
    return "".join(report.format(chain=False))


def _unload() -> dict[str, ModuleType]:
    return {key: sys.modules.pop(key) for key in list(sys.modules) if key.split(".")[0] == NAME}


def _import_all(modules: dict[str, Module]) -> dict[str, Any]:
    names: dict[str, Any] = {}
    for name in modules:
        try:
            namespace = vars(_import(name, modules))
        except ModuleNotFoundError as error:
            if name not in HTTP_SIDE or error.name not in ("aiohttp", "ssl", "_ssl"):
                raise
            # The module cannot run here, but a misspelled name must not reach the download.
            statements = modules[name].all_imports + modules[name].body
            _check_names(name, modules, {n for s in statements for n in defined_names(s.node)})
            continue
        for key, value in namespace.items():
            # Python adds the submodules to the package, where one could hide a function.
            is_submodule = isinstance(value, ModuleType) and value.__name__.startswith(f"{NAME}.")
            if not key.startswith("__") and not is_submodule:
                names[key] = value
    return names


def _import(name: str, modules: dict[str, Module]) -> ModuleType:
    full_name = NAME if name == "__init__" else f"{NAME}.{name}"
    if full_name in sys.modules:
        return sys.modules[full_name]
    module = sys.modules[full_name] = ModuleType(full_name)
    module.__package__ = NAME
    if name == "__init__":
        module.__path__ = [str(toolkit.FOLDER)]  # for the modules that no cell defines
    try:
        for cell, node in modules[name].imports():
            if isinstance(node, ast.ImportFrom) and node.level:
                target = node.module or node.names[0].name
                if target in modules:
                    _import(target, modules)
            exec(compile(ast.Module([node], []), cell.filename, "exec"), vars(module))
        for statement in modules[name].body:
            exec(_compile(statement.cell, statement.node)[0], vars(module))
            if answer := modules[name].answers.get(statement.name):
                _use_answer(module, statement, answer)
    except BaseException:
        del sys.modules[full_name]
        raise
    _check_names(name, modules, vars(module))
    return module


def _use_answer(module: ModuleType, owner: Statement, answer: Statement) -> None:
    """Compile an answer on its own, so that tracebacks and the player quote the reader's cell."""
    is_method = replaced_by_answer(owner, answer) != owner.text
    defined: dict[str, Any] = {}
    exec(_compile(answer.cell, answer.node)[0], vars(module), defined)
    setattr(getattr(module, owner.name) if is_method else module, answer.name, defined[answer.name])


def _check_names(name: str, modules: dict[str, Module], defined: Collection[str]) -> None:
    for statement in [*modules[name].body, *modules[name].answers.values()]:
        for used, line in _compile(statement.cell, statement.node)[1]:
            if used not in defined and "*" not in defined:
                raise CellError(
                    f"{statement.cell.filename}, line {line}: {used!r} is not defined in "
                    f"{name}.py. {_advice(used, defined, modules)}"
                )


@lru_cache(maxsize=2000)
def _compile(cell: Cell, node: ast.stmt) -> tuple[CodeType, list[tuple[str, int]]]:
    """Return a statement's code, and the globals that its functions need."""
    code = compile(ast.Module([node], []), cell.filename, "exec", dont_inherit=True)
    return code, list(undefined_globals(code, ()))


def _advice(name: str, defined: Collection[str], modules: dict[str, Module]) -> str:
    for other, module in modules.items():
        if any(statement.name == name for statement in module.body):
            origin = other.replace("__init__", "")
            return f"Add `from .{origin} import {name}` to the cell."
    if "names" in modules and (origin := toolkit.module_of(name) or ""):
        return f"Add `from .{origin} import {name}` to the cell."
    if matches := difflib.get_close_matches(name, defined, n=1, cutoff=0.75):
        return f"Did you mean {matches[0]!r}?"
    return "Define or import it in the cell. Exported code cannot see the notebook's variables."

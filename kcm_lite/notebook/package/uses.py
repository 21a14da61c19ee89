"""Estimate from the names in a cell which definitions it can use.

``print(retry_at(pods))`` names ``retry_at``, whose code names ``job_backoff``, whose code names
``BACKOFF_BASE``. The package's names are unique, so it does not matter which module has each.
"""

import ast
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from types import CodeType, FunctionType, MethodType, ModuleType

from kcm_lite.notebook.package import loading
from kcm_lite.sim.sandbox import Sandbox

MODIFYING_METHODS = {
    *("add", "append", "extend", "insert", "setdefault", "update"),
    *("clear", "discard", "pop", "popitem", "remove", "reverse", "sort"),
}


def names_read(tree: ast.Module) -> set[str]:
    """Return the variables and attributes that a cell reads. Defining a function reads none."""
    names = set()
    for statement in tree.body:
        is_function = isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef)
        if is_function and not getattr(statement, "decorator_list", None):
            continue
        for node in ast.walk(statement):
            match node:
                case ast.Name(name, ast.Load()) | ast.Attribute(_, name, ast.Load()):
                    names.add(name)
    return names


def tables_modified(tree: ast.Module) -> set[str]:
    """Return the upper-case names whose entries a cell changes, as in ``CONTROLLERS.pop(...)``."""
    tables: list[ast.expr] = []
    for node in ast.walk(tree):
        match node:
            case ast.Subscript(table, _, ast.Store() | ast.Del()) | ast.AugAssign(table):
                tables.append(table)
            case ast.Attribute(table, method) if method in MODIFYING_METHODS:
                tables.append(table)
    names = {getattr(table, "id", "") or getattr(table, "attr", "") for table in tables}
    return {name for name in names if name.isupper()}


def names_used_by(value: object) -> Iterator[str]:
    """Yield the names in the code of a function, a class or an object, unless it is a library's."""
    if isinstance(value, partial):
        yield from names_used_by(value.func)
    elif isinstance(value, MethodType):
        yield from names_used_by(value.__func__)
    elif isinstance(value, FunctionType):
        if _is_from_cell(value):
            yield from _names_in_code(value.__code__)
    else:
        kind = value if isinstance(value, type) else type(value)
        for base in filter(_is_from_cell, kind.__mro__):
            yield base.__name__
            for member in vars(base).values():
                if isinstance(member, FunctionType):
                    yield from names_used_by(member)


def reachable(names: Iterable[str], namespace: Mapping[str, object]) -> set[str]:
    """Return some names, and all that their values use, directly or indirectly."""
    found = set(names)
    pending = list(found)
    while pending:
        new = set(names_used_by(namespace.get(pending.pop()))) - found
        found |= new
        pending += new
    return found


def can_use_package(names: Iterable[str], namespace: Mapping[str, object]) -> bool:
    """Return whether code with these names can run the package or change it."""
    for name in reachable(names, namespace):
        value = namespace.get(name)
        if isinstance(value, Sandbox) or name in (loading.NAME, "get_ipython", "globals", "patch"):
            return True
        if isinstance(value, ModuleType) and loading.has_module(value.__name__):
            return True
        if name in loading.current and (name.isupper() or _is_from_cell(value)):
            return True
    return False


def _is_from_cell(definition: object) -> bool:
    module = str(getattr(definition, "__module__", ""))
    return module == "__main__" or loading.has_module(module)


def _names_in_code(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in_code(constant)

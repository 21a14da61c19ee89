"""What programs may rely on: public names with their arguments, recorded from a released state.

python -m tests.released tests/data/released/api-COMMIT.json.gz  # of the package that is imported
"""

from __future__ import annotations

import ast
import gzip
import importlib
import inspect
import json
import sys
from enum import EnumType
from pathlib import Path
from types import ModuleType
from typing import Any

import msgspec

import kcm_lite

Parameter = list[Any]  # name, kind, whether it is required
RELEASED = Path(__file__).parent / "data/released"


def released_records() -> dict[str, dict[str, dict[str, Any]]]:
    """Return the recorded public names, by commit and module."""
    return {
        path.name[4:].partition(".")[0]: json.loads(gzip.decompress(path.read_bytes()))
        for path in RELEASED.glob("api-*.json.gz")
    }


def notebook_imports() -> dict[str, list[str]]:
    """Return the private names that readers' stored notebooks import, by module."""
    lines = (RELEASED / "notebook_imports.txt").read_text(encoding="utf-8").splitlines()
    return {module: names for module, *names in map(str.split, lines[1:])}


def parameters_of(thing: Any) -> list[Parameter] | None:
    """Return what a function or class takes; None for what Python itself defines."""
    if isinstance(thing, EnumType):  # its signature differs between Python versions
        return None
    try:
        signature = inspect.signature(thing)
    except Exception:  # a struct's signature needs types that only type checkers import
        if not (isinstance(thing, type) and issubclass(thing, msgspec.Struct)):
            return None
        names, defaults = thing.__struct_fields__, thing.__struct_defaults__
        needed = len(names) - len(defaults)
        return [[name, "POSITIONAL_OR_KEYWORD", i < needed] for i, name in enumerate(names)]
    return [
        [p.name, p.kind.name, p.default is p.empty and not p.kind.name.startswith("VAR")]
        for p in signature.parameters.values()
    ]


def describe(thing: Any) -> dict[str, Any]:
    """Return what a program can know of a name."""
    if isinstance(thing, type):
        methods = {
            name: parameters_of(getattr(thing, name))
            for name, value in vars(thing).items()
            if not name.startswith("_") and (callable(value) or isinstance(value, classmethod))
        }
        return {"class": parameters_of(thing), "methods": methods}
    if inspect.isroutine(thing) or callable(thing):
        return {"function": parameters_of(thing)}
    return {"value": type(thing).__name__}


def names_of(module: ModuleType) -> list[str]:
    """Return a module's own public names: not what it imports, unless as the same name."""
    tree = ast.parse(inspect.getsource(module))
    imported = {
        alias.asname or alias.name
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
        if alias.asname != alias.name
    }
    return [
        name
        for name, value in vars(module).items()
        if name[0].isalpha()  # pytest adds names such as @py_assert1
        and not isinstance(value, ModuleType)
        and getattr(value, "__module__", module.__name__) == module.__name__
        and name not in imported
    ]


def source_modules() -> list[str]:
    """Return the modules that exist as files, as opposed to old paths."""
    root = Path(kcm_lite.__file__).parent
    paths = (path.relative_to(root.parent).with_suffix("") for path in root.rglob("*.py"))
    return sorted(".".join(path.parts).removesuffix(".__init__") for path in paths)


def record() -> dict[str, dict[str, Any]]:
    """Return the public names of all modules that can be imported."""
    found = {}
    for path in source_modules():
        if "._" not in path:
            module = importlib.import_module(path)
            names = {*names_of(module), *vars(module).get("__all__", ())} - {"__version__"}
            found[path] = {name: describe(getattr(module, name)) for name in names}
    return found


if __name__ == "__main__":
    text = json.dumps(record(), separators=(",", ":"), sort_keys=True)
    Path(sys.argv[1]).write_bytes(gzip.compress(text.encode(), mtime=0))

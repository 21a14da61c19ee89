"""The released API: every public name with its arguments, on which programs may rely.

A line of the record has a module, a name, its kind, and its signature or type. ``x=`` is an
argument with a default, and ``(...)`` an unknown signature. A name has a line for each signature
that it has been released with.
"""

from __future__ import annotations

import ast
import importlib
import inspect
from enum import EnumType
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

import msgspec

import kcm_lite
from kcm_book.releases import archive

RECORD = archive.FOLDER / "api.txt"
UNKNOWN = "(...)"


class Entry(NamedTuple):
    """A class, function, method or value. The signature of a value is the name of its type."""

    name: str
    kind: str
    signature: str


class Parameter(NamedTuple):
    """A parameter of a signature."""

    name: str
    kind: str  # as in inspect.Parameter
    required: bool


Api = dict[str, set[Entry]]  # by module


def released_api(path: Path = RECORD) -> Api:
    """Return the recorded entries."""
    api: Api = {}
    for line in path.read_text(encoding="utf-8").splitlines()[1:]:
        module, *entry = line.split(" ", 3)
        api.setdefault(module, set()).update([Entry(*entry)] if entry else ())
    return api


def add_release(commit: str, api: Api, path: Path = RECORD) -> None:
    """Add a commit to the first line of the record, and its entries to the others."""
    header, *lines = path.read_text(encoding="utf-8").splitlines()
    if commit not in header.split():
        header += f" {commit}"
    added = {" ".join([module, *entry]) for module in api for entry in api[module]}
    text = "\n".join([header, *sorted({*lines, *api, *added}), ""])
    path.write_text(text, encoding="utf-8", newline="\n")


def notebook_imports() -> dict[str, list[str]]:
    """Return the private names that readers' stored notebooks import, by module."""
    lines = (archive.FOLDER / "notebook_imports.txt").read_text(encoding="utf-8").splitlines()
    return {module: names for module, *names in map(str.split, lines[1:])}


def signature_of(thing: Any) -> str:
    """Return what a function or class takes, without annotations and default values."""
    if isinstance(thing, EnumType):  # its signature differs between Python versions
        return UNKNOWN
    try:
        parameters = inspect.signature(thing).parameters.values()
    except Exception:  # a struct's signature needs types that only type checkers import
        if not (isinstance(thing, type) and issubclass(thing, msgspec.Struct)):
            return UNKNOWN
        names = thing.__struct_fields__
        required = len(names) - len(thing.__struct_defaults__)
        return f"({', '.join([*names[:required], *(f'{name}=' for name in names[required:])])})"
    bare = [
        p.replace(annotation=p.empty, default=p.empty if p.default is p.empty else ...)
        for p in parameters
    ]
    return str(inspect.Signature(bare)).replace("=Ellipsis", "=")


def parameters_of(signature: str) -> list[Parameter]:
    """Parse a result of `signature_of`. An unknown signature has no parameters."""
    words = [] if signature == UNKNOWN else signature[1:-1].replace(",", "").split()
    kind = "POSITIONAL_ONLY" if "/" in words else "POSITIONAL_OR_KEYWORD"
    parameters = []
    for word in words:
        name = word.strip("*=")
        if word == "/":
            kind = "POSITIONAL_OR_KEYWORD"
        elif word.startswith("**"):
            parameters.append(Parameter(name, "VAR_KEYWORD", False))
        elif word.startswith("*"):
            kind = "KEYWORD_ONLY"
            parameters += [Parameter(name, "VAR_POSITIONAL", False)] if name else []
        else:
            parameters.append(Parameter(name, kind, not word.endswith("=")))
    return parameters


def describe(name: str, thing: Any) -> list[Entry]:
    """Return the entry of a name, followed by those of its methods."""
    if isinstance(thing, type):
        return [Entry(name, "class", signature_of(thing))] + [
            Entry(f"{name}.{method}", "method", signature_of(getattr(thing, method)))
            for method, value in vars(thing).items()
            if not method.startswith("_") and (callable(value) or isinstance(value, classmethod))
        ]
    if inspect.isroutine(thing) or callable(thing):
        return [Entry(name, "function", signature_of(thing))]
    return [Entry(name, "value", type(thing).__name__)]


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


def current_api() -> Api:
    """Return the entries of all public modules."""
    api = {}
    for path in source_modules():
        if "._" not in path:
            module = importlib.import_module(path)
            names = {*names_of(module), *vars(module).get("__all__", ())} - {"__version__"}
            api[path] = {entry for name in names for entry in describe(name, getattr(module, name))}
    return api

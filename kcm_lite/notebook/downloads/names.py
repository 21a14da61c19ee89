"""The name, API group and namespace of the reader's project."""

import ast
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.modules import Module, assemble

CONSTANTS = {"name": "OPERATOR", "group": "GROUP", "namespace": "DEFAULT_NAMESPACE"}
"""The constant in the reader's ``names.py`` for each argument of a download."""
DEFAULTS = {"name": "my-operator", "group": "example.com", "namespace": "my-operator"}
CHOOSING_CELL = "operator-download"
"""The download cell of page 8, in which the reader chooses the names for all downloads."""
LABEL = r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
NOT_STRINGS = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
"""kubectl does not read these words as strings."""
TAKEN = {
    **dict.fromkeys(["admin", "edit", "view", "cluster-admin"], "a built-in ClusterRole"),
    **dict.fromkeys(["kubectl", "kube-controller-manager"], "a field manager"),
    **dict.fromkeys(
        ["my-manager", "kcm-lite", "aiohttp", "pyyaml", "pytest", "pip", "python", "python3"],
        "a command or a package that the project needs",
    ),
    "default": "a ServiceAccount that other pods use",
}


def check(argument: str, value: object) -> None:
    """Raise a `ValueError` if a value would not make a working project."""
    pattern, rule = LABEL, "at most 63 lower-case letters, digits and hyphens"
    if argument == "group":
        pattern, rule = rf"(?=.{{,189}}$){LABEL}(\.{LABEL})+", "a lower-case domain with a dot"
    if not (isinstance(value, str) and re.fullmatch(pattern, value)):
        problem = f"use {rule}, such as {DEFAULTS[argument]!r}"
    elif value in NOT_STRINGS or re.fullmatch(r"\d[-.\de]*|0[box][\da-f]+", value):
        problem = "YAML does not read that as a string, so choose another"
    elif argument == "name" and value in TAKEN:
        problem = f"that is the name of {TAKEN[value]}, so choose another"
    elif argument == "group" and f".{value}".endswith((".k8s.io", ".kubernetes.io")):
        problem = "that domain is reserved for Kubernetes, so use one that you own"
    else:
        return
    raise ValueError(f"{argument}: got {value!r}; {problem}")


def completed(
    cells: Sequence[Cell], given: Mapping[str, str | None], warn: Callable[[str], None]
) -> dict[str, str | None]:
    """Fill in the names that a download omits with the strings in `CHOOSING_CELL`.

    That cell is only read, because running it would start another download.

    Raises:
        CellError: One of those strings is not a valid name.
    """
    names = dict(given)
    cell = next((cell for cell in cells if cell.id == CHOOSING_CELL), None)
    if cell is None:
        return names
    arguments = _arguments_in(cell.source)
    unknown = [name for name in names if names[name] is None and name not in arguments]
    if None in arguments and unknown:
        warn(
            f"{cell.filename} computes its arguments or is not plain Python, so this download "
            f"cannot read the {' or '.join(unknown)} there. Write the names as strings in that "
            'cell, as in name="shop-operator", or pass them to this download too.'
        )
    for argument, node in arguments.items():
        if argument not in CONSTANTS or given.get(argument) is not None:
            continue
        match node:
            case ast.Constant(None):
                pass
            case ast.Constant(value):
                try:
                    check(argument, value)
                except ValueError as error:
                    raise CellError(f"{cell.filename}: {error}") from None
                names[argument] = str(value)
            case _ if ast.unparse(node) != CONSTANTS[argument]:
                warn(
                    f"{cell.filename} computes the {argument}, so this download cannot use it. "
                    "Write it as a string there, or pass it to this download too."
                )
    return names


def _arguments_in(source: str) -> dict[str | None, ast.expr]:
    """Return the keyword arguments of a cell's download, with the cell's variables filled in.

    The key None stands for arguments whose names are unknown.
    """
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError:  # it may still run in Jupyter, as with %time
        return {None: ast.Constant(None)}
    variables, keywords = {}, []
    for node in nodes:
        match node:
            case ast.Assign([ast.Name(name)], value):
                variables[name] = value
            case ast.Call(ast.Name("download_project") | ast.Attribute(attr="download_project")):
                keywords = node.keywords
    mentions = [node.id for node in nodes if isinstance(node, ast.Name)]
    pairs = []
    for keyword in keywords:
        text = ast.unparse(keyword.value)
        match variables.get(text, keyword.value):
            case _ if keyword.arg or mentions.count(text) > 2:  # a third line can change a dict
                pairs.append((keyword.arg, keyword.value))
            case ast.Dict(keys, values):
                names = [str(key.value) if isinstance(key, ast.Constant) else None for key in keys]
                pairs += zip(names, values, strict=True)
            case ast.Call(ast.Name("dict"), [], entries):
                pairs += [(entry.arg, entry.value) for entry in entries]
            case value:
                pairs.append((None, value))
    return {key: variables.get(ast.unparse(value), value) for key, value in pairs}


def renamed(cells: Sequence[Cell], names: Mapping[str, str | None]) -> list[Cell]:
    """Return the cells with other values for the constants. None keeps the reader's value."""
    cells, module = list(cells), assemble(cells).get("names", Module())
    for argument, value in names.items():
        if value is not None:
            check(argument, value)
            line = f'{CONSTANTS[argument]} = "{value}"'
            if all(statement.text != line for statement in module.body):  # keeps the file's layout
                source = f"#| export mini.names\n{line}"
                cells.append(replace(cells[-1], id=f"project-{argument}", source=source))
    return cells


def fixed(names: Mapping[str, str | None]) -> dict[str, Any]:
    """Return what stands in for ``names.py`` in an edition that does not have that module."""
    for argument, value in names.items():
        if value not in (None, DEFAULTS[argument]):
            raise ValueError(
                f"{argument}: got {value!r}; your edits need an earlier edition of the book, whose "
                "project has fixed names, so omit this argument"
            )
    return {CONSTANTS[argument]: DEFAULTS[argument] for argument in DEFAULTS} | {"with_names": str}


def outdated_mentions(files: Mapping[str, bytes], names: Mapping[str, str]) -> list[str]:
    """Return a warning for each file that spells out a name that has changed."""
    replaced = dict.fromkeys(DEFAULTS[key] for key in names if DEFAULTS[key] not in names.values())
    return [
        f"{path} still has the name {old}. If that should follow your project's names, use those "
        "in names.py."
        for path, content in files.items()
        for old in replaced
        # "f:" starts a key in the managedFields of existing objects, which keep their names.
        if re.search(rf"(?<![-\w.])(?<!f:){re.escape(old)}(?![-\w.])", content.decode())
    ]

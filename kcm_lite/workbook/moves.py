"""Rewrite the paths in a reader's code that have moved within the package.

For example, ``moves.json`` says that ``client._labels`` is now ``client.labelindex``::

    from kcm_lite.client._labels import matching    # before
    from kcm_lite.client.labelindex import matching

    from kcm_lite.client import _labels             # before
    from kcm_lite.client import labelindex as _labels

The table's ``paths`` has packages, modules and definitions, and the longest match wins. Its
``strings`` is for paths without ``kcm_lite``, such as an argument of ``compare_edit``: in a cell
that contains a key, a string can list paths that are relative to the key's value.
Its ``fields`` has the renamed attributes of a function's result, and the IDs of the book's cells
that use them. In any other cell, such a name can be the reader's own, so it stays. None of those
cells runs on the site.

A draft need not be valid Python, so this module works on text. The site shows drafts before Python
has loaded, so ``tools/kcm_book/web/work/moves.mjs`` applies the same table by the same rules.
"""

import io
import json
import re
import tokenize
from contextlib import suppress
from functools import lru_cache, partial
from itertools import pairwise
from pathlib import Path

from kcm_lite.workbook.cells import Json
from kcm_lite.workbook.directives import EXPORT_HEADER

_TABLE = json.loads(Path(__file__).with_suffix(".json").read_bytes())
PATHS: dict[str, str] = _TABLE["paths"]
STRINGS: dict[str, str] = _TABLE["strings"]
FIELDS: dict[str, str] = _TABLE["fields"]["names"]
FIELD_CELLS: list[str] = _TABLE["fields"]["cells"]
FIELD_FUNCTION: str = _TABLE["fields"]["function"]

REMEDY = (
    "Save and close your notebooks, run this on their folder, and restart the kernel:\n"
    "  kcm-lite migrate-notebooks FOLDER"
)
"""The instruction for a reader whose notebook has an old path."""

_FROM_IMPORT = re.compile(
    r"\bfrom[ \t]+kcm_lite\.([\w.]+)[ \t]+import\b[ \t]*"
    r"(\((?:[\w\s,]|#[^\n]*\n)*\)|(?:[\w \t,]|\\\r?\n)*\w)"
)
_SHELL_LINE = re.compile(r"^[ \t]*!(?!=).*", re.MULTILINE)
_COMMENT = re.compile(r"#[^\r\n]*")
_IMPORTED_NAME = re.compile(r"(\w+)(?:[\s\\]+as[\s\\]+(\w+))?")
_FULL_PATH = re.compile(r"(?<![\w.])kcm_lite\.([\w.]+)")
_PATHS_IN_STRING = re.compile(r"""(?<=(["']))[\w. ]+(?=\1)""")


def new_path(path: str) -> str:
    """Return the current form of a dotted path below ``kcm_lite``."""
    matches = [old for old in PATHS if f"{path}.".startswith(f"{old}.")]
    old = max(matches, key=len, default="")
    return PATHS[old] + path[len(old) :] if old else path


@lru_cache(maxsize=1000)  # saved notebooks have mostly the same cells
def with_new_paths(source: str) -> str:
    """Return a code cell's text with the current paths."""
    if header := EXPORT_HEADER.match(source):
        start, end = header.span("module")
        source = source[:start] + new_path(header["module"]) + source[end:]
    source = _FROM_IMPORT.sub(_new_import, source)
    source = _FULL_PATH.sub(lambda match: f"kcm_lite.{new_path(match[1])}", source)
    for marker, package in STRINGS.items():
        if marker in source:
            source = _PATHS_IN_STRING.sub(partial(_new_string, package), source)
    return source


def migrated(notebook: Json) -> Json:
    """Return a copy of a notebook in which only the text of outdated code cells differs."""
    return notebook | {"cells": [_migrated_cell(cell) for cell in notebook["cells"]]}


def old_fields(source: str) -> list[tokenize.TokenInfo]:
    """Return each attribute with an old name, also in an f-string, but not in literal text."""
    source = _SHELL_LINE.sub("", source)
    found = []
    with suppress(tokenize.TokenError, SyntaxError):  # a draft is read as far as it is Python
        for before, token in pairwise(tokenize.generate_tokens(io.StringIO(source).readline)):
            is_attribute = before.exact_type == tokenize.DOT and token.type == tokenize.NAME
            if is_attribute and token.string in FIELDS:
                found.append(token)
    return found


def _with_new_fields(source: str) -> str:
    lines = source.split("\n")
    for token in reversed(old_fields(source)):
        (row, start), (_, end) = token.start, token.end
        line = lines[row - 1]
        lines[row - 1] = line[:start] + FIELDS[token.string] + line[end:]
    return "\n".join(lines)


def _migrated_cell(cell: Json) -> Json:
    old = "".join(cell["source"]) if cell["cell_type"] == "code" else ""
    new = with_new_paths(old)
    if cell.get("id") in FIELD_CELLS:
        new = _with_new_fields(new)
    if new == old:
        return cell
    return cell | {"source": new if isinstance(cell["source"], str) else new.splitlines(True)}


def _new_string(package: str, match: re.Match[str]) -> str:
    words = match[0].split(" ")
    return " ".join(new_path(package + word).removeprefix(package) for word in words)


def _new_import(match: re.Match[str]) -> str:
    """Import each name from its current module, and bind it as before."""
    module, names = match.groups()
    by_module: dict[str, list[str]] = {}
    is_renamed = False
    for name, alias in _IMPORTED_NAME.findall(_COMMENT.sub("", names)):
        home, _, new = new_path(f"{module}.{name}").rpartition(".")
        is_renamed |= new != name
        bound = f"{new} as {alias or name}" if alias or new != name else new
        by_module.setdefault(home, []).append(bound)
    if len(by_module) <= 1 and not is_renamed:
        home = next(iter(by_module), module)
        return match[0].replace(f"kcm_lite.{module}", f"kcm_lite.{home}", 1)

    before = match.string[: match.start()].rpartition("\n")[2]
    starts_line = not before.strip()
    indent = before if starts_line else ""
    lists = {home: ", ".join(bound) for home, bound in by_module.items()}
    if comments := "  ".join(_COMMENT.findall(names)):
        first = next(iter(lists))
        lists[first] = f"(  {comments}\n{indent}    {lists[first]}\n{indent})"
    separator = f"\n{indent}" if starts_line else "; "
    return separator.join(f"from kcm_lite.{home} import {text}" for home, text in lists.items())

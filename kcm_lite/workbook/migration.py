"""Bring a stored notebook up to date with the moves within the package.

Most cells need only `moves.with_new_paths`. But if a definition has moved to another module, its
text must move too, because the notebook is the source of both modules. For example, a reader has
added a field to ``Plan``, in a cell that exports to ``packing``. It is now in ``slices``, so:

1. The reader's class goes to the cell that has the imports of ``slices``, below those.
2. That cell gets the imports that the class needs, and ``packing`` imports the class.
3. Imports that only served the old arrangement are removed, or they would count as edits.
"""

from __future__ import annotations

import ast
import copy
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from kcm_lite.workbook.cells import Json
from kcm_lite.workbook.directives import EXPORT
from kcm_lite.workbook.moves import new_path, with_new_paths

Import = ast.Import | ast.ImportFrom


REMEDY = (
    "Save and close your notebooks, run this on their folder, and restart the kernel:\n"
    "  kcm-lite migrate-notebooks FOLDER"
)
"""The instruction for a reader whose notebook has an old path."""


def migrated(notebook: Json) -> Json:
    """Return a copy of a notebook in which only the text of outdated code cells differs."""
    cells = [dict(cell) for cell in notebook["cells"]]
    code = [cell for cell in cells if cell["cell_type"] == "code"]
    for cell in code:
        _set_text(cell, with_new_paths("".join(cell["source"])))
    exported = list(_exported(code))
    for origin in list(exported):
        for home in dict.fromkeys(map(origin.home_of, origin.statements)):
            if home == origin.module:
                continue
            if not any(each.module == home for each in exported):
                exported.append(_add_cell(cells, origin, home))
            _move_definitions(origin, home, exported)
    return notebook | {"cells": cells}


@dataclass
class _Exported:
    """An exported cell that is valid Python."""

    cell: Json
    module: str

    @property
    def text(self) -> str:
        return "".join(self.cell["source"])

    @property
    def statements(self) -> list[ast.stmt]:
        return ast.parse(self.text).body

    def home_of(self, statement: ast.stmt) -> str:
        """Return the module in which a statement belongs."""
        return new_path(f"{self.module}.{_defined_name(statement)}").rpartition(".")[0]

    def lines_of(self, statement: ast.stmt) -> slice:
        """Return a statement's lines, with the comments above it and the docstring below it."""
        lines = self.text.split("\n")
        start = min(node.lineno for node in [statement, *getattr(statement, "decorator_list", [])])
        while start > 2 and lines[start - 2].startswith("#"):  # line 1 is the directive
            start -= 1
        end = statement.end_lineno or start
        for other in self.statements:
            is_string = isinstance(other, ast.Expr) and isinstance(other.value, ast.Constant)
            if is_string and other.lineno == end + 1:
                end = other.end_lineno or end
        return slice(start - 1, end)

    def replace(self, span: slice, text: str) -> None:
        """Replace some lines, and leave at most two blank lines in a row at that place."""
        lines = self.text.split("\n")
        before = lines[: span.start]
        after = [*(text.split("\n") if text else []), *lines[span.stop :]]
        while after and not "".join([*before[-2:], after[0]]).strip():
            del after[0]
        _set_text(self.cell, "\n".join([*before, *after]).rstrip("\n"))

    def insert_below_imports(self, text: str) -> None:
        preamble = [each for each in self.statements if isinstance(each, Import)]
        end = self.lines_of(preamble[-1]).stop if preamble else 1
        self.replace(slice(end, end), text)


def _set_text(cell: Json, text: str) -> None:
    if text != "".join(cell["source"]):
        cell["source"] = text if isinstance(cell["source"], str) else text.splitlines(True)


def _exported(cells: Iterable[Json]) -> Iterator[_Exported]:
    for cell in cells:
        text = "".join(cell["source"])
        if directive := EXPORT.match(text):
            try:
                ast.parse(text)
            except (SyntaxError, ValueError):  # it is migrated once the reader has repaired it
                continue
            yield _Exported(cell, directive["module"])


def _defined_name(statement: ast.stmt) -> str:
    match statement:
        case (
            ast.FunctionDef(name=name)
            | ast.AsyncFunctionDef(name=name)
            | ast.ClassDef(name=name)
            | ast.Assign(targets=[ast.Name(id=name)])
            | ast.AnnAssign(target=ast.Name(id=name))
        ):
            return name
    return ""


def _add_cell(cells: list[Json], origin: _Exported, module: str) -> _Exported:
    """Add a cell above the origin, for a notebook that has only a part of the chapter."""
    cell: Json = {"cell_type": "code", "execution_count": None, "metadata": {}, "outputs": []}
    cell["source"] = [f"#| export {module}"]
    if "id" in origin.cell:
        cell["id"] = f"{origin.cell['id']}-moved"
    cells.insert([each is origin.cell for each in cells].index(True), cell)
    return _Exported(cell, module)


def _move_definitions(origin: _Exported, home: str, exported: list[_Exported]) -> None:
    old_cells = [each for each in exported if each.module == origin.module]
    new_cells = [each for each in exported if each.module == home]
    target = max(new_cells, key=lambda each: sum(isinstance(s, Import) for s in each.statements))
    moving = [each for each in origin.statements if origin.home_of(each) == home]
    spans = [origin.lines_of(each) for each in moving]
    lines, starts = origin.text.split("\n"), {span.start for span in spans}
    moved: list[str] = []
    for span in spans:
        moved += lines[span] if span.stop in starts else [*lines[span], "", ""]
    for span in reversed(spans):
        origin.replace(span, "")

    used = _used_names(moving)
    missing = used - {name for name, _ in _imports(new_cells)}
    needed = [text for name, text in _imports(old_cells) if name in missing]
    _remove_typing_imports_from_itself(target)
    target.insert_below_imports("\n".join([*needed, "", "", *moved]))
    names = ", ".join(map(_defined_name, moving))
    origin.insert_below_imports(f"from kcm_lite.{home} import {names}")
    _remove_unused_imports(old_cells, used)
    _remove_unused_imports(new_cells, {"TYPE_CHECKING"})


def _used_names(statements: Iterable[ast.stmt]) -> set[str]:
    return {node.id for each in statements for node in ast.walk(each) if isinstance(node, ast.Name)}


def _imports(cells: Iterable[_Exported]) -> Iterator[tuple[str, str]]:
    """Yield each imported name, and a statement that imports only that name."""
    for cell in cells:
        for statement in cell.statements:
            if isinstance(statement, Import):
                for alias in statement.names:
                    single = copy.copy(statement)
                    single.names = [alias]
                    yield _bound_name(alias), ast.unparse(single)


def _bound_name(alias: ast.alias) -> str:
    return alias.asname or alias.name.partition(".")[0]


def _remove_typing_imports_from_itself(cell: _Exported) -> None:
    block = rf"if TYPE_CHECKING:\n +from kcm_lite\.{re.escape(cell.module)} import .*"
    for statement in reversed(cell.statements):
        if re.fullmatch(block, ast.unparse(statement)):
            cell.replace(slice(statement.lineno - 1, statement.end_lineno), "")


def _remove_unused_imports(cells: list[_Exported], candidates: set[str]) -> None:
    unused = candidates - _used_names(each for cell in cells for each in cell.statements)
    for cell in cells:
        for statement in reversed(cell.statements):
            if isinstance(statement, Import) and set(map(_bound_name, statement.names)) <= unused:
                cell.replace(slice(statement.lineno - 1, statement.end_lineno), "")

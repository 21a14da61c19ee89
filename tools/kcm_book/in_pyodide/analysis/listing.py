"""List the modules of the reader's package as files, for ``web/files``."""

import ast
from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher
from functools import lru_cache
from typing import Any

from kcm_book.in_pyodide.analysis.repair import statements_in
from kcm_book.in_pyodide.analysis.scopes import Scope, class_members
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook.cells import OPERATOR_CHAPTERS, Cell, CellError, chapters_up_to
from kcm_lite.workbook.edits import with_drafts
from kcm_lite.workbook.modules import Module, assemble


def files(book: Sequence[Cell], drafts: Mapping[str, str]) -> dict[str, Any]:
    """Return the package after some of the book's cells, with the reader's drafts.

    Returns:
        ``files`` has each module's ``name`` and ``text``, the numbers of the lines that are
        ``mine``, whether it is ``edited``, its ``links`` to cells, and the ``lines`` of its
        definitions by name. ``broken`` has the drafts that are left out, with the reasons.
    """
    chapters = chapters_up_to(book[-1].chapter)
    book = [cell for cell in book if cell.chapter in chapters]
    listed = []
    broken: list[dict[str, Any]] = []
    for name in sorted({cell.module for cell in book} - {""}):
        cells = [cell for cell in book if cell.module == name]
        original = assemble(cells).get(name)
        if module := _with_valid_drafts(cells, drafts, broken):
            text = module.source()
            listed.append(_file(name, text, original.source() if original else "", module))
    if book[-1].chapter in OPERATOR_CHAPTERS:
        listed += [_file(name, text, text, Module()) for name, text in toolkit.sources().items()]
    return {"files": sorted(listed, key=lambda file: file["name"]), "broken": broken}


def _with_valid_drafts(
    cells: Sequence[Cell], drafts: Mapping[str, str], broken: list[dict[str, Any]]
) -> Module | None:
    """Assemble the cells of one module, and add the drafts that prevent it to ``broken``."""
    valid: dict[str, str] = {}
    for cell in (cell for cell in cells if cell.id in drafts):
        try:
            for module in assemble(with_drafts(cells, valid | {cell.id: drafts[cell.id]})).values():
                module.source()
        except SyntaxError as error:
            broken.append(_address(cell) | {"reason": f"Line {error.lineno}: {error.msg}"})
        except CellError as error:
            broken.append(_address(cell) | {"reason": str(error)})
        else:
            valid[cell.id] = drafts[cell.id]
    return assemble(with_drafts(cells, valid)).get(cells[0].module)


def _file(name: str, text: str, original: str, module: Module) -> dict[str, Any]:
    lines = _definitions(text)
    cells = {statement.name: statement.cell for statement in module.body}
    cells |= {answer.cell.target: answer.cell for answer in module.answers.values()}
    return {
        "name": name,
        "text": text,
        "edited": text != original,
        "mine": _new_lines(original, text) if text != original else [],
        "lines": lines,
        "links": {key: _address(cell) for key, cell in cells.items() if key in lines},
    }


@lru_cache(maxsize=100)
def _definitions(text: str) -> dict[str, int]:
    """Return the line of each top-level name, and of each member such as ``Client.get``."""
    scope = Scope()
    scope.add(statements_in(text), None)
    lines = {}
    for name, binding in scope.names.items():
        if not binding.imported:
            lines[name] = binding.node.lineno
        if isinstance(binding.node, ast.ClassDef):
            for member in class_members(binding, binding.node).values():
                lines[f"{name}.{member.name}"] = member.node.lineno
    return lines


def _new_lines(original: str, text: str) -> list[int]:
    matcher = SequenceMatcher(None, original.splitlines(), text.split("\n")[:-1], autojunk=False)
    changes = (change for change in matcher.get_opcodes() if change[0] != "equal")
    return [index + 1 for *_, start, end in changes for index in range(start, end)]


def _address(cell: Cell) -> dict[str, Any]:
    return {"cell": cell.id, "chapter": cell.chapter}

"""Run each cell of a notebook with the reader's package as it stands at that cell.

A reader can therefore run any cell again, and an early example still shows its failure.
"""

from __future__ import annotations

import ast
import difflib
import re
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import ModuleType
from typing import Any

from kcm_lite._workbook.cells import (
    BOOK_VERSION,
    NOTEBOOKS,
    Cell,
    CellError,
    last_needed,
    read_cells,
)
from kcm_lite._workbook.edits import lost_edits, reverted_definitions
from kcm_lite._workbook.modules import assemble, parse
from kcm_lite._workbook.moved import MOVED, cells_in_effect
from kcm_lite._workbook.upgrade import OPERATOR_PAGE, outdated_chapters, upgrade
from kcm_lite.notebook._chapters import blanks, package
from kcm_lite.notebook._live import NOT_APPLIED
from kcm_lite.notebook._live.kernel import LOOKS_EXPORTED, call_of
from kcm_lite.viz._plotting.jupyter import current_shell
from kcm_lite.viz.show import is_static


class Chapter(ast.NodeTransformer):
    """The open chapter. As an IPython transformer, it makes every cell call `enter_cell` first.

    Attributes:
        cells: The cells of all chapters, with the reader's edits.
        position: The index of the cell that ran last.
        earlier_format: The format of its notebook, unless that is the current one.

    Args:
        number: The chapter.
        namespace: The notebook's variables.
        first_id: The ID that the client sent for the cell that opens the chapter, if any.
    """

    def __init__(self, number: int, namespace: dict[str, Any], first_id: str = "") -> None:
        self.number, self.cells = number, _read_saved(number)
        self.earlier_format, self._book = outdated_chapters(Path.cwd()).get(number), read_cells()
        self._has_real_ids = any(cell.id == first_id for cell in self.cells)
        self.position = next(i for i, cell in enumerate(self.cells) if cell.chapter == number)
        self._saved, self._namespace = list(self.cells), namespace
        self._bound: dict[str, Any] = {}
        self._pending: Cell | None = None

    def go_to(self, position: int) -> None:
        """Bind the names of the package that the cells up to a position define."""
        try:
            cells = blanks.without_unused_answers(self.cells)
            names = package.load(cells_in_effect(self._book, cells, last_needed(cells, position)))
        except Exception as error:
            if self._bound or self.number == 1:
                raise
            raise CellError(
                f"The package of the earlier chapters does not load.\n{package.describe(error)}"
                "Fix that cell, save its notebook, and run this chapter's first cell again."
            ) from None
        if names is not self._bound:
            for name in self._bound.keys() - names.keys():
                if not _is_imported(self._bound[name]):  # the notebook may import it too
                    self._namespace.pop(name, None)
            self._namespace.update(names)
        self.position, self._bound = position, names

    def enter(self, cell_id: str, source: str) -> None:
        """Prepare for an example, or apply an exported cell completely or not at all."""
        cell = Cell(self.number, cell_id, source)
        index, before = self._find(cell), list(self.cells)
        if LOOKS_EXPORTED.search(source) and not cell.module:
            raise CellError(
                "An exported cell must start with a line such as '#| export mini.pods', but this "
                f"one starts with {source.partition(chr(10))[0]!r}. {NOT_APPLIED}"
            )
        if index is not None and self.cells[index].target and not cell.target:
            line = self.cells[index].source.partition("\n")[0]
            raise CellError(f"This cell must start with the line {line!r}. {NOT_APPLIED}")
        if index is not None:
            self.cells[index] = replace(self.cells[index], source=source)
        elif cell.module:
            original = self._most_similar(cell)
            index = (self.position if original is None else original) + 1
            self.cells.insert(index, cell)
            above = "you ran last" if original is None else "it is a copy of"
            print(f"This new cell applies after the cell that {above}.")
        try:
            self.go_to(self.position if index is None else index)
        except BaseException as error:
            self.cells = before
            if cell.module:
                error.add_note(NOT_APPLIED)
            raise
        if not cell.module or is_static():  # the site highlights the changes instead
            return
        cells = blanks.without_unused_answers(self.cells)
        if cell.target:
            blanks.show_in_jupyter(cell, cells[last_needed(cells, self.position)])
        elif BOOK_VERSION not in cells[self.position].tags:  # that would give the answer away
            _print_changes(cells[: self.position + 1])
        self._warn_of_lost_edits(cells)

    def _warn_of_lost_edits(self, cells: list[Cell]) -> None:
        with suppress(SyntaxError, CellError):  # a later cell is broken, and says so when it runs
            for warning in reverted_definitions(self._book, cells[: self.position + 1]):
                print(f"Warning: {warning}")
            for old, new in lost_edits(self._saved, cells):
                if old.cell == self.cells[self.position]:
                    effect = "is overridden by" if new.cell.target else "lasts only until"
                    print(f"Your edit to {old.name} {effect} {new.cell.filename}.")

    def _find(self, cell: Cell) -> int | None:
        """Identify a cell by its ID. Only JupyterLab sends that, so fall back on its text."""
        for index, other in enumerate(self.cells):
            if (other.chapter, other.id) == (self.number, cell.id):
                self._has_real_ids |= other in self._saved
                return index
        if self._has_real_ids and cell.module:
            return None  # a copy of an exported cell must not replace the original
        return self._most_similar(cell)

    def _most_similar(self, cell: Cell) -> int | None:
        similarity = {
            index: 1 if other.source == cell.source or cell.target else _similarity(other, cell)
            for index, other in enumerate(self.cells)
            if (other.chapter, other.module, other.target)
            == (self.number, cell.module, cell.target)
        }
        best = max(similarity, key=lambda i: (similarity[i], i > self.position, -i), default=None)
        return best if best is not None and similarity[best] > 0.6 else None

    def before_cell(self, info: Any) -> None:
        cell_id = getattr(info, "cell_id", None) or f"new-{len(self.cells)}"
        self._pending = Cell(self.number, cell_id, info.raw_cell)

    def visit_Module(self, node: ast.Module) -> ast.Module:
        cell, self._pending = self._pending, None
        if cell is None or re.search(r"^open_chapter\(", cell.source, re.MULTILINE):
            return node
        call = call_of(__name__, f"enter_cell({cell.id!r}, {cell.source!r})")
        return ast.Module(call.body + ([] if cell.module else node.body), [])


opened: Chapter | None = None


def open_chapter(number: int) -> None:
    """Load the package that the earlier chapters built, and let this chapter's cells add to it.

    The code comes from the notebooks that are saved in the current folder, so your edits carry
    over. The book supplies any notebook that is not there.

    Raises:
        RuntimeError: The code is not running in Jupyter or IPython.
    """
    global opened
    shell = current_shell()
    if shell is None:
        raise RuntimeError("a chapter needs an IPython kernel; open the notebook in JupyterLab")
    if number not in range(1, len(NOTEBOOKS) + 1):
        raise ValueError(f"there is no chapter {number!r}; use 1 to {len(NOTEBOOKS)}")
    request = getattr(shell, "parent_header", {})  # only a kernel has one
    chapter = Chapter(number, shell.user_ns, request.get("metadata", {}).get("cellId", ""))
    if opened and opened in shell.ast_transformers:
        shell.ast_transformers.remove(opened)
        shell.events.unregister("pre_run_cell", opened.before_cell)
    opened = chapter
    shell.ast_transformers.append(chapter)
    shell.events.register("pre_run_cell", chapter.before_cell)
    chapter.go_to(chapter.position)


def enter_cell(cell_id: str, source: str) -> None:
    __tracebackhide__ = "__ipython_bottom__"  # hides this frame in IPython
    assert opened is not None
    try:
        opened.enter(cell_id, source)
    except Exception as error:
        entry = error.__traceback__
        while entry and entry.tb_frame.f_globals.get("__name__", "").startswith("kcm_lite."):
            entry = entry.tb_next
        error.__traceback__ = entry
        raise


def _read_saved(number: int) -> list[Cell]:
    """Return the saved cells. The open chapter is never upgraded, because it runs as it is."""
    saved = read_cells(Path.cwd())
    if not (outdated := outdated_chapters(Path.cwd())):
        return saved
    if OPERATOR_PAGE in outdated and number > OPERATOR_PAGE:
        raise CellError(
            f"This page continues the current {NOTEBOOKS[OPERATOR_PAGE - 1]}.ipynb, but the one in "
            "this folder is from an earlier release. Move that one to another folder, where it "
            "still runs, and put the book's current version here."
        )
    cells = upgrade(saved, outdated, read_cells())
    ids = {each for group in MOVED.values() for each in group} if number in outdated else set()
    moved = [cell for cell in cells if cell.chapter == number and cell.id in ids]
    cells = [cell for cell in cells if cell.chapter != number]
    cells += [replace(cell, chapter=number - 1) for cell in moved]
    cells += [cell for cell in saved if cell.chapter == number]
    return sorted(cells, key=lambda cell: cell.chapter)


def _is_imported(value: object) -> bool:
    origin = getattr(value, "__module__", package.NAME)
    return isinstance(value, ModuleType) or not origin.startswith(package.NAME)


def _similarity(one: Cell, other: Cell) -> float:
    return difflib.SequenceMatcher(None, one.source.split("\n"), other.source.split("\n")).ratio()


def _print_changes(cells: list[Cell]) -> None:
    """Print how the last cell differs from the definitions that it replaces."""
    module = assemble(cells).get(cells[-1].module)
    for new in parse(cells[-1]):
        if module and (old := module.replaced.get(new)):
            difference = difflib.ndiff(old.text.split("\n"), new.text.split("\n"))
            changed = [line for line in difference if line[0] in "+-"]
            is_local = old.cell.chapter == new.cell.chapter
            origin = "above" if is_local else f"chapter {old.cell.chapter}"
            print(f"Replaced {new.name} from {origin}:", *changed, sep="\n")

"""Run each cell of a notebook with the reader's package as it stands at that cell.

The package is the notebook as it was last saved, plus the cells that have run since. When the
reader runs an early example again, IPython first calls `Chapter.enter`. That reads the files, asks
the `Page` which cell this is, and has the `Workspace` load the exported cells up to there. The
example therefore still shows its failure. An exported cell does nothing but that call.
"""

from __future__ import annotations

import difflib
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from html import escape
from pathlib import Path
from typing import Any

from kcm_lite._workbook.cells import (
    BOOK_VERSION,
    CHAPTERS,
    NOTEBOOKS,
    SHIPPED_CHAPTERS,
    Cell,
    CellError,
    last_needed,
)
from kcm_lite._workbook.edits import lost_edits, reverted_definitions
from kcm_lite._workbook.modules import assemble, parse
from kcm_lite._workbook.page import Page, is_same_text
from kcm_lite._workbook.workbook import Workbook, check_directives
from kcm_lite.notebook._chapters import blanks, package
from kcm_lite.notebook._chapters.folder import Folder, locate
from kcm_lite.notebook._chapters.hooks import Hooks, Request
from kcm_lite.notebook._chapters.workspace import Workspace
from kcm_lite.notebook._live import NOT_APPLIED
from kcm_lite.viz._plotting.jupyter import current_shell
from kcm_lite.viz.show import is_static

DURATION = "until you run that cell or this chapter's first cell, or delete this one and save"


class Chapter:
    """The open chapter.

    Attributes:
        folder: The reader's notebooks.
        page: The cells of this one.
        workspace: Its variables and experiments.
    """

    def __init__(self, folder: Folder, page: Page, workspace: Workspace, shell: Any) -> None:
        self.folder, self.page, self.workspace, self._shell = folder, page, workspace, shell
        self._at_start: list[Cell] = []
        self._warned: set[str] = set()
        self._file: Path | None = folder.named or folder.find(page.chapter) or folder.path
        self._running = Cell(page.chapter, "", "")

    @property
    def position(self) -> str:
        """The place of the cell that ran last, for `go_to`."""
        return self.page.position

    def start(self) -> None:
        """Load the package of the earlier chapters."""
        self.follow_file()
        self.page.position = self.page.cells[0].id if self.page.cells else ""
        self._load(self.position)

    def go_to(self, position: str) -> None:
        """Load the package as it stands at a cell, for a widget that the cell has made."""
        self.follow_file()
        is_there = any(cell.id == position for cell in self.page.cells)
        self._load(position if is_there else self.position)

    def follow_file(self) -> None:
        """Catch up with the saved notebook, and say so if that is now another file."""
        path = self.folder.find(self.page.chapter)
        if path != self._file and path:
            print(f"Reading this chapter from {path}. If that is wrong, restart the kernel.")
        elif path != self._file:
            print(f"Warning: cannot find this notebook, so saving has no effect. {self._remedy()}")
        self._file = path
        if self.page.follow(self.folder.read(self.page.chapter)):
            _report_end(self.workspace.end(lambda each: not self._is_saved(each.cell)))

    def enter(self, request: Request) -> None:
        """Prepare for a plain cell, or apply an exported cell completely or not at all."""
        self.follow_file()
        deleted = set(request.deleted) - {request.cell_id}
        for cell in self.page.delete(deleted):
            print(f"The deleted {cell.filename} stays in your package until you save.")
        _report_end(self.workspace.end(lambda each: each.cell.id in deleted))
        before = self.page.cells, self.page.position, dict(self.workspace.experiments)
        try:
            cell, assumption = self.page.run(request.cell_id, request.source)
            check_directives(cell)
            if assumption:
                self._state(assumption, cell)
            ended = self.workspace.end(lambda each: _is_ended_by(each, cell))
            workbook, index = self._load(self.position)
        except BaseException as error:
            self.page.cells, self.page.position, self.workspace.experiments = before
            if Cell(0, "", request.source).module:
                error.add_note(NOT_APPLIED)
            raise
        self._running = cell
        if cell.module:
            _report_end(ended)
            self._report(cell, workbook, index)
        else:
            for warning in blanks.failed_answers(workbook.cells[:index]):
                print(f"Warning: {warning}")

    def define(self, names: list[str]) -> None:
        """Apply the definitions that the running plain cell has just made."""
        self.workspace.define(self._running, names)

    def leave(self) -> None:
        """Apply the remaining definitions of a cell that has finished."""
        self.define(self.workspace.overlooked())

    def _workbook(self, position: str) -> Workbook:
        """Return the reader's cells, and print each warning about their editions once."""
        workbook = self.folder.for_run(self.page, position)
        self._at_start = self._at_start or workbook.cells
        warnings = list(workbook.warnings)
        if workbook.edition and workbook.edition.warning and self.page.chapter > SHIPPED_CHAPTERS:
            warnings.append(workbook.edition.warning)
        for warning in warnings:
            if warning not in self._warned:
                print(f"Warning: {warning}")
        self._warned.update(warnings)
        return workbook

    def _load(self, position: str) -> tuple[Workbook, int]:
        workbook = self._workbook(position)
        own = [i for i, cell in enumerate(workbook.cells) if cell.chapter >= self.page.chapter]
        index = next((i for i in own if workbook.cells[i].id == position), own[0])
        try:
            self.workspace.load(workbook, tuple(map(self._for_debugger, workbook.exported(index))))
        except Exception as error:
            text = package.describe(error)
            if workbook.cells[index].module and workbook.cells[index].filename in text:
                raise
            raise CellError(
                f"Your package does not load.\n{text}"
                "Fix that cell, and run it or save its notebook."
            ) from None
        return workbook, index

    def _for_debugger(self, cell: Cell) -> Cell:
        """The debugger writes a cell to a file, and stops only in code that has this file name."""
        if cell.chapter != self.page.chapter:
            return cell
        name = self._shell.compile.get_code_name(cell.source, cell.source, 0)
        return replace(cell, debugger_file=name) if os.path.exists(name) else cell

    def _is_saved(self, cell: Cell) -> bool:
        saved = self.page.saved.cells
        return any(c.id == cell.id or is_same_text(c.source, cell.source) for c in saved)

    def _remedy(self) -> str:
        if self.folder.find(self.page.chapter):
            return "Save the notebook to fix its place."
        return (
            f"The book's {self.page.saved.path.name} stands in for it, because {self.folder.path} "
            "lacks that file. Use %cd to go to its folder, and run the first cell again."
        )

    def _state(self, assumption: str, cell: Cell) -> None:
        if any(is_same_text(other.source, cell.source) for other in self.page.saved.cells):
            text = f"This cell has the text of another, and {assumption}. Change either, and save."
        else:
            name = self.page.saved.path.name
            text = f"This cell is not in the saved {name}, and {assumption}. {self._remedy()}"
        if cell.module:
            print(text)
        else:  # it must not look like the cell's own output
            html = f"<small>{escape(text)}</small>"
            self._shell.display_pub.publish({"text/plain": text, "text/html": html})

    def _report(self, cell: Cell, workbook: Workbook, index: int) -> None:
        """Say what an exported cell has changed, and which edits to it will not last."""
        cells = workbook.cells
        if cell.target:
            self.workspace.bind_answer(cell)
        if is_static():  # the site highlights the changes instead
            return
        if cell.target:
            blanks.show_in_jupyter(cell, cells[last_needed(cells, index)])
        elif BOOK_VERSION not in cell.tags:  # that would give the answer away
            _print_changes(cells[: index + 1])
        with suppress(SyntaxError, CellError):  # a later cell is broken, and says so when it runs
            for warning in reverted_definitions(workbook.book, cells[: index + 1]):
                print(f"Warning: {warning}")
            for old, new in lost_edits(self._at_start, cells):
                if old.cell == cells[index]:
                    effect = "is overridden by" if new.cell.target else "lasts only until"
                    print(f"Your edit to {old.name} {effect} {new.cell.filename}.")


opened: Chapter | None = None


def open_chapter(number: int) -> None:
    """Load the package that the earlier chapters built, and let this chapter's cells add to it.

    The code comes from the notebooks that are saved in this notebook's folder, so your edits carry
    over. The book supplies any notebook that is not there.

    Raises:
        RuntimeError: The code is not running in Jupyter or IPython.
    """
    global opened
    shell = current_shell()
    if shell is None:
        raise RuntimeError("a chapter needs an IPython kernel; open the notebook in JupyterLab")
    if number not in CHAPTERS:
        raise ValueError(f"there is no chapter {number!r}; use 1 to {len(NOTEBOOKS)}")
    hooks = Hooks.of(shell)
    folder = locate(number, hooks.notebook_path(), opened.folder if opened else None)
    if opened and (opened.folder.path, opened.page.chapter) == (folder.path, number):
        page = opened.page  # the cells that have run since the last save still count
    else:
        page = Page(number, folder.read(number))
    page.notice(hooks.metadata().get("cellId", ""))
    workspace = opened.workspace if opened else Workspace(shell.user_ns, DURATION)
    workspace.experiments.clear()
    blanks.folder = folder.path
    hooks.chapter = opened = Chapter(folder, page, workspace, shell)
    opened.start()


def _is_ended_by(experiment: package.Experiment, cell: Cell) -> bool:
    """A blank ends an experiment too, or its check would test the experiment."""
    is_answered = experiment.name == cell.target.partition(".")[0]
    return is_answered or cell.id in (experiment.cell.id, experiment.origin.id)


def _report_end(names: Sequence[str]) -> None:
    for name in names:
        print(f"The experiment with {name} has ended.")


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

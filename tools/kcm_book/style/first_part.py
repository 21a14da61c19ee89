"""What any chapter needs so that it runs, exports and keeps a reader's work."""

import ast
from collections.abc import Iterator, Sequence

from kcm_book.page_lists import CHAPTERS
from kcm_book.style import on_site
from kcm_book.style.book import Book
from kcm_lite.notebook.downloads import wheel
from kcm_lite.notebook.exercises.mini import EXERCISES
from kcm_lite.notebook.package import toolkit
from kcm_lite.workbook.cells import MANAGER_CHAPTERS, OPERATOR_CHAPTERS, Cell, CellError
from kcm_lite.workbook.edits import replacements
from kcm_lite.workbook.modules import names_in


def check(book: Book) -> Iterator[str]:
    """Yield the problems."""
    cells = [cell for name in CHAPTERS for cell in book.pages[name].code]
    yield from _duplicates(cells)
    yield from _unchanged_versions(cells)
    yield from _uses_of_the_operator(cells)
    yield from (f"{_place(cell)}: {problem}" for cell, problem in on_site.problems(cells))
    for cell, below in zip(cells, [*cells[1:], Cell(0, "", "")], strict=True):
        if cell.target and cell.target not in EXERCISES:
            yield (
                f"{_place(cell)}: this blank has no checker; add {cell.target} to EXERCISES in "
                "kcm_lite/notebook/exercises/mini/__init__.py"
            )
        if cell.target and "book-version" not in below.tags:
            yield f"{_place(cell)}: put the solution below this blank, with the tag book-version"
        if "\nopen_chapter(" in f"\n{cell.source}" and "setup" not in cell.tags:
            yield f"{_place(cell)}: open_chapter cannot run on the site; add the tag setup"


def _place(cell: Cell) -> str:
    return f"{CHAPTERS[cell.chapter - 1]}#{cell.id}"


def _duplicates(cells: Sequence[Cell]) -> Iterator[str]:
    ids: dict[str, Cell] = {}
    texts: dict[tuple[int, str], Cell] = {}
    names: dict[str, Cell] = {}
    for cell in cells:
        if (other := ids.setdefault(cell.id, cell)) is not cell:
            yield (
                f"{_place(cell)}: {_place(other)} has the same ID, so readers' edits would mix; "
                "move the text into a new cell"
            )
        other = texts.setdefault((cell.chapter, cell.source.strip()), cell)
        if other is not cell and cell.source.strip():
            yield (
                f"{_place(cell)}: {other.id} has the same text, and some editors tell cells apart "
                "only by that; add a comment"
            )
        for name in sorted(names_in(cell)) if cell.module and not cell.target else ():
            if (other := names.setdefault(name, cell)).module != cell.module:
                yield (
                    f"{_place(cell)}: {other.module}.py already has {name}, and a notebook sees "
                    "the names of all modules; import it from there, or choose another name"
                )


def _unchanged_versions(cells: Sequence[Cell]) -> Iterator[str]:
    for old, new in replacements(cells):
        if ast.dump(old.node) == ast.dump(new.node):
            yield (
                f"{_place(new.cell)}: {new.name} repeats its version in {_place(old.cell)} "
                "unchanged, and would override a reader's edit to that one; delete this copy"
            )


def _uses_of_the_operator(cells: Sequence[Cell]) -> Iterator[str]:
    manager = [cell for cell in cells if cell.module and cell.chapter in MANAGER_CHAPTERS]
    reserved = {*toolkit.sources(), *(c.module for c in cells if c.chapter in OPERATOR_CHAPTERS)}
    for cell in manager:
        if cell.module in reserved:
            yield f"{_place(cell)}: {cell.module}.py is the operator's; export to another module"
    try:
        wheel.check_imports(manager)
    except CellError as error:
        yield str(error)

"""The shape of the second part: lessons, their supporting code, and the Overview's map."""

import re
from collections.abc import Iterator

import yaml

from kcm_book.export.tangle import files_of, order_problems
from kcm_book.in_pyodide.in_lesson import as_example
from kcm_book.pages.part_two import is_lesson
from kcm_book.reference import go_names
from kcm_book.style import on_site
from kcm_book.style.book import Book, Page, tree_of
from kcm_lite.workbook.cells import Cell, code_of, source_of, tags_of
from kcm_lite.workbook.directives import EXPORT
from kcm_lite.workbook.modules import Definition, Import, defined_names

OVERVIEW = "book/kubernetes/00_overview.ipynb"


def check(book: Book) -> Iterator[str]:
    """Yield the problems."""
    pages = [page for page in book.house_pages if page.path.parent.name == "kubernetes"]
    for page in pages:
        if any(map(_module_of, page.code)):
            yield from (f"{page.name}: {problem}" for problem in _exporting_page(page))
    for page in book.house_pages:
        if is_lesson(page.address):
            yield from _examples(page)
    if OVERVIEW in book.pages and book.pages[OVERVIEW].address in book.toc:
        yield from _map(book, {page.address: page.path.stem for page in pages})


def _examples(page: Page) -> Iterator[str]:
    shown = [cell for cell in page.code if {"remove-cell", "remove-input"}.isdisjoint(cell.tags)]
    examples = [as_example(cell) for cell in shown]
    for cell, problem in on_site.problems(examples):
        yield f"{page.name}#{cell.id}: {problem}"


def _module_of(cell: Cell) -> str:
    directive = EXPORT.match(cell.source)
    return directive["module"] if directive else ""


def _exporting_page(page: Page) -> Iterator[str]:
    if "\nenable_live_cells()" not in page.code[0].source:
        yield "call enable_live_cells() in the first code cell, so that readers' edits take effect"
    listed = set(page.notebook["metadata"].get("export_order", ()))
    exported = {cell.id for cell in page.code if _module_of(cell)}
    yield from order_problems(listed, exported)
    cells = page.notebook["cells"]
    starts = [
        index
        for index, cell in enumerate(cells)
        if source_of(cell).startswith("## Supporting code\n\n<!-- fold: ")
        if cell["metadata"].get("jp-MarkdownHeadingCollapsed")
    ]
    # Run All ends in the last cell, and JupyterLab would open the section that contains it.
    has_end = source_of(cells[-1]).startswith("## ") and "remove-cell" in tags_of(cells[-1])
    if len(starts) != 1 or not has_end:
        yield (
            "end with one collapsed section, 'Supporting code'; copy its heading and the last "
            "cell from another page, and collapse it before you save"
        )
        return
    lesson = code_of({"cells": cells[: starts[0]]})
    yield from _supporting_code(lesson, page.code[len(lesson) :])
    for cell in filter(_module_of, lesson):
        rows = go_names.taught_by(_module_of(cell), cell.source)
        rows += go_names.partly_taught_by(_module_of(cell), cell.source)
        if not any(row.file for row in rows):
            yield f"give {cell.id} a row in go_names.toml, or move it to 'Supporting code'"


def _supporting_code(lesson: list[Cell], supporting: list[Cell]) -> Iterator[str]:
    """After Run All, a widget would call the package's function instead of the page's."""
    own = set[str]()
    for cell in lesson:
        for node in tree_of(cell).body:
            if _module_of(cell) or isinstance(node, Import):
                own -= defined_names(node)
            elif isinstance(node, Definition) or not hasattr(node, "body"):
                own |= defined_names(node)
    for cell in supporting:
        if not _module_of(cell):
            yield f"{cell.id} exports nothing; move it above 'Supporting code'"
        for node in tree_of(cell).body:
            for name in sorted(own & defined_names(node)):
                yield f"{cell.id} rebinds {name}, which an experiment defines; rename it there"


def _map(book: Book, stems: dict[str, str]) -> Iterator[str]:
    toc = yaml.safe_load((book.root / "_toc.yml").read_text(encoding="utf-8"))
    text = f"{book.pages[OVERVIEW].markdown}\n"
    groups = dict(re.findall(r"^### (.*)\n((?:(?!#).*\n)*)", text, re.MULTILINE))
    for part in toc.get("parts", ()):
        listed = [stems[file] for file in files_of(part) if file in stems]
        if book.pages[OVERVIEW].path.stem in listed:  # the map omits its own group
            continue
        caption = part.get("caption")
        rows = re.findall(r"^\|[^[|]*\[.*?\]\((\w+)\.", groups.get(caption, ""), re.MULTILINE)
        if [row for row in rows if row in listed] != listed:
            yield f"{OVERVIEW}: list {', '.join(listed)} under '{caption}', as _toc.yml does"

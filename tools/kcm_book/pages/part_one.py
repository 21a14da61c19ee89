"""The pages of the first part: badges, links between cells, and what the page's scripts read."""

import json
from collections.abc import Iterator, Sequence
from html import escape
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.environment import BuildEnvironment
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.pages import cell_names, checks
from kcm_book.pages.cells import data_html
from kcm_book.pages.marks import replaced_text
from kcm_lite.workbook.cells import BOOK_VERSION, NOTEBOOKS, Cell, read_cells
from kcm_lite.workbook.editions import edition_id
from kcm_lite.workbook.edits import header, replacements
from kcm_lite.workbook.modules import Statement
from kcm_lite.workbook.starters import functions_to_replace

PAGES = tuple(f"book/{name}" for name in NOTEBOOKS)
SCRIPTS = [
    "live/editor.js",
    "live/work.js",
    *(f"kcm_{name}.js" for name in ("cells", "widget")),
    "live/chapter.js",
]
NEEDS_KERNEL = "runs on Binder or with <code>make lab</code>, but not in this page"
LAB = (
    "its controls work here, with the book's code; for your own, "
    '<a href="#save-your-work">save your work</a> and '
    '<a href="guides/edit_and_export_the_code.html#load-it-again">load it in Jupyter</a>'
)
SAVE_MARKER = "<!-- save-work -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""
SAVE_TEXT = (
    "<p>Your edits are only in this browser, which can delete them. Save them as a file, which you "
    'can <a href="guides/edit_and_export_the_code.html#load-it-again">load</a> here or in Jupyter.'
    "</p>"
)
SAVE_BUTTONS = '<p class="kcm-save-work d-print-none"></p>'

type Replacements = Sequence[tuple[Statement, Statement]]


def cells_of(source: Path) -> list[Cell]:
    """Return the cells of a book's first part, if it has one."""
    return read_cells(source / "book") if (source / f"{PAGES[0]}.ipynb").exists() else []


def is_home(env: BuildEnvironment) -> bool:
    """Return whether the current document is the home page of a book with any of the chapters."""
    return env.docname == "book/index" and not env.found_docs.isdisjoint(PAGES)


def is_runnable(cell: Cell) -> bool:
    """Return whether the reader can edit and run a cell in the page."""
    return {"setup", "needs-kernel", "remove-cell", "remove-input"}.isdisjoint(cell.tags)


def next_example(cells: Sequence[Cell], cell: Cell) -> Cell | None:
    """Return the example that runs after an exported cell, unless the page cannot show it."""
    later = (c for c in cells[cells.index(cell) :] if c.chapter == cell.chapter and not c.module)
    example = next(later, None)
    if example and is_runnable(example) and {"download", "scratch"}.isdisjoint(example.tags):
        return example
    return None


def address(cell: Cell) -> str:
    """Return the link to a cell from any page of the first part."""
    return f"{NOTEBOOKS[cell.chapter - 1]}.html#cell-{cell.id}"


class MarkChapter(SphinxPostTransform):
    """Give each code cell its anchor, its badge and the place for its controls."""

    default_priority = 204  # after myst-nb folds cells, before the second part's badges
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so if the document is a chapter of the first part."""
        if is_home(self.env):
            self._add_work(0)
        if self.env.docname not in PAGES:
            return
        cells = cells_of(Path(self.env.srcdir))
        by_id, replaced = {cell.id: cell for cell in cells}, replacements(cells)
        # myst-nb does not keep cell ids.
        notebook = json.loads(Path(self.env.doc2path(self.env.docname)).read_bytes())
        for node in list(self.document.findall(nodes.container)):
            if node.get("nb_element") != "cell_code":
                continue
            cell = by_id[notebook["cells"][node["cell_index"]]["id"]]
            node["ids"].append(f"cell-{cell.id}")
            if is_runnable(cell):
                # Outside the fold, so that a folded experiment can run and show its result.
                node.insert(1, _html(_controls(cells, cell, replaced)))
            if cell.module:
                block = next(node.findall(nodes.literal_block))
                block.rawsource = cell.source[len(header(cell)) :]
                block[:] = [nodes.Text(block.rawsource)]
                node["classes"].append("kcm-blank" if cell.target else "kcm-exported")
                node.insert(0, badge(" · ".join(facts(cell, replaced))))
            elif "needs-kernel" in cell.tags:
                node.insert(0, badge(LAB if "interact" in cell.tags else NEEDS_KERNEL))
        self._add_work(PAGES.index(self.env.docname) + 1)

    def _add_work(self, chapter: int) -> None:
        """Add the place for Save and Load, and what ``web/work/`` needs to know about the book."""
        for raw in list(self.document.findall(nodes.raw)):
            if raw.astext().strip() == SAVE_MARKER:
                raw.replace_self(_html(SAVE_TEXT + SAVE_BUTTONS if chapter else SAVE_BUTTONS))
        cells = cells_of(Path(self.env.srcdir))
        runnable = [cell for cell in cells if is_runnable(cell)]
        index = {
            "titles": [_title(self.env, page) for page in PAGES],
            "checks": list(checks.checks_in(cells)),
            "pages": NOTEBOOKS,
            "omitted": [n for n, page in enumerate(PAGES, 1) if page not in self.env.found_docs],
            "edition": edition_id(cells),
            "chapter": chapter,
            "cells": index_of(cells),
            "names": cell_names.names_of(runnable, Path(self.env.srcdir, "book")),
            "sections": cell_names.section_starts(runnable, Path(self.env.srcdir, "book")),
        }
        self.document.append(_html(f'<div id="kcm-chapter" hidden>{data_html(index)}</div>'))


def index_of(cells: Sequence[Cell]) -> list[tuple[str, int, str]]:
    """Return the ID, the chapter and the kind of each cell that runs on the site."""
    return [(cell.id, cell.chapter, _kind(cell)) for cell in cells if is_runnable(cell)]


def _title(env: BuildEnvironment, page: str) -> str:
    if page in env.found_docs:
        return str(env.titles[page].astext())
    return f"Chapter {PAGES.index(page) + 1}"  # a reader can still load edits to it


def _kind(cell: Cell) -> str:
    tags = (tag for tag in cell.tags if tag in ("widget", "exercise", "download", "scratch"))
    if cell.target:
        return "blank"
    return "package" if cell.module else next(tags, "example")


def _controls(cells: Sequence[Cell], cell: Cell, replaced: Replacements) -> str:
    example = next_example(cells, cell) if cell.module else None
    data: dict[str, Any] = {
        "example": example.id if example else None,
        "before": replaced_text(cells, cell) if cell.module else "",
        "lastVersions": {old.name: last.cell.id for old, last in _last_versions(cell, replaced)},
    }
    if checks.gives_verdict(cell):
        data["check"] = True
    if functions_to_replace(cell):
        data["starter"] = True
    return (
        f'<div class="kcm-live-cell kcm-compact" data-id="{escape(cell.id)}"'
        f' data-header="{escape(header(cell))}" data-about="{escape(json.dumps(data))}"></div>'
    )


def _last_versions(cell: Cell, replaced: Replacements) -> Iterator[tuple[Statement, Statement]]:
    """Yield each definition of a cell that is replaced, with the version that is downloaded."""
    successors = dict(replaced)
    for old, last in replaced:
        if old.cell == cell:
            while last in successors:
                last = successors[last]
            yield old, last


def facts(cell: Cell, replaced: Replacements) -> Iterator[str]:
    """Yield the parts of an exported cell's badge, as HTML."""
    yield f"<code>{cell.module}.py</code>"
    if cell.target:
        yield f"<strong>your turn:</strong> write <code>{cell.target}</code>"
    elif BOOK_VERSION in cell.tags:
        yield "the book's version"
    earlier: dict[Cell, list[str]] = {}
    for old, new in replaced:
        if new.cell == cell:
            earlier.setdefault(old.cell, []).append(_label(old))
    for other, names in earlier.items():
        where = "above" if other.chapter == cell.chapter else _page_name(other.chapter)
        yield f'replaces {", ".join(names)} from <a href="{escape(address(other))}">{where}</a>'
    if later := list(_last_versions(cell, replaced)):
        # The link is for the longest definition, which is the cell's subject.
        old, last = max(later, key=lambda pair: len(pair[0].text))
        where = f"in {_page_name(last.cell.chapter)}"
        if any(other.cell.chapter != last.cell.chapter for _, other in later):
            where = "later"
        elif last.cell.chapter == cell.chapter:
            where = "below"
        subject = f"{_label(old)} is" if len(later) == 1 else f"{len(later)} definitions are"
        yield f'{subject} replaced <a href="{escape(address(last.cell))}">{where}</a>'


def _label(definition: Statement) -> str:
    return "the docstring" if definition.name == "__doc__" else f"<code>{definition.name}</code>"


def _page_name(chapter: int) -> str:
    """Name a page as the sidebar does, which numbers only the first six."""
    if chapter <= 6:
        return f"chapter {chapter}"
    title = NOTEBOOKS[chapter - 1].partition("_")[2].replace("_", " ").capitalize()
    return f"<em>{title}</em>"


def badge(html: str) -> nodes.raw:
    """Return the tab above a cell."""
    return _html(f'<p class="kcm-export">{html}</p>')


def _html(text: str) -> nodes.raw:
    return nodes.raw(text=text, format="html")

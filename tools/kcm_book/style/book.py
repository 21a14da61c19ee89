"""The book's source, as the checks read it."""

import ast
import re
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import yaml

from kcm_book.export.tangle import files_of
from kcm_book.page_lists import CHAPTERS, HOUSE_PAGES
from kcm_book.redirects import read_redirects
from kcm_lite.workbook.cells import (
    Cell,
    Json,
    code_of,
    parse_notebook,
    reporting_damage,
    source_of,
)


@dataclass
class Page:
    """A page. A Markdown file counts as a notebook with one cell."""

    path: Path
    name: str
    notebook: Json

    @property
    def address(self) -> str:
        """The page's name in ``_toc.yml``."""
        return self.name.removesuffix(self.path.suffix)

    @property
    def code(self) -> list[Cell]:
        """The code cells."""
        return code_of(self.notebook, CHAPTERS.index(self.name) + 1 if self.name in CHAPTERS else 0)

    @property
    def texts(self) -> list[str]:
        """The text of each Markdown cell."""
        return [source_of(c) for c in self.notebook["cells"] if c["cell_type"] == "markdown"]

    @property
    def markdown(self) -> str:
        """All of the Markdown."""
        return "\n\n".join(self.texts)


@dataclass
class Book:
    """The table of contents, and the chapters and other pages that have rules, by their paths."""

    root: Path
    toc: list[str]
    moved: dict[str, str]
    pages: dict[str, Page]

    @property
    def house_pages(self) -> list[Page]:
        """The pages that follow the house style."""
        return [page for name, page in self.pages.items() if name in HOUSE_PAGES]


def read_book(root: Path) -> Book:
    """Read the book, or raise a `CellError` for a damaged notebook."""
    toc = yaml.safe_load((root / "_toc.yml").read_text(encoding="utf-8"))
    config = yaml.safe_load((root / "_config.yml").read_text(encoding="utf-8"))
    names = [name for name in dict.fromkeys([*CHAPTERS, *HOUSE_PAGES]) if (root / name).exists()]
    return Book(
        root,
        toc=[name.removesuffix(".md") for name in files_of(toc)],
        moved=read_redirects(root, config["sphinx"]["config"].get("kcm_moved")),
        pages={name: read_page(root, name) for name in names},
    )


def read_page(root: Path, name: str) -> Page:
    """Read a page, given its path in the repository."""
    path = root / name
    if path.suffix == ".md":
        cell = {"cell_type": "markdown", "source": path.read_text(encoding="utf-8")}
        return Page(path, name, {"cells": [cell]})
    with reporting_damage(path):
        return Page(path, name, parse_notebook(path.read_bytes()))


@cache
def tree_of(cell: Cell) -> ast.Module:
    """Parse a cell. One with IPython's syntax or a mistake is left to ruff."""
    with suppress(SyntaxError):
        return ast.parse(cell.source)
    return ast.Module([], [])


def prose_of(markdown: str) -> str:
    """Return some Markdown without its code."""
    return re.sub(r"```.*?```|`[^`]*`", "", markdown, flags=re.DOTALL)

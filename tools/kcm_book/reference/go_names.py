"""What the site makes of the table of Go names: a reference table, and links in both directions."""

import ast
import json
import re
from collections.abc import Iterator
from functools import cache
from itertools import groupby
from pathlib import Path

from docutils import nodes

from kcm_lite.notebook.calls.names import SOURCE, GoFunction, go_functions
from kcm_lite.workbook.cells import NOTEBOOKS, read_cells

BOOK = Path(__file__).parents[3] / "book"
REFERENCE = "book/reference/go_names"


def defined_names(code: str) -> set[str]:
    """Return the functions, classes and constants at the top level of a piece of code."""
    names = set()
    for node in ast.parse(code).body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.add(node.name)
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            names.update(map(ast.unparse, targets))
    return names


def top_level(path: str) -> tuple[str, str]:
    """Split ``module:Class.method`` into the module and the name at its top level."""
    module, _, name = path.partition(":")
    return module, name.partition(".")[0]


def taught_by(module: str, code: str) -> list[GoFunction]:
    """Return the Go functions whose Python counterparts an exported cell defines."""
    here = {(module, name) for name in defined_names(code)}
    return [
        row
        for row in go_functions()
        if row.python and "#" not in row.page and top_level(row.python[0]) in here
    ]


def partly_taught_by(module: str, code: str) -> list[GoFunction]:
    """Return the Go functions of which an exported cell has only a part."""
    here = {(module, name) for name in defined_names(code)}
    return [row for row in go_functions() if not here.isdisjoint(map(top_level, row.parts))]


def cell_anchor(row: GoFunction) -> str:
    """Return the ID of the label of the cell that defines a row's Python function."""
    return str(nodes.make_id("-".join(top_level(row.python[0]))))


def place(row: GoFunction) -> tuple[str, str]:
    """Return the document and the anchor at which the book teaches a function."""
    if not row.page:
        return place_in_table(row)
    page, _, section = row.page.partition("#")
    return f"book/kubernetes/{page}", _section_id(page, section) if section else cell_anchor(row)


def place_in_table(row: GoFunction) -> tuple[str, str]:
    """Return the document and the anchor at which the reference lists a function."""
    return REFERENCE, nodes.make_id(row.subject)


def headings(page: str) -> list[str]:
    """Return the headings of a page of the second part, starting with its title."""
    cells = json.loads((BOOK / "kubernetes" / f"{page}.ipynb").read_bytes())["cells"]
    text = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")
    return re.findall(r"^#+ (.*)", text, re.MULTILINE)


@cache
def _section_id(page: str, section: str) -> str:
    """Convert a heading's name in Markdown links to its ID on the site."""
    for heading in headings(page):
        if re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") == section:
            return str(nodes.make_id(heading))
    raise ValueError(f'go_names.toml: {page} has no section "{section}"')


@cache
def _title(page: str) -> str:
    return headings(page)[0].partition(":")[0]


@cache
def mini_chapters() -> dict[tuple[str, str], int]:
    """Return the chapter that first defines each name of the small manager, by module and name."""
    chapters: dict[tuple[str, str], int] = {}
    for cell in read_cells(BOOK):
        if cell.module and not cell.target:
            for name in defined_names(cell.source):
                chapters.setdefault((cell.module, name), cell.chapter)
    return chapters


def python_names(row: GoFunction) -> list[str]:
    """Return the names of a row's Python functions, without their modules."""
    return [path.partition(":")[2].replace(".<locals>", "") for path in (*row.python, *row.parts)]


def tables() -> Iterator[str]:
    """Yield the Markdown of the reference page's tables, with a heading for each subject."""
    for subject, rows in groupby(go_functions(), lambda row: row.subject):
        yield f"### {subject}"
        for file, in_file in groupby(rows, lambda row: row.file):
            functions = list(in_file)
            if file:
                yield f"[`{file.removeprefix('staging/src/')}`]({SOURCE}{file})"
            header = ["| Go | Full manager | Small manager | Taught in |", "| --- " * 4 + "|"]
            yield "\n".join([*header, *map(_table_row, functions)])


def _table_row(row: GoFunction) -> str:
    python = ", ".join(f"`{name}`" for name in python_names(row))
    mini = ", ".join(
        f"[`{path.partition(':')[2]}`](../{NOTEBOOKS[mini_chapters()[top_level(path)] - 1]}.ipynb)"
        for path in row.mini
    )
    taught = ""
    if row.page:
        document, anchor = place(row)
        title = _title(row.page.partition("#")[0])
        # Sphinx does not know the anchors of cells, so a browser test checks these links.
        taught = f'<a href="..{document.removeprefix("book")}.html#{anchor}">{title}</a>'
    full = ". ".join(filter(None, [python, row.note]))
    name = f"[`{row.full_name}`]({row.url})" if row.file else f"`{row.full_name}`"
    return f"| {name} | {full} | {mini} | {taught} |"

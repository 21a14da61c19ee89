"""Generate the API reference of ``kcm_lite.mini``, with a section for each module."""

import ast
import re
import textwrap
from collections.abc import Iterator
from importlib import import_module

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import MANAGER_CHAPTERS, NOTEBOOKS
from kcm_lite.workbook.modules import Definition, Module, Statement, assemble

PACKAGE = "kcm_lite.mini"
LABEL = "It is [the book's source](#the-books-source), which can change."
"""Each section has this, because a link or a search skips the page's introduction."""


def sections() -> Iterator[str]:
    """Yield the Markdown for each module, in the order in which the chapters start them."""
    cells = [cell for cell in editions.current().cells if cell.chapter in MANAGER_CHAPTERS]
    for name, module in assemble(cells).items():
        path = f"{PACKAGE}.{name}".removesuffix(".__init__")
        chapter = min(cell.chapter for cell in cells if cell.module == name)
        yield f"## `{name}`"
        yield f"This module starts in [](../../{NOTEBOOKS[chapter - 1]}.ipynb). {LABEL}"
        # Directly below the heading, this would give it an ID with dots, which the search misses.
        yield _rst(f".. automodule:: {path}")
        yield from _variables(module)
        yield _rst("\n\n".join(_definitions(path, module)))


def _rst(text: str) -> str:
    return f"```{{eval-rst}}\n{text}\n```"


def _variables(module: Module) -> Iterator[str]:
    """Show the code of the constants and type aliases, which have comments but no docstrings."""
    texts = [each.text for each in module.body if _is_variable(each)]
    if texts:
        yield "\n".join(["````python", *texts, "````"])


def _is_variable(statement: Statement) -> bool:
    is_assignment = isinstance(statement.node, ast.Assign | ast.AnnAssign | ast.AugAssign)
    return is_assignment and not statement.name.startswith("_")


def _definitions(path: str, module: Module) -> Iterator[str]:
    names = {each.name for each in module.body if isinstance(each.node, Definition)}
    for name, value in vars(import_module(path)).items():  # in the file's order
        if name not in names or name.startswith("_"):
            continue
        if not isinstance(value, type):
            yield f".. autofunction:: {name}"
            continue
        options = ["   :members:"]
        if value.__bases__ != (object,):
            options.append("   :show-inheritance:")
        yield "\n".join([f".. autoclass:: {name}", *options])


def escape_docstring(
    _app: object, _what: str, name: str, _obj: object, _options: object, lines: list[str]
) -> None:
    """Keep the first part's docstrings as plain text, in which only `code` is markup.

    Authors and readers write them in cells, so an asterisk there must not fail the build.
    """
    if not f"{name}.".startswith(f"{PACKAGE}."):
        return
    paragraphs = "\n".join(lines).strip().split("\n\n")
    lines[:] = "".join(f"{_escaped(each)}\n\n" for each in paragraphs).splitlines()


def _escaped(paragraph: str) -> str:
    is_list_or_example = re.search(r"^( |[-*] |\d+\. |>>>)", paragraph, re.MULTILINE)
    if is_list_or_example:
        return f".. code-block:: text\n\n{textwrap.indent(paragraph, '   ')}"
    parts = re.split(r"`+([^`\s](?:[^`]*[^`\s])?)`+", " ".join(paragraph.split()))
    parts[::2] = [re.sub(r"([^\w\s'\"]|_)", r"\\\1", text) for text in parts[::2]]
    parts[1::2] = [rf"\ ``{code}``\ " for code in parts[1::2]]
    return "".join(parts)

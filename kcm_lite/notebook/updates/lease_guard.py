"""Stop the command of an earlier edition from taking kube-controller-manager's Lease.

A reader whose edits do not fit the current edition downloads their own, without the book's later
fixes. This one protects their cluster, so it goes into that download too.
"""

import ast
import textwrap
from dataclasses import replace

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.workbook import Workbook

FUNCTION = "connect_and_run"
"""Every edition has this function, whose first parameter is the config."""
IS_CLUSTERS = '({0}["namespace"], {0}["name"]) == ("kube-system", "kube-controller-manager")'
GUARD = f"""\
if {{config}}.leader_elect and {IS_CLUSTERS.format("{config}.lease")}:
    raise ConfigError(
        "the Lease kube-controller-manager is for the cluster's own manager.\\n"
        "Put -replicaset,-deployment,-job at the front of that manager's\\n"
        "--controllers, and keep its entries (or * if it has none).\\n"
        "Then add --leader-elect-resource-name=my-manager to this command."
    )
"""
GUARD_WITHOUT_FLAGS = f"""\
from .leaderelection import LEASE

if {{config}}.leader_elect and {IS_CLUSTERS.format("LEASE")}:
    raise ConfigError(
        "the Lease kube-controller-manager is for the cluster's own manager,\\n"
        "and this edition of the book has no flag to choose another. Repeat\\n"
        "your edits in the current chapters, and download your manager again."
    )
"""
"""For the first edition, in which a reader can only have edited the constant."""
ANY_NAMESPACE = 'config.lease["name"] == "kube-controller-manager"'
"""One edition has its own check, but that also rejects this name in the reader's namespace."""


def guarded(workbook: Workbook) -> Workbook:
    """Return the workbook with a check that rejects only the cluster's Lease."""
    book = "\n".join(cell.source for cell in workbook.book if cell.module)

    def repaired(cell: Cell) -> Cell:
        if cell.module != "__main__":
            return cell
        if "def check_lease(" in book:
            source = cell.source.replace(ANY_NAMESPACE, IS_CLUSTERS.format("config.lease"))
        elif "--leader-elect-resource-name" in book:
            source = _with_guard(cell.source, GUARD)
        else:
            source = _with_guard(cell.source, GUARD_WITHOUT_FLAGS)
        return replace(cell, source=source)

    cells, book_cells = list(map(repaired, workbook.cells)), list(map(repaired, workbook.book))
    return replace(workbook, cells=cells, book=book_cells)


def _with_guard(source: str, template: str) -> str:
    try:
        statements = ast.parse(source).body
    except SyntaxError:  # loading the package reports it, with the cell's name
        return source
    lines = source.split("\n")
    for node in reversed(statements):
        if isinstance(node, ast.AsyncFunctionDef) and node.name == FUNCTION and node.args.args:
            first = node.body[0]
            if first.lineno == node.lineno:  # a function on one line has no room for it
                continue
            has_docstring = ast.get_docstring(node) is not None
            position = first.end_lineno if has_docstring and first.end_lineno else first.lineno - 1
            indent = lines[first.lineno - 1][: first.col_offset]
            guard = template.format(config=node.args.args[0].arg)
            lines[position:position] = textwrap.indent(guard, indent).splitlines()
    return "\n".join(lines)

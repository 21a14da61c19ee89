"""Stop the command of an earlier edition from taking kube-controller-manager's Lease.

A reader whose edits do not fit the current edition downloads their own, without the book's later
fixes. This one protects their cluster, so it goes into that download too.
"""

from __future__ import annotations

import ast
import textwrap
from collections.abc import Sequence
from dataclasses import replace

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.workbook import Workbook

FUNCTION = "connect_and_run"
"""Every edition has this function, whose first parameter is the config."""
GUARD = """\
if {config}.leader_elect and {config}.lease["name"] == "kube-controller-manager":
    raise ConfigError(
        "the Lease kube-controller-manager is for the cluster's own manager.\\n"
        "Put -replicaset,-deployment,-job at the front of that manager's\\n"
        "--controllers, and keep its entries (or * if it has none).\\n"
        "Then add --leader-elect-resource-name=my-manager to this command."
    )
"""


def guarded(workbook: Workbook) -> Workbook:
    """Return the workbook with the check, if its edition lacks it."""
    book = "\n".join(cell.source for cell in workbook.book if cell.module)
    # The first edition cannot choose another Lease.
    if "def check_lease(" in book or "--leader-elect-resource-name" not in book:
        return workbook
    return replace(workbook, cells=_guarded(workbook.cells), book=_guarded(workbook.book))


def _guarded(cells: Sequence[Cell]) -> list[Cell]:
    return [
        replace(cell, source=_with_guard(cell.source)) if cell.module == "__main__" else cell
        for cell in cells
    ]


def _with_guard(source: str) -> str:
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
            guard = textwrap.indent(GUARD.format(config=node.args.args[0].arg), indent)
            lines[position:position] = guard.splitlines()
    return "\n".join(lines)

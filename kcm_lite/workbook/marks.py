"""Give a replaced definition the new docstrings, so that only the changes to code are marked."""

import ast

from kcm_lite.workbook.modules import Definition, Statement


def with_docstrings_of(new: Statement, old: Statement) -> str:
    """Return the text of an old definition, with the docstrings of its replacement."""
    lines = old.text.split("\n")
    reworded = _docstrings(new)
    for name, place in sorted(_docstrings(old).items(), key=lambda item: -item[1].start):
        if name in reworded:
            lines[place] = new.text.split("\n")[reworded[name]]
    return "\n".join(lines)


def _docstrings(statement: Statement) -> dict[str, slice]:
    """Return the lines that have the docstring of each function, class and method."""
    found = {}
    for node in ast.walk(statement.node):
        if isinstance(node, Definition) and ast.get_docstring(node):
            first = node.body[0].lineno - statement.line
            last = (node.body[0].end_lineno or 0) - statement.line
            found[node.name] = slice(first, last + 1)
    return found

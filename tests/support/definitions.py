"""Edit a definition of the chapters by its name, so that a test quotes none of their code.

For example, ``starting_with("create_pods", "count -= 1")`` finds the last version of that function,
and returns an `Edit` that makes this line its first statement. The test keeps passing when the
chapter rewords the function. A method's name is written ``WorkQueue.add``. To edit an earlier
version or a blank, pass the ID of its cell.
"""

import ast
from dataclasses import replace
from textwrap import indent
from typing import NamedTuple

from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.ordering import defined_name


def replaced(text, old, new):
    """Like `str.replace`, but an edit that changes nothing fails the test."""
    assert old in text, f"the text to edit does not have {old!r}"
    assert old != new, f"the edit leaves {old!r} as it is"
    return text.replace(old, new)


class Edit(NamedTuple):
    """Replaces text in one cell. ``editor.edit(*edit)`` makes it on the site or in a kernel."""

    cell_id: str
    old: str
    new: str

    def in_text(self, text):
        return replaced(text, self.old, self.new)

    def in_cells(self, cells):
        assert any(cell.id == self.cell_id for cell in cells), f"{self.cell_id} is not among them"
        return [
            replace(cell, source=self.in_text(cell.source)) if cell.id == self.cell_id else cell
            for cell in cells
        ]

    def draft(self):
        """Return the text of the site's editor, by the cell's ID."""
        (cell,) = (cell for cell in read_cells() if cell.id == self.cell_id)
        return {cell.id: self.in_text(cell.source[len(header(cell)) :])}


def _node_in(cell, name):
    node = ast.parse(cell.source)
    for part in name.split("."):
        node = next((each for each in node.body if defined_name(each) == part), None)
        if node is None:
            return None
    return node


class _Definition:
    """The lines of a definition, without its decorators and the comments above it."""

    def __init__(self, name, cell_id):
        if cell_id:
            cells = [cell for cell in read_cells() if cell.id == cell_id]
        else:
            cells = [cell for cell in read_cells() if cell.module and not cell.target]
        word = name.rpartition(".")[2]
        cells = [cell for cell in cells if word in cell.source and _node_in(cell, name)]
        assert cells, f"{name} is not defined in {cell_id or 'an exported cell'}"
        assert len({cell.module for cell in cells}) == 1, f"{name} needs the ID of its cell"
        self.cell = cells[-1]
        self.node = _node_in(self.cell, name)
        self.lines = self.cell.source.split("\n")
        self.start, self.end = self.node.lineno - 1, self.node.end_lineno

    @property
    def start_of_code(self):
        """The index of the line below the docstring, or of the first statement."""
        first = self.node.body[0]
        return first.end_lineno if ast.get_docstring(self.node) else first.lineno - 1

    def with_lines(self, start, end, lines):
        old = self.lines[self.start : self.end]
        new = [*self.lines[self.start : start], *lines, *self.lines[end : self.end]]
        edit = Edit(self.cell.id, "\n".join(old), "\n".join(new))
        assert edit.old != edit.new, f"the edit changes nothing in {self.cell.filename}"
        assert self.cell.source.count(edit.old) == 1
        return edit

    def with_statements(self, start, end, code):
        return self.with_lines(start, end, [indent(code, " " * self.node.body[0].col_offset)])

    def with_expression(self, node, code):
        before = self.lines[node.lineno - 1].encode()[: node.col_offset].decode()
        after = self.lines[node.end_lineno - 1].encode()[node.end_col_offset :].decode()
        return self.with_lines(node.lineno - 1, node.end_lineno, [f"{before}{code}{after}"])


def starting_with(name, code, cell_id=None):
    """Add some lines at the start of a function, below its docstring."""
    found = _Definition(name, cell_id)
    return found.with_statements(found.start_of_code, found.start_of_code, code)


def ending_with(name, code, cell_id=None):
    """Add some lines at the end of a function."""
    found = _Definition(name, cell_id)
    return found.with_statements(found.end, found.end, code)


def with_body(name, code, cell_id=None):
    """Replace the statements of a function."""
    found = _Definition(name, cell_id)
    return found.with_statements(found.start_of_code, found.end, code)


def with_value(name, value, cell_id=None):
    """Give a constant another value, or the expression in a string."""
    found = _Definition(name, cell_id)
    return found.with_expression(found.node.value, value)


def with_default(flag, value, cell_id="parse-flags"):
    """Give a flag another default, which follows its name in a call or in a row of a table."""
    (cell,) = (cell for cell in read_cells() if cell.id == cell_id)
    for statement in ast.parse(cell.source).body:
        for node in ast.walk(statement):
            parts = node.args if isinstance(node, ast.Call) else getattr(node, "elts", [])
            if parts[1:] and ast.unparse(parts[0]).removeprefix("f") == repr(flag):
                found = _Definition(defined_name(statement), cell_id)
                return found.with_expression(parts[1], value)
    raise AssertionError(f"{flag} is not declared in {cell_id}")

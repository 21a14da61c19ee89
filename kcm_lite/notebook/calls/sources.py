"""Find the source of a Python function, and the lines of it that a call did not run.

Python reports only lines that have instructions, so the unit here is the statement::

    def sync(key):
        if key in cache:       reported
            update(            reported
                key,
            )                  part of a statement that ran
        else:                  skipped, because it introduces a skipped statement
            # It is gone.      skipped, for the same reason
            forget(key)        skipped
"""

import ast
import inspect
import re
import textwrap
from collections.abc import Iterator, Set
from types import CodeType

INTRODUCTION = re.compile(r"\s*(else:|finally:|case .*:)?\s*(#.*)?")


class Source:
    """A function's source code, as ``text``, which starts at its file's ``first_line``."""

    def __init__(self, code: CodeType) -> None:
        self.first_line = code.co_firstlineno
        try:
            self.text = textwrap.dedent(inspect.getsource(code))
            self._statements = list(_statements(ast.parse(self.text).body[0]))
        except OSError, SyntaxError:
            self.text = "# The source code is not available here."
            self._statements = []

    @property
    def first_statement(self) -> int:
        """The index of the first line after the signature, the docstring and any comments."""
        return min((statement.start for statement in self._statements), default=0)

    def skipped(self, reported: Set[int]) -> tuple[int, ...]:
        """Return the indexes of the lines of ``text`` that did not run.

        Args:
            reported: The line numbers, in the function's file, that Python has reported.
        """
        ran = {number - self.first_line for number in reported}
        lines = self.text.split("\n")
        skipped: set[int] = set()
        for statement in self._statements:
            if ran.isdisjoint(statement):
                start = statement.start
                while start > 0 and INTRODUCTION.fullmatch(lines[start - 1]):
                    start -= 1
                skipped.update(range(start, statement.stop))
        return tuple(sorted(skipped))


def _statements(function: ast.AST) -> Iterator[range]:
    """Yield the indexes of the lines of each statement that has instructions, at any depth."""
    for node in ast.walk(function):
        match node:
            case (
                ast.Expr(ast.Constant()) | ast.AnnAssign(value=None) | ast.Nonlocal() | ast.Global()
            ):
                continue
            case ast.stmt() | ast.ExceptHandler() if node is not function:
                yield range(node.lineno - 1, node.end_lineno or node.lineno)

"""Decide whether a merge has left each line in its place.

A merge compares only text. For example, a reader adds a line at the end of a loop, and the book has
rewritten that loop and added another. The merge puts the line at the end of the wrong one. This
module therefore compares the place of each line with the place that it had before the merge.
It cannot tell what a line means, because it does not know what the called functions do.
"""

import ast
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple

from kcm_lite.workbook.merge import Change, changes_to
from kcm_lite.workbook.modules import Definition
from kcm_lite.workbook.ordering import Function

EXIT = re.compile(r"\s*(?:(?:if|elif|else)\b[^#]*:\s*)?(return|raise|continue|break|while True)\b")
"""Matches a line that can keep the lines below it from running, also ``if done: return``."""
BRANCH = re.compile(r"(?:[ ]*(?:#.*)?\n)*([ ]*)(?:else|elif|except|finally)\b")
"""Matches lines that continue the statement above them, and captures their indentation."""


class _Block(NamedTuple):
    """A function, a loop, a branch of a statement, or a bracket that spans several lines."""

    header: str
    lines: range
    branch: str = ""


class _Places:
    """The places of a definition's lines, which are given by their index.

    Attributes:
        blocks: All blocks, outermost first.
        variables: For each line, whether each of its local variables has a value by then.
    """

    def __init__(self, text: str) -> None:
        self.lines = text.split("\n")
        nodes = list(ast.walk(ast.parse(text)))
        self.blocks = [block for node in nodes for block in self._blocks_of(node)]
        self.variables: list[dict[str, str]] = [{} for _ in self.lines]
        for function in (node for node in nodes if isinstance(node, Function)):
            uses = list(_uses(function))
            for name, index, _ in uses:
                if assignments := [i for other, i, assigns in uses if assigns and other == name]:
                    self.variables[index][name] = self._state(index, assignments)

    def place(self, index: int, ignored: Collection[str] = ()) -> object:
        """Return the blocks around a line, except those with some headers, and its variables."""
        around = (b for b in self.blocks if index in b.lines and b.header not in ignored)
        return [(block.header, block.branch) for block in around], self.variables[index]

    def _state(self, index: int, assignments: Collection[int]) -> str:
        above = [each for each in assignments if each < index]
        for each in above:
            if all(index in block.lines for block in self.blocks if each in block.lines):
                return "assigned"
        return "assigned in a branch" if above else "unassigned"

    def _blocks_of(self, node: ast.AST) -> Iterator[_Block]:
        if isinstance(node, Definition):  # its parameters are variables
            yield _Block(node.name, self._with_comments(node.lineno - 1, node.body))
        elif isinstance(getattr(node, "body", None), list) and not isinstance(node, ast.Module):
            header = ast.unparse(node).partition("\n")[0]
            for branch in "body", "orelse", "finalbody":
                if body := getattr(node, branch, None):
                    yield _Block(header, self._with_comments(body[0].lineno - 1, body), branch)
        elif isinstance(node, ast.stmt | ast.expr) and node.end_lineno != node.lineno:
            header = self.lines[node.lineno - 1].strip()
            yield _Block(header, range(node.lineno, node.end_lineno or 0))

    def _with_comments(self, first: int, body: list[ast.stmt]) -> range:
        """Return the lines from one to the end of a body, with the comments in that body."""
        comment = re.compile(rf" {{{body[0].col_offset},}}#|\s*$")
        end = body[-1].end_lineno or 0
        while first and comment.match(self.lines[first - 1]):
            first -= 1
        while end < len(self.lines) and comment.match(self.lines[end]):
            end += 1
        return range(first, end)


def keeps_places(edited: str, current: str, merged: str) -> bool:
    """Return whether each line of a merge has the place that it had in one of the two sides.

    Args:
        edited: The side with the edit.
        current: The side that receives it.
        merged: The result.
    """
    mine, theirs, result = map(_Places, (edited, current, merged))
    in_mine = _origins(mine, result)
    in_theirs = _origins(theirs, result)
    # If the edit changes a condition, it is meant to apply to all lines under that condition.
    changed = {each.header for each in theirs.blocks} ^ {each.header for each in result.blocks}
    for index, line in enumerate(result.lines):
        is_as_mine = index in in_mine and result.place(index) == mine.place(in_mine[index])
        is_as_theirs = index in in_theirs and (
            result.place(index, changed) == theirs.place(in_theirs[index], changed)
        )
        if line.strip() and not is_as_mine and not is_as_theirs:
            return False
    opcodes = SequenceMatcher(None, theirs.lines, result.lines, False).get_opcodes()
    inserted = [first for tag, _, _, first, _ in opcodes if tag == "insert" and first in in_mine]
    return all(_keeps_order(mine, result, in_mine, index) for index in inserted)


def disturbs_new_lines(base: str, edited: str, current: str) -> bool:
    """Return whether an edit could skip a later version's new lines, or take its new branch.

    Args:
        base: The text from which both sides started.
        edited: The side with the edit.
        current: The later version.
    """
    lines = base.rstrip().split("\n")
    additions = [change for change in changes_to(lines, current) if change.lines]
    for edit in changes_to(lines, edited):
        below = [each for each in additions if each.start >= edit.end and each != edit]
        if below and _adds_exit(edit, lines):
            return True
        if any(_takes_branch(edit, each) for each in below):
            return True
    return False


def _adds_exit(edit: Change, base: Sequence[str]) -> bool:
    """Return whether an edit adds an exit, other than a guard above a line of its own block.

    Such a guard is meant to skip the rest of that block, whichever lines that has. One at the end
    of a block skips nothing, so in a later version it would skip only the book's new lines.
    """
    lines = list(edit.lines)
    if edit.start == edit.end:
        below = list(base[edit.end :])
        # Below the book's own guard, the diff can take that one's `return` for the reader's.
        while below and below[0] == lines[0]:
            lines = [*lines[1:], below.pop(0)]
        if _indentation(lines) == _indentation(below):
            lines = _without_guards(lines)
    return bool(_kinds_of_exit(lines) - _kinds_of_exit(base[edit.start : edit.end]))


def _takes_branch(edit: Change, addition: Change) -> bool:
    """Return whether a new ``else`` below an edit could continue the reader's statement."""
    branch = BRANCH.match("\n".join(addition.lines))
    if not branch or addition.start != edit.end:
        return False
    inside_previous_branch = f"{branch[1]} "
    return not all(line.startswith(inside_previous_branch) for line in edit.lines if line.strip())


def _indentation(lines: Iterable[str]) -> int:
    """Return the indentation of the first line of code, or -1 if there is none."""
    code = (line for line in lines if line.strip() and not line.lstrip().startswith("#"))
    return next((len(line) - len(line.lstrip()) for line in code), -1)


def _without_guards(lines: list[str]) -> list[str]:
    """Remove each whole ``if`` statement that has no other branch."""
    indented = ["if True:", *lines]
    try:
        block = ast.parse("\n".join(indented)).body[0]
    except SyntaxError:  # the lines are only a part of a statement
        return lines
    assert isinstance(block, ast.If)
    others: list[str] = []
    for statement in block.body:
        if not isinstance(statement, ast.If) or statement.orelse:
            others += indented[statement.lineno - 1 : statement.end_lineno]
    return others


def _kinds_of_exit(lines: Iterable[str]) -> Counter[str]:
    """Count the exits by keyword and indentation, which decide how many lines they skip."""
    return Counter(match[0] for match in map(EXIT.match, lines) if match)


def _keeps_order(mine: _Places, result: _Places, in_mine: dict[int, int], index: int) -> bool:
    """Return whether an inserted line has passed no other line, and no early exit.

    A new exit further up is fine, because it also skips the line that this one follows.
    """
    above, below = mine.lines[: in_mine[index]], mine.lines[in_mine[index] :]
    now_above, now_below = result.lines[:index], result.lines[index:]
    moved_down = (set(above) - set(below)) & (set(now_below) - set(now_above))
    moved_up = (set(below) - set(above)) & (set(now_above) - set(now_below))
    if moved_down or moved_up or _exits(now_above) < _exits(above):
        return False
    followed = max((i for i in in_mine if i < index and result.lines[i].strip()), default=-1)
    return not _exits(now_above[followed + 1 :])


def _exits(lines: list[str]) -> int:
    return sum(bool(EXIT.match(line)) for line in lines)


def _origins(side: _Places, result: _Places) -> dict[int, int]:
    """Return the index that each line of the result has in one side, if it is there."""
    matches = SequenceMatcher(None, side.lines, result.lines, False).get_matching_blocks()
    return {new + i: old + i for old, new, length in matches for i in range(length)}


def _uses(node: ast.AST, hidden: Collection[str] = ()) -> Iterator[tuple[str, int, bool]]:
    """Yield each name, its line's index, and whether it is assigned there."""
    # The variables of a comprehension or a lambda are not the function's.
    own = [each.target for each in getattr(node, "generators", ())]
    own += [node.args] if isinstance(node, ast.Lambda) else []
    hidden = {*hidden, *(name for each in own for name, _, _ in _uses(each))}
    match node:
        case ast.Name(name, context) if name not in hidden:
            yield name, node.lineno - 1, isinstance(context, ast.Store)
        case ast.arg(name) | ast.ExceptHandler(name=str(name)) if name not in hidden:
            yield name, node.lineno - 1, True
        case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
            yield name, node.lineno - 1, True
    for child in ast.iter_child_nodes(node):
        yield from _uses(child, hidden)

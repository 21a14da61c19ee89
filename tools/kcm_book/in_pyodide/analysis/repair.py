"""Parse code that the reader is still typing, by completing or dropping its broken lines.

For example, ``for pod in pods`` gets its colon and a body, so ``pod`` is still a name. All other
lines keep their numbers.
"""

import ast
from collections.abc import Iterator
from functools import lru_cache

MAX_REPAIRS = 10
ENDINGS = (")", "]", ":", " pass", ": pass")


@lru_cache(maxsize=200)
def statements_in(code: str) -> list[ast.stmt]:
    """Return the top-level statements, or none if too many lines are broken."""
    lines = code.split("\n")
    result = _parse(lines)
    for _ in range(MAX_REPAIRS):
        if isinstance(result, int):
            lines, result = _best_repair(lines, result)
    return [] if isinstance(result, int) else result


def indentation(line: str) -> str:
    """Return the white space at the start of a line."""
    return line.removesuffix(line.lstrip())


def _parse(lines: list[str]) -> list[ast.stmt] | int:
    """Return the statements, or the index of the line with the first error."""
    try:
        return ast.parse("\n".join(lines)).body
    except SyntaxError as error:
        return min(error.lineno or 1, len(lines)) - 1


def _best_repair(lines: list[str], broken: int) -> tuple[list[str], list[ast.stmt] | int]:
    """Return the lines after the repair with which the parser gets furthest, and its result."""
    failures = []
    for repaired in _repairs(lines, broken):
        result = _parse(repaired)
        if not isinstance(result, int):
            return repaired, result
        if result > broken:
            failures.append((repaired, result))
    if failures:
        return max(failures, key=lambda failure: failure[1])
    dropped = [*lines[:broken], "", *lines[broken + 1 :]]  # this can reveal an outer open bracket
    return dropped, _parse(dropped)


def _repairs(lines: list[str], broken: int) -> Iterator[list[str]]:
    # Python reports a missing body on the line after its header.
    suspects = [index for index in range(broken, -1, -1) if lines[index].strip()][:2]
    changes = [(index, lines[index] + ending) for index in suspects for ending in ENDINGS]
    for index in suspects:
        changes += [(index, indentation(lines[index]) + text) for text in ("pass", "if _:", "")]
    for index, line in changes:
        yield [*lines[:index], line, *lines[index + 1 :]]
    # A ``try`` without its ``except`` can be far above the error.
    unguarded = [line.replace("try:", "if _:") for line in lines]
    for index in range(broken, -1, -1):
        if unguarded[index] != lines[index]:
            yield [*lines[:index], unguarded[index], *lines[index + 1 :]]

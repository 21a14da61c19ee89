"""Parse a cell that has IPython's syntax, without IPython. No magic or shell command ever runs."""

import ast
import builtins
import re
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch

CELL_MAGIC = re.compile(r"\s*%%(\w+)")
RUN_THEIR_CELL = {"time", "capture", "prun"}
REWRITES = [
    (r"(.*?)%time +(.+)", r"\1\2"),
    (r"(\s*)%(run|store|env)\b.*", r"\1get_ipython()"),  # it can define what an answer needs
    (r"(\s*)([%!?].*|[\w.*\[\]]+\?+\s*)", r"\1pass"),
    (r"([^=]+=)\s*[%!].*", r"\1 get_ipython()"),
]


class Skipped(Exception):
    """The code needs IPython."""


def get_ipython() -> None:
    """Fail in place of a magic whose result the notebook may use."""
    raise Skipped("the grader runs no magics or shell commands")


@contextmanager
def with_builtins() -> Iterator[None]:
    """IPython makes ``display`` a builtin, so even exported code can call it."""
    with patch.object(builtins, "display", lambda *_, **__: None, create=True):
        yield


def parse(source: str, filename: str) -> ast.Module:
    """Rewrite only the lines that Python rejects, because a string can also have a ``%`` line.

    Raises:
        SyntaxError: The cell is invalid in IPython too.
        Skipped: A magic such as ``%%bash`` takes the whole cell.
    """
    magic = CELL_MAGIC.match(source)
    # The definitions under %%timeit are local, so only a check in that cell sees them.
    if (
        magic
        and magic[1] not in RUN_THEIR_CELL
        and (magic[1] != "timeit" or "check(" not in source)
    ):
        raise Skipped(f"the grader does not run %%{magic[1]}")
    source = textwrap.dedent(source)
    if source.lstrip().startswith(">>>"):
        source = re.sub(r"(?m)^(>>>|\.\.\.) ?", "", source)
    lines = [*re.sub(r"\A(\s*)%%.*", r"\1", source).split("\n"), ""]
    while True:
        try:
            return ast.parse("\n".join(lines), filename)
        except SyntaxError as error:
            if not error.lineno or not _rewrite(lines, error.lineno - 1):
                raise


def _rewrite(lines: list[str], first: int) -> bool:
    last = next(index for index in range(first, len(lines)) if not lines[index].endswith("\\"))
    text = "".join(line.removesuffix("\\") for line in lines[first : last + 1])
    for pattern, replacement in REWRITES:
        if match := re.fullmatch(pattern, text):
            lines[first : last + 1] = [match.expand(replacement)] + [""] * (last - first)
            return True
    return False

"""Notebook helpers that display expected errors, tables and captioned figures."""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from html import escape
from typing import TYPE_CHECKING

from kcm_lite.viz import jupyter

if TYPE_CHECKING:
    import plotly.graph_objects as go

WIDTH = 80
"""The maximum output width in columns. Wider output does not fit on a phone."""


def is_static() -> bool:
    """Whether the code is running to build the static site, which has no live kernel."""
    return bool(os.environ.get("KCM_STATIC_BOOK"))


@contextmanager
def expect_error(*types: type[BaseException]) -> Iterator[None]:
    """Expect the block to raise one of ``types``; print it as ``Type: message``.

    Raises:
        AssertionError: The block did not raise. Exceptions of other types propagate.
    """
    if not types:
        raise TypeError("expect_error needs the type of error to expect")
    try:
        yield
    except types as error:
        for line in f"{type(error).__name__}: {error}".splitlines():
            print(textwrap.fill(line, WIDTH, subsequent_indent="    ", break_long_words=False))
    else:
        failure = AssertionError(f"expected {' or '.join(t.__name__ for t in types)}, got no error")
        failure.add_note("If your change avoids that error, remove expect_error from the cell.")
        raise failure


def table(rows: Iterable[Mapping[str, object]], columns: Sequence[str] = ()) -> None:
    """Print rows as a text table, with numbers right-aligned.

    Args:
        rows: Each row's values by column. A missing value prints as ``-``.
        columns: The columns to print. Defaults to all columns, in order of first appearance.
    """
    # Use a single print, because the page may show a gap between separate outputs.
    print(_aligned(list(rows), columns))


def _aligned(rows: Sequence[Mapping[str, object]], columns: Sequence[str]) -> str:
    columns = columns or list(dict.fromkeys(name for row in rows for name in row))
    cells = [[str(row.get(name, "-")) for name in columns] for row in rows]
    widths = [max(map(len, column)) for column in zip(columns, *cells, strict=True)]
    right = [
        any(isinstance(row.get(name), int | float) for row in rows)
        and all(isinstance(row.get(name, 0), int | float) for row in rows)
        for name in columns
    ]
    lines = []
    for line in [list(columns), *cells]:
        padded = (
            text.rjust(width) if numeric else text.ljust(width)
            for text, width, numeric in zip(line, widths, right, strict=True)
        )
        lines.append("  ".join(padded).rstrip())
    return "\n".join(lines)


def coloured(figure: go.Figure) -> go.Figure:
    """Apply the book's palette to traces that have no explicit color, and return the figure.

    If there are several traces, the first is grey, because it represents the old or naive version.
    A template with a custom palette is left unchanged.
    """
    import plotly.io as pio

    from kcm_lite.viz.figures import SETS

    own = figure.layout.colorway or figure.layout.template.layout.colorway
    if own in (None, pio.templates["plotly"].layout.colorway):
        figure.update_layout(colorway=SETS if len(figure.data) > 1 else SETS[1:])
    return figure


def captioned(figure: go.Figure, caption: str, alt: str = "") -> None:
    """Show a figure with a caption.

    Args:
        figure: Any plotly figure.
        caption: A sentence that states what the figure shows.
        alt: Alternative text for the figure. Defaults to the caption.
    """
    import plotly.graph_objects as go
    from IPython.display import Markdown, display

    coloured(figure).update_layout(meta={"caption": caption, "alt": alt or caption})
    if is_static():  # the site styles the figure and reads the caption from it
        display(figure)
        return
    styled = go.Figure(jupyter.styled(figure))
    if jupyter.current_shell() is None:  # in a script, show() would open a browser
        display(styled)
    else:
        styled.show(config=jupyter.CONFIG)
    display(Markdown(f"{caption}\n\n{jupyter.THEME_STYLE}"))


class Lookup:
    """A reference table that is rendered as HTML where possible, and otherwise as aligned text.

    In HTML, long values wrap within their cells.

    Args:
        rows: Each row's values by column; a missing value stays empty.
    """

    def __init__(self, rows: Iterable[Mapping[str, object]]) -> None:
        self.rows = list(rows)
        self.columns = list(dict.fromkeys(name for row in self.rows for name in row))

    def __repr__(self) -> str:
        return _aligned(self.rows, self.columns)

    def _repr_html_(self) -> str:
        def cell(value: object) -> str:  # a narrow column breaks "FailureTarget" before "Target"
            return re.sub(r"(?<=[a-z])(?=[A-Z])", "<wbr>", escape(str(value)))

        def line(tag: str, values: Iterable[object]) -> str:
            return f"<tr>{''.join(f'<{tag}>{cell(v)}</{tag}>' for v in values)}</tr>"

        body = "".join(line("td", [row.get(c, "") for c in self.columns]) for row in self.rows)
        head = line("th", self.columns)
        return f'<table class="table kcm-lookup"><thead>{head}</thead><tbody>{body}</tbody></table>'

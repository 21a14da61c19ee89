"""Which code is folded on the site, and how each fold is labelled."""

import pytest

from kcm_book.pages.folding import summary


@pytest.mark.parametrize(
    ("code", "tags", "line"),
    [
        ("print(1)", [], ""),
        ("def naive():\n    pass\nnaive()", [], ""),
        ('def f():\n    """Do `it`.\n\n    More."""', ["hide-input"], "f: Do it · 3 lines"),
        ("def f(): ...\n\n\nclass G: ...", ["hide-input"], "f, G · 2 lines"),
        ("def _f(): ...", ["hide-input"], "_f · 1 line"),
        ("import os\nimport sys", ["hide-input"], "Imports · 2 lines"),
        ("#| export a.b\ndef f(): ...", [], ""),
        ("x = plot()\ncaptioned(x, 'so')", [], "Plotting code · 2 lines"),
        ("await f()\nExplorer(f, {})", [], "Plotting code · 2 lines"),
        ("answer = 42\nprint(answer)", ["hide-cell"], "Code · 2 lines"),
        ("# Test rig: a `Cluster`.\nx = 1", ["hide-input"], "Test rig: a Cluster · 2 lines"),
        ("# The backoff plot\ncaptioned(x, 'so')", [], "The backoff plot · 2 lines"),
        ("# Only a comment\nx = 1", [], ""),
        ("captioned(x, 'so')", ["live"], ""),
        ("# It is 42\nprint(42)", ["hide-cell", "solution"], "Solution · 2 lines"),
        ("%timeit f()", ["hide-input"], "Code · 1 line"),
        ("def f(): ...", ["remove-input"], ""),
    ],
)
def test_what_stands_for_folded_code(code: str, tags: list[str], line: str) -> None:
    assert summary(code, tags) == line

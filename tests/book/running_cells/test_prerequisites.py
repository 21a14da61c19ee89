"""The definitions that the site runs before an example."""

import ast

import pytest

from kcm_book.in_pyodide.examples import prerequisites
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.edits import with_drafts

EXAMPLES = [
    Cell(1, "other-chapter", "SIZE = 0"),
    Cell(2, "rig", "import os, sys\nimport ssl\ndef rig(): return os, SIZE\nresult = rig()"),
    Cell(2, "size", "SIZE = 3\nUNUSED = rig()"),
    Cell(2, "exercise", "def answer(): ..."),
    Cell(2, "example", "rig(), result"),
]


def test_an_example_gets_the_definitions_that_it_needs_and_no_variables():
    needed = [ast.unparse(node) for _, node in prerequisites(EXAMPLES, EXAMPLES, 4)]
    assert needed == ["import os, sys", "def rig():\n    return (os, SIZE)", "SIZE = 3"]


def test_a_broken_example_blocks_only_the_examples_that_need_it():
    assert len(prerequisites(EXAMPLES, with_drafts(EXAMPLES, {"exercise": "def ("}), 4)) == 3
    with pytest.raises(SyntaxError, match="cell size"):
        prerequisites(EXAMPLES, with_drafts(EXAMPLES, {"size": "SIZE = ("}), 4)

"""An import that follows a change to ``sys.path`` or ``os.environ`` gets a warning."""

import pytest

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.edits import unused_definitions


def warnings_about(*sources):
    cells = [Cell(1, f"c{n}", f"#| export mini.m\n{text}") for n, text in enumerate(sources)]
    return unused_definitions([], cells)


@pytest.mark.parametrize(
    ("code", "setting"),
    [
        ("import sys\nsys.path.append('lib')", "sys.path"),
        ("import sys\nsys.path[:0] = ['lib']", "sys.path"),
        ("import sys\nsys.path = ['lib', *sys.path]", "sys.path"),
        ("import sys as system\nsystem.path += ['lib']", "sys.path"),
        ("from sys import path\nif 'lib' not in path: path.insert(0, 'lib')", "sys.path"),
        ("import os\nos.environ['MODE'] = 'test'", "os.environ"),
        ("import os.path\nos.environ.setdefault('MODE', 'test')", "os.environ"),
        ("from os import environ as env\ndel env['MODE']", "os.environ"),
    ],
)
def test_a_cell_gets_one_warning_with_both_lines_and_a_remedy(code, setting):
    (warning,) = warnings_about(f"{code}\nimport helper\nimport other")
    assert warning.startswith("<chapter 1, cell c0>, line 4: a module's imports run first")
    assert f"`import helper` runs before line 3 changes {setting}" in warning
    assert "inside the function" in warning


@pytest.mark.parametrize(
    "sources",
    [
        ["import os\nimport helper\nos.environ['MODE'] = 'test'"],
        ["import os\nMODE = os.environ.get('MODE') or os.environ['OTHER']\nimport helper"],
        ["import sys\ndef prepare(): sys.path.append('lib')\nimport helper"],
        ["import sys\nsys.path.append('lib')\ndef use():\n    import helper"],
        ["import sys\nsys.path.append('lib')\ntry: import helper\nexcept ImportError: pass"],
        ["path = []\npath.append('lib')\nimport helper"],
        ["import os\nos.environ['MODE'] = 'test'", "import json"],
    ],
)
def test_correct_code_gets_no_warning(sources):
    assert warnings_about(*sources) == []

"""The export derives JupyterLab's collapsed state from the tags."""

import json

import pytest

from kcm_book.export.collapse import run, should_collapse
from tests.support.tools import code, text, write_notebook

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("source", "tags", "collapsed"),
    [
        ("x = 1", [], False),
        ("", [], False),
        ("%time x = 1", [], False),
        ("x = 1", ["hide-input"], True),
        ("x = 1", ["hide-output"], False),
        ("first_screen()", ["remove-input"], True),
        ("x = 1", ["solution", "hide-cell"], True),
        ("enable_live_cells()", ["remove-cell"], False),
        ("captioned(figure, 'It grows.')", [], True),
        ("Explorer(plot, grid)", ["opening"], True),
        ("Explorer(plot, grid)", ["open"], False),
        ("#| export clock\nx = 1", [], False),
        ("#| export clock\nx = 1", ["hide-cell"], False),
    ],
)
def test_which_cells_collapse(source, tags, collapsed):
    assert should_collapse(code("a", source, *tags)) == collapsed


def test_check_reports_what_a_run_then_fixes(tmp_path, capsys):
    path = tmp_path / "page.ipynb"
    stale, other = code("stale", "x = 1"), code("other", "x = 2")
    stale["metadata"]["jupyter"] = {"source_hidden": True}
    other["metadata"]["jupyter"] = {"source_hidden": True, "outputs_hidden": True}
    write_notebook(
        path, [text("title", "控制器"), code("rig", "x = 0", "hide-input"), stale, other]
    )
    before = path.read_bytes()
    assert run([path], check=True) == 1
    assert "rig, stale, other" in capsys.readouterr().out
    assert path.read_bytes() == before

    assert run([path], check=False) == 0
    written = path.read_text(encoding="utf-8")
    states = [cell["metadata"].get("jupyter") for cell in json.loads(written)["cells"]]
    assert states == [None, {"source_hidden": True}, None, {"outputs_hidden": True}]
    assert "控制器" in written
    assert run([path], check=True) == 0


@pytest.mark.parametrize("content", [None, "not JSON", "{}", "[]"])
def test_an_unreadable_notebook_is_reported(tmp_path, capsys, content):
    path = tmp_path / "page.ipynb"
    if content is not None:
        path.write_text(content)
    assert run([path], check=False) == 2
    assert f"{path}: cannot read the notebook" in capsys.readouterr().err

"""A reader's edit to a chapter changes what the chapter shows, in a real kernel."""

import re

import nbformat
import pytest

from tests.notebook.support import (
    MAIN_CHAPTERS,
    ROOT,
    execute,
    exported_cell,
    printed,
    read,
    suggested_edit,
    tagged,
)

CHAPTERS = {path.stem: read(path.stem) for path in sorted(ROOT.glob("book/*.ipynb"))}
EXPORTING = [
    name
    for name, notebook in CHAPTERS.items()
    if any(cell.source.startswith("#| export") for cell in notebook.cells)
]


def results(cell):
    """Return what a cell printed and plotted. Widgets are left out, because their IDs differ."""
    bundles = [output.get("data", {}) for output in cell.get("outputs", ())]
    return printed(cell), [bundle.get("application/vnd.plotly.v1+json") for bundle in bundles]


def plotted_lines(cell):
    (figure,) = filter(None, results(cell)[1])
    return {line["name"]: (line["x"], line["y"]) for line in figure["data"]}


@pytest.mark.parametrize("chapter", EXPORTING)
def test_a_chapter_that_exports_code_enables_live_cells_first(chapter):
    first = next(cell for cell in CHAPTERS[chapter].cells if cell.cell_type == "code")
    assert "\nenable_live_cells()" in first.source


@pytest.mark.parametrize("chapter", [*MAIN_CHAPTERS, "08b_job_rules"])
def test_the_invited_edit_changes_the_chapter(chapter):
    shipped, edited = execute(read(chapter)), read(chapter)
    (experiment,) = tagged(edited, "experiment")
    module, old, new = suggested_edit(experiment)
    cell = exported_cell(edited, module, old)
    assert {"open", "live"} <= set(cell.metadata.tags)
    cell.source = cell.source.replace(old, new)
    execute(edited)

    assert not any(c.outputs for c in shipped.cells if c.source.startswith("#| export"))
    assert "now uses your version" in " ".join(printed(cell).split())
    assert "No effect" not in printed(cell)
    preview, lines = plotted_lines(*tagged(shipped, "experiment")), plotted_lines(experiment)
    assert lines["shipped code"] == preview["shipped code"]
    assert lines["your edit"] == preview["suggested edit"] != lines["shipped code"]
    pairs = zip(shipped.cells, edited.cells, strict=True)
    changed = {after.id for before, after in pairs if results(before) != results(after)}
    assert changed > {cell.id, experiment.id}


def test_errors_isolation_and_restore_in_a_kernel():
    export = "#| export reconcile.slowstart\n"
    show = "from kcm_lite.reconcile import slowstart as s; print(s.SLOW_START_INITIAL_BATCH_SIZE)"
    steps = [
        ("from kcm_lite.notebook import *\n%colors nocolor", "^$"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 2", "^$"),
        (show, "^1$"),
        ("enable_live_cells(); enable_live_cells()", "^$"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 3", "now uses your version"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = (", "not applied"),
        (export + "SLOW_START_INITIAL_BATCH_SIZE = 4\nX = 1 / 0", r"In\[7\], line 3.*not applied"),
        ("\n" + export + "SLOW_START_INITIAL_BATCH_SIZE = 5", "must start with"),
        (show, "^3$"),
        (f"import sys\n!{{sys.executable}} -c {show!r}", r"^1\s*$"),
        (export + "def broken():\n    return 1 / 0", "No effect yet"),
        ("s.broken()", r"In\[11\], line 3, in broken.*return 1 / 0"),
        ("restore()", "Restored kcm_lite.reconcile.slowstart"),
        (show, "^1$"),
    ]
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(s) for s, _ in steps])
    execute(notebook, allow_errors=True)
    for cell, (source, expected) in zip(notebook.cells, steps, strict=True):
        tracebacks = [line for output in cell.outputs for line in output.get("traceback", ())]
        text = re.sub(r"\x1b\[[\d;]*m", "", printed(cell) + "\n".join(tracebacks))
        assert re.search(expected, text, re.DOTALL), (source, text)
        assert "_live.py" not in text

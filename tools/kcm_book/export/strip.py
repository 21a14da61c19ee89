"""Remove what a run in Jupyter leaves in a notebook, such as its execution counts."""

from collections.abc import Iterable
from copy import deepcopy
from pathlib import Path

import nbformat
from nbstripout import strip_output

from kcm_book.page_lists import ROOT, WITHOUT_OUTPUTS
from kcm_lite.workbook.cells import reporting_damage

IN_NOTEBOOK = ("language_info", "signature", "widgets")
IN_CELL = ("collapsed", "ExecuteTime", "execution", "heading_collapsed", "hidden", "scrolled")
KEYS = [*(f"metadata.{key}" for key in IN_NOTEBOOK), *(f"cell.metadata.{key}" for key in IN_CELL)]


def run(notebooks: Iterable[Path], check: bool) -> int:
    """Update the notebooks. Return 1 if a check finds something to remove."""
    without_outputs = {ROOT / page for page in WITHOUT_OUTPUTS}
    status = 0
    for path in notebooks:
        with reporting_damage(path):
            saved = nbformat.read(path, as_version=nbformat.NO_CONVERT)
        stripped = strip_output(
            deepcopy(saved),
            keep_output=path not in without_outputs,
            keep_count=False,
            keep_id=True,
            extra_keys=KEYS,
        )
        if stripped != saved and check:
            print(f"{path}: Jupyter has saved the state of a run in it; run make export")
            status = 1
        elif stripped != saved:
            path.write_text(f"{nbformat.writes(stripped)}\n", encoding="utf-8", newline="\n")
    return status

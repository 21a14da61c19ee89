"""Run the first part's notebooks and *Follow the calls*, and save their text and tables in them.

Someone who reads a notebook in the repository then sees its results. Plots become their captions,
and a player or a tree becomes text, so the files stay small and their diffs readable.
"""

from __future__ import annotations

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import nbformat
from jupyter_client.manager import AsyncKernelManager
from nbclient.exceptions import CellExecutionError

from kcm_lite._workbook.cells import NOTEBOOKS

ROOT = Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "_ext"))

from kcm_book.cells import PLOTLY, join_streams  # noqa: E402
from kcm_book.execute import Execution  # noqa: E402

WITH_OUTPUTS = (*NOTEBOOKS, "kubernetes/00a_follow_the_calls")
WITHOUT_OUTPUT = {"widget", "interact", "skip-execution"}
"""The tags of cells that have only controls or a download."""
TIMEOUT = 600  # seconds for a cell


def kept_outputs(cell: Any) -> list[dict[str, Any]]:
    """Return the outputs to save for a cell that has run."""
    if WITHOUT_OUTPUT.intersection(cell.metadata.get("tags", ())):
        return []
    kept: list[dict[str, Any]] = []
    for output in join_streams(cell.outputs):
        data = output.get("data", {})
        if output.output_type == "stream":
            kept.append(dict(output))
        elif PLOTLY in data:
            caption = data[PLOTLY]["layout"].get("meta", {}).get("caption", "")
            kept.append(_shown({"text/plain": f"[Plot] {caption}"}))
        elif 'class="dataframe"' in data.get("text/html", ""):
            kept.append(_shown({name: data[name] for name in ("text/html", "text/plain")}))
        elif "text/plain" in data:
            kept.append(_shown({"text/plain": data["text/plain"]}))
    return kept


def _shown(data: dict[str, str]) -> dict[str, Any]:
    return {"output_type": "display_data", "data": data, "metadata": {}}


def refreshed(path: Path) -> str:
    """Run a notebook, and return its new text."""
    execution, saved = Execution(path, TIMEOUT), nbformat.read(path, as_version=4)
    for cell in execution.notebook.cells:
        if WITHOUT_OUTPUT.intersection(cell.metadata.get("tags", ())):
            cell.metadata.tags.append("skip-execution")
    execution.run(AsyncKernelManager())
    for cell, executed in zip(saved.cells, execution.notebook.cells, strict=True):
        if cell.cell_type == "code":
            cell.outputs = [nbformat.from_dict(output) for output in kept_outputs(executed)]
    return f"{nbformat.writes(saved)}\n"


def main() -> int:
    """Refresh all notebooks. If one fails, change none of them."""
    os.environ["KCM_STATIC_BOOK"] = "1"  # the same outputs as on the site, which a test compares
    paths = [ROOT / "book" / f"{name}.ipynb" for name in WITH_OUTPUTS]
    with ThreadPoolExecutor(min(os.cpu_count() or 1, 4)) as pool:
        runs = {path: pool.submit(refreshed, path) for path in paths}
    for path, run in runs.items():
        if isinstance(error := run.exception(), CellExecutionError):
            print(f"{path}: a cell fails, so no outputs were saved.\n{error}", file=sys.stderr)
            return 1
    for path, run in runs.items():
        if path.read_text(encoding="utf-8") != run.result():
            path.write_text(run.result(), encoding="utf-8", newline="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())

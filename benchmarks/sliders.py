"""Measure how long each chapter's lab takes to answer a move of a slider, in a Jupyter kernel.

    python -m benchmarks.sliders

See book/reference/performance.md for results.
"""

import re
from pathlib import Path

import nbformat

from tests.support.notebooks import execute, printed

BOOK = Path(__file__).parents[1] / "book"
MEASURE = """
import time, timeit
print(min(timeit.repeat({function}.widget.update, timer=time.process_time, number=1, repeat=21)))
"""


def seconds_per_move(path: Path) -> float:
    """Run a chapter up to its lab, and return the CPU time of a redraw at the starting values."""
    notebook = nbformat.read(path, as_version=4)
    lab = next(cell for cell in notebook.cells if "interact" in cell.metadata.get("tags", ()))
    (function,) = re.findall(r"^@interact.*?^def (\w+)", lab.source, re.MULTILINE | re.DOTALL)
    lab.source += MEASURE.format(function=function)
    del notebook.cells[notebook.cells.index(lab) + 1 :]
    execute(notebook)
    return float(printed(lab))


if __name__ == "__main__":
    for chapter in sorted(BOOK.glob("[1-6]_*.ipynb")):
        print(f"{chapter.stem}: {seconds_per_move(chapter):.2f} s", flush=True)

"""Check the exercises, which are plain cells that end with a call of ``check``."""

from __future__ import annotations

import ast
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from kcm_lite._workbook.cells import Cell
from kcm_lite._workbook.examples import prerequisites
from kcm_lite.notebook._chapters import package


class Exercise(NamedTuple):
    """The name of a checker, and the ID and the function of the book's cell."""

    name: str
    cell_id: str
    function: str


EXERCISES = [
    Exercise("select_controllers", "options-exercise-select", "select"),
    Exercise("needs_sync", "startup-exercise-filter", "needs_sync"),
    Exercise("spread_pods", "replicaset-exercise-spread", "choose_surplus"),
    Exercise("time_to_fail", "job-exercise-time", "seconds_until_failed"),
    Exercise("next_indexes", "job-exercise-index", "next_indexes"),
    Exercise("undo", "deployment-exercise-undo", "undo"),
    Exercise("scale_proportionally", "deployment-exercise-proportional", "scale_proportionally"),
    Exercise("named_pods", "expectations-exercise-named", "sync_named"),
    Exercise("cache_is_current", "expectations-exercise-current", "cache_is_current"),
    Exercise("release_lease", "startup-exercise-release", "release"),
]
MAGIC = re.compile(r"^[%!].*", re.MULTILINE)


def cell_of(exercise: Exercise, cells: Sequence[Cell]) -> Cell | None:
    """Return the last cell that checks an exercise, or else the book's cell for it."""
    call = re.compile(rf"""^check\(\s*["']mini\.{exercise.name}["']""", re.MULTILINE)
    found = [cell for cell in cells if cell.id == exercise.cell_id]
    found += [cell for cell in cells if call.search(cell.source)]
    return found[-1] if found else None


def run_cell(exercise: Exercise, cell: Cell, cells: Sequence[Cell]) -> Any:
    """Return the answer in a cell. As on the site, it sees the definitions in earlier cells."""
    position = cells.index(cell)
    cells = [replace(each, source=MAGIC.sub("", each.source)) for each in cells]
    namespace = package.current | {"__name__": "__main__"}

    def run(node: ast.stmt, origin: Cell) -> None:
        exec(compile(ast.Module([node], []), origin.filename, "exec", dont_inherit=True), namespace)

    for index, node in prerequisites(cells, cells, position):
        run(node, cells[index])
    answers: dict[str, Any] = {}
    namespace["check"] = answers.setdefault
    for node in ast.parse(cells[position].source, cell.filename).body:
        run(node, cell)
        if answer := answers.get(f"mini.{exercise.name}"):
            return answer
    return eval(exercise.function, namespace)  # the student has removed the call

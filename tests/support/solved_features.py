"""The manager with the printed solutions of some features."""

from dataclasses import replace

from kcm_lite.notebook.grading.catalog import FEATURE_CELLS as FEATURES
from tests.support.edited_managers import CELLS
from tests.support.notebooks import read, solve_exercises

PAGE = read("7_run_your_manager")
solve_exercises(PAGE)


def solved(*features):
    ids = {cell_id for feature in features for cell_id in FEATURES[feature]}
    sources = {cell.id: cell.source for cell in PAGE.cells if cell.id in ids}
    return [replace(cell, source=sources.get(cell.id, cell.source)) for cell in CELLS]

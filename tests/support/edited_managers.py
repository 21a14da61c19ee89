"""Managers that are made of the book's cells, with edits."""

from contextlib import contextmanager
from dataclasses import replace

from kcm_lite.notebook import check_manager
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS, read_cells

CELLS = [cell for cell in read_cells() if cell.module and cell.chapter <= SHIPPED_CHAPTERS]


def edited(old, new, cells=CELLS):
    """Replace text in every version of a definition."""
    assert old != new and any(old in cell.source for cell in cells), f"no cell changes: {old}"
    return [replace(cell, source=cell.source.replace(old, new)) for cell in cells]


@contextmanager
def manager_of(cells):
    with loading.loaded(cells):
        yield loading.current["run"], loading.current["new_config"]


def check(cells, **selection):
    with manager_of(cells) as manager:
        return check_manager(*manager, **selection)


def failed(result):
    return [failure.name for failure in result.failures]


def in_one_line(text):
    return " ".join(str(text).split())

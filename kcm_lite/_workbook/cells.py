"""Read the code cells of the first part from its notebooks."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

NOTEBOOKS = (
    "1_startup",
    "2_options_to_config",
    "3_replicaset",
    "4_job",
    "5_deployment",
    "6_expectations",
    "7_run_your_manager",
    "8_write_an_operator",
    "9_make_your_operator_reliable",
)
SHIPPED_CHAPTERS = 7
"""The last two notebooks build the reader's operator, which ``kcm_lite.mini`` does not have."""

FOLDER = Path(__file__).parents[1] / "chapters"
if not FOLDER.is_dir():  # in a checkout or an editable install, the book is next to the package
    FOLDER = FOLDER.parents[1] / "book"

DIRECTIVE = re.compile(
    r"#\|[ \t]*export[ \t]+mini\.(?P<module>[a-z][a-z0-9_]*|__init__|__main__)[ \t]*(?:\r?\n|\Z)"
)
BLANK = re.compile(r"#\| answer mini\.(?P<module>\w+) (?P<target>\w+(?:\.\w+)?)[ \t]*(?:\r?\n|\Z)")
"""Starts a cell in which the reader can write one function or method of the next cell."""
BOOK_VERSION = "book-version"
"""The tag of that next cell."""


class CellError(Exception):
    """The cells do not make a working package."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show the message alone, because it already says where the problem is."""
        return [str(self), *getattr(self, "__notes__", ())]


@dataclass(frozen=True)
class Cell:
    """A code cell. Its ID is unique among all notebooks of the first part."""

    chapter: int
    id: str
    source: str
    tags: tuple[str, ...] = ()

    @property
    def module(self) -> str:
        """The module that the cell exports to, or an empty string for an example."""
        directive = DIRECTIVE.match(self.source) or BLANK.match(self.source)
        return directive["module"] if directive else ""

    @property
    def target(self) -> str:
        """The function that a blank asks for, such as ``WorkQueue.add``. Other cells have none."""
        directive = BLANK.match(self.source)
        return directive["target"] if directive else ""

    @property
    def filename(self) -> str:
        """The name of the cell in tracebacks and errors."""
        return f"<chapter {self.chapter}, cell {self.id}>"


def read_cells(folder: Path = FOLDER) -> list[Cell]:
    """Return all code cells in reading order. The book supplies notebooks that a folder lacks.

    Raises:
        CellError: A notebook is damaged.
    """
    cells = []
    for chapter, name in enumerate(NOTEBOOKS, 1):
        path = folder / f"{name}.ipynb"
        try:
            content = json.loads((path if path.exists() else FOLDER / path.name).read_bytes())
            for cell in content["cells"]:
                if cell["cell_type"] == "code":
                    tags = tuple(cell["metadata"].get("tags", ()))
                    cells.append(Cell(chapter, cell["id"], "".join(cell["source"]), tags))
        except (ValueError, KeyError, TypeError) as error:
            raise CellError(
                f"{path} is not a valid notebook ({error!r}). Save it again in JupyterLab, or "
                "move it away to use the book's version."
            ) from None
    return cells


def last_needed(cells: Sequence[Cell], position: int) -> int:
    """Return the last position that a cell needs. A blank needs the book's version."""
    later = (i for i in range(position, len(cells)) if BOOK_VERSION in cells[i].tags)
    return next(later, position) if cells[position].target else position

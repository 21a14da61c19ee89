"""Read the code cells of the first part from its notebooks."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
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
CHAPTERS = range(1, len(NOTEBOOKS) + 1)
SHIPPED_CHAPTERS = 7
"""The last two notebooks build the reader's operator, which ``kcm_lite.mini`` does not have."""
NO_STAMP = "1"
"""The notebooks of the first release have no stamp, and later ones count them as format 1."""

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
LOOKS_LIKE_DIRECTIVE = re.compile(r"^[ \t]*#[ \t]*\|[ \t]*(?:exp|ans).*", re.MULTILINE | re.I)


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
    debugger_file: str = ""
    """The file in which Jupyter's debugger has put the cell's text, if it has."""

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


@dataclass(frozen=True)
class Notebook:
    """A chapter's file, whose stamp names its edition. Two are equal unless it was saved since."""

    path: Path = field(compare=False)
    saved_at: int
    stamp: str
    cells: tuple[Cell, ...]


def read_cells(folder: Path = FOLDER) -> list[Cell]:
    """Return all code cells in reading order. The book supplies notebooks that a folder lacks.

    Raises:
        CellError: A notebook is damaged.
    """
    return [cell for n in CHAPTERS for cell in read_notebook(find_notebook(folder, n), n).cells]


def find_notebook(folder: Path, chapter: int) -> Path | None:
    """Return the file with a chapter's name, or else the only renamed copy of that chapter."""
    if (path := folder / f"{NOTEBOOKS[chapter - 1]}.ipynb").exists():
        return path
    others = (path for path in folder.glob("*.ipynb") if path.stem not in NOTEBOOKS)
    copies = [path for path in others if is_chapter(path, chapter)]
    return copies[0] if len(copies) == 1 else None


def book_notebook(chapter: int) -> Path:
    """Return the book's file for a chapter. In a clone, the reader may have moved it away."""
    return find_notebook(FOLDER, chapter) or FOLDER / f"{NOTEBOOKS[chapter - 1]}.ipynb"


def is_chapter(path: Path, chapter: int) -> bool:
    """Return whether a file is a notebook that opens a chapter and exports code."""
    return path.is_file() and _chapter_of(path, path.stat().st_mtime_ns) == chapter


@lru_cache(maxsize=1000)
def _chapter_of(path: Path, _saved_at: int) -> int | None:
    try:
        cells = read_notebook(path, 0).cells
    except CellError:  # an unrelated file must not stop the reader
        return None
    calls = (re.search(r"^open_chapter\((\d)\)", cell.source, re.MULTILINE) for cell in cells)
    call = next(filter(None, calls), None)
    return int(call[1]) if call and any(cell.module for cell in cells) else None


def read_notebook(path: Path | None, chapter: int) -> Notebook:
    """Read a chapter from a file, or from the book if there is none.

    Raises:
        CellError: The notebook is damaged or missing.
    """
    path = path or book_notebook(chapter)
    try:
        return Notebook(path, path.stat().st_mtime_ns, *_parse(path.read_bytes(), chapter))
    except OSError as error:
        problem = f"cannot be read ({error.strerror})"
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        problem = f"is not a valid notebook ({type(error).__name__}: {error})"
    if not path.exists():
        raise CellError(f"{path} is missing. Restore that file.")
    raise CellError(
        f"{path} {problem}. Repair that file, or move it to another folder to go on without your "
        "edits to it. Then run this cell again."
    )


@lru_cache(maxsize=2 * len(NOTEBOOKS))
def _parse(content: bytes, chapter: int) -> tuple[str, tuple[Cell, ...]]:
    notebook = json.loads(content)
    cells: dict[str, Cell] = {}
    for cell in notebook["cells"]:
        if cell["cell_type"] == "code":
            cell_id, tags = cell["id"], tuple(cell["metadata"].get("tags", ()))
            while cell_id in cells:  # some editors copy a cell together with its ID
                cell_id += "-copy"
            cells[cell_id] = Cell(chapter, cell_id, "".join(cell["source"]), tags)
    ours = notebook.get("metadata", {}).get("kcm_lite", {})
    return str(ours.get("edition", ours.get("format", NO_STAMP))), tuple(cells.values())


def last_needed(cells: Sequence[Cell], position: int) -> int:
    """Return the last position that a cell needs. A blank needs the book's version."""
    later = (i for i in range(position, len(cells)) if BOOK_VERSION in cells[i].tags)
    return next(later, position) if cells[position].target else position

"""Share the edits that have run, but are not saved, between the kernels of one folder.

Suppose that a reader changes a constant in chapter 4 and runs its cell. That kernel writes the
cell's text to a record in ``.unsaved-edits``. The kernel of page 7 reads the saved chapter 4 for a
download, finds the record, and uses the new value.

A record's name has four parts, and it counts only while all of them match:

1. The chapter.
2. The file's inode, which follows a renamed notebook, but not a copy.
3. A digest of the save to which the edits apply, so any later save wins.
4. The kernel's process. A kernel that is killed cannot remove its record.
"""

from __future__ import annotations

import hashlib
import os
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

import msgspec

from kcm_lite.util.files import write_file
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.page import Page, is_same_text
from kcm_lite.workbook.recognition import Notebook

RECORDS = ".unsaved-edits"
SAVED_ONLY = "KCM_LITE_SAVED_ONLY"
"""The book's build sets this variable, so that an author's open notebooks cannot affect it."""


class Edit(msgspec.Struct):
    """A cell that has run with another text than the saved one, and the ID of the cell above it."""

    id: str
    source: str
    below: str


@dataclass(frozen=True)
class AsRun:
    """A chapter as it was last saved, plus the cells that have run since.

    Attributes:
        cells: All of its code cells.
        left_out: The edits about which two kernels disagree.
        problem: Why the cells lack an edit, and the remedy. It is empty if they lack none.
        affects_package: Whether that edit can be to an exported cell.
    """

    cells: Sequence[Cell]
    left_out: Sequence[Edit] = ()
    problem: str = ""
    affects_package: bool = False


def record(folder: Path, page: Page, edits: Sequence[Edit]) -> None:
    """Replace this kernel's record of a chapter, and remove the records of stopped kernels.

    Raises:
        OSError: The record cannot be written.
    """
    records = folder / RECORDS
    if os.environ.get(SAVED_ONLY) or not (edits or records.is_dir()):
        return
    kernel = _kernel_with(os.getpid())
    path = records / f"{_prefix(page.chapter, page.saved.path)}.{_digest(page.saved)}.{kernel}"
    try:
        if edits:
            _write(path, msgspec.json.encode(edits))
    finally:
        for other in records.glob("[0-9]*.*.*.*"):
            is_own = other.match(f"{page.chapter}.*.{kernel}")
            is_outdated = is_own and not (edits and other == path)
            if is_outdated or not _is_running(other):
                other.unlink(missing_ok=True)


def as_run(folder: Path, notebook: Notebook, page: Page | None) -> AsRun:
    """Add the edits that have run to a saved chapter.

    Args:
        folder: The folder of the reader's notebooks.
        notebook: The file that is in use for the chapter.
        page: The chapter that this kernel has open. No other kernel counts for that one.
    """
    chapter = notebook.reading.chapter
    if page and page.chapter == chapter:
        return AsRun(page.cells if page.saved == notebook else notebook.cells)
    paths = [p for p in _records_of(folder, chapter, notebook.path) if _digest(notebook) in p.name]
    name = notebook.path.name
    problem = ""
    affects_package = False
    versions: defaultdict[str, list[Edit]] = defaultdict(list)
    for path in paths:
        try:
            edits = _read(path)
        except (OSError, msgspec.DecodeError):
            problem = f"An edit has run in {name}, but its kernel could not pass it on."
            affects_package = True
            continue
        for edit in edits:
            if not any(is_same_text(edit.source, other.source) for other in versions[edit.id]):
                versions[edit.id].append(edit)
    disputed = {cell_id: edits for cell_id, edits in versions.items() if len(edits) > 1}
    if disputed:
        cells = ", ".join(Cell(chapter, cell_id, "").filename for cell_id in disputed)
        problem = f"Two kernels of {name} have run different edits to {cells}."
    if problem:
        problem += " Save that notebook, or shut down the kernel whose edits you do not want."
    agreed = [edits[0] for edits in versions.values() if len(edits) == 1]
    left_out = [edit for edits in disputed.values() for edit in edits]
    affects_package |= any(Cell(chapter, edit.id, edit.source).module for edit in left_out)
    return AsRun(_with_edits(notebook, agreed), left_out, problem, affects_package)


def recorded_edits(folder: Path, chapter: int, notebook: Path) -> Iterator[Edit]:
    """Yield the edits to any save of a file, for when that file can no longer be read."""
    for path in _records_of(folder, chapter, notebook):
        with suppress(OSError, msgspec.DecodeError):
            yield from _read(path)


def edits_in(cells: Sequence[Cell], saved: Notebook) -> list[Edit]:
    """Return the cells that differ from the saved ones, in their order."""
    texts = {cell.id: cell.source for cell in saved.cells}
    edits = []
    below = ""
    for cell in cells:
        if cell.id not in texts or not is_same_text(cell.source, texts[cell.id]):
            edits.append(Edit(cell.id, cell.source, below))
        below = cell.id
    return edits


def _with_edits(notebook: Notebook, edits: Iterable[Edit]) -> list[Cell]:
    cells = list(notebook.cells)
    for edit in edits:
        positions = {"": -1} | {cell.id: index for index, cell in enumerate(cells)}
        if edit.id in positions:
            cells[positions[edit.id]] = replace(cells[positions[edit.id]], source=edit.source)
        else:
            above = positions.get(edit.below, len(cells))  # that cell can be a disputed one
            cells.insert(above + 1, Cell(notebook.reading.chapter, edit.id, edit.source))
    return cells


def _write(path: Path, content: bytes) -> None:
    if path.exists() and path.read_bytes() == content:
        return
    path.parent.mkdir(exist_ok=True)
    try:
        write_file(path.with_name(".gitignore"), "*\n")
        write_file(path, content)
    except OSError:
        # A full disk has room for an empty file, which stops the runs that would lack the edit.
        path.write_bytes(b"")
        raise


def _read(path: Path) -> list[Edit]:
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[Edit])
    except FileNotFoundError:  # its kernel has just removed it
        return []


def _records_of(folder: Path, chapter: int, notebook: Path) -> list[Path]:
    if os.environ.get(SAVED_ONLY):
        return []
    paths = (folder / RECORDS).glob(f"{_prefix(chapter, notebook)}.*.*")
    return sorted(filter(_is_running, paths))


def _prefix(chapter: int, notebook: Path) -> str:
    return f"{chapter}.{notebook.stat().st_ino if notebook.exists() else 0}"


def _digest(notebook: Notebook) -> str:
    save = notebook.saved_at, [cell.source for cell in notebook.cells]
    return hashlib.sha256(ascii(save).encode()).hexdigest()[:16]


def _is_running(record: Path) -> bool:
    kernel = record.suffix.removeprefix(".")
    pid = kernel.partition("_")[0]
    return pid.isdecimal() and _kernel_with(int(pid)) == kernel


def _kernel_with(pid: int) -> str:
    """Return a name that no later process with this PID has, or nothing if the process is gone."""
    import psutil  # every Jupyter kernel has it, but the site does not

    with suppress(psutil.Error):
        process = psutil.Process(pid)
        if process.status() != psutil.STATUS_ZOMBIE:
            # Unlike create_time(), the start time in the hash does not change with the clock.
            return f"{pid}_{hash(process):x}"
    return ""

"""Share the edits that have run, but are not saved, between the kernels of one folder.

Suppose that a reader changes a constant in chapter 4 and runs its cell. That kernel writes the
cell's text to a record in ``.unsaved-edits``. The kernel of page 7 reads the saved chapter 4 for a
download, finds the record, and uses the new value.

A record's name has four parts, and it counts only while all of them match:

1. The chapter.
2. The file's inode, which follows a renamed notebook, but not a copy.
3. A digest of the save to which the edits apply, so any later save wins.
4. The kernel, which holds a lock with that name. A kernel that is killed cannot remove its record.

Records are beside the real file, so a link to a notebook finds them from any folder.

The reader's new plain cells have a separate record, which only ``download_work`` reads.
"""

import atexit
import hashlib
import os
import stat
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from uuid import uuid4

import msgspec

from kcm_lite.notebook.chapter import locks
from kcm_lite.util.files import write_file
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.page import Page, UnsavedEdit, has_text, is_same_text
from kcm_lite.workbook.recognition import Notebook

RECORDS = ".unsaved-edits"
SAVED_ONLY = "KCM_LITE_SAVED_ONLY"
"""The book's build sets this variable, so that an author's open notebooks cannot affect it."""
PLAIN = "plain-"
"""The name of a record of plain cells starts with this."""
DROPPED = b"[]"
"""A kernel removes a record that has no edits, so only `drop` writes this one."""
KERNEL = uuid4().hex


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
    left_out: Sequence[UnsavedEdit] = ()
    problem: str = ""
    affects_package: bool = False


def records_folder(notebook: Path) -> Path:
    """Return where the records of a file are."""
    return Path(os.path.realpath(notebook)).with_name(RECORDS)


def record(page: Page, edits: Sequence[UnsavedEdit], kind: str = "") -> None:
    """Replace this kernel's record of a chapter, and remove the files of stopped kernels.

    Args:
        page: The open chapter.
        edits: What to record.
        kind: `PLAIN`, if those are the reader's new plain cells.

    Raises:
        OSError: The record cannot be written.
    """
    records = records_folder(page.saved.path)
    if os.environ.get(SAVED_ONLY) or not (edits or records.is_dir()):
        return
    path = _own_record(page, kind)
    try:
        if edits:
            _write(path, msgspec.json.encode(edits), page.saved.path)
    finally:
        for other in records.glob("[!.]*.*"):
            is_own = other.match(f"{kind}{page.chapter}.*.{KERNEL}")
            is_outdated = is_own and not (edits and other == path)
            if is_outdated or not _is_running(other):
                other.unlink(missing_ok=True)


def drop(chapter: int, notebook: Path) -> None:
    """Empty all kernels' records of a file. Each of them learns of that from `is_dropped`.

    Raises:
        OSError: A record cannot be written.
    """
    for path in _records_of(chapter, notebook):
        write_file(path, DROPPED)


def is_dropped(page: Page) -> bool:
    """Return whether the reader has dropped the edits that this kernel has last recorded."""
    with suppress(OSError):
        return _own_record(page).read_bytes() == DROPPED
    return False


def as_run(notebook: Notebook, page: Page | None, with_plain: bool = False) -> AsRun:
    """Add the edits that have run to a saved chapter.

    Args:
        notebook: The file that is in use for the chapter.
        page: The chapter that this kernel has open. No other kernel counts for that one.
        with_plain: Whether to add the reader's new plain cells too.
    """
    chapter = notebook.reading.chapter
    if page and page.chapter == chapter:
        if page.saved != notebook:
            return AsRun(notebook.cells)
        return AsRun(_with_edits(chapter, page.cells, page.plain.values() if with_plain else ()))
    paths = _records_of(chapter, notebook.path, with_plain)
    paths = [path for path in paths if _digest(notebook) in path.name]
    name = notebook.path.name
    problem = ""
    affects_package = False
    versions: defaultdict[str, list[UnsavedEdit]] = defaultdict(list)
    for path in paths:
        try:
            edits = _read(path)
        except OSError, msgspec.DecodeError:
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
    return AsRun(_with_edits(chapter, notebook.cells, agreed), left_out, problem, affects_package)


def recorded_edits(chapter: int, notebook: Path, with_plain: bool) -> Iterator[UnsavedEdit]:
    """Yield the edits to any save of a file, for when that file can no longer be read."""
    for path in _records_of(chapter, notebook, with_plain):
        with suppress(OSError, msgspec.DecodeError):
            yield from _read(path)


def edits_in(cells: Sequence[Cell], saved: Notebook) -> list[UnsavedEdit]:
    """Return the cells that differ from the saved ones, in their order."""
    originals = {cell.id: cell for cell in saved.cells}
    edits = []
    below = ""
    for cell in cells:
        if cell.id not in originals or not has_text(originals[cell.id], cell.source):
            edits.append(UnsavedEdit(cell.id, cell.source, below))
        below = cell.id
    return edits


def _with_edits(chapter: int, original: Iterable[Cell], edits: Iterable[UnsavedEdit]) -> list[Cell]:
    cells = list(original)
    for edit in edits:
        positions = {"": -1} | {cell.id: index for index, cell in enumerate(cells)}
        if edit.id in positions:
            cells[positions[edit.id]] = replace(cells[positions[edit.id]], source=edit.source)
        else:
            above = positions.get(edit.below, len(cells))  # that cell can be a disputed one
            cells.insert(above + 1, Cell(chapter, edit.id, edit.source))
    return cells


def _write(path: Path, content: bytes, notebook: Path) -> None:
    """Only those who can read the notebook can read its record."""
    path.parent.mkdir(exist_ok=True)
    _remove_at_exit(path.parent)
    locks.hold(_lock_of(path))
    mode = stat.S_IMODE(notebook.stat().st_mode) if notebook.exists() else 0o600
    try:
        if not path.exists() or path.read_bytes() != content:
            write_file(path.with_name(".gitignore"), "*\n")
            write_file(path, content, mode | stat.S_IWUSR)  # the notebook can be read-only
    except OSError:
        # A full disk has room for an empty file, which stops the runs that would lack the edit.
        path.write_bytes(b"")
        raise
    path.chmod(mode)


@cache
def _remove_at_exit(records: Path) -> None:
    """A record can have a secret from a cell that the reader has since deleted."""

    @atexit.register
    def remove() -> None:
        for path in records.glob(f"*.{KERNEL}"):
            with suppress(OSError):  # Windows keeps the lock's file, which is open and empty
                path.unlink()


def _read(path: Path) -> list[UnsavedEdit]:
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[UnsavedEdit])
    except FileNotFoundError:  # its kernel has just removed it
        return []


def _own_record(page: Page, kind: str = "") -> Path:
    prefix = _prefix(page.chapter, page.saved.path)
    return records_folder(page.saved.path) / f"{kind}{prefix}.{_digest(page.saved)}.{KERNEL}"


def _records_of(chapter: int, notebook: Path, with_plain: bool = False) -> list[Path]:
    records = records_folder(notebook)
    if os.environ.get(SAVED_ONLY) or not records.is_dir():
        return []
    pattern = f"{_prefix(chapter, notebook)}.*.*"
    paths = sorted(records.glob(pattern))
    if with_plain:  # they come last, because one can be below a new exported cell
        paths += sorted(records.glob(PLAIN + pattern))
    return list(filter(_is_running, paths))


def _prefix(chapter: int, notebook: Path) -> str:
    return f"{chapter}.{notebook.stat().st_ino if os.path.exists(notebook) else 0}"


def _digest(notebook: Notebook) -> str:
    save = notebook.saved_at, [cell.source for cell in notebook.cells]
    return hashlib.sha256(ascii(save).encode()).hexdigest()[:16]


def _is_running(record: Path) -> bool:
    return locks.is_held(_lock_of(record))


def _lock_of(record: Path) -> Path:
    return record.with_name(f"kernel{record.suffix}")

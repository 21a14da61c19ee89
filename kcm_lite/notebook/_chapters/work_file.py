"""Write ``my-work.zip`` in Jupyter, without losing the only copy of an edit.

For example, a reader runs ``git stash``, and then all cells of a chapter. The last cell saves
notebooks that have no edit, so the earlier file becomes ``my-work-1.zip``. If they had only revised
an answer, the new file would replace the earlier one.
"""

from __future__ import annotations

import zipfile
from itertools import count
from pathlib import Path, PurePosixPath

from kcm_lite._files import replacing
from kcm_lite._outputs import file_without_outputs
from kcm_lite._workbook import loading, transfer
from kcm_lite._workbook.recognition import Reading, shape_of
from kcm_lite._workbook.transfer import REPLACED, WorkError
from kcm_lite.notebook._chapters import archives
from kcm_lite.notebook._chapters.saving import LEFT_OUT, Files, Warn


def replaced_notebooks(folder: Path, room: int, warn: Warn) -> Files:
    """Return the notebooks that loading has replaced, without outputs.

    Args:
        folder: The folder of the reader's notebooks.
        room: How many bytes they can have in all. The newest ones get that room first.
        warn: Receives the names of those that are left out.
    """
    paths = [
        path
        for path in sorted((folder / REPLACED).rglob("*"))
        if path.is_file() and ".ipynb_checkpoints" not in path.relative_to(folder).parts
    ]
    files = {}
    left_out = []
    for path in sorted(paths, key=lambda each: _number_of_load(each, folder), reverse=True):
        name = path.relative_to(folder).as_posix()
        try:
            content = file_without_outputs(path.read_bytes())
        except OSError as error:
            warn(f"the file lacks {name}, which cannot be read ({error.strerror}).")
            continue
        if len(content) <= room:
            files[name] = content
            room -= len(content)
        else:
            left_out.append(name)
    if left_out:
        warn(
            f"to stay within {transfer.MAX_BYTES // 10**6} MB, the file lacks "
            f"{', '.join(left_out)}. Download what you need of those from the file browser."
        )
    return files


def zipped(files: Files) -> bytes:
    """Return the content of ``my-work.zip``."""
    in_folder = {f"my-work/{name}": content for name, content in files.items()}
    return archives.zipped(in_folder, compress=True)


def write(path: Path, content: bytes) -> Path | None:
    """Write the file. If the earlier one has work that this lacks, return its new name."""
    with replacing(path) as new:
        new.write_bytes(content)
        if path.is_file() and _would_lose_work(path, new):
            names = (path.with_stem(f"{path.stem}-{number}") for number in count(1))
            return path.rename(next(name for name in names if not name.exists()))
    return None


def _number_of_load(path: Path, folder: Path) -> int:
    name = path.relative_to(folder / REPLACED).parts[0]
    return int(name) if name.isdecimal() else 0


def _would_lose_work(old: Path, new: Path) -> bool:
    try:
        if old.read_bytes() == new.read_bytes():
            return False
        before = transfer.read_work(old).readings()
        after = {reading.chapter: reading for reading in transfer.read_work(new).readings()}
    except (OSError, WorkError):
        return True
    if not _names_of_work(old) <= _names_of_work(new):
        return True
    return any(_has_lost_edit(reading, after.get(reading.chapter)) for reading in before)


def _names_of_work(archive: Path) -> set[PurePosixPath]:
    """Return the notebooks and texts in an archive, including those that loading ignores."""
    with zipfile.ZipFile(archive) as files:
        names = map(PurePosixPath, files.namelist())
    return {name for name in names if name.suffix == ".ipynb" or name.parent.name == LEFT_OUT}


def _has_lost_edit(before: Reading, after: Reading | None) -> bool:
    if after is None:
        return loading.is_edited(before)
    if loading.is_rearranged(before) and not loading.is_rearranged(after):
        return True
    # A cell that the reader has added can get another ID when its notebook is saved.
    renamed = loading.twins(before, after.cells)
    shapes = {cell["id"]: shape_of(cell) for cell in after.cells}
    return any(
        cell["id"] not in {*after.edited, *renamed} and shapes.get(cell["id"]) != shape_of(cell)
        for cell in before.cells
        if cell["id"] in before.edited
    )

"""Write ``my-work.zip`` in Jupyter, without losing the only copy of an edit.

For example, a reader runs ``git stash``, and then all cells of a chapter. The last cell saves
notebooks that have no edit, so the earlier file becomes ``my-work-1.zip``. If they had only revised
an answer, the new file would replace the earlier one.
"""

import re
import shutil
import zipfile
from collections.abc import Sequence
from itertools import count
from pathlib import Path, PurePath, PurePosixPath

from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import archives
from kcm_lite.notebook.downloads.saving import Files, Warn
from kcm_lite.util.files import replacing
from kcm_lite.workbook import editions, loading, transfer
from kcm_lite.workbook.cells import CHAPTERS, Json, code_of, notebooks_in, unknown_chapters
from kcm_lite.workbook.outlines import outline
from kcm_lite.workbook.outputs import file_without_outputs
from kcm_lite.workbook.recognition import Reading, has_invented_id, shape_of
from kcm_lite.workbook.saves import saved_content
from kcm_lite.workbook.transfer import LEFT_OUT, OTHERS, REPLACED, WorkError

HOME = "index.ipynb"
"""The book's only notebook beside the chapters."""
COMMANDS = "check-|controller-manager|examples|export|migrate-|serve|simulate"
USES_THE_BOOK = re.compile(rf"""\b(kcm_lite\b|my_manager\b|kcm-lite("|'|,| )+({COMMANDS}))""")
"""``kcm-lite`` counts only with a subcommand, because it is also the name of a clone's folder."""


def other_notebooks(folder: Folder) -> list[Path]:
    """Return the reader's notebooks that do not count as a chapter, such as a copy of one."""
    known = {folder.path / HOME, *map(folder.file_of, CHAPTERS), *unknown_chapters(folder.path)}
    return [path for path in notebooks_in(folder.path) if path not in known]


def extra_notebooks(
    folder: Path, others: Sequence[Path], room: int, warn: Warn
) -> tuple[Files, list[Path]]:
    """Collect some `other_notebooks` and those that loading has replaced, without outputs.

    Args:
        folder: The folder of the reader's notebooks.
        others: The other notebooks.
        room: How many bytes they can have in all. The other notebooks get that room first, and
            then the ones that were replaced most recently.
        warn: Receives the names of those that are too large or cannot be read.

    Returns:
        The files, and the notebooks that do not count as the reader's work on the book.
    """
    replaced = [
        path
        for path in sorted((folder / REPLACED).rglob("*"))
        if path.is_file() and ".ipynb_checkpoints" not in path.relative_to(folder).parts
    ]
    replaced.sort(key=number_of_load, reverse=True)
    files: Files = {}
    left_out = []
    unrelated = []
    for path in *others, *replaced:
        name = path.relative_to(folder).as_posix()
        try:
            content = file_without_outputs(saved_content(path))
        except OSError as error:
            warn(f"the file lacks {name}, which cannot be read ({error.strerror}).")
            continue
        if path.suffix == ".ipynb" and not _is_work(content):
            unrelated.append(path)
        elif len(content) <= room:
            entry = PurePosixPath(OTHERS if path in others else "", name)
            while str(entry) in files:  # the folder can be an unpacked my-work.zip
                entry = entry.with_stem(f"{entry.stem}-earlier")
            files[str(entry)] = content
            room -= len(content)
        else:
            left_out.append(name)
    if left_out:
        warn(
            f"to stay within {transfer.MAX_BYTES // 10**6} MB, the file lacks "
            f"{', '.join(left_out)}. Download what you need of those from the file browser."
        )
    return files, unrelated


def _is_work(content: bytes) -> bool:
    """Students hand the file in, so it gets no unrelated notebook, and no damaged one's outputs."""
    notebook = transfer.decode(content)
    cells = code_of(notebook) if notebook else []
    return any(USES_THE_BOOK.search(cell.source) for cell in cells)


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
            kept = next(name for name in names if not name.exists())
            shutil.move(path.resolve(), kept)  # the path can be a link to another disk
            return kept
    return None


def number_of_load(path: PurePath) -> int:
    """Return which load has replaced a notebook, or 0 for any other file."""
    name = path.parent.name
    return int(name) if name.isdecimal() else 0


def _would_lose_work(old: Path, new: Path) -> bool:
    try:
        if old.read_bytes() == new.read_bytes():
            return False
        before = transfer.read_work(old).readings()
        after = {reading.chapter: reading for reading in transfer.read_work(new).readings()}
    except OSError, WorkError:
        return True
    if not _files_with_work(old) <= _files_with_work(new):
        return True
    return any(_has_lost_edit(reading, after.get(reading.chapter)) for reading in before)


def _files_with_work(archive: Path) -> set[object]:
    """Identify each notebook that the reader can revise by its name, and the rest by content."""
    found: set[object] = set()
    with zipfile.ZipFile(archive) as files:
        for entry in files.infolist():
            name = PurePosixPath(entry.filename)
            is_ignored = not {REPLACED, LEFT_OUT}.isdisjoint(name.parts)
            if entry.file_size and is_ignored and not transfer.is_other(name):
                found.add((entry.CRC, entry.file_size))
            elif name.suffix == ".ipynb":
                found.add(name)
    return found


def _has_lost_edit(before: Reading, after: Reading | None) -> bool:
    if after is None:
        return loading.is_edited(before)
    if loading.is_rearranged(before) and not loading.is_rearranged(after):
        return True
    successors = _successors(before, after)
    released = _released_cells(before)
    for cell in before.cells:
        new = successors.get(cell["id"])
        if new and shape_of(new) == shape_of(cell):
            continue
        if cell["id"] in before.edited and not (new and new["id"] in after.edited):
            return True
        is_reverted = not new or (new["id"], shape_of(new)) in released
        if released and is_reverted and (cell["id"], shape_of(cell)) not in released:
            return True
    return False


def _released_cells(reading: Reading) -> set[tuple[str, str]]:
    """In a clone, ``make export`` turns edits into the current edition, but not into a release."""
    last = editions.released()[-1]
    if reading.edition.release or reading.chapter > last.cells[-1].chapter:
        return set()
    return {(entry.id, entry.shape) for entry in outline(last, reading.chapter)}


def _successors(before: Reading, after: Reading) -> dict[str, Json]:
    """Return what each cell has become, by its earlier ID.

    Without an ID from the file, a cell that the reader has added gets another at each revision. It
    is then recognized by its place.
    """
    cells = {cell["id"]: cell for cell in after.cells}
    renamed = loading.twins(before, after.cells)
    ids = {cell["id"]: renamed.get(cell["id"], cell["id"]) for cell in before.cells}
    found = {old: cells.pop(new) for old, new in ids.items() if new in cells}
    places = _places(after)
    for old, place in _places(before).items():
        candidates = (new for new in list(cells) if old not in found and places[new] == place)
        for new in candidates:
            if has_invented_id(old) or has_invented_id(new):
                found[old] = cells.pop(new)
    return found


def _places(reading: Reading) -> dict[str, tuple[str, str]]:
    """Return each cell's type and the nearest of the book's cells from there up, by its ID."""
    book = {entry.id for entry in reading.outline}
    places = {}
    above = ""
    for cell in reading.cells:
        above = cell["id"] if cell["id"] in book else above
        places[cell["id"]] = cell["cell_type"], above
    return places

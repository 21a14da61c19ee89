"""Read a reader's work from a ZIP file, a folder or one notebook, without running any of it.

For example, Finder has zipped a folder with ``4_job (1).ipynb``, a checkpoint of it, and
``Untitled.ipynb``. The result has chapter 4, because that notebook calls ``open_chapter(4)``. The
checkpoint is ignored, and the third file is listed as skipped. Of a name from an archive, only the
last part is ever used in a path.
"""

import json
import os
import re
import zipfile
import zlib
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePath, PurePosixPath
from typing import IO

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import (
    CHAPTERS,
    NOTEBOOKS,
    Json,
    chapter_of,
    notebooks_in,
    parse_notebook,
    source_of,
    stamp_of,
)
from kcm_lite.workbook.damage import unreadable_folders
from kcm_lite.workbook.moves import migrated
from kcm_lite.workbook.recognition import Reading, editions_of, recognize, shape_of
from kcm_lite.workbook.shapes import is_same_code

MAX_BYTES = 50_000_000
UNUSED_ANSWERS = ".unused-answers"
"""A button cannot edit a cell, so this folder has a copy of each answer that is not to be used."""
REPLACED = "replaced-notebooks"
"""The folder in which loading keeps the notebooks that it replaces."""
OTHERS = f"{REPLACED}/other"
"""Where ``my-work.zip`` has the reader's other notebooks, so that none counts as a chapter."""
LEFT_OUT = "left-out"
"""Where ``my-work.zip`` has a damaged chapter, and the edits that fit no notebook."""
IGNORED = {"__MACOSX", "_build", "site-packages", "lost+found", REPLACED}
NOTEBOOK_SUFFIXES = (".ipynb", ".json")
OTHER_METHODS = {9: "Deflate64", 12: "bzip2", 14: "LZMA", 93: "Zstandard"}
"""The names of a ZIP file's compression methods, by their numbers."""


class WorkError(ValueError):
    """A file cannot be loaded as a reader's work."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show the message alone."""
        return [str(self)]


@dataclass
class SavedWork:
    """A reader's notebooks.

    Attributes:
        notebooks: The content of each chapter, by its number.
        unused_answers: The answers that give way to the book's version, by function.
        skipped: A message for each notebook that is not one of these chapters.
        extras: The files of other notebooks, by their paths below `REPLACED`, if they were read.
    """

    notebooks: dict[int, Json] = field(default_factory=dict)
    unused_answers: dict[str, bytes] = field(default_factory=dict)
    skipped: list[str] = field(default_factory=list)
    extras: dict[PurePosixPath, bytes] = field(default_factory=dict)

    def readings(self) -> list[Reading]:
        """Recognize the chapters, in reading order."""
        found = [recognize(self.notebooks[number], number) for number in sorted(self.notebooks)]
        edition_of = editions_of(found)
        return [replace(each, candidates=[edition_of[each.chapter]]) for each in found]

    def write(self, folder: Path) -> None:
        """Write the work into a new or empty folder, under the book's file names."""
        (folder / UNUSED_ANSWERS).mkdir(parents=True)
        for chapter, notebook in self.notebooks.items():
            (folder / file_name(chapter)).write_bytes(encode(notebook))
        for target, answer in self.unused_answers.items():
            (folder / UNUSED_ANSWERS / f"{target}.txt").write_bytes(answer)


def is_unused(source: str, copy: bytes | None) -> bool:
    """Return whether a blank still has the answer that its copy in `UNUSED_ANSWERS` has."""
    return copy is not None and is_same_code(source, copy.decode(errors="replace"))


def file_name(chapter: int) -> str:
    """Return the book's name for a chapter's file."""
    return f"{NOTEBOOKS[chapter - 1]}.ipynb"


def texts_of(notebook: Json) -> list[tuple[str, str]]:
    """Return the type and the text of each cell, which is all that a reader has written."""
    return [(cell["cell_type"], source_of(cell)) for cell in notebook["cells"]]


def encode(notebook: Json) -> bytes:
    """Return a notebook's file, as Jupyter writes it."""
    text = json.dumps(notebook, indent=1, sort_keys=True, ensure_ascii=False)
    return f"{text}\n".encode(errors="backslashreplace")  # half of a surrogate pair stays escaped


def decode(content: bytes) -> Json | None:
    """Return a notebook, or None if the file is not a valid one."""
    try:
        return parse_notebook(content)
    except ValueError:
        return None


def read_work(*paths: Path, needed: Collection[int] = (), with_extras: bool = False) -> SavedWork:
    """Return the chapters in some ZIP files, folders or notebooks, with current module paths.

    Only a folder in Jupyter has a place for the other notebooks, so they need ``with_extras``.

    Raises:
        WorkError: It is damaged or too large, is from a later release, has no chapter, or has two
            versions of one. Or it lacks a ``needed`` chapter, and has an unreadable folder.
    """
    work = SavedWork()
    files: list[tuple[PurePosixPath, bytes]] = []
    for path in paths:
        try:
            found = _read_files(path)
            if with_extras and path.suffix.lower() not in NOTEBOOK_SUFFIXES:
                work.extras |= _read_files(path, only_extras=True)
        except OSError as error:
            problem = f"{error.filename or path} cannot be read ({error.strerror})"
            raise WorkError(f"{problem}. Check the path.") from None
        for name, content in found:
            is_clear = len(paths) == 1 or str(name) == path.name
            files.append((name if is_clear else path.name / name, content))
        _check_size(path, (len(content) for _, content in files))
    chosen = {path.name for path in paths}
    names: dict[int, PurePosixPath] = {}
    for name, content in files:
        if name.suffix == ".txt":
            work.unused_answers[name.stem] = content
            continue
        notebook = decode(content)
        is_wanted = len(files) == 1 or str(name) in chosen or name.name.startswith(NOTEBOOKS)
        if notebook is None and is_wanted:
            raise WorkError(f"{name} is damaged or incomplete. Save or download it again.")
        chapter = chapter_of(notebook, name.stem) if notebook else None
        is_own = notebook and notebook["cells"] and chapter is None
        if with_extras and is_own and str(name) in chosen:  # the reader has rescued it from Binder
            work.extras[OTHERS / name.with_suffix(".ipynb")] = content
            continue
        if notebook is None or chapter is None:
            work.skipped.append(f"Skipped {name}, which is not a chapter.")
            continue
        if chapter not in CHAPTERS:
            message = (
                f"Skipped {name}, because this copy of the book has no chapter {chapter}. "
                "Keep the file, and use it with the copy that it came from."
            )
            if len(files) == 1:
                raise WorkError(message)
            work.skipped.append(message)
            continue
        _check_stamp(name, notebook)
        notebook = migrated(notebook)
        if chapter in names and _shapes(notebook) != _shapes(work.notebooks[chapter]):
            raise WorkError(
                f"{names[chapter]} and {name} are two versions of chapter {chapter}. "
                "Use only one of them."
            )
        names[chapter] = name
        work.notebooks[chapter] = notebook
    for path in filter(Path.is_dir, paths):
        inner = (Path(parent, name) for parent, folders, _ in _walk(path) for name in folders)
        unreadable = unreadable_folders([path, *inner])
        check_folders(unreadable, set(needed).difference(work.notebooks))
        work.skipped += [f"Skipped {each}, which cannot be read." for each in unreadable]
    work.skipped += [
        f"Skipped {OTHERS}/{name.name}, which is one of your other notebooks. Keep "
        f"{path.name or path}, because loading it in Jupyter restores that notebook."
        for path in paths
        if not with_extras
        for name in _others_in(path)
    ]
    work.skipped += [
        f"Skipped {LEFT_OUT}/{name.name}, which fits no notebook. To use it, unpack {path.name}."
        for path in paths
        if with_extras
        for name in _entries_in(path)
        if name.parent.name == LEFT_OUT
    ]
    if not work.notebooks and not work.extras:
        subject = "This selection" if len(paths) > 1 else paths[0].name or paths[0]
        raise WorkError(
            f"{subject} has no chapter of the book's first part. Use the file from "
            f"Save my work, a project from 0.7 or later, or a notebook such as {file_name(1)}."
        )
    return work


def check_folders(unreadable: Sequence[Path], missing: Collection[int]) -> None:
    """Raise a `WorkError` if some chapters may be missing because a folder cannot be read."""
    if unreadable and missing:
        names = ", ".join(map(file_name, sorted(missing)))
        raise WorkError(
            f"{unreadable[0]} cannot be read (Permission denied), and may have {names}. Make that "
            "folder readable, or move it elsewhere."
        )


def _shapes(notebook: Json) -> list[str]:
    return [shape_of(cell) for cell in notebook["cells"]]


def _check_stamp(name: PurePosixPath, notebook: Json) -> None:
    stamp = stamp_of(notebook)
    if stamp != editions.current().stamp and not editions.with_stamp(stamp):
        raise WorkError(
            f"{name} has the unknown edition {stamp[:40]!r}, so it is probably from a later "
            "release of the book. Update kcm-lite, or use the site of that release."
        )


def _read_files(path: Path, only_extras: bool = False) -> list[tuple[PurePosixPath, bytes]]:
    is_wanted = _is_extra if only_extras else _is_work
    if path.is_dir():
        names = sorted(filter(is_wanted, _names_in(path)))
        _check_size(path, ((path / name).stat().st_size for name in names))
        return [(name, (path / name).read_bytes()) for name in names]
    if path.suffix.lower() in NOTEBOOK_SUFFIXES:
        _check_size(path, [path.stat().st_size])
        return [(PurePosixPath(path.name), path.read_bytes())]
    files = []
    try:
        with zipfile.ZipFile(path) as archive:
            entries = {e: PurePosixPath(e.filename.replace("\\", "/")) for e in archive.infolist()}
            _check_size(path, (e.file_size for e, name in entries.items() if is_wanted(name)))
            for entry, name in entries.items():
                if b"PK\1\2" in entry.comment:  # a damaged length has swallowed the next entry
                    raise zipfile.BadZipFile
                if IGNORED.isdisjoint(name.parts):
                    # Opening detects a damaged name, which would otherwise hide a chapter.
                    archive.open(entry).close()
                if is_wanted(name):
                    with open_entry(archive, entry) as file:
                        files.append((name, file.read(entry.file_size)))
    except zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, UnicodeError:
        raise WorkError(
            f"{path.name} is not a complete ZIP file or a notebook. Save or download it again."
        ) from None
    return files


def is_other(name: PurePath) -> bool:
    """Return whether a file is one of the notebooks in `OTHERS`."""
    return name.match(f"{OTHERS}/[!.]*.ipynb")


def _is_extra(name: PurePath) -> bool:
    return name.match(f"{REPLACED}/*/[!.]*.ipynb")


def _others_in(path: Path) -> Sequence[PurePath]:
    if not zipfile.is_zipfile(path):
        return notebooks_in(path / OTHERS)
    return list(filter(is_other, _entries_in(path)))


def _entries_in(path: Path) -> list[PurePath]:
    if not zipfile.is_zipfile(path):
        return []
    with zipfile.ZipFile(path) as archive:
        return list(map(PurePath, archive.namelist()))


def open_entry(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> IO[bytes]:
    """Open an entry whose reads need no more memory than they ask for, or raise a `WorkError`.

    `zipfile` limits only the output of Deflate, so 300 bytes of bzip2 can become 300 MB.
    """
    if entry.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        method = OTHER_METHODS.get(entry.compress_type, f"method {entry.compress_type}")
        raise WorkError(
            f"{Path(archive.filename or '').name} is compressed with {method}. "
            "Unpack it, and use the folder."
        )
    return archive.open(entry)


def _walk(folder: Path) -> Iterator[tuple[str, list[str], list[str]]]:
    for parent, folders, files in os.walk(folder):
        folders[:] = [name for name in folders if not _is_ignored(name)]
        yield parent, folders, files


def _names_in(folder: Path) -> Iterator[PurePosixPath]:
    for parent, _, files in _walk(folder):
        replaced = Path(parent).glob(f"{REPLACED}/*/*")  # the walk skips that folder
        for path in *(Path(parent, file) for file in files), *replaced:
            yield PurePosixPath(path.relative_to(folder).as_posix())


def _is_work(name: PurePosixPath) -> bool:
    if any(map(_is_ignored, name.parts)):
        return False
    if name.parent.name == UNUSED_ANSWERS:
        return re.fullmatch(r"\w{1,60}(\.\w{1,60})?\.txt", name.name) is not None
    return name.suffix == ".ipynb"


def _is_ignored(name: str) -> bool:
    return name in IGNORED or (name.startswith(".") and name != UNUSED_ANSWERS)


def _check_size(path: Path, sizes: Iterable[int]) -> None:
    if sum(sizes) > MAX_BYTES:
        raise WorkError(
            f"{path.name or path} is larger than the limit of {MAX_BYTES // 10**6} MB, unpacked. "
            "Use only the notebooks, and clear their outputs if they are still too large."
        )

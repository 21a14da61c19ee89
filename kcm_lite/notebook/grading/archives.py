"""Unpack a ZIP file within limits, so that it can be searched like a folder."""

import re
import shutil
import zipfile
import zlib
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from kcm_lite.util.files import DISK_FULL
from kcm_lite.workbook import transfer
from kcm_lite.workbook.transfer import WorkError

MAX_BYTES = 1_000_000_000
MAX_FILES = 100_000
MAX_DEPTH = 3
MAX_FOLDERS = 50
"""The search is recursive, and the name of an entry can have thousands of parts."""
OTHER_FORMATS = {".tar", ".gz", ".tgz", ".bz2", ".xz", ".zst", ".7z", ".rar"}
PLACEHOLDER = re.compile(r"\ufffd[0-9a-f]{8}")
"""Stands for a part of a name that could not be decoded."""
_NOT_ASCII = re.compile(r"(?:[\x80-\xff][A-Za-z\\]?)+")  # a second byte can look like ASCII


@dataclass
class Allowance:
    """What is left of the limits, which an archive shares with those inside it."""

    size: int = MAX_BYTES
    files: int = MAX_FILES

    def take(self, entries: list[zipfile.ZipInfo], name: str, depth: int) -> None:
        """Raise a `WorkError` unless the entries fit. One student cannot use up a class's bytes."""
        size = sum(entry.file_size for entry in entries if _can_be_work(entry))
        if depth > MAX_DEPTH:
            limit = f"{MAX_DEPTH} levels of nested ZIP files"
        elif depth > 1 and size > transfer.MAX_BYTES:
            limit = f"{transfer.MAX_BYTES // 10**6} MB for a ZIP file inside another"
        elif size > self.size or len(entries) > self.files:
            limit = f"{MAX_BYTES // 10**6:,} MB and {MAX_FILES:,} files in all, unpacked"
        elif any(len(_parts(entry)) > MAX_FOLDERS for entry in entries):
            limit = f"{MAX_FOLDERS} levels of folders"
        else:
            self.size -= size
            self.files -= len(entries)
            return
        raise WorkError(f"{name} exceeds the limit of {limit}. Pass its notebooks in a folder.")


def unpack(path: Path, folder: Path, allowance: Allowance, depth: int, encoding: str) -> None:
    """Unpack an archive, or raise a `WorkError`.

    A file that cannot be work is left empty. ``encoding`` is for names that declare none.

    Raises:
        OSError: The disk is full.
    """
    try:
        with _open(path, encoding) as archive:
            entries = [entry for entry in archive.infolist() if _is_visible(entry)]
            allowance.take(entries, path.name, depth)
            folder.mkdir()
            for entry in entries:
                _extract(archive, entry, folder.joinpath(*_parts(entry)))
    except WorkError:
        raise
    except OSError as error:
        if error.errno in DISK_FULL:  # the archive is not at fault
            raise
        raise WorkError(f"{path.name} cannot be unpacked ({error.strerror or error}).") from None
    except Exception:  # zipfile has many errors for a damaged file
        raise WorkError(
            f"{path.name} is not a complete ZIP file, or has a password. Save or download it again."
        ) from None


def _open(path: Path, encoding: str) -> zipfile.ZipFile:
    """Open an archive. If its names are in another encoding, only their ASCII text is kept.

    A checksum replaces the other text, so that different names remain different.
    """
    with suppress(UnicodeDecodeError):
        return zipfile.ZipFile(path, metadata_encoding=encoding)
    archive = zipfile.ZipFile(path, metadata_encoding="latin-1")  # one character for each byte
    with zipfile.ZipFile(path, metadata_encoding="cp437") as other:
        other_names = other.namelist()
    for entry, other_name in zip(archive.infolist(), other_names, strict=True):
        # A name that is declared as UTF-8, by a flag or by Info-ZIP's field, is the same in both.
        if entry.filename != other_name:
            entry.filename = _NOT_ASCII.sub(_placeholder, entry.filename)
    return archive


def _placeholder(text: re.Match[str]) -> str:
    return f"\ufffd{zlib.crc32(text[0].encode()):08x}"


def _extract(archive: zipfile.ZipFile, entry: zipfile.ZipInfo, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    if entry.filename.endswith(("/", "\\")):
        target.mkdir(exist_ok=True)
    elif not _can_be_work(entry):
        target.touch()
    elif target.exists():
        raise WorkError(f"The ZIP file has {entry.filename} twice, so it is unclear which counts.")
    elif entry.file_size > transfer.MAX_BYTES and entry.filename.endswith(".ipynb"):
        with target.open("wb") as file:
            file.truncate(entry.file_size)  # grading refuses it for its size alone
    else:
        with transfer.open_entry(archive, entry) as source, target.open("wb") as file:
            shutil.copyfileobj(source, file)


def is_hidden(name: str) -> bool:
    """Return whether a file or a folder comes from a tool, as checkpoints do."""
    return name.startswith(".") or name == "__MACOSX"


def _is_visible(entry: zipfile.ZipInfo) -> bool:
    return not any(is_hidden(part) for part in _parts(entry) if part != transfer.UNUSED_ANSWERS)


def _can_be_work(entry: zipfile.ZipInfo) -> bool:
    name = entry.filename.lower()
    return name.endswith((".ipynb", ".zip")) or transfer.UNUSED_ANSWERS in name


def _parts(entry: zipfile.ZipInfo) -> list[str]:
    """Return a path that cannot leave its folder, on any system."""
    parts = re.split(r"[/\\]", re.sub(r'[:*?"<>|]', "_", entry.filename))
    return [part for part in parts if part.strip(". ")]

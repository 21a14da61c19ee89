"""Write output files and streams without overwriting the user's data, and describe file errors."""

from __future__ import annotations

import errno
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

_STDOUT, _STDERR = 1, 2


def _standard_descriptor(path: Path) -> int | None:
    """Return the descriptor of standard output or standard error, if the path refers to it."""
    if path.is_char_device():  # /dev/null or a terminal, which unrelated streams share
        return None
    for descriptor in (_STDOUT, _STDERR):
        with suppress(OSError):
            if os.path.samestat(path.stat(), os.fstat(descriptor)):
                return descriptor
    return None


def is_stdout(path: Path) -> bool:
    """Return whether a path is the file or pipe that standard output is redirected to."""
    return _standard_descriptor(path) == _STDOUT


def is_stream(path: Path) -> bool:
    """Return whether a path is a device, a pipe or a standard stream: writing replaces nothing."""
    return path.is_char_device() or path.is_fifo() or _standard_descriptor(path) is not None


def open_stream(path: Path) -> BinaryIO:
    """Open a path for which `is_stream` is true."""
    # Opening /dev/stderr by name would truncate the log file that it is redirected to.
    descriptor = _standard_descriptor(path)
    return open(path if descriptor is None else os.dup(descriptor), "wb")


def same_target(first: str, second: str) -> bool:
    """Return whether two outputs would overwrite each other. Neither has to exist."""
    if "-" in (first, second):
        return first == second
    try:
        return os.path.samefile(first, second) and not Path(first).is_char_device()
    except OSError:
        return Path(os.path.realpath(first)) == Path(os.path.realpath(second))


def check_overwrite(path: Path, flag: str, what: str, is_ours: Callable[[Path], bool]) -> None:
    """Check that writing to a path loses nothing except our own earlier output.

    Args:
        path: The output path.
        flag: The flag that names it.
        what: Describes the files that ``is_ours`` accepts.
        is_ours: Decides by content, because released versions wrote no marker.

    Raises:
        OSError: The path holds something else, or cannot be read.
    """
    if is_stream(path):
        return
    file = Path(os.path.realpath(path))
    try:
        size = file.stat().st_size
    except FileNotFoundError:
        return
    if file.is_file() and (size == 0 or is_ours(file)):
        return
    message = (
        f"{flag} would overwrite this file, which is not {what}; "
        "choose another path, or move the file first"
    )
    raise FileExistsError(errno.EEXIST, message, str(path))


def check_writable(path: str) -> None:
    """Check that an output file is writable before starting the simulation.

    Raises:
        OSError: The file is not writable.
    """
    code, target = 0, Path(path)
    if not path or not target.parent.is_dir():
        code = errno.ENOENT
    elif target.is_dir():
        code = errno.EISDIR
    elif not os.access(target if target.exists() else target.parent, os.W_OK):
        code = errno.EACCES
    if code:
        raise OSError(code, os.strerror(code), path or '""')


@contextmanager
def replacing(path: str | Path, mode: int = 0o666) -> Iterator[Path]:
    """Yield a new file, which takes the place of a path only if the block succeeds.

    Raises:
        OSError: The file cannot be written. The error names the path, and not the new file.
    """
    try:
        target = Path(path).resolve()
        # In a new directory, the partial file cannot collide with one of the user's.
        with tempfile.TemporaryDirectory(prefix=".kcm-lite-", dir=target.parent) as directory:
            part = Path(directory, target.name)
            part.touch(mode)
            yield part
            if target.exists():
                shutil.copymode(target, part)
            part.replace(target)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None


def write_file(path: str | Path, content: str | bytes, mode: int = 0o666) -> None:
    """Write a file atomically. A new file gets the permissions of ``mode`` that the umask allows.

    Raises:
        OSError: The file cannot be written.
    """
    if isinstance(content, str):
        # A lone surrogate becomes its JSON escape.
        content = content.encode("utf-8", "backslashreplace")
    if not is_stream(Path(path)):
        with replacing(path, mode) as part:
            part.write_bytes(content)
        return
    try:
        with open_stream(Path(path)) as stream:
            stream.write(content)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None


def os_error(error: OSError) -> str:
    """Format a file system error as Go does."""
    verb = "read" if isinstance(error, IsADirectoryError) else "open"
    return f"{verb} {error.filename}: {(error.strerror or '').lower()}"

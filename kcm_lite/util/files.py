"""Write output files and streams without overwriting the user's data, and describe file errors."""

import errno
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

_STDOUT, _STDERR = 1, 2
DISK_FULL = {errno.ENOSPC, errno.EDQUOT, errno.EFBIG}
"""The error numbers of a write for which there is no space, or no quota."""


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


def check_writable(path: str, *, in_place: bool = False) -> None:
    """Check that an output file is writable before starting the work.

    Args:
        path: The output path.
        in_place: Whether an existing file is rewritten. `write_file` replaces it instead, which
            needs permission to change its folder.

    Raises:
        OSError: The file is not writable.
    """
    code, target = 0, Path(path)
    folder = Path(os.path.realpath(path)).parent
    if not path or not (target.parent.is_dir() and folder.is_dir()):
        code = errno.ENOENT
    elif target.is_dir():
        code = errno.EISDIR
    elif not os.access(target if target.exists() else folder, os.W_OK):
        code = errno.EACCES
    if code:
        raise OSError(code, os.strerror(code), path or '""')
    if not (in_place or is_stream(target) or os.access(folder, os.W_OK)):
        reason = f"Permission denied, because the folder {folder} is not writable"
        raise PermissionError(errno.EACCES, reason, path)


def copy_owner(source: Path, target: Path) -> None:
    """Give a file the owner and the group of another, as far as this process is allowed to."""
    old, new = source.stat(), target.stat()
    if (old.st_uid, old.st_gid) != (new.st_uid, new.st_gid):
        with suppress(OSError):
            os.chown(target, -1, old.st_gid)  # first, because only root can change the owner
            os.chown(target, old.st_uid, -1)


@contextmanager
def naming_errors(path: str | Path) -> Iterator[None]:
    """Put a path in each `OSError` of a block. The error of a failed write has none."""
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None


@contextmanager
def replacing(path: str | Path, mode: int = 0o666) -> Iterator[Path]:
    """Yield a new file, which takes the place of a path only if the block succeeds.

    Raises:
        OSError: The file cannot be written. The error names the path, and not the new file.
    """
    with naming_errors(path):
        target = Path(path).resolve()
        # In a new directory, the partial file cannot collide with one of the user's.
        with tempfile.TemporaryDirectory(prefix=".kcm-lite-", dir=target.parent) as directory:
            part = Path(directory, target.name)
            part.touch(mode)
            yield part
            if target.exists():
                shutil.copymode(target, part)
                copy_owner(target, part)
            part.replace(target)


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
    # The reader of a pipe may need only the start, as head does.
    with naming_errors(path), suppress(BrokenPipeError), open_stream(Path(path)) as stream:
        stream.write(content)


def os_error(error: OSError) -> str:
    """Format a file system error as Go does."""
    verb = "read" if isinstance(error, IsADirectoryError) else "open"
    return f"{verb} {error.filename}: {(error.strerror or '').lower()}"

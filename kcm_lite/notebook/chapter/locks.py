"""Tell whether the process that has made a file is still running.

The operating system releases a lock when its process exits, even if that is killed. Unlike a PID,
a lock is never reused, and it means the same in each environment that can see the folder.
"""

import os
import sys
from pathlib import Path
from typing import BinaryIO

_held: dict[Path, BinaryIO] = {}


def hold(path: Path) -> None:
    """Create an empty file, unless it exists, and lock it until this process exits.

    Raises:
        OSError: The file cannot be created or locked.
    """
    if is_held(path):
        return
    if earlier := _held.pop(path, None):  # someone has removed or replaced the file
        earlier.close()
    _held[path] = file = path.open("wb")
    path.chmod(0o644)  # other users' commands must be able to test the lock
    if sys.platform != "win32":  # there, an open file is a lock
        import fcntl

        fcntl.flock(file, fcntl.LOCK_EX)


def is_held(path: Path) -> bool:
    """Return whether any running process has called `hold` for a file."""
    try:
        if sys.platform == "win32":
            os.rename(path, path)
        else:
            import fcntl

            with path.open("rb") as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, PermissionError if sys.platform == "win32" else BlockingIOError)
    return False

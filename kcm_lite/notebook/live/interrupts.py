"""Show only the reader's frames after they have interrupted a chapter of either part.

An interrupt usually arrives deep inside the simulator, whose frames say nothing about their code.
"""

import sys
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any

_PACKAGE = Path(__file__).parents[2]


def shorten_tracebacks(shell: Any) -> None:
    """Make IPython omit all libraries from an interrupt that has passed through kcm-lite."""
    # Unlike a handler from set_custom_exc, this also reaches the output area of a widget.
    shell.showtraceback = partial(_show, shell.showtraceback)


def _show(show: Any, exc_tuple: Any = None, *args: Any, **options: Any) -> None:
    _, error, entry = exc_tuple or sys.exc_info()
    entries = []
    while entry:
        entries.append(entry)
        entry = entry.tb_next
    if type(error) is not KeyboardInterrupt or not any(map(_is_ours, entries)):
        show(exc_tuple, *args, **options)
        return
    for each in reversed(entries):
        if not _is_ours(each) and not _is_library(each):
            entry = TracebackType(entry, each.tb_frame, each.tb_lasti, each.tb_lineno)
    error.__context__ = None  # an exception that the simulator was handling
    show((KeyboardInterrupt, error.with_traceback(entry), entry), tb_offset=0)


def _is_ours(entry: TracebackType) -> bool:
    """The module's name does not tell, because the second part's edits run in our modules."""
    return Path(entry.tb_frame.f_code.co_filename).is_relative_to(_PACKAGE)


def _is_library(entry: TracebackType) -> bool:
    folders = Path(entry.tb_frame.f_code.co_filename).parts
    package = str(entry.tb_frame.f_globals.get("__name__")).partition(".")[0]
    return "site-packages" in folders or package in sys.stdlib_module_names

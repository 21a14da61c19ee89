"""Report failures and progress through `logging`.

If the application configures no handler, failures in real time go to standard error. Failures in
virtual time are not printed, because the trace has them and injected faults cause many.
"""

import asyncio
import logging
from collections.abc import Iterator

from kcm_lite.api.errors import AlreadyExists, Conflict, Expired
from kcm_lite.api.request import WatchClosed
from kcm_lite.eventloop import Loop

logger = logging.getLogger("kcm_lite.controllers")


class _DefaultHandler(logging.Handler):
    """Passes records to Python's handler of last resort, unless they come from a simulation."""

    def emit(self, record: logging.LogRecord) -> None:
        configured = len(logger.handlers) > 1 or (logger.parent and logger.parent.hasHandlers())
        simulated = isinstance(asyncio._get_running_loop(), Loop)
        if logging.lastResort and not configured and not simulated:
            logging.lastResort.handle(record)


logger.addHandler(_DefaultHandler(logging.WARNING))

# The level of -v=N is INFO - N.
WRITES, SYNCS, READS = logging.INFO - 2, logging.INFO - 4, logging.INFO - 6

ROUTINE_RETRIES = 5
"""How many consecutive conflicts a stale cache can explain."""


def log_failure(
    source: str, action: str, error: BaseException, *, key: object = "", level: int = logging.ERROR
) -> None:
    """Log that an action failed.

    Args:
        source: The controller or informer.
        action: What it tried to do, such as ``sync``.
        key: The work queue key or the URL, if there is one.
    """
    if logger.isEnabledFor(level):
        for cause in causes(error):
            vars(cause)["_logged"] = True
        what = f"{action} {key}".rstrip()
        fields = {"controller": source, "action": action, "key": str(key), "error": error}
        logger.log(level, "%s: failed to %s: %s", source, what, describe(error), extra=fields)


def was_logged(error: BaseException) -> bool:
    """Whether an error, or one that it caused, has been logged."""
    return "_logged" in vars(error)


def log_sync(controller: str, key: object, error: Exception | None, retries: int = 0) -> None:
    """Log the outcome of a sync. A conflict counts as an error only if it persists."""
    if error is not None:
        conflict = any(isinstance(cause, Conflict | AlreadyExists) for cause in causes(error))
        routine = conflict and retries < ROUTINE_RETRIES
        log_failure(controller, "sync", error, key=key, level=WRITES if routine else logging.ERROR)
    elif logger.isEnabledFor(SYNCS):
        fields = {"controller": controller, "key": str(key)}
        logger.log(SYNCS, "%s: synced %s", controller, key, extra=fields)


def log_interruption(informer: str, action: str, error: Exception) -> None:
    """Log why a list or watch ended. Watches time out and expire in a healthy cluster too."""
    if not isinstance(error, WatchClosed):
        level = WRITES if isinstance(error, Expired) else logging.ERROR
        log_failure(informer, action, error, level=level)


def causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an error and all errors that it wraps."""
    yield error
    for member in error.exceptions if isinstance(error, BaseExceptionGroup) else ():
        yield from causes(member)
    if error.__cause__ is not None:
        yield from causes(error.__cause__)


def describe(error: BaseException) -> str:
    """Return an error's message. That of a plain exception group would omit its members'."""
    if isinstance(error, BaseExceptionGroup):
        return "; ".join(dict.fromkeys(map(describe, error.exceptions)))
    return str(error) or type(error).__name__

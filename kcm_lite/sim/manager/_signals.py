"""Graceful shutdown on SIGINT and SIGTERM, on every platform."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager


@contextmanager
def on_shutdown(callback: Callable[[], object]) -> Iterator[None]:
    """Call ``callback`` on SIGINT or SIGTERM, and restore the previous handlers afterwards."""
    numbers = (signal.SIGINT, signal.SIGTERM)
    previous = [signal.signal(number, lambda *_: callback()) for number in numbers]
    try:
        yield
    finally:
        for number, handler in zip(numbers, previous, strict=True):
            signal.signal(number, handler)


@contextmanager
def shutdown_event() -> Iterator[asyncio.Event]:
    """Yield an event that is set when the process receives SIGINT or SIGTERM.

    This function avoids ``loop.add_signal_handler``, which is available only on Unix.
    """
    loop, event = asyncio.get_running_loop(), asyncio.Event()
    with on_shutdown(lambda: loop.call_soon_threadsafe(event.set)):
        yield event


def interruptible() -> AbstractContextManager[None]:
    """Make SIGINT and SIGTERM raise `KeyboardInterrupt` while a call blocks the event loop."""

    def interrupt() -> None:
        raise KeyboardInterrupt

    return on_shutdown(interrupt)

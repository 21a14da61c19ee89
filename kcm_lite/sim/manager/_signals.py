"""Graceful shutdown on SIGINT and SIGTERM, on every platform."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager


@contextmanager
def on_shutdown(callback: Callable[[], object]) -> Iterator[None]:
    """Call ``callback`` on either signal, and restore the previous handlers afterwards."""
    numbers = (signal.SIGINT, signal.SIGTERM)
    previous = [signal.signal(number, lambda *_: callback()) for number in numbers]
    try:
        yield
    finally:
        for number, handler in zip(numbers, previous, strict=True):
            signal.signal(number, handler)


@contextmanager
def shutdown_event() -> Iterator[asyncio.Event]:
    """Yield an event that either signal sets. ``loop.add_signal_handler`` is Unix-only."""
    loop, event = asyncio.get_running_loop(), asyncio.Event()
    with on_shutdown(lambda: loop.call_soon_threadsafe(event.set)):
        yield event


def interruptible() -> AbstractContextManager[None]:
    """Let either signal raise `KeyboardInterrupt`, around a call that blocks the event loop."""

    def interrupt() -> None:
        raise KeyboardInterrupt

    return on_shutdown(interrupt)

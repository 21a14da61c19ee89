"""Keep simulated code off the network, where it would be neither repeatable nor harmless."""

import socket
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from traceback import walk_stack
from typing import Any, NoReturn

_offline = ContextVar("offline", default=False)
_offline_threads: list[int] = []

_ADDRESSES = {
    "socket.connect": 1,
    "socket.sendto": 1,
    "socket.getaddrinfo": 0,
    "socket.gethostbyname": 0,
}
"""The audit events that reach the network, and which of their arguments is the address."""

_OBSERVERS = frozenset(["logging", "bdb", "pdb", "debugpy", "pydevd", "_pydevd_bundle"])
"""The packages that only report on a run, so that their connections cannot change it."""


def reject_socket(address: object = None) -> NoReturn:
    """Raise an error that is not an `OSError`, because a client would retry that."""
    raise NotImplementedError(
        f"cannot open a socket{f' for {address!r}' if address else ''}, because a simulation has no"
        " network. Replace the service's client with a fake that keeps its state in memory, or run"
        " the operator in real time against kcm-lite serve."
    )


def go_offline() -> None:
    """Reject blocking sockets in the current context, and in the tasks that inherit it."""
    _install_hook()
    _offline.set(True)


@contextmanager
def offline_thread() -> Iterator[None]:
    """Reject them in a block, even if it switches to another context as `to_thread` does."""
    _install_hook()
    _offline_threads.append(threading.get_ident())
    try:
        yield
    finally:
        _offline_threads.remove(threading.get_ident())


def _is_for_an_observer() -> bool:
    for frame, _ in walk_stack(sys._getframe()):
        module = frame.f_globals.get("__name__", "")
        if module == "kcm_lite.eventloop":  # a debugger may have started the whole program
            break
        if module.partition(".")[0] in _OBSERVERS:
            return True
    return False


@cache  # an audit hook cannot be removed
def _install_hook() -> None:
    def check(event: str, args: tuple[Any, ...]) -> None:
        if event in _ADDRESSES and (_offline.get() or threading.get_ident() in _offline_threads):
            address = args[_ADDRESSES[event]]
            if address != socket.gethostname() and not _is_for_an_observer():
                reject_socket(address)

    sys.addaudithook(check)

"""The lifecycle of a long-running command: signals, listener, health checks and shutdown.

``kcm-lite serve`` runs in a `ProcessRunner`. A controller manager runs in a `ManagerRunner`,
whether its cluster is simulated or real.
"""

from __future__ import annotations

import asyncio
import copy
import errno
import secrets
import signal
import sys
import threading
import time
from asyncio import sslproto
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

from kcm_lite.client.metrics import Registry
from kcm_lite.clock import Clock
from kcm_lite.manager.validation import InvalidOptions, Problem

if TYPE_CHECKING:  # imported on first use, because they would slow down the startup of serve
    from kcm_lite.manager.config import Config, SecureServingInfo
    from kcm_lite.manager.endpoints import Endpoints, Server
    from kcm_lite.manager.leading import Manager
    from kcm_lite.manager.users import Authority
    from kcm_lite.reconcile.loop import DebugHandler

MAX_OPEN_FILES = 1 << 16


@contextmanager
def on_shutdown(callback: Callable[[], object]) -> Iterator[None]:
    """Call ``callback`` on SIGINT or SIGTERM, and restore the previous handlers afterwards.

    This does nothing outside the main thread, because other threads cannot handle signals.
    """
    with ExitStack() as restore:
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGINT, signal.SIGTERM):
                # loop.add_signal_handler is not available on Windows.
                previous = signal.signal(number, lambda *_: callback())
                restore.callback(signal.signal, number, previous)
        yield


def interruptible() -> AbstractContextManager[None]:
    """Make SIGINT and SIGTERM raise `KeyboardInterrupt` while a call blocks the event loop."""

    def interrupt() -> None:
        raise KeyboardInterrupt

    return on_shutdown(interrupt)


class ProcessRunner(ExitStack):
    """Turns SIGINT and SIGTERM into a shutdown request, until its cleanup has finished.

    Enter it before printing anything, because a parent may send a signal after the first line.

    Attributes:
        stopping: Set when a shutdown has been requested.
    """

    def __init__(self) -> None:
        super().__init__()
        self.stopping = threading.Event()
        self._requested = False
        self._notify: Callable[[], object] = lambda: None

    def __enter__(self) -> Self:
        self.enter_context(on_shutdown(self.stop))
        return self

    def stop(self) -> None:
        """Request a graceful shutdown.

        Further requests are ignored, because wrappers such as ``timeout`` deliver a signal twice.
        """
        if not self._requested:  # a second signal inside Event.set() would deadlock on its lock
            self._requested = True
            self.stopping.set()
            self._notify()

    async def wait(self, seconds: float | None = None) -> None:
        """Wait for a shutdown request, or until ``seconds`` have passed."""
        loop = asyncio.get_running_loop()
        stopped = loop.create_future()
        self._notify = lambda: loop.call_soon_threadsafe(stopped.set_result, None)
        if not self.stopping.is_set():
            await asyncio.wait([stopped], timeout=seconds)


class ManagerRunner(ProcessRunner):
    """The process of a controller manager. Give the manager its `metrics` and its two callbacks.

    Args:
        config: The manager's config.
        token: The bearer token for the HTTPS endpoints. If empty, one is generated.
        lock: Keeps the manager's state from changing while the HTTPS thread reads it.
        authority: Decides about clients that do not have the token.

    Raises:
        InvalidOptions: The listener cannot be created.
    """

    def __init__(
        self,
        config: Config,
        token: str,
        lock: AbstractContextManager[Any],
        authority: Authority | None = None,
    ) -> None:
        from kcm_lite.manager.endpoints import Endpoints

        super().__init__()
        self.metrics = Registry()
        self._exit_status: tuple[int, str] | None = None
        token = token or secrets.token_urlsafe()
        self._endpoints = Endpoints(
            config.component,
            self.metrics.expose,
            token,
            reading=lock,
            _authority=authority,
            _gates=config.feature_gates,
        )
        if config.authorization is not None:
            self._endpoints.open_paths = tuple(config.authorization.always_allow_paths)
        self._server = listen(self._endpoints, config.secure_serving)

    def __enter__(self) -> Self:
        super().__enter__()
        if self._server is not None:
            self.callback(self._server.close)
        return self

    def on_built(self, controller: str) -> None:
        """Add the health check of a controller."""
        self._endpoints.checks[controller] = ping

    def on_exit(self, code: int, reason: str) -> None:
        """Record the manager's exit status, and stop the process."""
        self._exit_status = self._exit_status or (code, reason)
        self.stop()

    def expose(
        self, manager: Callable[[], Manager], tasks: Callable[[], Iterable[asyncio.Task[Any]]]
    ) -> None:
        """Serve the health and debug endpoints of the current manager; a fault may replace it."""
        endpoints = self._endpoints
        if endpoints.config.generic.leader_election.leader_elect:
            election = {manager().health.name: lambda: manager().health.check()}
            endpoints.checks = {**election, **endpoints.checks}
        endpoints.debug_handlers = lambda: debug_handlers(manager())
        endpoints.tasks = tasks

    def print_address(self, say: Callable[[str], None]) -> None:
        """Print the URL and token of the HTTPS endpoints, if they are enabled."""
        if self._server is not None:
            say(f"https://127.0.0.1:{self._server.port}, token {self._endpoints.token}")

    async def shut_down(self, manager: Manager, clock: Clock, seconds: float) -> tuple[int, str]:
        """Give the manager up to ``seconds`` to stop, and return the exit status and the reason."""
        from kcm_lite.manager.leading import terminate

        deadline = clock.time() + seconds
        if self._exit_status is None:
            terminate(manager)
        while self._exit_status is None and clock.time() <= deadline:
            # Without leader election, the manager stops without calling on_exit.
            if all(task.done() for task in manager._elections):
                break
            await clock.sleep(0.01)
        return self._exit_status or (0, "")


def listen(endpoints: Endpoints, secure: SecureServingInfo | None) -> Server | None:
    """Start the HTTPS server, binding to localhost where upstream binds to all interfaces."""
    from kcm_lite.manager.endpoints import Server

    if secure is None:
        return None
    if secure.settings.bind_address in ("0.0.0.0", "::"):
        settings = copy.copy(secure.settings)
        settings.bind_address = "127.0.0.1"
        secure = replace(secure, settings=settings)
    host, port = secure.settings.bind_address, secure.settings.bind_port
    try:
        return Server(endpoints, secure)
    except OSError as error:
        text = f"failed to create listener: failed to listen on {host}:{port}: {error.strerror}"
        values = {"bind-address": host, "secure-port": str(port)}
        flag = "bind-address" if error.errno == errno.EADDRNOTAVAIL else "secure-port"
        raise InvalidOptions([Problem(text, flag, value=values[flag])]) from None


def ping() -> None:
    """Always report healthy, because a controller crash terminates the whole process."""


def debug_handlers(manager: Manager) -> dict[str, DebugHandler]:
    """Return the debug handlers of a manager's running controllers, by name."""
    contexts = (context.controllers for context in manager.contexts)
    return {name: handler for c in contexts for name, handler in c.debug_handlers.items()}


def raise_connection_limits() -> None:
    """Use 16 kB read buffers and raise the open file limit, to support 10,000 idle connections."""
    sslproto.SSLProtocol.max_size = 1 << 14  # one TLS record; asyncio's default is 16 times this
    if sys.platform != "win32":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        if soft != resource.RLIM_INFINITY:
            limit = MAX_OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, MAX_OPEN_FILES)
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, limit), hard))


class Pacer:
    """Maps the wall clock to the time of a virtual clock that currently reads ``start``."""

    def __init__(self, start: float = 0.0) -> None:
        self._start, self._wall_start = start, time.monotonic()

    def target(self, now: float, speed: float = 1.0) -> float:
        """Return the virtual time to advance to, which is never earlier than ``now``."""
        return max(now, self._start + (time.monotonic() - self._wall_start) * speed)

    def skip(self, seconds: float) -> None:
        """Account for virtual time that passed without waiting for the wall clock."""
        self._start += seconds

"""The manager in real time, against a real API server: elected by the real Lease.

>>> run_manager(completed, say=print)                                       # doctest: +SKIP
kcm-lite's controllers run on https://127.0.0.1:6443 (v1.36.2): for test clusters only.
leading as pc_0e6f..., with deployment-controller, job-controller, replicaset-controller, ...
"""

from __future__ import annotations

import asyncio
import random
import secrets
import socket
import threading
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from typing import Any

from kcm_lite.api.coordination import Lease
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.leaderelection import new_identity
from kcm_lite.client.metrics import Registry
from kcm_lite.clock import RealClock
from kcm_lite.controllers.registry import CONTROLLERS, agent_of
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.endpoints import Endpoints, Server
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.leading import Manager, start, terminate
from kcm_lite.manager.registry import new_controller_descriptors
from kcm_lite.manager.start import build_controllers, new_context
from kcm_lite.manager.validation import InvalidOptions, Problem
from kcm_lite.remote.kubeconfig import Access, BadKubeconfig, read_access
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.sim.manager._signals import shutdown_event
from kcm_lite.sim.manager.realtime import listen, running


@dataclass
class Pause:
    """Holds a loop while another thread reads what lives on it; a context manager."""

    loop: asyncio.AbstractEventLoop
    _one: threading.Lock = field(default_factory=threading.Lock)
    _go: threading.Event = field(default_factory=threading.Event)

    def __enter__(self) -> None:
        """Wait until the loop stands still."""
        self._one.acquire()
        held = threading.Event()
        self._go.clear()

        def hold() -> None:
            held.set()
            self._go.wait()

        self.loop.call_soon_threadsafe(hold)
        held.wait()

    def __exit__(self, *_: object) -> None:
        """Let it go on."""
        self._go.set()
        self._one.release()


def access_of(completed: CompletedConfig) -> Access:
    """Return the way to the server that the flags name; ``--master`` outranks the kubeconfig.

    Raises:
        InvalidOptions: The kubeconfig cannot be used.
    """
    path = completed.config.component.generic.client_connection.kubeconfig
    try:
        access = read_access(path) if path else Access("")
    except BadKubeconfig as error:
        raise InvalidOptions([Problem(str(error), "kubeconfig", value=path)]) from None
    return replace(access, server=completed.config.client.host.rstrip("/"))


def accounts_of(completed: CompletedConfig) -> dict[str, str]:
    """Return the service account of every controller's agent, which has its name, if asked to.

    The controller that makes tokens has none: it keeps the manager's own rights.
    """
    if not flags_of(completed.config.component)["use-service-account-credentials"].value:
        return {}
    known = new_controller_descriptors()
    agents = [agent_of(name) for name in CONTROLLERS if not known[name].special_handling]
    return {agent: agent for agent in agents}


def with_authority(completed: CompletedConfig, authority: bytes) -> CompletedConfig:
    """Return a config whose clients know which certificates the server may be signed with."""
    client = replace(completed.config.client, authority=authority)
    return replace(completed, config=replace(completed.config, client=client))


async def other_leader(client: Client, namespace: str, name: str) -> str:
    """Return who holds a lease, and since when nobody heard of it; empty: nobody does."""
    try:
        lease = await client.get(Lease, namespace, name)
    except NotFound:
        return ""
    spec, now = lease.spec, datetime.now(UTC)
    if not spec.holder_identity or spec.renew_time is None:
        return ""
    if now > spec.renew_time + timedelta(seconds=spec.lease_duration_seconds or 0):
        return ""
    ago = max((now - spec.renew_time).total_seconds(), 0.0)
    return f"{spec.holder_identity} holds the lease {object_key(lease)}, renewed {ago:.0f} s ago"


def run_manager(
    completed: CompletedConfig,
    *,
    say: Callable[[str], None],
    token: str = "",
    seconds: float | None = None,
) -> tuple[int, str]:
    """Run a manager until a signal comes, or it loses its lease.

    Args:
        completed: The manager's config; it names the server.
        say: Prints a line.
        token: Of the HTTPS server for health and metrics; by default a new one.
        seconds: End after so long.

    Returns:
        The exit code, and why it ended.

    Raises:
        InvalidOptions: The server cannot be reached, another manager leads, or a file that a
            controller needs cannot be used: nothing was started.
        SystemExit: A controller has a bug; it was logged.
    """
    return asyncio.run(_run(completed, say, token or secrets.token_urlsafe(), seconds))


async def _run(
    completed: CompletedConfig, say: Callable[[str], None], token: str, seconds: float | None
) -> tuple[int, str]:
    access, clock = access_of(completed), RealClock()
    completed = with_authority(completed, access.authority)
    config, transport = completed.config, HttpTransport(access, accounts_of(completed))
    try:
        # What cannot be built, because of a file for example, is refused before it holds a lease.
        build_controllers(new_context(completed, transport, clock, rng=random.Random()))
        version = await _greet(transport, completed)
        metrics, loop = Registry(), asyncio.get_running_loop()
        ended: asyncio.Future[tuple[int, str]] = loop.create_future()
        built: list[str] = []
        elected = config.component.generic.leader_election.leader_elect

        def on_exit(code: int, why: str) -> None:
            if not ended.done():
                ended.set_result((code, why))

        def on_built(name: str) -> None:
            if not built:
                how = f"leading as {identity}" if elected else "running"
                loop.call_soon(lambda: say(f"{how}, with {', '.join(built)}"))
            built.append(name)
            endpoints.checks[name] = running

        rng = random.Random()
        identity = new_identity(socket.gethostname(), rng)
        manager = Manager(
            completed,
            transport,
            clock,
            identity,
            rng,
            on_exit=on_exit,
            on_built=on_built,
            metrics=metrics,
        )
        endpoints = _endpoints(completed, manager, metrics, token)
        server = listen(endpoints, config.secure_serving)
        address = transport.access.server
        try:
            with shutdown_event() as stop:
                say(f"kcm-lite's controllers run on {address} ({version}): for test clusters only.")
                if server is not None:
                    say(f"https://127.0.0.1:{server.port}, token {token}")
                start(manager)
                return await _until_the_end(manager, ended, stop, seconds)
        finally:
            await _close(server)
    finally:
        await transport.close()


async def _greet(transport: HttpTransport, completed: CompletedConfig) -> str:
    """Return the server's version, if it answers and no other manager works for it."""
    config = completed.config
    path = config.component.generic.client_connection.kubeconfig
    flag, value = ("kubeconfig", path) if path else ("master", config.client.host)
    election = config.component.generic.leader_election
    client = Client(transport, RealClock(), agent="leader-election", qps=0)
    try:
        version = await transport.ask(Call("GET", "/version", {}))
        leader = await other_leader(client, election.resource_namespace, election.resource_name)
    except (StatusError, OSError, ValueError) as error:
        text = f"{transport.access.server}: {error}"
        raise InvalidOptions([Problem(text, flag, value=value)]) from None
    if leader:
        remedy = "stop that manager first; if it has crashed, its lease runs out by itself"
        raise InvalidOptions([Problem(f"{leader}: {remedy}", flag, value=value)])
    return str(version.get("gitVersion", "unknown version"))


def _endpoints(
    completed: CompletedConfig, manager: Manager, metrics: Registry, token: str
) -> Endpoints:
    config, loop = completed.config, asyncio.get_running_loop()
    endpoints = Endpoints(
        config.component,
        metrics.expose,
        token,
        debug_handlers=lambda: {
            name: handler
            for context in manager.contexts
            for name, handler in context.controllers.debug_handlers.items()
        },
        tasks=lambda: asyncio.all_tasks(loop),
        reading=Pause(loop),
    )
    if config.authorization is not None:
        endpoints.open_paths = tuple(config.authorization.always_allow_paths)
    if config.component.generic.leader_election.leader_elect:
        endpoints.checks[manager.health.name] = lambda: manager.health.check()
    return endpoints


async def _until_the_end(
    manager: Manager,
    ended: asyncio.Future[tuple[int, str]],
    stop: asyncio.Event,
    seconds: float | None,
) -> tuple[int, str]:
    """Wait for the manager's end, a signal, or the time; then let it end in good order."""
    stopped = asyncio.ensure_future(stop.wait())
    either: list[asyncio.Future[Any]] = [stopped, ended]
    await asyncio.wait(either, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
    stopped.cancel()
    if ended.done():
        return ended.result()
    terminate(manager)
    patience = manager.completed.config.controller_shutdown_timeout or None
    await asyncio.wait({ended}, timeout=patience)
    return ended.result() if ended.done() else (0, "")


async def _close(server: Server | None) -> None:
    if server is not None:
        await asyncio.to_thread(server.close)  # it may wait for an answer that needs this loop

"""Run the controller manager in real time against a real API server, with leader election.

>>> run_manager(completed, say=print)                                       # doctest: +SKIP
kcm-lite's controllers run on https://127.0.0.1:6443 (v1.36.2): for test clusters only.
leading as pc_0e6f..., with deployment-controller, job-controller, replicaset-controller, ...
"""

from __future__ import annotations

import asyncio
import random
import socket
import threading
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from math import inf
from pathlib import Path

from kcm_lite.api.coordination import Lease
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.meta import object_key
from kcm_lite.client._kubeconfig import Access, BadKubeconfig, Kubeconfig
from kcm_lite.client.clientset import Client
from kcm_lite.client.leaderelection import new_identity
from kcm_lite.clock import RealClock
from kcm_lite.controllers.registry import CONTROLLERS, agent_of
from kcm_lite.manager._process import ManagerRunner
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.leading import Manager, start
from kcm_lite.manager.registry import new_controller_descriptors
from kcm_lite.manager.start import build_controllers, new_context
from kcm_lite.manager.validation import InvalidOptions, Problem
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport


@dataclass
class Pause:
    """A context manager that pauses an event loop while another thread reads its state."""

    loop: asyncio.AbstractEventLoop
    _one: threading.Lock = field(default_factory=threading.Lock)
    _go: threading.Event = field(default_factory=threading.Event)

    def __enter__(self) -> None:
        """Block until the loop is paused."""
        self._one.acquire()
        held = threading.Event()
        self._go.clear()

        def hold() -> None:
            held.set()
            self._go.wait()

        self.loop.call_soon_threadsafe(hold)
        held.wait()

    def __exit__(self, *_: object) -> None:
        """Resume the loop."""
        self._go.set()
        self._one.release()


def _connection_settings(completed: CompletedConfig) -> Access:
    """Return the connection settings from the flags. ``--master`` overrides the kubeconfig.

    Raises:
        InvalidOptions: The kubeconfig cannot be used.
    """
    path = completed.config.component.generic.client_connection.kubeconfig
    host = completed.config.client.host
    try:
        return Kubeconfig(Path(path), server=host).access() if path else Access(host.rstrip("/"))
    except BadKubeconfig as error:
        raise InvalidOptions([Problem(str(error), "kubeconfig", value=path)]) from None


def accounts_of(completed: CompletedConfig) -> dict[str, str]:
    """Map each controller's user agent to the service account of the same name.

    The result is empty unless ``--use-service-account-credentials`` is set. The token controller is
    excluded because it uses the controller manager's own credentials.
    """
    if not flags_of(completed.config.component)["use-service-account-credentials"].value:
        return {}
    known = new_controller_descriptors()
    agents = [agent_of(name) for name in CONTROLLERS if not known[name].special_handling]
    return {agent: agent for agent in agents}


def _with_ca_bundle(completed: CompletedConfig, authority: bytes) -> CompletedConfig:
    """Return a copy of the config with the given CA bundle for its clients."""
    client = replace(completed.config.client, authority=authority)
    return replace(completed, config=replace(completed.config, client=client))


async def _describe_lease_holder(client: Client, namespace: str, name: str) -> str:
    """Describe a Lease's holder and last renewal. Return an empty string if it is not held."""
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
    """Run the controller manager until it receives a signal or loses its Lease.

    Args:
        completed: The controller manager's config, including the server address.
        say: Prints a line.
        token: The bearer token for the health and metrics endpoints. Random by default.
        seconds: If set, stop after this many seconds.

    Returns:
        The exit status and the reason for exiting.

    Raises:
        InvalidOptions: The server is unreachable, another controller manager is the leader, or a
            file that a controller needs is unusable. No controller was started.
        SystemExit: A controller raised an unexpected exception, which was logged.
    """
    return asyncio.run(_run(completed, say, token, seconds))


async def _run(
    completed: CompletedConfig, say: Callable[[str], None], token: str, seconds: float | None
) -> tuple[int, str]:
    access, clock = _connection_settings(completed), RealClock()
    completed = _with_ca_bundle(completed, access.authority)
    config, loop, rng = completed.config, asyncio.get_running_loop(), random.Random()
    identity = new_identity(socket.gethostname(), rng)
    elected = config.component.generic.leader_election.leader_elect
    built: list[str] = []

    def on_built(name: str) -> None:
        if not built:  # all controllers are built before the loop runs this callback
            role = f"leading as {identity}" if elected else "running"
            loop.call_soon(lambda: say(f"{role}, with {', '.join(built)}"))
        built.append(name)
        runner.on_built(name)

    async with HttpTransport(access, accounts_of(completed)) as transport:
        # Detect setup errors, such as an unreadable file, before acquiring the Lease.
        build_controllers(new_context(completed, transport, clock, rng=rng))
        server = f"{access.server} ({await _preflight(transport, completed)})"
        with ManagerRunner(config, token, Pause(loop)) as runner:
            manager = Manager(
                completed,
                transport,
                clock,
                identity,
                rng,
                on_exit=runner.on_exit,
                on_built=on_built,
                metrics=runner.metrics,
            )
            runner.expose(lambda: manager, lambda: asyncio.all_tasks(loop))
            say(f"kcm-lite's controllers run on {server}: for test clusters only.")
            runner.print_address(say)
            start(manager)
            await runner.wait(seconds)
            return await runner.shut_down(manager, clock, config.controller_shutdown_timeout or inf)


async def _preflight(transport: HttpTransport, completed: CompletedConfig) -> str:
    """Check that the server is reachable and no other leader exists; return its version."""
    config = completed.config
    path = config.component.generic.client_connection.kubeconfig
    flag, value = ("kubeconfig", path) if path else ("master", config.client.host)
    election = config.component.generic.leader_election
    client = Client(transport, RealClock(), agent="leader-election", qps=0)
    try:
        version = await transport.ask(Call("GET", "/version", {}))
        leader = await _describe_lease_holder(
            client, election.resource_namespace, election.resource_name
        )
    except (StatusError, OSError, ValueError) as error:
        text = f"{transport.access.server}: {error}"
        raise InvalidOptions([Problem(text, flag, value=value)]) from None
    if leader:
        remedy = "stop that manager first; if it has crashed, its lease will expire"
        raise InvalidOptions([Problem(f"{leader}: {remedy}", flag, value=value)])
    return str(version.get("gitVersion", "unknown version"))

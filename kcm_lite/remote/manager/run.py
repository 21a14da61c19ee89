"""Run the controller manager in real time against a real API server, with leader election.

>>> run_manager(completed, say=print)                                       # doctest: +SKIP
kcm-lite's controllers run on https://127.0.0.1:6443 (v1.36.2): for test clusters only.
leading as pc_kcm-lite_0e6f..., with deployment-controller, job-controller, ...
"""

import asyncio
import random
import threading
from collections.abc import Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass, field, replace
from math import inf
from pathlib import Path

from kcm_lite.api.errors import StatusError
from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import Access, BadKubeconfig, Kubeconfig
from kcm_lite.client.log import logger
from kcm_lite.clock import RealClock
from kcm_lite.controllers.registry import agent_of
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.eventloop import collecting_rarely
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.leading import Manager, start
from kcm_lite.manager.process import ManagerRunner
from kcm_lite.manager.registry import new_controller_descriptors
from kcm_lite.manager.start import new_context
from kcm_lite.manager.startupreport import effective_flags, log_omissions
from kcm_lite.manager.validation import InvalidOptions, Problem
from kcm_lite.remote.manager.delegation import delegate
from kcm_lite.remote.manager.rivals import Rivals
from kcm_lite.remote.manager.standby import find_conflict, own_identity, read_lease
from kcm_lite.remote.manager.transport import ManagerTransport
from kcm_lite.remote.manager.version import follow_server
from kcm_lite.remote.requests import Call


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
        # The loop may not have observed the previous reader's event yet, so that one stays set.
        go = self._go = threading.Event()

        def hold() -> None:
            held.set()
            go.wait()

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
        raise _server_problem(completed, str(error)) from None


def accounts_of(completed: CompletedConfig) -> dict[str, str]:
    """Map each controller's user agent to the service account of the same name.

    The result is empty unless ``--use-service-account-credentials`` is set. The token controller is
    excluded because it uses the controller manager's own credentials.
    """
    if not completed.config.component.kube_cloud_shared.use_service_account_credentials:
        return {}
    known = new_controller_descriptors()
    agents = [agent_of(name) for name in ALL_BUILDS if not known[name].special_handling]
    return {agent: agent for agent in agents}


def _with_ca_bundle(completed: CompletedConfig, authority: bytes) -> CompletedConfig:
    """Return a copy of the config with the given CA bundle for its clients."""
    client = replace(completed.config.client, authority=authority)
    return replace(completed, config=replace(completed.config, client=client))


def run_manager(
    completed: CompletedConfig,
    *,
    say: Callable[[str], None],
    token: str = "",
    seconds: float | None = None,
) -> tuple[int, str]:
    """Run the controller manager until it receives a signal, loses its Lease or finds a rival.

    Args:
        completed: The controller manager's config, including the server address.
        say: Prints a line.
        token: The bearer token for the health and metrics endpoints. Random by default.
        seconds: If set, stop after this many seconds.

    Returns:
        The exit status and the reason for exiting.

    Raises:
        InvalidOptions: The server is unreachable, a controller manager other than kcm-lite is
            renewing the Lease, or a file that a controller needs is unusable. No controller was
            started.
        SystemExit: A controller raised an unexpected exception, which was logged.
    """
    # Decoding allocates many objects and few cycles, so frequent collections only cost time.
    with collecting_rarely():
        return asyncio.run(_run(completed, say, token, seconds))


async def _run(
    completed: CompletedConfig, say: Callable[[str], None], token: str, seconds: float | None
) -> tuple[int, str]:
    access, clock = _connection_settings(completed), RealClock()
    completed = _with_ca_bundle(completed, access.authority)
    config, loop, rng = completed.config, asyncio.get_running_loop(), random.Random()
    identity, election = own_identity(rng), config.component.generic.leader_election
    built: list[str] = []

    def on_built(name: str) -> None:
        if not built:  # all controllers are built before the loop runs this callback
            role = f"leading as {identity}" if election.leader_elect else "running"
            loop.call_soon(lambda: say(f"{role}, with {', '.join(built)}"))
        built.append(name)
        runner.on_built(name)
        rivals.on_built(name)

    async with (
        ManagerTransport(access, accounts_of(completed)) as transport,
        AsyncExitStack() as stack,
    ):
        client = Client(transport, clock, agent="leader-election", qps=0)
        try:  # these requests also check that the server accepts our credentials
            version = await transport.ask(Call("GET", "/version", {}))
            lease = await read_lease(client, election)
        except (StatusError, OSError, ValueError) as error:
            raise _server_problem(completed, f"{access.server}: {error}") from None
        completed, behavior = follow_server(completed, version)
        # Detect setup errors, such as an unreadable file, before acquiring the Lease.
        trial = new_context(completed, transport, clock, rng=rng)
        effective = effective_flags(trial)
        with ManagerRunner(config, token, Pause(loop), await delegate(config, stack)) as runner:
            transport.rivals = rivals = Rivals(runner.stop)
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
            server = f"{access.server} ({version.get('gitVersion', 'unknown version')})"
            say(f"kcm-lite's controllers run on {server}: for test clusters only.")
            runner.print_address(say)
            logger.info("%s", behavior)
            log_omissions(trial, effective)

            async def compete() -> str:
                # The elector starts immediately, so that the guard does not delay a takeover.
                if election.leader_elect:
                    start(manager)
                if conflict := await find_conflict(client, election, lease, say):
                    runner.stop()
                elif not election.leader_elect:
                    start(manager)
                return conflict

            guard = clock.spawn(compete(), name="lease guard")
            await runner.wait(seconds)
            conflict = "" if guard.cancel() else guard.result()
            timeout = config.controller_shutdown_timeout or inf
            status = await runner.shut_down(manager, clock, timeout)
            if conflict:
                raise _server_problem(completed, conflict)
            return (1, rivals.problem) if rivals.problem else status


def _server_problem(completed: CompletedConfig, text: str) -> InvalidOptions:
    """Return an error that names the flag that selected the server."""
    path = completed.config.component.generic.client_connection.kubeconfig
    flag, value = ("kubeconfig", path) if path else ("master", completed.config.client.host)
    return InvalidOptions([Problem(text, flag, value=value)])

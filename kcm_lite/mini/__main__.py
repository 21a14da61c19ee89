# Generated from the book's first part by tools/tangle.py; edit it there.
"""The command: run the manager against a real API server."""

import asyncio
import logging
import signal
import sys
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, suppress
from pathlib import Path

from . import log
from .client import APIError, Client, Connection, UnknownKindError
from .leaderelection import LEASE, Elector, step_down
from .manager import run
from .options import Config, ConfigError, new_config

Run = Callable[[Connection, Config], Awaitable[None]]


async def connect_and_run(config: Config, run: Run = run) -> None:
    """Check that the API server accepts our credentials, and then run the manager."""
    try:
        from .connection import connect, pod_settings  # --help works without aiohttp
    except ModuleNotFoundError as error:
        remedy = "add kcm-lite's remote extra, or run: pip install aiohttp PyYAML"
        raise ConfigError(f"{error.name} is not installed; {remedy}") from None
    if not config.kubeconfig and not pod_settings():
        raise ConfigError("--kubeconfig is required; it selects the cluster to manage")
    async with AsyncExitStack() as cleanup:
        try:
            connection = connect(Path(config.kubeconfig) if config.kubeconfig else None)
            cleanup.push_async_callback(connection.session.close)
            await Client(connection).send("GET", "/api")
        except (APIError, OSError, ValueError, TypeError) as error:
            if not config.kubeconfig:
                raise ConfigError(f"cannot use the ServiceAccount: {error}") from None
            hint = f"Check it with: kubectl --kubeconfig {config.kubeconfig} get pods"
            if "is not supported" in str(error):  # kubectl does support it
                hint = "To get a token, run: kubectl create token SERVICE_ACCOUNT\n"
                hint += 'See "Run it with a token" in TOOLKIT.md in your project.'
            raise ConfigError(f"cannot use the kubeconfig: {error}\n{hint}") from None
        log.info("Connected to %s", connection.server)
        if config.lease == LEASE:  # we may be taking kube-controller-manager's place
            log.info("Note that this manager has no garbage collector")
        if config.leader_elect:
            elector = Elector(Client(connection), config.lease)
            threads = ThreadPoolExecutor()  # `asyncio.to_thread` runs its calls here
            asyncio.get_running_loop().set_default_executor(threads)
            cleanup.push_async_callback(step_down, elector, threads)
        await run(connection, config)


async def run_until_terminated(config: Config, run: Run = run) -> None:
    """Run the manager, and cancel it on SIGTERM."""
    log.setLevel(config.log_level.upper())
    manager = asyncio.create_task(connect_and_run(config, run))
    with suppress(RuntimeError):  # there are no signals on Windows, or in a thread
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, manager.cancel)
    try:
        await manager
    except ExceptionGroup as group:  # from the TaskGroup in `run`
        error: Exception = group
        while isinstance(error, ExceptionGroup):
            error = error.exceptions[0]
        raise error from None


def main(configure: Callable[..., Config] = new_config, run: Run = run) -> int:
    """Return the exit status: 2 for bad settings, or 1 after losing the Lease."""
    logging.basicConfig(level="INFO", format="%(asctime)s %(levelname)s %(message)s")
    try:
        asyncio.run(run_until_terminated(configure(*sys.argv[1:]), run))
    except (ConfigError, UnknownKindError) as error:
        sys.stderr.write(f"error: {error}\n")
        return 2
    except asyncio.CancelledError:  # SIGTERM
        return 0
    except KeyboardInterrupt:
        return 130
    return 1


if __name__ == "__main__":
    sys.exit(main())

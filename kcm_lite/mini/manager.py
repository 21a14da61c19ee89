# Generated from the book's first part by tools/tangle.py; edit it there.
"""Startup: win the election, build the controllers, sync the caches, start workers."""

import asyncio
from collections import defaultdict

from . import log
from .client import Client, Connection, RateLimitedClient, path_of
from .controller import worker
from .informer import Informer, InformerConnection, Informers, run_informer
from .leaderelection import Elector, acquire, renew
from .options import Config
from .scope import NamespacedConnection, require_namespaced, skip_other_namespaces


async def start_informers(
    tasks: asyncio.TaskGroup, connection: Connection, informers: Informers
) -> None:
    """Start the informers, and wait until their caches have synced."""
    for kind, informer in informers.items():
        client = Client(InformerConnection(connection, informer.labels))
        tasks.create_task(run_informer(client, kind, informer))

    for informer in informers.values():
        await informer.synced.wait()


async def run_controllers(connection: Connection, config: Config) -> None:
    """Run the controllers until this task is cancelled."""
    if config.namespace:
        log.info("Managing only the namespace %s", config.namespace)
        connection = NamespacedConnection(connection, config.namespace)

    informers: Informers = defaultdict(Informer)
    controllers = []
    for build, count in config.controllers:
        client = RateLimitedClient(connection, config.qps, config.burst)
        controllers.append((build(client, informers), count))
    informers.default_factory = None  # an informer that is added later would never run

    for kind in informers:
        path_of(kind)  # raises an error for an unknown kind

    if isinstance(connection, NamespacedConnection):
        for controller, _ in controllers:
            await require_namespaced(connection, controller.kind)
            skip_other_namespaces(controller, connection.namespace)

    async with asyncio.TaskGroup() as tasks:
        await start_informers(tasks, connection, informers)
        total = sum(count for _, count in controllers)
        log.info("Caches have synced; starting %d workers", total)

        for controller, count in controllers:
            for _ in range(count):
                tasks.create_task(worker(controller))


async def run(connection: Connection, config: Config) -> None:
    """Run the manager. It returns only if it loses the Lease."""
    if not config.leader_elect:
        await run_controllers(connection, config)
        return

    elector = Elector(Client(connection), config.lease)
    await acquire(elector)

    async with asyncio.TaskGroup() as tasks:
        controllers = tasks.create_task(run_controllers(connection, config))
        await renew(elector)
        controllers.cancel()

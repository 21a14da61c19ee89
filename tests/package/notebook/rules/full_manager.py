"""The full manager, behind the two functions that `check_manager` takes."""

import asyncio
import random

from kcm_lite.manager.leading import Manager, start
from kcm_lite.sim.manager.replicas import manager_config


def new_config(*flags):
    if not any(flag.startswith("--controllers") for flag in flags):
        flags = ("--controllers=replicaset,job,deployment,ttl-after-finished", *flags)
    return manager_config(*flags)


async def run(connection, config):
    process = connection._process
    exited = asyncio.Event()
    manager = Manager(
        config,
        process.transport,
        process.clock,
        connection.identity,
        random.Random(connection.identity),
        connection.sandbox.trace,
        on_exit=lambda code, why: exited.set(),
    )
    start(manager)
    await exited.wait()

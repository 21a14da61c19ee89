"""A crowd of watches on a served cluster; ``benchmarks/watches.py`` measures ten thousand."""

import asyncio
import gc
import json
import os
import signal
import sys
import weakref
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import pytest
from aiohttp import ClientTimeout

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import RealClock
from kcm_lite.manager import heap as _gc
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.serve import command
from kcm_lite.serve.http import watches
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.parse import Scenario

pytestmark = pytest.mark.slow

QUIET = "/api/v1/namespaces/quiet/configmaps"
CROWD = 200


def test_idle_watches_get_bookmarks_only_and_end_with_their_clients(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    begin, begun = command.begin, list[Cluster]()

    def keep(scenario: Scenario, controllers: Sequence[str] | None, **more) -> Cluster:
        begun.append(begin(scenario, controllers, **more))
        return begun[0]

    monkeypatch.setattr(command, "begin", keep)
    monkeypatch.setattr(watches, "BOOKMARKS", 0.5)

    async def gather(transport: HttpTransport) -> None:
        table = begun[0].server.store.tables[ConfigMap]
        internal = table.watchers
        crowd = [
            await transport.open(
                Call(
                    "GET", QUIET, {"watch": "true", "allowWatchBookmarks": str(n % 2 == 0).lower()}
                ),
                "idle",
                ClientTimeout(total=60),
            )
            for n in range(CROWD)
        ]
        assert len(table.watchers) == len(internal) + CROWD
        client = Client(transport, RealClock(), agent="user", qps=0)
        made = await client.create(ConfigMap(metadata=ObjectMeta(name="a", namespace="default")))
        for watch in crowd[::2]:
            version = "0"
            # Earlier bookmarks may have come before, and the kubelets keep renewing their Leases.
            while int(version) < int(made.metadata.resource_version):
                event = json.loads(await watch.content.readline())
                assert event["type"] == "BOOKMARK"
                version = event["object"]["metadata"]["resourceVersion"]
        assert not any(watch.content.total_bytes for watch in crowd[1::2])
        for watch in crowd:
            watch.close()
        async with asyncio.timeout(20):
            while table.watchers != internal:
                await asyncio.sleep(0.01)

    async def main() -> None:
        config, ready = tmp_path / "kubeconfig", asyncio.Event()
        settings = command.Settings(kubeconfig=config, controllers=())
        serving = asyncio.create_task(
            command.run(Scenario("default"), settings, lambda line: ready.set())
        )
        async with asyncio.timeout(60):
            while not config.exists() or not ready.is_set():
                await asyncio.sleep(0.01)
            async with HttpTransport(read_access(config)) as transport:
                await gather(transport)
            os.kill(os.getpid(), signal.SIGTERM)
            await serving

    asyncio.run(main())


class Knot:
    """Something that only the garbage collector frees."""

    def __init__(self) -> None:
        self.me = self


def test_garbage_of_long_ago_is_collected_when_memory_has_grown(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    size = 1000
    monkeypatch.setattr(sys, "getallocatedblocks", lambda: size)
    monkeypatch.setattr(_gc, "PERIOD", 0)

    async def main() -> None:
        nonlocal size
        old = Knot()
        collecting = asyncio.create_task(_gc.collect())
        await asyncio.sleep(0.001)
        assert gc.get_freeze_count()
        old_is_there = weakref.ref(old)
        new_is_there = weakref.ref(Knot())
        del old
        for _ in range(3):
            await asyncio.sleep(0.001)
        assert new_is_there() is None
        assert old_is_there() is not None  # no pass has looked at it
        size = 5000
        for _ in range(3):
            await asyncio.sleep(0.001)
        assert old_is_there() is None
        collecting.cancel()
        with suppress(asyncio.CancelledError):
            await collecting
        assert not gc.get_freeze_count()

    asyncio.run(main())

"""Operators with one bug each, and their correct twins.

``python planted_operators.py NAME buggy|correct PERIOD`` runs one against ``KUBECONFIG``. Those
that send a patch need virtual time, because the small manager's HTTP connection cannot send one.
"""

import asyncio
import os
import secrets
import sys
from base64 import b64decode
from collections import defaultdict
from datetime import UTC, datetime
from pathlib import Path

from kcm_lite.mini.client import API_VERSIONS, APIError, Client, ignoring, list_all, path_of, watch
from kcm_lite.mini.informer import Informer, run_informer

VERSIONS = {"Widget": "a.example.com/v1"}
"""The kinds to add to ``API_VERSIONS``."""


class Operator:
    """Calls `sync` for each Widget that changes, and retries it after an error.

    Args:
        period: The seconds between the runs of a timer.
    """

    def __init__(self, connection, buggy, period):
        self.client, self.buggy, self.period = Client(connection), buggy, period
        self.informers, self.queue = defaultdict(Informer), asyncio.Queue()
        self.tasks = asyncio.TaskGroup()

    async def run(self):
        async with self.tasks:
            await self.start()
            while True:
                key = await self.queue.get()
                try:
                    if widget := self.informers["Widget"].cache.get(key):
                        await self.sync(widget, widget["metadata"]["name"])
                except APIError:
                    await asyncio.sleep(self.period / 10)
                    self.queue.put_nowait(key)

    async def start(self):
        await self.inform("Widget", self.enqueue)

    def enqueue(self, old, new):
        self.queue.put_nowait(f"default/{(new or old)['metadata']['name']}")

    async def inform(self, kind, *handlers):
        informer = self.informers[kind]
        informer.handlers += handlers
        self.tasks.create_task(run_informer(self.client, kind, informer))
        await informer.synced.wait()

    def every_period(self, function):
        async def repeat():
            while True:
                await asyncio.sleep(self.period)
                await function()

        self.tasks.create_task(repeat())

    async def create(self, kind, name, **content):
        with ignoring("AlreadyExists"):
            metadata = {"namespace": "default", "name": name}
            await self.client.create(kind, {"metadata": metadata, **content})

    async def put(self, kind, name, **content):
        await self.create(kind, name, **content)
        await self.patch(kind, name, **content)

    async def patch(self, kind, name, **content):
        await self.client.send("PATCH", path_of(kind, f"default/{name}"), content)

    async def delete(self, kind, name):
        with ignoring("NotFound"):
            await self.client.send("DELETE", path_of(kind, f"default/{name}"))

    async def settings(self, widget, name):
        await self.put("ConfigMap", name, data={"port": str(widget["spec"]["port"])})

    sync = settings


class Replaces(Operator):
    """Starts from scratch with each Widget that this process has not seen."""

    async def start(self):
        self.applied = set()
        await super().start()

    async def sync(self, widget, name):
        if self.buggy and name not in self.applied:
            await self.delete("Service", name)
        await self.create("Service", name, spec={"ports": [{"port": 80}]})
        self.applied.add(name)
        await self.settings(widget, name)


class SkipsTheList(Operator):
    """Assumes that the Widgets that exist at startup have been handled."""

    async def start(self):
        await self.inform("Widget", *([] if self.buggy else [self.enqueue]))
        self.informers["Widget"].handlers[:] = [self.enqueue]

    async def sync(self, widget, name):
        await self.create("ConfigMap", name)


class WatchesFromNow(Operator):
    """Removes orphans after a network error, but not when a watch ends normally."""

    async def run(self):
        while True:
            try:
                widgets, since = await list_all(self.client, "Widget")
                for key in {*(await list_all(self.client, "ConfigMap"))[0]} - {*widgets}:
                    if key.startswith("default/") and "kube-root-ca" not in key:
                        await self.delete("ConfigMap", key.removeprefix("default/"))
                for widget in widgets.values():
                    await self.create("ConfigMap", widget["metadata"]["name"])
                while True:
                    since = await self.follow("" if self.buggy else since)
            except (APIError, OSError) as error:
                print(error, file=sys.stderr, flush=True)
                await asyncio.sleep(self.period / 10)

    async def follow(self, since):
        async for event in watch(self.client, "Widget", since):
            metadata = event["object"]["metadata"]
            handle = self.delete if event["type"] == "DELETED" else self.create
            await handle("ConfigMap", metadata["name"])
            since = metadata["resourceVersion"]
        return since


class RecordsThePortFirst(Operator):
    """Writes an address with a generated password, but only if the recorded port is outdated."""

    kind = "Secret"

    async def token(self):
        await self.create("Secret", "token", stringData={"token": secrets.token_urlsafe()})
        stored = await self.client.get("Secret", "default/token")
        return b64decode(stored["data"]["token"]).decode()

    async def sync(self, widget, name):
        token, port = await self.token(), widget["spec"]["port"]
        if widget.get("status", {}).get("port") != port:
            if self.buggy:
                await self.patch("Widget", name, status={"port": port})
            field = "stringData" if self.kind == "Secret" else "data"
            await self.put(self.kind, "address", **{field: {"url": f"amqp://a:{token}@mq:{port}"}})
            await self.patch("Widget", name, status={"port": port})


class TrustsItsCache(Operator):
    """Creates a worker whenever a timer finds none in the cache."""

    async def start(self):
        await self.inform("Widget")
        await self.inform("Secret")
        self.every_period(self.add_worker)

    async def add_worker(self):
        if self.informers["Widget"].cache and not self.informers["Secret"].cache:
            name = {"generateName": "worker-"} if self.buggy else {"name": "worker"}
            with ignoring("AlreadyExists"):
                await self.client.create("Secret", {"metadata": {"namespace": "default", **name}})


class StopsAtTheFirstNode(Operator):
    """Takes any entry in a map of nodes as proof that all of them are there."""

    async def sync(self, widget, name):
        if not (self.buggy and widget.get("status", {}).get("nodes")):
            for node in (await list_all(self.client, "Node"))[0].values():
                await self.patch("Widget", name, status={"nodes": {node["metadata"]["name"]: "ok"}})


class HasAHeartbeat(Operator):
    """Writes the time regularly, and records a port before it has applied it."""

    async def start(self):
        await super().start()
        self.every_period(self.beat)

    async def beat(self):
        now = datetime.fromtimestamp(self.client.now(), UTC)
        await self.put("ConfigMap", "probe", data={"at": now.isoformat(), "unix": f"{now:%s}"})

    async def sync(self, widget, name):
        if widget.get("status") != widget["spec"]:
            if self.buggy:
                await self.patch("Widget", name, status=widget["spec"])
            await self.settings(widget, name)
            await self.patch("Widget", name, status=widget["spec"])


class Adopts(Operator):
    """Marks the Widgets that it finds at startup, and never updates their settings."""

    async def start(self):
        self.restarted = self.buggy and bool((await list_all(self.client, "Widget"))[0])
        await super().start()

    async def sync(self, widget, name):
        await self.patch("Widget", name, status={"adopted": self.restarted})
        write = self.create if self.restarted else self.put
        await write("ConfigMap", name, data={"port": str(widget["spec"]["port"])})


async def main(name, version, period):
    from kcm_lite.mini.connection import connect

    API_VERSIONS.update(VERSIONS)
    connection = connect(Path(os.environ["KUBECONFIG"]))
    await globals()[name](connection, version == "buggy", float(period)).run()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

"""An API server behind HTTP, in the test's own process."""

import asyncio
import io
import json
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime
from typing import Any

from aiohttp import ClientResponse
from aiohttp.test_utils import TestClient, TestServer

from kcm_lite.api.kinds.catalog import BUILT_IN, APIResource
from kcm_lite.apiserver.extensions import Extensions
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import VirtualClock
from kcm_lite.serve.cluster.live import NO_LATENCY, GuardedLive, Live
from kcm_lite.serve.command import begin
from kcm_lite.serve.http.handler import ApiHandler
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.sim.scenario.parse import Scenario

TOKEN = "secret"

APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
MERGE = {"Content-Type": "application/merge-patch+json"}
STRATEGIC = {"Content-Type": "application/strategic-merge-patch+json"}
TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}


def collection_of(manifest, namespace="default"):
    """Return the path to POST a manifest to. Custom kinds are assumed to be namespaced."""
    version, kind = manifest["apiVersion"], manifest["kind"]
    entry = BUILT_IN.get((version, kind)) or APIResource(version, f"{kind.lower()}s", kind)
    scope = f"/namespaces/{namespace}" if entry.namespaced else ""
    return f"/{'apis' if '/' in version else 'api'}/{version}{scope}/{entry.plural}"


class Wire:
    """A client that knows the token."""

    def __init__(self, client: TestClient[Any, Any], live: Live) -> None:
        self.client, self.live = client, live

    async def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        headers: Mapping[str, str] | None = None,
        token: str = TOKEN,
    ) -> ClientResponse:
        """Send a request; a body that is no text goes out as JSON."""
        given = {"Authorization": f"Bearer {token}", "User-Agent": "test/1", **(headers or {})}
        if body is not None:
            text = body if isinstance(body, str) else json.dumps(body)
            given.setdefault("Content-Type", "application/json")
            body = io.BytesIO(text.encode())
        response: ClientResponse = await self.client.request(method, path, headers=given, data=body)
        return response


@asynccontextmanager
async def served(server: APIServer | None = None) -> AsyncIterator[Wire]:
    """Serve an API server without controllers, or one that is there already."""
    clock = VirtualClock(datetime.now(UTC).replace(microsecond=0))
    server = server or APIServer(clock)
    Extensions(server)  # it subscribes to the CRDs
    live = Live(clock, FaultyWire(server, clock, latency=NO_LATENCY))
    async with _listening(live) as wire:
        yield wire


def served_cluster(speed=1.0):
    """Serve a whole cluster, with its controllers and nodes."""
    cluster = begin(Scenario("default"))
    return _listening(GuardedLive(cluster, speed))


@asynccontextmanager
async def _listening(live):
    moving = asyncio.create_task(live.run())
    handler = ApiHandler(live, TOKEN, "127.0.0.1:0")
    client = TestClient(TestServer(handler.application(), host="127.0.0.1"))
    await client.start_server()
    try:
        yield Wire(client, live)
    finally:
        moving.cancel()
        with suppress(asyncio.CancelledError):
            await moving
        await client.close()
        live.clock.close()

"""The HTTP face of an API server: who may ask, what is refused, what a watch shows."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from aiohttp import ClientError

from kcm_lite.api.errors import TooManyRequests
from kcm_lite.sim.faults.wire import Fate
from tests.support.serve import Wire, served

MAPS = "/api/v1/namespaces/default/configmaps"
SOME = {"metadata": {"name": "a"}, "data": {"a": "1"}}


def run(test: Callable[[Wire], Awaitable[None]]) -> None:
    async def main() -> None:
        async with served() as wire:
            await test(wire)

    asyncio.run(main())


@pytest.mark.parametrize("path", ["/api", "/apis", "/version", MAPS, "/openapi/v3", "/nope"])
def test_a_wrong_token_learns_nothing(path: str) -> None:
    async def test(wire: Wire) -> None:
        for token in ("", "secre", "secrett"):
            response = await wire.ask("GET", path, token=token)
            assert response.status == 401
            assert (await response.json())["reason"] == "Unauthorized"

    run(test)


def test_a_body_past_the_limit_is_refused_and_the_server_goes_on() -> None:
    async def test(wire: Wire) -> None:
        large = {"metadata": {"name": "large"}, "data": {"a": "x" * (3 << 20)}}
        response = await wire.ask("POST", MAPS, large)
        assert response.status == 413
        assert "limit is 3145728" in (await response.json())["message"]
        assert (await wire.ask("POST", MAPS, SOME)).status == 201

    run(test)


def test_a_watch_shows_what_is_there_and_what_happens() -> None:
    async def test(wire: Wire) -> None:
        await wire.ask("POST", MAPS, SOME)
        asked = f"{MAPS}?watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
        watch = await wire.ask("GET", f"{asked}&allowWatchBookmarks=true&timeoutSeconds=20")
        seen: list[dict[str, Any]] = [json.loads(await watch.content.readline()) for _ in "ab"]
        await wire.ask("PATCH", f"{MAPS}/a", {"data": {"a": "2"}}, MERGE)
        seen.append(json.loads(await watch.content.readline()))
        assert [event["type"] for event in seen] == ["ADDED", "BOOKMARK", "MODIFIED"]
        assert "k8s.io/initial-events-end" in seen[1]["object"]["metadata"]["annotations"]
        assert seen[2]["object"]["data"] == {"a": "2"}
        watch.close()

    run(test)


@pytest.mark.parametrize("subresource", ["exec", "attach", "portforward"])
def test_a_way_into_a_pod_is_refused_with_the_reason(subresource: str) -> None:
    async def test(wire: Wire) -> None:
        for method in ("GET", "POST"):  # WebSocket and SPDY
            refused = await wire.ask(method, f"/api/v1/namespaces/default/pods/a/{subresource}")
            assert refused.status == 405
            assert "pod a is simulated" in (await refused.json())["message"]

    run(test)


def test_faults_of_the_cluster_reach_the_clients() -> None:
    async def test(wire: Wire) -> None:
        way = wire.live.wire
        busy = TooManyRequests("try again later", retry_after=2)
        way.failing.append(lambda request: Fate(busy) if request.verb == "create" else None)
        refused = await wire.ask("POST", MAPS, SOME)
        assert (refused.status, refused.headers["Retry-After"]) == (429, "2")
        assert (await wire.ask("GET", MAPS)).status == 200
        way.failing[:] = [lambda request: Fate(ConnectionResetError("reset"), done=True)]
        with pytest.raises(ClientError):
            await wire.ask("POST", MAPS, SOME)
        way.failing.clear()
        assert (await wire.ask("GET", f"{MAPS}/a")).status == 200  # it was done all the same
        watch = await wire.ask("GET", f"{MAPS}?watch=true&timeoutSeconds=20")
        assert json.loads(await watch.content.readline())["type"] == "ADDED"
        assert way.break_watches(lambda kind: True, expired=False) == 1
        with pytest.raises(ClientError):
            await watch.content.readline()

    run(test)


MERGE = {"Content-Type": "application/merge-patch+json"}

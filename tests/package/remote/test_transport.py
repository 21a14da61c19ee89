"""The transport against a server that does what real ones do: pages, forgets, refuses, breaks."""

import asyncio
import json
import socket
from typing import Any

import pytest
from aiohttp import web

from kcm_lite.api.apps import Deployment
from kcm_lite.api.core import ConfigMap, Pod
from kcm_lite.api.errors import (
    Conflict,
    Expired,
    Forbidden,
    InternalError,
    Invalid,
    NotFound,
    ServerTimeout,
    StatusError,
    TooManyRequests,
    Unauthorized,
)
from kcm_lite.api.meta import DeleteOptions, replace
from kcm_lite.api.request import WatchClosed
from kcm_lite.api.selectors import NOTHING, parse_selector
from kcm_lite.client.clientset import Client, get_scale
from kcm_lite.client.kubeconfig import Access
from kcm_lite.remote.transport import HttpTransport
from tests.support.mockserver import against, status


def config_map(name: str, **more: Any) -> dict[str, Any]:
    meta = {"name": name, "namespace": "default", "resourceVersion": "7"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, **more}


def test_an_update_sends_back_every_field_that_was_read() -> None:
    container = {"name": "a", "image": "b", "future": {"a": [1]}}
    template = {
        "metadata": {"labels": {"a": "b"}, "future": 1},
        "spec": {"containers": [container], "future": 2},
        "future": 3,
    }
    strategy = {"type": "Recreate", "future": 4}
    stored = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", "namespace": "default", "future": {"deep": True}},
        "spec": {
            "replicas": 1,
            "selector": {"matchLabels": {"a": "b"}, "future": 5},
            "template": template,
            "strategy": strategy,
            "future": 6,
        },
        "status": {
            "replicas": 1,
            "conditions": [{"type": "Available", "status": "True", "future": 7}],
            "future": 8,
        },
        "future": 9,
    }
    sent: list[Any] = []

    async def handler(request: web.Request) -> web.Response:
        if request.method == "PUT":
            sent.append(await request.json())
        return web.json_response(stored)

    async def test(client: Client) -> None:
        found = await client.get(Deployment, "default", "web")
        await client.update(replace(found, spec=replace(found.spec, replicas=2)))

    against(handler, test)
    assert sent == [{**stored, "spec": {**stored["spec"], "replicas": 2}}]  # type: ignore[dict-item]


def test_requests_are_those_of_the_api() -> None:
    seen: list[tuple[str, str, str, Any]] = []

    async def handler(request: web.Request) -> web.Response:
        body = await request.text()
        kind = request.headers.get("Content-Type", "")
        seen.append((request.method, request.path_qs, kind, json.loads(body) if body else None))
        assert request.headers["User-Agent"].startswith("tester/")
        if request.path.endswith("/scale"):
            scale = {"kind": "Scale", "apiVersion": "autoscaling/v1", "spec": {"replicas": 3}}
            return web.json_response(scale)
        if request.method == "GET":
            return web.json_response({"metadata": {"resourceVersion": "3"}, "items": []})
        return web.json_response(config_map("a"))

    async def test(client: Client) -> None:
        assert (await get_scale(client, Deployment, "default", "web")).spec.replicas == 3
        wanted = parse_selector("a in (b,c),!d")
        assert (await client.list(Pod, "default", label_selector=wanted)).resource_version == "3"
        await client.list(Pod, label_selector=NOTHING)
        await client.patch(ConfigMap, "default", "a", {"data": {"x": None}})
        options = DeleteOptions(propagation_policy="Orphan")
        await client.delete(ConfigMap, "default", "a", options)

    against(handler, test)
    assert [entry[:2] for entry in seen] == [
        ("GET", "/apis/apps/v1/namespaces/default/deployments/web/scale"),
        ("GET", "/api/v1/namespaces/default/pods?labelSelector=a+in+(b,c),!d&limit=500"),
        ("GET", "/api/v1/pods?labelSelector=kcm-lite/none,!kcm-lite/none&limit=500"),
        ("PATCH", "/api/v1/namespaces/default/configmaps/a"),
        ("DELETE", "/api/v1/namespaces/default/configmaps/a"),
    ]
    assert seen[3][2:] == ("application/merge-patch+json", {"data": {"x": None}})
    about = {"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Orphan"}
    assert seen[4][3] == about


def test_a_list_comes_in_pages_and_whole_if_the_server_forgets_in_between() -> None:
    asked: list[dict[str, str]] = []
    forgets = False

    async def handler(request: web.Request) -> web.Response:
        asked.append(dict(request.query))
        more = request.query.get("continue")
        if more and forgets:
            return web.json_response(status(410, "Expired"), status=410)
        items = [{"metadata": {"name": name}} for name in ("ab" if not more else "c")]
        if "limit" not in request.query:
            items = [{"metadata": {"name": name}} for name in "xyz"]
        token = "next" if not more and "limit" in request.query else ""
        meta = {"resourceVersion": "9", "continue": token}
        return web.json_response({"metadata": meta, "items": items})

    async def test(client: Client) -> None:
        nonlocal forgets
        found = await client.list(ConfigMap)
        assert [obj.metadata.name for obj in found.items] == ["a", "b", "c"]
        forgets = True
        found = await client.list(ConfigMap)
        assert [obj.metadata.name for obj in found.items] == ["x", "y", "z"]

    against(handler, test)
    assert asked == [
        {"limit": "500"},
        {"limit": "500", "continue": "next"},
        {"limit": "500"},
        {"limit": "500", "continue": "next"},
        {},
    ]


@pytest.mark.parametrize(
    ("code", "body", "headers", "error", "retry_after"),
    [
        (404, status(404, "NotFound"), {}, NotFound, 0),
        (409, status(409, "Conflict"), {}, Conflict, 0),
        (410, status(410, "Gone"), {}, Expired, 0),
        (403, status(403, "Forbidden"), {}, Forbidden, 0),
        (429, status(429, "TooManyRequests"), {"Retry-After": "3"}, TooManyRequests, 3),
        (500, status(500, "InternalError", retryAfterSeconds=2), {}, InternalError, 2),
        (504, status(504, "Timeout"), {}, ServerTimeout, 0),
        (502, "<html>Bad Gateway</html>", {}, InternalError, 0),
        (422, status(422, "Invalid", causes=[{"field": "spec"}]), {}, Invalid, 0),
        (418, status(418, "Teapot"), {}, StatusError, 0),
    ],
)
def test_refusals_are_the_errors_that_controllers_know(
    code: int, body: Any, headers: dict[str, str], error: type[StatusError], retry_after: int
) -> None:
    async def handler(request: web.Request) -> web.Response:
        text = body if isinstance(body, str) else json.dumps(body)
        return web.Response(text=text, status=code, headers=headers)

    async def test(client: Client) -> None:
        with pytest.raises(error) as found:
            await client.transport.call(_get())
        assert found.value.retry_after == retry_after
        if error is Invalid:
            assert [cause.field for cause in found.value.causes] == ["spec"]
        assert str(found.value) == ("no" if not isinstance(body, str) else body)

    against(handler, test)


def _get() -> Any:
    from kcm_lite.api.request import Request

    return Request(verb="get", type=ConfigMap, namespace="default", name="a")


def test_a_server_that_asks_for_patience_gets_it() -> None:
    answers = [429, 503, 200]

    async def handler(request: web.Request) -> web.Response:
        if (code := answers.pop(0)) != 200:
            return web.Response(status=code, headers={"Retry-After": "1"})
        return web.json_response(config_map("a"))

    async def test(client: Client) -> None:
        clock = client.clock
        slept: list[float] = []

        async def sleep(seconds: float, *, background: bool = False) -> None:
            slept.append(seconds)

        clock.sleep = sleep  # type: ignore[method-assign]
        assert (await client.get(ConfigMap, "default", "a")).metadata.name == "a"
        assert slept == [1, 1]

    against(handler, test)


def test_connections_stay_open_and_what_breaks_is_an_os_error() -> None:
    ports: set[Any] = set()

    async def handler(request: web.Request) -> web.Response:
        assert request.transport is not None
        ports.add(request.transport.get_extra_info("peername"))
        if request.method == "POST":
            request.transport.abort()
        return web.json_response(config_map("a"))

    async def test(client: Client) -> None:
        for _ in range(5):
            found = await client.get(ConfigMap, "default", "a")
        assert len(ports) == 1
        with pytest.raises(ConnectionResetError):
            await client.create(found)

    against(handler, test)


def test_a_server_that_is_not_there() -> None:
    async def main() -> None:
        transport = HttpTransport(Access(f"http://127.0.0.1:{closed.getsockname()[1]}"))
        with pytest.raises(ConnectionRefusedError, match="Connection refused"):
            await transport.call(_get())
        with pytest.raises(ConnectionRefusedError):
            await transport.watch(Pod).next()
        await transport.close()

    with socket.socket() as closed:  # bound, but not listening
        closed.bind(("127.0.0.1", 0))
        asyncio.run(main())


def events(*types: str) -> bytes:
    return b"".join(
        json.dumps({"type": kind, "object": config_map(f"{i}")}).encode() + b"\n"
        for i, kind in enumerate(types)
    )


def test_a_watch_hands_over_what_has_come_and_says_how_it_ended() -> None:
    asked: list[dict[str, str]] = []

    async def handler(request: web.Request) -> web.StreamResponse:
        asked.append(dict(request.query))
        response = web.StreamResponse()
        await response.prepare(request)
        both = events("ADDED", "MODIFIED")
        await response.write(both[:20])
        await asyncio.sleep(0.01)
        await response.write(both[20:])
        if request.query["resourceVersion"] == "1":
            refusal = json.dumps({"type": "ERROR", "object": status(410, "Expired", "too old")})
            await response.write(refusal.encode() + b"\n")
        if request.query["resourceVersion"] == "2":
            assert request.transport is not None
            await asyncio.sleep(0.01)
            request.transport.abort()
        return response

    async def read(client: Client, version: str, **more: Any) -> list[str]:
        watch = client.watch(ConfigMap, resource_version=version, **more)
        out: list[str] = []
        try:
            while True:
                out += [event.type for event in await watch.next()]
        except (WatchClosed, StatusError, OSError) as error:
            return [*out, type(error).__name__]
        finally:
            watch.stop()

    async def test(client: Client) -> None:
        both = ["ADDED", "MODIFIED"]
        assert await read(client, "0", send_initial_events=True) == [*both, "WatchClosed"]
        assert await read(client, "1") == [*both, "Expired"]
        assert await read(client, "2") == [*both, "ConnectionResetError"]

    against(handler, test)
    assert asked[0]["resourceVersionMatch"] == "NotOlderThan"
    assert "sendInitialEvents" not in asked[1]
    assert all(query["allowWatchBookmarks"] == "true" for query in asked)


def test_a_renewed_token_is_tried_once_when_the_old_one_is_refused(tmp_path: Any) -> None:
    token, seen = tmp_path / "token", []
    token.write_text("old")

    async def handler(request: web.Request) -> web.Response:
        seen.append(request.headers["Authorization"])
        token.write_text("new")
        if seen[-1] != "Bearer new" or request.path.endswith("/b"):
            return web.json_response(status(401, "Unauthorized"), status=401)
        return web.json_response(config_map("a"))

    async def test(client: Client) -> None:
        await client.get(ConfigMap, "default", "a")
        with pytest.raises(Unauthorized):
            await client.get(ConfigMap, "default", "b")

    against(handler, test, token_file=str(token))
    assert seen == ["Bearer old", "Bearer new", "Bearer new", "Bearer new"]


def test_an_agent_with_an_account_gets_a_token_of_its_own_once() -> None:
    seen: list[tuple[str, str]] = []
    accounts = set()

    async def handler(request: web.Request) -> web.Response:
        seen.append((request.path.rpartition("/")[2], request.headers["Authorization"]))
        if request.path.endswith("/token"):
            if request.path not in accounts:
                accounts.add(request.path)
                return web.json_response(status(404, "NotFound"), status=404)
            body = await request.json()
            return web.json_response({**body, "status": {"token": "its-own"}})
        return web.json_response(config_map("a"))

    async def test(client: Client) -> None:
        await client.get(ConfigMap, "default", "a")
        await client.get(ConfigMap, "default", "b")
        await Client(client.transport, client.clock, agent="other").get(ConfigMap, "default", "c")

    against(handler, test, {"tester": "job-controller"}, token="manager")
    assert seen == [
        ("token", "Bearer manager"),
        ("serviceaccounts", "Bearer manager"),
        ("token", "Bearer manager"),
        ("a", "Bearer its-own"),
        ("b", "Bearer its-own"),
        ("c", "Bearer manager"),
    ]


def test_a_name_cannot_change_the_path_or_the_query() -> None:
    async def handler(request: web.Request) -> web.Response:
        return web.json_response(config_map(request.path.rpartition("/")[2]))

    async def test(client: Client) -> None:
        for name in ("a?b", "a#b", "system:a b"):
            assert (await client.get(ConfigMap, "default", name)).metadata.name == name

    against(handler, test)

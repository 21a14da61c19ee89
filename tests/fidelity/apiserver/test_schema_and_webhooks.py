"""A CRD's schema prunes and defaults before the mutating webhooks, and validates after them.

That also holds if the kind has a registered class, for which the server must run in this process.
"""

import asyncio
from concurrent.futures import Future, ThreadPoolExecutor
from typing import ClassVar

import pytest

from kcm_lite.api import Object, Struct, register, unregister
from kcm_lite.serve.cluster.live import GuardedLive
from kcm_lite.serve.http.handler import ApiHandler, certificate, listening
from kcm_lite.serve.kubeconfig import kubeconfig
from kcm_lite.sim.cluster import Cluster
from tests.fidelity.apiserver.client import Client
from tests.fidelity.apiserver.conftest import prepared
from tests.fidelity.apiserver.custom import INTEGER, STATUS, STRING, fields
from tests.support.manifests import crd, widget
from tests.support.serve import MERGE, collection_of
from tests.support.webhooks import add, allow, patch, rule

pytestmark = pytest.mark.slow

APPLY = {"Content-Type": "application/apply-patch+yaml"}
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
PART = fields(size=INTEGER | {"maximum": 10}, color=STRING | {"default": "red"}, shape=STRING)
CRD = crd("ordered", fields(spec=PART | {"required": ["size"]}, status=PART), subresources=STATUS)


class Part(Struct, frozen=True, kw_only=True):
    size: int = 0
    color: str = ""


class Widget(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "ordered.example.com/v1"

    spec: Part = Part()
    status: Part = Part()


@pytest.fixture
def registered_server(tmp_path):
    address, stop = Future(), Future()

    async def serve():
        live = GuardedLive(Cluster(controllers=[], nodes=0), 1.0)
        async with listening(ApiHandler(live, "token"), 0, 0) as url:
            ticking = asyncio.create_task(live.run())
            address.set_result(url)
            await asyncio.wrap_future(stop)
            ticking.cancel()
            await live.runner.close()

    register(Widget, "widgets", has_status=True)
    with ThreadPoolExecutor() as pool:
        serving = pool.submit(asyncio.run, serve())
        try:
            path = tmp_path / "kubeconfig"
            path.write_text(kubeconfig(address.result(60), certificate()[1], "token"))
            yield Client(path)
        finally:
            stop.set_result(None)
            serving.exception()
            unregister(Widget)
        serving.result()


@pytest.fixture(params=["registered_server", "simulated_server", "control_plane"])
def api(request, namespace):
    return prepared(request.getfixturevalue(request.param), namespace)


def test_the_schema_is_applied_around_the_webhooks(api, hooks, install, namespace):
    api.create(CRD)
    widgets = rule("widgets widgets/status", "CREATE UPDATE", "ordered.example.com")
    first = hooks.hook("a", allow, widgets, reinvocationPolicy="IfNeeded")
    install("Mutating", first, hooks.hook("b", allow, widgets))
    path = collection_of(widget("ordered"), namespace)

    def write(verb, name, part, value):
        url = f"{path}/{name}{'/status' if part == 'status' else ''}?fieldManager=me"
        body = widget("ordered", name, **{part: value})
        if verb == "create":
            return api.request("POST", path, body)
        if verb == "update":
            return api.request("PUT", url, api.request("GET", url).json() | {part: value})
        if verb == "json":
            return api.request("PATCH", url, [add(f"/{part}", value)], JSON_PATCH)
        if verb == "merge":
            return api.request("PATCH", url, body, MERGE)
        return api.request("PATCH", f"{url}&force=true", body, APPLY)

    def answer(*operations):
        hooks.functions["a"] = lambda _: patch(*operations)
        hooks.calls.clear()

    writes = [("create", "a", "spec"), ("apply", "b", "spec")]
    for part in ("spec", "status"):
        writes += [(verb, "a", part) for verb in ("update", "merge", "json", "apply")]
    for size, (verb, name, part) in enumerate(writes, 1):
        unknown = {} if verb == "apply" else {"unknown": 1}
        answer(add(f"/{part}/size", 99))
        assert write(verb, name, part, {"size": 1}).status == 422, (verb, part)
        answer(add(f"/{part}/size", size))
        result = write(verb, name, part, {"size": 99, **unknown}).json()
        assert result[part] == {"size": size, "color": "red"}, (verb, part)
        assert hooks.requests("a")[0]["object"][part] == {"size": 99, "color": "red"}, (verb, part)

    for operation in ({"op": "remove", "path": "/spec/size"}, add("/spec/size", "large")):
        answer(operation)
        assert write("create", "c", "spec", {"size": 1}).status == 422
    answer({"op": "remove", "path": "/spec/color"})
    assert write("create", "c", "spec", {"size": 0, "color": "b"}).json()["spec"]["color"] == "red"
    answer()
    assert write("apply", "c", "spec", {"shape": "round"}).status == 200  # it keeps its zero
    assert write("apply", "d", "spec", {"shape": "round"}).status == 422
    assert write("apply", "d", "spec", {"size": 0}).status == 201

    def on_second_call(request):
        return patch(add("/spec/size", 99)) if "shape" in request["object"]["spec"] else allow()

    hooks.functions |= {"a": on_second_call, "b": lambda _: patch(add("/spec/shape", "round"))}
    assert write("create", "e", "spec", {"size": 1}).status == 422

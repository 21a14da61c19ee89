"""A watch follows Retry-After as client-go's ``Request.Watch`` does."""

import asyncio
import json

import pytest
from aiohttp import web

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import StatusError
from kcm_lite.api.request import WatchClosed
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.reconcile.monitors import unreliable
from tests.support.mockserver import against, status

ADDED = {
    "type": "ADDED",
    "object": {"metadata": {"name": "a", "namespace": "default", "resourceVersion": "8"}},
}


@pytest.fixture
def delays(monkeypatch):
    """Record the delays between attempts instead of waiting."""
    recorded = []

    async def sleep(seconds):
        recorded.append(seconds)

    monkeypatch.setattr("kcm_lite.remote.watch.sleep", sleep)
    return recorded


@pytest.mark.parametrize("code", [429, 500, 503])
def test_an_informer_waits_and_resumes_its_watch_without_a_relist(code, delays):
    requests, resumed = [], asyncio.Event()

    async def handler(request):
        if "watch" not in request.query:
            requests.append("list")
            return web.json_response({"metadata": {"resourceVersion": "7"}, "items": []})
        requests.append(request.query["resourceVersion"])
        if len(requests) == 2:
            return web.Response(status=code, headers={"Retry-After": "4"})
        if len(requests) == 4:
            resumed.set()
        return web.Response(text=json.dumps(ADDED) + "\n")

    async def test(client):
        factory = SharedInformerFactory(client, client.clock, watch_list=False)
        task = asyncio.create_task(factory.informer(ConfigMap).reflector.run())
        await asyncio.wait_for(resumed.wait(), 60)
        task.cancel()

    against(handler, test)
    assert (requests[:4], delays) == (["list", "7", "7", "8"], [4])


def test_the_garbage_collector_distrusts_a_cache_until_its_watch_is_retried(monkeypatch):
    stale, watches = [], []

    async def handler(request):
        if "watch" not in request.query:
            return web.json_response({"metadata": {"resourceVersion": "7"}, "items": []})
        watches.append(request)
        if len(watches) == 1:
            return web.Response(status=429, headers={"Retry-After": "4"})
        return web.Response(text=json.dumps(ADDED) + "\n")

    async def test(client):
        factory = SharedInformerFactory(client, client.clock, watch_list=False)
        added = asyncio.Event()

        async def sleep(seconds):
            stale.append(unreliable(factory, [ConfigMap]))

        def on_add(*_):
            stale.append(unreliable(factory, [ConfigMap]))
            added.set()

        monkeypatch.setattr("kcm_lite.remote.watch.sleep", sleep)
        factory.informer(ConfigMap).add_event_handler(on_add)
        factory.start()
        await asyncio.wait_for(added.wait(), 60)
        factory.stop()

    against(handler, test)
    assert stale == [["configmaps"], []]


@pytest.mark.parametrize(
    ("code", "retry_after", "retries"),
    [(429, "2", 10), (503, "2", 10), (503, "", 0), (503, "soon", 0), (410, "2", 0)],
)
def test_only_some_errors_are_retried_and_at_most_ten_times(code, retry_after, retries, delays):
    requests = []

    async def handler(request):
        requests.append(request.path)
        return web.Response(status=code, headers={"Retry-After": retry_after})

    async def test(client):
        with pytest.raises(StatusError) as raised:
            await client.watch(ConfigMap).next()
        assert raised.value.code == code

    against(handler, test)
    assert (len(requests), delays) == (retries + 1, [2] * retries)


def test_an_error_event_is_not_retried(delays):
    async def handler(request):
        event = {"type": "ERROR", "object": status(504, "Timeout", retryAfterSeconds=1)}
        return web.Response(text=json.dumps(event) + "\n")

    async def test(client):
        with pytest.raises(StatusError):
            await client.watch(ConfigMap).next()

    against(handler, test)
    assert delays == []


def test_a_watch_that_is_stopped_while_it_waits_is_not_retried(monkeypatch):
    async def handler(request):
        return web.Response(status=429, headers={"Retry-After": "1"})

    async def test(client):
        watch = client.watch(ConfigMap)

        async def sleep(seconds):
            watch.stop()

        monkeypatch.setattr("kcm_lite.remote.watch.sleep", sleep)
        with pytest.raises(WatchClosed):
            await watch.next()

    against(handler, test)

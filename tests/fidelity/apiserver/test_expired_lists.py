"""A paginated list whose snapshot was compacted can be finished in the current state."""

import asyncio

import pytest

from kcm_lite.serve.cluster import retention
from tests.support.controlplane import control_plane
from tests.support.manifests import config_map
from tests.support.serve import served

pytestmark = pytest.mark.slow

PATH = "/api/v1/namespaces/default/configmaps"


async def finish_an_expired_list(send):
    """Return the messages of both errors, and the names on the page that follows."""
    for name in "ab":
        await send("POST", PATH, config_map(name))
    first = (await send("GET", f"{PATH}?limit=1"))["metadata"]
    await send("POST", PATH, config_map("c"))
    async with asyncio.timeout(60):
        while "items" in (error := await send("GET", f"{PATH}?continue={first['continue']}")):
            assert [item["metadata"]["name"] for item in error["items"]] == ["b"]
            await asyncio.sleep(0.05)
    query = f"resourceVersion={first['resourceVersion']}&resourceVersionMatch=Exact"
    exact = await send("GET", f"{PATH}?{query}")
    rest = await send("GET", f"{PATH}?continue={error['metadata']['continue']}")
    assert (error["code"], exact["code"]) == (410, 410)
    assert [item["metadata"]["name"] for item in rest["items"]] == ["b", "c"]
    return error["message"], exact["message"]


@pytest.fixture
def upstream(tmp_path):
    with control_plane(tmp_path, "--etcd-compaction-interval=1s", "--watch-cache=false") as client:
        yield client


def test_the_rest_of_an_expired_list(upstream, monkeypatch):
    monkeypatch.setattr(retention, "SNAPSHOT_PERIOD", 0.05)

    async def real(*request):
        return upstream.request(*request).json()

    async def ours():
        async with served() as wire:

            async def send(*request):
                return await (await wire.ask(*request)).json()

            compacting = asyncio.create_task(wire.live.snapshots.run())
            try:
                return await finish_an_expired_list(send)
            finally:
                compacting.cancel()

    assert asyncio.run(ours()) == asyncio.run(finish_an_expired_list(real))

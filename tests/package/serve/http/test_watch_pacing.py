"""When a served watch sends the events of one request."""

import asyncio
import json
import time

from tests.support.manifests import bound_pod
from tests.support.serve import served

PODS = "/api/v1/namespaces/default/pods"


def test_a_watcher_has_time_to_see_that_an_unscheduled_pod_is_terminating(monkeypatch):
    monkeypatch.setattr("kcm_lite.serve.http.watches._STORAGE_WRITE", 0.3)

    async def main():
        async with served() as wire:
            await wire.ask("POST", PODS, bound_pod(nodeName=""))
            events = (await wire.ask("GET", f"{PODS}?watch=true")).content
            await events.readline()
            start = time.monotonic()
            await wire.ask("DELETE", f"{PODS}/a")
            types = [json.loads(await events.readline())["type"] for _ in range(2)]
            assert types == ["MODIFIED", "DELETED"] and time.monotonic() - start >= 0.29

    asyncio.run(main())

"""A filtered watch stays resumable while only other objects change."""

import asyncio
import itertools
import re
from collections import defaultdict
from urllib.parse import parse_qs, urlsplit

import pytest

from tests.package.notebook.template.rig import with_rig


@pytest.mark.parametrize(
    "on_server", ["sandbox", pytest.param("control_plane", marks=pytest.mark.slow)], indirect=True
)
@with_rig
async def test_a_quiet_watch_resumes_from_a_bookmark(rig):
    class Recording:
        identity, now = "test", rig.now

        async def request(self, method, path, body):
            lists.append(path)
            return await rig.connection.request(method, path, body)

        def stream(self, path):
            versions.append(int(parse_qs(urlsplit(path).query)["resourceVersion"][0]))
            if hasattr(rig.connection, "session"):  # it also sends a bookmark before a timeout
                path = re.sub(r"timeoutSeconds=\d+", "timeoutSeconds=4", path)
            return rig.connection.stream(path)

    lists, versions, informers = [], [], defaultdict(rig.reader.Informer)
    rig.reader.cache_only(informers, "ConfigMap", {"bookmarks": rig.namespace})
    await rig.other.create("ConfigMap", rig.child("ConfigMap"))
    async with asyncio.timeout(300), asyncio.TaskGroup() as tasks:
        before = asyncio.all_tasks()
        await rig.reader.start_informers(tasks, Recording(), informers)
        (informer,) = (t for t in asyncio.all_tasks() - before if "run_informer" in repr(t))
        for number in itertools.count():
            await rig.edit("ConfigMap", {"data": {"a": str(number)}})
            await asyncio.sleep(0.5)
            if versions and versions[-1] > versions[0]:
                break
        await rig.edit("ConfigMap", {"metadata": {"labels": {"bookmarks": rig.namespace}}})
        while not informers["ConfigMap"].cache:
            await asyncio.sleep(0.1)
        informer.cancel()
    assert len(lists) == 1 and list(informers["ConfigMap"].cache) == [rig.key]

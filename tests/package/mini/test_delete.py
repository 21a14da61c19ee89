"""The small client's deletions."""

from contextlib import suppress

from kcm_lite.mini.client import APIError, Client
from kcm_lite.notebook import workload
from tests.support.manifests import config_map


def test_a_stale_deletion_spares_a_newer_object_with_the_same_name(sandbox):
    async def recreate(connection):
        client, web = Client(connection), workload("ReplicaSet", "web", replicas=1)
        web["metadata"]["namespace"] = "default"
        first = await client.create("ReplicaSet", web)
        await client.delete(first)
        second = await client.create("ReplicaSet", web)
        with suppress(APIError):
            await client.delete(first)
        return second

    second = sandbox.call(recreate)
    assert sandbox.read_all("rs") == [second]


def test_a_stale_deletion_succeeds(sandbox):
    sandbox.apply(config_map(page="1"))
    stale = sandbox.read("configmap/a")
    sandbox.apply(config_map(page="2"))

    async def delete(connection):
        await Client(connection).delete(stale)

    sandbox.call(delete)
    assert "a" not in [each["metadata"]["name"] for each in sandbox.read_all("configmaps")]

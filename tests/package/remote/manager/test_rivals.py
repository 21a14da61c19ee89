"""The manager exits if the cluster's own manager runs one of its controllers too."""

import asyncio
from unittest.mock import Mock

import pytest

from kcm_lite import workload
from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.remote.manager.rivals import Rivals
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.remote import manager, read_until

UPSTREAM = "kube-controller-manager"


def version(replicas, second=None, manager=UPSTREAM, subresource="status"):
    """Return a ReplicaSet in wire format, to which a manager last wrote at some second."""
    entry = {"manager": manager, "subresource": subresource, "time": f"2026-01-01T00:00:0{second}Z"}
    metadata = {"namespace": "team", "name": "web", "managedFields": [entry] if second else []}
    return {"metadata": metadata, "status": {"replicas": replicas}}


@pytest.fixture
def stop():
    return Mock()


@pytest.fixture
def rivals(stop):
    rivals = Rivals(stop)
    for name in "replicaset-controller", "job-controller", "disruption-controller":
        rivals.on_built(name)
    return rivals


@pytest.mark.parametrize(
    ("old", "new", "stops"),
    [
        pytest.param(version(0), version(1, 1), True, id="its first write"),
        pytest.param(version(1, 1), version(2, 2), True, id="a later write"),
        pytest.param(version(0), version(1, 1, "k3s"), True, id="k3s"),
        pytest.param(version(0), version(1, 1, "kubelite"), True, id="MicroK8s"),
        pytest.param(version(1, 1), version(2, 1), False, id="our write after a handover"),
        pytest.param(version(1, 1), version(2), False, id="we take over its last field"),
        pytest.param(version(1), version(1, 1), False, id="a restore of managedFields"),
        pytest.param(version(0), version(1, 1, "velero"), False, id="a restore of the status"),
        pytest.param(version(0), version(1, 1, subresource=""), False, id="it scales"),
        pytest.param(None, version(1, 1), False, id="not cached"),
    ],
)
def test_only_a_rivals_write_of_the_status_stops_the_manager(rivals, stop, old, new, stops):
    observe = rivals.observer(ReplicaSet, from_scratch=True)
    if old:
        observe("ADDED", old)
    observe("BOOKMARK", {"metadata": {"resourceVersion": "7"}})
    observe("MODIFIED", new)
    assert stop.called == bool(rivals.problem) == stops
    assert (
        "ReplicaSet team/web" in rivals.problem and " -job,-replicaset " in rivals.problem
    ) == stops


def test_a_recreated_object_and_a_new_list_are_not_changes(rivals, stop):
    observe = rivals.observer(ReplicaSet, from_scratch=True)
    for event, second in ("ADDED", 1), ("DELETED", 2), ("ADDED", 3):
        observe(event, version(second, second))
    rivals.observer(ReplicaSet, from_scratch=True)("ADDED", version(4, 4))
    assert not stop.called
    rivals.observer(ReplicaSet, from_scratch=False)("MODIFIED", version(5, 5))
    assert stop.called


def test_the_kind_of_a_disabled_controller_is_ignored(rivals):
    assert rivals.observer(Deployment, from_scratch=True) is None


@pytest.mark.slow
@pytest.mark.parametrize("listing", ["true", "false"], ids=["streamed", "listed"])
def test_the_command_exits_with_the_remedy(listing):
    def write_status(client, path, replicas, agent):
        patch = {"status": {"collisionCount": replicas}}
        headers = {"Content-Type": "application/merge-patch+json", "User-Agent": f"{agent}/v1.34.0"}
        assert client.request("PATCH", f"{path}/status", patch, headers).status == 200

    def is_synced(response):
        return "observedGeneration" in response.json()["status"]

    async def run(kubeconfig):
        client = Client(kubeconfig)
        path = client.create(workload("Deployment", "web"))
        write_status(client, path, 1, UPSTREAM)  # before the handover
        flags = "--controllers=deployment", f"--feature-gates=WatchListClient={listing}"
        async with manager(kubeconfig, *flags) as process, asyncio.timeout(120):
            await read_until(process, "leading as")
            client.wait_for(path, is_synced)
            other = client.create(workload("Deployment", "api"))
            client.wait_for(other, is_synced)
            write_status(client, other, 1, "k3s")
            assert await process.wait() == 1
            return (await process.stderr.read()).decode()

    with served(controllers="-*") as cluster:
        output = asyncio.run(run(cluster.kubeconfig))
    assert "k3s has written the status of Deployment default/api" in output
    assert "put -deployment at the front" in output and "look for duplicates" in output

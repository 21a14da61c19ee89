"""The server keeps answering after an exception, and under more work than it can do."""

import asyncio
import json
import os
import signal
import sys

import pytest

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.controllers.statefulset import sync as statefulset_sync
from kcm_lite.serve.cluster import live
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.kubelet import kubelet
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import CONTAINER, bound_pod, config_map, manifest, workload
from tests.support.serve import MERGE, collection_of, served_cluster
from tests.support.trials import chosen

pytestmark = pytest.mark.slow

HUGE = 1_000_000_000


def broken(*_, **__):
    raise KeyError("injected")


def run(test, **options):
    async def main():
        async with served_cluster(**options) as wire, asyncio.timeout(120):
            await test(wire)

    asyncio.run(main())


async def create(wire, obj, name="a"):
    return await wire.ask("POST", collection_of(obj), obj | {"metadata": {"name": name}})


async def until(condition):
    while not condition():
        await asyncio.sleep(0.01)


def running(wire):
    pods = wire.live.server.list(Pod).items
    return [p.metadata.name for p in pods if p.status.phase == "Running"]


@pytest.mark.parametrize(
    "place", ["apiserver.registry.with_system_fields", "apiserver.requests.rest.read_object"]
)
def test_an_exception_fails_only_its_request(place, monkeypatch, caplog):
    async def test(wire):
        await until(lambda: wire.live.clock.time() > 1)  # the cluster creates objects at startup
        with monkeypatch.context() as patch:
            patch.setattr(f"kcm_lite.{place}", broken)
            for _ in range(2):
                response = await create(wire, config_map())
                status = await response.json()
                assert (response.status, status["reason"]) == (500, "InternalError")
                assert "injected" in status["message"]
        assert (await create(wire, config_map())).status == 201

    run(test)
    assert caplog.text.count("internal error") == 2
    assert caplog.text.count("Traceback") == 1


def test_a_controller_that_lost_all_its_workers_is_restarted(monkeypatch, caplog):
    async def test(wire):
        with monkeypatch.context() as patch:
            patch.setattr(statefulset_sync, "claim_pods", broken)
            for name in "abcdef":
                await create(wire, workload("StatefulSet"), name)
            await until(lambda: caplog.text.count("internal error") >= 5)
            await create(wire, workload("Deployment"))
            await until(lambda: running(wire))  # the other controllers still work
        await until(lambda: len(running(wire)) == 7)

    run(test, speed=50)


def test_an_exception_in_a_kubelet_costs_only_its_pod(monkeypatch, caplog):
    async def test(wire):
        with monkeypatch.context() as patch:
            patch.setitem(kubelet.TRANSITIONS, "start", broken)
            await create(wire, bound_pod(nodeName=""), "first")
            await until(lambda: "injected" in caplog.text)
        await create(wire, bound_pod(nodeName=""), "second")
        await until(lambda: running(wire) == ["second"])

    run(test, speed=50)


def test_a_failing_event_handler_hides_no_event_from_clients(monkeypatch):
    async def test(wire):
        watch = await wire.ask("GET", "/api/v1/pods?watch=true")
        monkeypatch.setattr(kubelet, "demands_of", broken)
        assert (await create(wire, bound_pod())).status == 201
        assert json.loads(await watch.content.readline())["type"] == "ADDED"
        watch.close()

    run(test)


def test_the_fixture_warns_of_an_internal_error(tmp_path, monkeypatch):
    sabotage = "import kcm_lite.apiserver.requests.rest as rest; rest.read_object = None"
    (tmp_path / "sitecustomize.py").write_text(sabotage)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with pytest.warns(UserWarning, match="(?s)1 internal error.*TypeError"), served() as cluster:
        response = Client(cluster.kubeconfig).request(
            "POST", collection_of(bound_pod()), bound_pod()
        )
    assert response.status == 500


def test_the_number_of_pods_is_limited(monkeypatch):
    monkeypatch.setattr(live, "MAX_PODS", 1)

    async def test(wire):
        assert (await create(wire, bound_pod())).status == 201
        response = await create(wire, bound_pod(), "b")
        assert response.status == 403
        assert "scale down or delete a workload" in await response.text()

    run(test)


@pytest.mark.skipif(sys.platform == "win32", reason="sends SIGINT")
@pytest.mark.parametrize("speed", chosen([1000, "max"], usual=["max"]))
def test_huge_workloads_block_neither_requests_nor_ctrl_c(speed):
    template = {"spec": {"restartPolicy": "Never", "containers": [CONTAINER]}}
    with served(speed=speed) as cluster:
        api = Client(cluster.kubeconfig)
        paths = [
            api.create(workload("Deployment", replicas=HUGE)),
            api.create(workload("StatefulSet", replicas=HUGE, podManagementPolicy="Parallel")),
        ]
        api.create(manifest("batch/v1", "Job", spec={"parallelism": HUGE, "template": template}))
        for path in paths:
            api.wait_for(path, lambda response: response.json()["status"].get("replicas"))
            assert api.request("PATCH", path, {"spec": {"replicas": 1}}, MERGE).status == 200
        cluster.process.send_signal(signal.SIGINT)
        assert cluster.process.wait(60) == 0


@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
def test_a_huge_statefulset_can_be_scaled_back(policy):
    cluster = Cluster(detail=False)
    # Without a quota, the simulator would refuse this replica count.
    cluster.apply(manifest("v1", "ResourceQuota", spec={"hard": {"pods": str(HUGE)}}))
    cluster.apply(workload("StatefulSet", replicas=HUGE, podManagementPolicy=policy))
    cluster.run_for(10)
    assert len(cluster.objects(Pod)) > 2
    cluster.scale("sts/a", 2)
    cluster.run_for(200)
    assert cluster.objects(StatefulSet)[0].status.replicas == 2
    cluster.close()

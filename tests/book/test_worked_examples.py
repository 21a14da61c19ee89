"""The manifests and the examples that the chapters work by hand agree with their code."""

import asyncio
import re
from contextlib import suppress
from unittest.mock import Mock

import pytest
import yaml

from kcm_lite import workload
from kcm_lite.mini.client import RateLimitedClient
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.mini.rollout import rolling_update
from kcm_lite.mini.workqueue import retry_delay
from kcm_lite.sim import Sandbox
from tests.support.notebooks import read


def cells_of(chapter):
    return {cell.id: cell for cell in read(chapter).cells}


def listing(cell, language):
    (text,) = re.findall(rf"```{language}\n(.*?)```", cell.source, re.DOTALL)
    return text


@pytest.mark.parametrize(
    ("chapter", "text", "experiments"),
    [
        ("3_replicaset", "replicaset-spec-text", ["replicaset-spec"]),
        ("4_job", "job-desired-text", ["job-works"]),
        ("5_deployment", "deployment-why-text", ["deployment-why", "deployment-works"]),
    ],
)
def test_the_manifest_is_the_one_that_the_experiment_builds(chapter, text, experiments):
    cells = cells_of(chapter)
    names = {name: Mock() for name in ("Sandbox", "run", "new_config")}
    names["workload"] = Mock(side_effect=InterruptedError)
    for experiment in experiments:
        with suppress(InterruptedError):
            exec(cells[experiment].source, names)
    call = names["workload"].call_args
    assert yaml.safe_load(listing(cells[text], "yaml")) == workload(*call.args, **call.kwargs)


def test_the_default_strategy_and_the_table_of_a_stuck_rollout():
    cells = cells_of("5_deployment")
    names = {"Sandbox": Sandbox, "run": run, "new_config": new_config, "workload": workload}
    exec(cells["deployment-why"].source.partition("def image_of")[0], names)
    with names["update"](image="app:broken", seconds=60) as sandbox:
        table = str(sandbox.get("deployments"))
        spec = sandbox.read("deployment/web")["spec"]
    assert listing(cells["deployment-counters-text"], "text").strip() == table
    shown = yaml.safe_load(listing(cells["deployment-limits-text"], "yaml"))
    assert shown["strategy"] == spec["strategy"]


def test_the_retry_delays():
    text = cells_of("1_startup")["startup-retry-text"].source
    assert f"{retry_delay(10):.1f} seconds after the tenth" in text
    assert f"{retry_delay(15):.0f} seconds after the fifteenth" in text


def test_five_requests_borrow_tokens(sandbox):
    delays = []

    async def request(client):
        start = client.now()
        await client.wait_for_token()
        delays.append(client.now() - start)

    async def send_five(connection):
        client = RateLimitedClient(connection, qps=2, burst=3)
        await asyncio.gather(*(request(client) for _ in range(5)))

    sandbox.call(send_five)
    assert delays == pytest.approx([0, 0, 0, 0.5, 1])


def test_a_fix_replaces_the_five_broken_pods():
    def replica_set(replicas, available):
        return {"spec": {"replicas": replicas}, "status": {"availableReplicas": available}}

    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 3, "maxUnavailable": 2}}
    deployment = {"spec": {"replicas": 10, "strategy": strategy}}
    serving = replica_set(8, 8)
    empty = replica_set(0, 0)
    assert rolling_update(deployment, [serving, replica_set(5, 0)], empty) == [8, 0, 0]
    assert rolling_update(deployment, [serving, empty], empty) == [8, 0, 5]
